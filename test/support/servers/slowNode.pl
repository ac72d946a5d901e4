# Usage: slowNode.pl PORT
# A node with a tiny accept queue. Its first request takes longer than HAProxy's default attempts to connect.
use strict;
use IO::Socket::INET;

my $server = IO::Socket::INET->new(LocalPort => $ARGV[0], Listen => 1) or die "cannot listen: $!\n";

# The server continues in the background, so that the command returns once the port is open.
exit if fork;
close STDOUT;
close STDERR;

my $requests = 0;
while (my $client = $server->accept) {
    sleep 6 unless $requests++;
    while (<$client>) { last if /^\r?$/ }
    print $client "HTTP/1.0 200 OK\r\n\r\n";
    close $client;
}

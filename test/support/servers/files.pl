# Usage: files.pl FOLDER UPSTREAM
# Serves the files of FOLDER, and passes a request for / on to the address UPSTREAM.
# Does not exit while FOLDER/held exists.
use strict;
use IO::Socket::INET;

my ($folder, $address) = @ARGV;
$SIG{TERM} = sub { sleep 1 while -e "$folder/held"; exit };

sub build_response {
    my ($path) = @_;
    if ($path eq "/" and my $upstream = IO::Socket::INET->new($address)) {
        print $upstream "GET / HTTP/1.0\r\n\r\n";
        return <$upstream>;
    }
    if (-f "$folder$path" and open my $file, "<", "$folder$path") {
        return "HTTP/1.0 200 OK\r\n\r\n", <$file>;
    }
    return "HTTP/1.0 404 Not Found\r\n\r\n";
}

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 9, ReuseAddr => 1) or die "cannot listen: $!\n";
while (my $client = $server->accept) {
    my (undef, $path) = split " ", <$client>;
    while (<$client>) { last if /^\r?$/ }
    print $client build_response($path);
    close $client;
}

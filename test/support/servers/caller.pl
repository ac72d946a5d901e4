# Keeps calling the service that the variable TO names. Prints a line per request to port 8000: the response, or when
# and why it failed. Every second request reuses its connection. Port 9000 gets a line only for a wrong response.
use strict;
use IO::Socket::INET;

$| = 1;
my $kept;

sub connect_to {
    my ($port) = @_;
    return IO::Socket::INET->new(PeerAddr => "$ENV{TO}:$port", Timeout => 30);
}

sub request {
    my ($socket) = @_;
    my $lost = "lost at " . time;
    $socket or return "$lost: $@";
    print $socket "GET / HTTP/1.1\r\nhost: web\r\n\r\n";
    my $status = <$socket> or return $lost;
    my $length = 0;
    while (<$socket>) {
        $length = $1 if /^content-length: (\d+)/i;
        undef $kept if /^connection: close/i;
        last if /^\r?$/;
    }
    read $socket, my $body, $length;
    return $status =~ / 200 / ? $body : "$lost: $status";
}

while (1) {
    print request(connect_to(8000)), "\n";

    $kept //= connect_to(8000);
    my $response = request($kept);
    print "$response\n";
    undef $kept if $response =~ /^lost/;

    my $metrics = request(connect_to(9000));
    print "$metrics\n" if $metrics ne "metrics";
    select undef, undef, undef, 0.05;
}

# Usage: send.pl ADDRESS TEXT [SOURCE_ADDRESS]
# Sends TEXT to HOST:PORT or to the path of a Unix socket, and prints the response. A reset connection prints nothing.
use strict;
use IO::Socket::INET;
use IO::Socket::UNIX;

my ($address, $text, $source) = @ARGV;
$SIG{PIPE} = "IGNORE";

my $socket = $address =~ m{^/}
    ? IO::Socket::UNIX->new($address)
    : IO::Socket::INET->new(PeerAddr => $address, LocalAddr => $source);
if (!$socket) {
    exit if $!{ECONNRESET};
    die "cannot connect to $address: $!\n";
}
print $socket $text;
print <$socket>;

# All services of a Shop run this program. It responds with its version and with the mark that it wrote to /data at its
# first start. The web service appends the store's response. The variables are the traits and faults in shop/shop.ts.
use strict;
use Fcntl ":flock";
use IO::Socket::INET;
use Socket;

$| = 1;
$SIG{TERM} = sub { exit };
$SIG{PIPE} = "IGNORE";

my $version = $ENV{VERSION};
my $store = $ENV{STORE};
my $mark = "/data/mark";

sub read_mark {
    open my $file, "<", $mark or return "none";
    return scalar <$file>;
}

die "this version ends\n" if $version =~ /ends/;
sleep 1 while $version =~ /silent/;

my $lock;
if ($ENV{LOCKS}) {
    open $lock, ">>", "/data/lock";
    flock $lock, LOCK_EX | LOCK_NB or die "the data is locked\n";
}
if (-d "/data" && !-e $mark) {
    select undef, undef, undef, 0.3;
    open my $file, ">>", $mark;
    print $file int rand 1e9, ".";
}
sleep 2 if $ENV{SLOW};
$store = inet_ntoa(inet_aton($store) || die "no address of $store\n") if $ENV{KEEPS_ADDRESS};

my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 99, ReuseAddr => 1) or die "cannot listen\n";
while (1) {
    my $client = $server->accept or next;
    while (<$client>) { last if /^\r?$/ }
    my $status = $version =~ /500/ ? 500 : 200;
    my $body = "$version " . read_mark();
    if ($store) {
        if (my $socket = IO::Socket::INET->new(PeerAddr => $store, PeerPort => 8000, Timeout => 1)) {
            print $socket "GET / HTTP/1.0\r\n\r\n";
            while (<$socket>) { last if /^\r/ }
            $body .= " $_" while <$socket>;
        } else {
            $status = 503;
        }
    }
    print $client "HTTP/1.0 $status Shop\r\n\r\n$body";
    close $client;
}

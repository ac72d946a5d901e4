# Usage: http.pl [OPTION...] [TEXT]
# Responds to every request with TEXT, in which {NAME} stands for an environment variable, and {name} for the last
# request header of that name. Exits at once if CRASH is set.
use strict;
use Getopt::Long;
use IO::Socket::INET;

my $port = 8000;
my $handles_term = 1;
GetOptions(
    "port=i"        => \$port,
    "echo=s"        => \my @echoed,      # appends the value of each request header of this name
    "append=s"      => \my $appended,    # appends the content of this file
    "call=s"        => \my @called,      # for the host calls.test: 502 unless this service responds with its name
    "fork"          => \my $forks,       # serves requests concurrently
    "term-handler!" => \$handles_term,   # without a handler, process 1 of a container ignores SIGTERM
) or die "invalid options\n";
my ($text) = @ARGV;

exit 1 if $ENV{CRASH};
$SIG{TERM} = sub { exit } if $handles_term;
$SIG{PIPE} = "IGNORE";
$SIG{CHLD} = "IGNORE" if $forks;

sub responds_with_name {
    my ($service) = @_;
    my $socket = IO::Socket::INET->new(PeerAddr => $service, PeerPort => 8000, Timeout => 1) or return;
    print $socket "GET / HTTP/1.0\r\nhost: calls.test\r\n\r\n";
    return join("", <$socket>) =~ / 200 .*\n\Q$service\E\z/s;
}

sub respond {
    my ($client) = @_;
    my $request_line = <$client>;
    my (%headers, @echoes);
    while (<$client>) {
        my ($name, $value) = /^([^:]+): *([^\r\n]*)/ or last;
        $headers{ lc $name } = $value;
        push @echoes, $value if grep { $_ eq lc $name } @echoed;
    }
    # Closing a connection with unread data would reset it.
    read $client, my $ignored, $headers{"content-length"} // 0;

    my $body = join " ", $text =~ s!\{([\w-]+)\}!$ENV{$1} // $headers{$1} // "none"!ger, @echoes;
    if ($appended && open my $file, "<", $appended) { $body .= join "", <$file> }
    my $has_failed = $headers{host} =~ /^calls/ && grep { !responds_with_name($_) } @called;
    my $status = $has_failed ? "502 Bad Gateway" : "200 OK";
    my $head = "HTTP/1.1 $status\r\ncontent-length: " . length($body) . "\r\nconnection: close\r\n\r\n";
    print $client $request_line =~ /^HEAD / ? $head : $head . $body;
}

my $server = IO::Socket::INET->new(LocalPort => $port, Listen => 99, ReuseAddr => 1) or die "cannot listen: $!\n";
while (1) {
    my $client = $server->accept or next;
    next if $forks && fork;
    respond($client);
    close $client;
    exit if $forks;
}

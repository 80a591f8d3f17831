# Writes with LWP, HTTP::Tiny or Mojo, and knows nothing of the run. See line_client.py.
use strict;
use warnings;
use HTTP::Tiny;
use LWP::UserAgent;
use Mojo::UserAgent;

my ($body, %headers) = ('{"amount":1}', 'Content-Type' => 'application/json');
my %clients = (
    LWP => sub { LWP::UserAgent->new->post($_[0], %headers, Content => $body)->content },
    Tiny => sub { HTTP::Tiny->new(verify_SSL => 1)->post($_[0], {headers => \%headers, content => $body})->{content} },
    Mojo => sub { eval { Mojo::UserAgent->new->post($_[0], \%headers, $body)->result->body } // $@ },
);

$| = 1;
while (<STDIN>) {
    my ($name, $url) = split;
    print $clients{$name}->($url) =~ s/\s+/ /gr, "\n";
}

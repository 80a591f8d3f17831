"""A store takes any number of checkouts, and the largest file, and still protects their business keys."""
import json
import pathlib

import pytest

from harness.changes import accept, result_of
from harness.gate import is_sanitized
from harness.run import Shell


def file(upstream, count, by=('invoice', 'part'), prefix='pay', first=0):
    actions = {f'{prefix}{n}': {'route': f'POST /{prefix}{n}', 'unique': {'by': by}} for n in range(first, count)}
    return {'upstreams': {'default': {'url': upstream.url}}, 'actions': actions}


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


def pay(shell, upstream, options, path='/pay39'):
    def send():
        body = json.dumps({'invoice': 'A', 'part': 1})
        ran = shell.under(options, ['curl', '-so', '/dev/null', '-w', '%{http_code}', '--json', body,
                                    upstream.url + path], seconds=300)
        assert ran.returncode == 0, ran.stderr
        return int(ran.stdout)
    return result_of(upstream, send)


def test_each_checkout_replays_and_keeps_its_protection(shell, upstream):
    # With 200 actions, the index is large from the sixth checkout on, so later ones replace each other.
    checkouts = [shell.declare(f'checkout{n}', **file(upstream, 200)) for n in range(9)]
    assert [pay(shell, upstream, options) for options in checkouts] == ['sent'] + ['replayed'] * 8
    assert pay(shell, upstream, shell.declare('other', **file(upstream, 1, prefix='ship')), '/ship0') == 'sent'

    narrower = shell.declare('new', **file(upstream, 200, by=['invoice']))
    assert 'has lost a part of its key' in shell.under(narrower, ['true']).stderr
    for n in 0, 8, 6:
        dropped = shell.declare(f'checkout{n}', **file(upstream, 200, first=40))
        refusal = shell.under(dropped, ['true']).stderr
        assert 'would free 1 live key' in ' '.join(refusal.split())
    accept(' '.join(refusal.split()))
    assert shell.under(dropped, ['true']).returncode == 0
    assert pay(shell, upstream, shell.declare('last', **file(upstream, 200))) == 'replayed'
    assert shell.under(dropped, ['true']).returncode == 0


def resident_mib(shell):
    return int(pathlib.Path(f'/proc/{shell.gateway_pid()}/status').read_text().split('VmRSS:')[1].split()[0]) / 1024


def test_ended_checkouts_free_their_memory_unless_a_write_is_open(shell, upstream):
    asking = file(upstream, 1, prefix='refund')
    asking['actions']['refund0']['approval'] = {'when': 'always'}
    refund = ['curl', '-s', '--json', '{"invoice": "A", "part": 1}', '-H', 'Prefer: wait=0', upstream.url + '/refund0']
    ran = shell.under(shell.declare('asking', undeclared='deny', **asking), refund)
    assert 'approval-pending' in ran.stdout, ran.stderr
    [pending] = shell.ask('op', 'list')['operations']
    checkouts, sizes = [shell.declare(f'checkout{n}', **file(upstream, 400)) for n in range(16)], []
    for options in checkouts:
        assert pay(shell, upstream, options) == ('replayed' if sizes else 'sent')
        sizes.append(resident_mib(shell))
    assert is_sanitized() or sizes[-1] - sizes[5] < 20  # each file takes over 3 MiB

    fingerprint = shell.ask('op', 'show', pending['id'])['fingerprint']
    assert shell.run('approve', pending['id'], '--yes', '--fingerprint', fingerprint).returncode == 0
    upstream.wait_seen('/refund0')
    assert pay(shell, upstream, checkouts[0]) == 'replayed' and upstream.effects('/refund0') == 1


@pytest.mark.slow
def test_a_hundred_checkouts(shell, upstream):
    results = [pay(shell, upstream, shell.declare(f'checkout{n}', **file(upstream, 40))) for n in range(100)]
    assert results == ['sent'] + ['replayed'] * 99


@pytest.mark.parametrize('count', [1025, pytest.param(8192, marks=pytest.mark.slow)])
def test_a_file_with_many_business_keys_starts_twice(start_gate, upstream, count):
    gate = start_gate(config={'version': 2, 'accounts': {'from': 'credential'}, **file(upstream, count)})

    def send():
        return gate.post(f'/pay{count - 1}', json={'invoice': 'A', 'part': 1}).status
    assert result_of(upstream, send) == 'sent'
    gate.stop()
    gate.restart()
    assert result_of(upstream, send) == 'replayed'

"""After SIGTERM, the gateway keeps serving until a balancer has seen /readyz fail. Without one, it stops at once."""
import pytest

from harness.gate import command, config

PROXIED = {'X-Forwarded-For': '192.0.2.1'}


def check_twice(gate, clock):
    gate.wait_ready()
    clock.advance(20)
    gate.wait_ready()


@pytest.mark.parametrize('ending', ['time', 'signal'])
def test_serves_while_it_is_not_ready(start_gate, upstream, clock, path, token, ending):
    gate = start_gate(upstream, env=clock.env)
    gate.get(path, headers=PROXIED)
    check_twice(gate, clock)
    gate.terminate()
    gate.wait_log('awaiting-balancer')
    assert (gate.admin('/readyz').status, gate.post(path, token).status) == (503, 201)
    if ending == 'time':
        clock.advance(30)
    else:
        gate.terminate()
    assert gate.wait_exit() == 0


@pytest.mark.parametrize('checker', ['start-up', 'container', 'status'])
def test_other_checks_do_not_delay_the_stop(start_gate, upstream, clock, checker):
    gate = start_gate(upstream, env=clock.env)
    if checker == 'start-up':
        gate.wait_ready()
    elif checker == 'container':
        check_twice(gate, clock)
    else:
        assert [command('status', '--data', gate.data).returncode for _ in range(2)] == [0, 0]
    gate.stop()
    assert 'draining' in gate.tail() and 'awaiting-balancer' not in gate.tail()


@pytest.mark.parametrize('is_set', [False, True])
def test_missing_proxy_settings_are_logged_once(start_gate, upstream, path, is_set):
    gate = start_gate(config=config({'url': upstream.url, 'preserve_host': is_set},
                                    trusted_proxies=['127.0.0.1' if is_set else '127.0.0.2']))
    for _ in range(2):
        gate.get(path, headers=PROXIED)
    gate.stop()
    assert [gate.tail().count(name) for name in ('trusted_proxies', 'preserve_host')] == [not is_set] * 2

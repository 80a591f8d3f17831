"""A central gateway reports what a business key withheld, and a change that frees one."""
import pytest

from harness.fleet import HOST

from .test_run import join


@pytest.mark.parametrize('task', [(), ('--task', 'order')], ids=['alone', 'task'])
def test_refunded_payment(start, api, shell, task):
    options = (*join(shell, start()), *task)
    reports = [shell.under(options, ('curl', '-sS', '-d', 'invoice=A', *(f'https://{HOST}/{path}' for path in paths)))
               .stderr for paths in (['bill', 'refunds'], ['bill', 'refunds'], ['bill'])]
    assert ['may have been undone' in report for report in reports] == [False, False, True]
    assert all(word in reports[1] for word in (' ago', '--free-key', 'failed_when')) and api.effects('/bill') == 1


@pytest.mark.parametrize('setting', ['url', 'moved_from', 'preserve_host'])
def test_warns_exactly_if_a_changed_upstream_pays_twice(start, api, setting):
    proxy = start(default={'preserve_host': True})
    agent, moved = proxy.agent(), {'url': f'http://localhost:{api.port}'}
    agent.send('/bill')
    proxy.settings['upstreams']['default'].update(
        {'url': moved, 'moved_from': {**moved, setting: api.url}, 'preserve_host': {setting: False}}[setting])
    proxy.gate.reload(proxy.settings)
    proxy.gate.wait_log('"reloaded"')
    agent.restart().send('/bill')
    assert str(proxy.gate.log).count('keys-freed') == api.effects() - 1

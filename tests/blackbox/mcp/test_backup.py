"""Backup and restore of the background gateway."""
import copy

import pytest

from harness.mcp import outcome, text

RULES = {'mcp_servers': {'mail': {}},
         'actions': {'mail.send': {'tool': 'mail/write', 'fields': {'ref': {'type': 'string', 'required': True}},
                                   'unique': {'by': ['ref']}}}}


def succeed(host, *arguments):
    done = host.run(*arguments)
    assert done.returncode == 0, done.stderr


@pytest.fixture
def options(host):
    rules = copy.deepcopy(RULES)
    rules['actions']['mail.send']['may_differ'] = ['note']
    return host.configure(version=2, **rules)


@pytest.fixture
def lost(host, options):
    """One write is in the backup and one is not. Returns the directory, which was moved aside."""
    client = host.connect('--name', 'mail', *options)
    assert outcome(client.call(ref='before')) == 'created'
    succeed(host, 'backup', 'backup')
    assert outcome(client.call(ref='gap')) == 'created'
    host.stop_gateway()
    return host.data.rename(host.home / 'aside')


def test_restored_gateway_keeps_its_rules_and_holds_retries(host, lost, options):
    refused = host.run('restore', 'backup')
    assert refused.returncode == 2 and '--data' in refused.stderr
    assert not (host.home / 'counterfoil-data').exists()

    succeed(host, 'restore', 'backup', '--data', host.data)
    succeed(host, 'op', 'list', '--state', 'unknown')
    client = host.connect('--name', 'mail', *options)
    held = client.call(ref='gap')
    assert outcome(held) == 'restore-hold'
    assert 'do not retry' in text(held) and 'safe to send' not in text(held)
    succeed(host, 'restore', '--acknowledge')
    assert outcome(client.call(ref='before', note='reworded')) == 'replayed'
    assert host.effects() == 2


def test_operator_commands_do_not_start_a_copy(host, lost):
    """A gateway on the old directory or a trial restore would use the real upstreams and witnesses."""
    succeed(host, 'restore', 'backup', '--data', trial := host.home / 'trial')
    for data in (lost, trial):
        assert 'no gateway is running' in host.run('op', 'list', '--data', data).stderr
        assert host.run('console', '--data', data).returncode == 1

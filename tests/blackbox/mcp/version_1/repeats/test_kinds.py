"""How tools are classified, as `counterfoil mcp tools` prints it and as the gateway applies it."""
import re
import sys

import pytest

from harness.mcp import SERVER, outcome

from .steps import HELD, lose, offer, runs

AFTER_WRITE = 'repeatable after a write'


def kinds(host, *options):
    ran = host.run('mcp', 'tools', *options, '--', sys.executable, '-IS', SERVER, host.home)
    assert ran.returncode == 0, ran.stderr
    rows = [re.split(' {2,}', line.strip()) for line in ran.stdout.splitlines()[1:]]
    return {name: (kind, reason) for name, kind, reason in rows}


def test_names(host):
    # tests/vectors/word-lists.json has more cases.
    expected = {'jira_search': 'read', 'browser_click': 'repeatable', 'update_issue': 'repeatable',
                'process_refund': 'guarded', 'поиск': 'guarded', 'git_push': AFTER_WRITE}
    offer(host, *({'name': name} for name in expected))
    found = kinds(host)
    assert {name: found[name][0] for name in expected} == expected and host.effects() == 0


def test_value_can_be_set_back_but_a_lost_call_is_not_repeated(host, client):
    for tool in ('update_order', 'API-patch-page', 'create_or_update_file'):
        assert [outcome(client.call(tool, value=value)) for value in 'ABA'] == ['created'] * 3
        lose(host, client, tool)
        client.call(tool, value='B')
        assert (outcome(client.call(tool, hold=1)), runs(host, tool)) == (HELD, 5)


@pytest.mark.parametrize('hint, kind, names, guarded', [
    ({'openWorldHint': False}, AFTER_WRITE, ['edit_file'], ['save_note']),
    ({'idempotentHint': True}, 'repeatable', ['create_label'], ['process_refund'])])
def test_names_limit_what_a_hint_allows(host, hint, kind, names, guarded):
    # tests/vectors/word-lists.json has more cases.
    offer(host, *({'name': name, 'annotations': hint} for name in names + guarded))
    found = kinds(host)
    assert [name for name in names if found[name][0] != kind] == []
    assert [name for name in guarded if found[name][0] != 'guarded'] == []


@pytest.mark.parametrize('configured', [False, True])
def test_patterns_override_annotations_and_names(host, configured):
    idempotent, closed = {'idempotentHint': True}, {'openWorldHint': False}
    offer(host, {'name': 'create_directory', 'annotations': idempotent}, {'name': 'edit_file', 'annotations': closed},
          {'name': 'pin', 'annotations': idempotent}, {'name': 'send_note', 'annotations': closed},
          {'name': 'mark_read'}, {'name': 'mark_paid'}, {'name': 'click'})
    patterns = {'repeatable': ['mark_*'], 'guard': ['*_paid', 'click', 'pin']}
    options = ['--name', 's', *(host.configure(mcp_servers={'s': patterns}) if configured else
                                [word for kind, globs in patterns.items() for glob in globs
                                 for word in (f'--{kind}', glob)])]
    guarded = ('guarded', 'it matches a guard pattern')
    expected = {'create_directory': ('repeatable', 'it has idempotentHint'),
                'edit_file': (AFTER_WRITE, 'it has openWorldHint: false'),
                'send_note': ('guarded', 'its name says that it may create, send or pay'),
                'mark_read': ('repeatable', 'it matches a repeatable pattern'),
                'mark_paid': guarded, 'click': guarded, 'pin': guarded}
    found = kinds(host, *options, '--wrap')
    assert {name: found[name] for name in expected} == expected and found['look'] == ('read', 'it has readOnlyHint')
    client = host.connect(*options)
    for name, (kind, _) in expected.items():
        assert [outcome(client.call(name)) for _ in range(2)] == ['created',
                                                                  'created' if kind == 'repeatable' else HELD]


def test_ignored_annotations_make_nothing_repeatable(host):
    offer(host, {'name': 'pin', 'annotations': {'idempotentHint': True, 'openWorldHint': False}})
    options = host.configure(mcp_servers={'s': {'annotations': 'ignore'}})
    assert kinds(host, '--name', 's', *options)['pin'][0] == 'guarded'


@pytest.mark.parametrize('arguments, status, message', [
    (['tools'], 2, "server's command"), (['tools', '--', 'true'], 1, 'exited before'),
    (['tools', '--', '/nonexistent'], 1, 'cannot run /nonexistent'), (['--guard', 'x'], 2, 'need --wrap')])
def test_errors_name_their_cause(host, arguments, status, message):
    ran = host.run('mcp', *arguments)
    assert ran.returncode == status and message in ran.stderr

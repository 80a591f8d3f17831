"""Conditions, tasks, approvals and callers of a wrapped server's tools, in version 2."""
import json
import textwrap

import pytest
import yaml

from harness.mcp import operation, text
from harness.waiting import eventually

from .test_local_tools import BY_REF, ERROR, FIELDS, configure, shell, verdict, wrap, writes  # noqa: F401

TEXT = '/content/0/text'
SENT, HELD, REPLAYED = 'created', 'outcome-unknown', 'replayed'


def says(content, **more):
    content = content if isinstance(content, str) else json.dumps(content)
    return {'result': {'content': [{'type': 'text', 'text': content}], **more}}


def raises(message, code=-32603):
    return {'error': {'code': code, 'message': message}}


@pytest.mark.every_case
@pytest.mark.parametrize('rules, cases', [
    pytest.param({'succeeded_when': [{'at': TEXT, 'json': '/id'}],
                  'failed_when': [{'at': TEXT, 'json': '/status', 'in': [400, 429]}]},
                 [(says({'id': 'a'}), REPLAYED), (says({'status': 429}), SENT), (says({'status': 500}), HELD),
                  (says({'status': 400}, isError=True), SENT), (says('Created'), HELD),
                  (says('{"status": 429, "status": 200}'), HELD), (says({'id': 'a'}, isError=True), HELD)], id='json'),
    pytest.param({'failed_when': [{'at': TEXT, 'json': '/error'}]},
                 [(says('[ok] Created'), REPLAYED), (says('{"error": "cut sh'), HELD)], id='not json'),
    pytest.param({'failed_when': [{'rpc_error': '*Too Many*'}, {'rpc_error': '*', 'at': '/code', 'is': 4029}],
                  'unknown_when': [{'rpc_error': '*halfway*'}]},
                 [(raises('API: Too Many Requests'), SENT), (raises('Bad Gateway'), HELD), (raises('No', 4029), SENT),
                  (raises('Too Many, halfway'), HELD), (raises('halfway', -32602), HELD),
                  (says('Too Many', code=4029, message='Too Many'), REPLAYED)], id='rpc_error'),
    pytest.param({'failed_when': [{'at': TEXT + '/status', 'is': 429}, {'at': '/structuredContent/status'},
                                  {'at': '/message', 'contains': 'Too Many'}, {'at': '/error'}]},
                 [(says({'status': 429}), REPLAYED), (raises('Too Many Requests'), HELD)], id='as in 0.7.0')])
def test_conditions(shell, rules, cases):  # noqa: F811
    """The server's reply decides what the retry gets."""
    client = wrap(shell, configure(shell, {**BY_REF, 'may_differ': ['reply'], **rules}))
    for ref, (reply, retry) in enumerate(cases):
        before = writes(shell)
        assert reply.keys() <= client.receive(client.begin(ref=ref, reply=reply)).keys()
        assert verdict(client.call(ref=ref, reply=says({'id': 'b'}))) == retry, reply
        assert writes(shell) - before == 1 + (retry == SENT)


def test_json_condition_reads_a_probes_hit(shell):  # noqa: F811
    """The hit is a bare record, and one that shows a failure is not replayed as a success."""
    probe = {'call': 'look', 'with': {'find': '{ref}'}, 'found': {'at': '/structuredContent/items/0'}, 'settle': '0s'}
    client = wrap(shell, configure(shell, {**BY_REF, 'fields': FIELDS, 'probe': probe,
                                           'failed_when': [{'at': TEXT, 'json': '/id', 'is': 'sent-1'}]}))
    client.request('tools/list')
    assert client.call(ref='a', reply={'result': ERROR})['isError']
    assert verdict(client.call(ref='a')) == SENT and writes(shell) == 2


@pytest.mark.parametrize('action, status, message', [
    ({'tool': 'mail/write'}, 0, 'add unique: {per: content}'),
    ({'tool': 'mail/write', 'succeeded_when': [{'rpc_error': '*'}]}, 2, 'cannot have `rpc_error`'),
    ({'tool': 'mail/write', 'failed_when': [{'json': '/id'}]}, 2, 'has no `at`'),
    ({'route': 'POST /rpc', 'failed_when': [{'rpc_error': '*'}]}, 2, 'at: /error/message')])
def test_config_check(shell, action, status, message):  # noqa: F811
    """It names the fix."""
    file = configure(shell, actions={'send': action}, upstreams={'default': {'url': 'http://127.0.0.1:9'}})
    checked = shell.run('config', 'check', file[1])
    assert checked.returncode == status and message in checked.stdout + checked.stderr


def test_task_from_meta(shell):  # noqa: F811
    """One server handles several tasks, unless its run has one."""
    def calls(client, *tasks):
        return [verdict(client.call(meta={'io.counterfoil/task': task})) for task in tasks]

    file = configure(shell, {'unique': {'per': 'task'}})
    client = wrap(shell, file)
    assert 'io.counterfoil/task' in text(client.call())
    assert calls(client, '', ' ', 'x' * 256, None) == ['business-key-missing'] * 4
    assert calls(client, 'a', 'b', 'a') == [SENT, SENT, REPLAYED]
    assert calls(wrap(shell, file, run=['--task', 'a']), 'c') == [REPLAYED] and writes(shell) == 2


def test_approve_option_prints_its_action(shell):  # noqa: F811
    """The wrapper starts anyway. With that action, the call reaches an approver."""
    def call(actions):
        file = configure(shell, actions=actions, tokens={'max_wait': '20ms'})
        return verdict(shell.connect(*file, '--name', 'mail', '--approve', 'write').call())

    assert call({'other': {'tool': 'mail/other', **BY_REF}}) == 'key-missing'
    printed = '\n'.join(line for line in shell.wrapper_log.read_text().splitlines() if line.startswith('  '))
    assert call(yaml.safe_load(textwrap.dedent(printed))['actions']) == 'approval-pending'
    assert shell.wrapper_log.read_text().count("--approve 'write'") == 1
    assert call({'approve_write': {'tool': 'mail/write', 'unique': {'per': 'content'}}}) == 'undeclared'
    assert 'until the action approve_write has `approval' in shell.wrapper_log.read_text() and not writes(shell)


@pytest.mark.parametrize('reply, state, is_explained', [
    (raises('No', -32021), 'failed', True), ({'result': {'resultType': 'input_required'}}, 'unknown', True),
    (raises('client capabilities are missing', -32602), 'failed', False)])
def test_approved_tool_that_asks_for_input(shell, reply, state, is_explained):  # noqa: F811
    """The model and the operator both learn the way out. The server's words decide nothing."""
    client = wrap(shell, configure(shell, {**BY_REF, 'approval': {'when': 'always'}}, tokens={'max_wait': '20ms'}))
    id = operation(client.call(ref='a', reply=reply))['id']
    fingerprint = shell.ask('op', 'show', id)['fingerprint']
    assert shell.run('approve', id, '--yes', '--fingerprint', fingerprint).returncode == 0
    eventually(lambda: shell.ask('op', 'show', id)['state'] == state)
    for said in json.dumps(client.receive(client.begin(ref='a', reply=reply))), shell.run('op', 'show', id).stdout:
        assert ('remove `approval` from its action' in ' '.join(said.split())) == is_explained, said
    assert writes(shell) == 1


def test_other_caller_names_what_changed(shell):  # noqa: F811
    """It shows no value, and no secret that same_user allows to change."""
    file = configure(shell, server={'same_user': True})
    wrap(shell, file, 'JOB_URL=http://first.test', 'API_URL=http://api.test', 'MAIL_TOKEN=a').call(ref='a')
    refusal = text(wrap(shell, file, 'JOB_URL=http://second.test', 'API_URL=http://api.test', 'MAIL_TOKEN=b',
                        arguments=['--region', 'north', '-phidden', 'http://third.test']).call(ref='a'))
    assert ': the command line, the option --region, the variable JOB_URL changed.' in refusal
    assert not any(value in refusal for value in ('.test', 'north', 'hidden')) and writes(shell) == 1


def test_unreadable_arguments(shell):  # noqa: F811
    """The JSON-RPC error has the parser's reason and position."""
    client = wrap(shell, configure(shell))
    message = client.receive(client.begin(ref='a', memo='\ud83d'))['error']['message']
    assert 'column' in message and 'surrogate' in message and not writes(shell)

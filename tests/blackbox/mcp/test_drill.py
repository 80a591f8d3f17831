"""`counterfoil drill` against an MCP server, bare and wrapped, over stdio and HTTP."""
import collections
import json
import shlex
import sys

import pytest

from harness.gate import BINARY, command
from harness.mcp import SERVER
from harness.waiting import eventually

BARE = shlex.join([sys.executable, '-IS', str(SERVER), '.'])
RETRIES = {'replay', 'copies', 'reordered-body', 'answer-dropped', 'answer-delayed', 'client-restarted'}
RESTARTS = {'server-killed', 'restart-remembers'}
NETWORK = {'answer-halved', 'cut-before-work', 'request-duplicated', 'error-not-cached'}
KEYS = {'changed-body', 'key-empty', 'key-too-long'}


def run(host, mcp, *cases, **settings):
    (host.home / 'received').touch()
    (host.home / 'scenario.yaml').write_text(json.dumps({
        'mcp': {'tool': 'write', 'arguments': {'ref': '{marker}.', 'to': 'a'}, **mcp},
        'effects': {'command': 'grep -F {marker}. received | wc -l'},
        'copies': 4, 'timeout': '60s', 'settle': '30s', 'server': {'ready': {'within': '60s'}}, **settings}))
    options = [word for case in cases for word in ('--case', case)]
    return command('drill', 'scenario.yaml', '--json', *options, cwd=host.home, env=host.env, seconds=600)


def verdicts(ran, status):
    """Maps each verdict to its cases, and each case to what was seen."""
    assert ran.stdout, ran.stderr
    found = collections.defaultdict(dict)
    for case in json.loads(ran.stdout)['scenarios'][0]['cases']:
        found[case['verdict']][case['name']] = case['seen']
    assert ran.returncode == status, (found['fail'], found['error'], ran.stderr)
    return found


def action(send_key):
    return {} if send_key else {'unique': {'by': ['ref']}}


def assert_no_duplicates(host):
    refs = [json.loads(line)['params']['arguments']['ref'] for line in host.received('tools/call')]
    assert len(refs) == len(set(refs)) >= len(RETRIES)


@pytest.mark.slow
def test_bare_server_fails(host):
    server = f"trap '' TERM; exec {BARE}"  # reads the call that was sent just before a restart
    failed = verdicts(run(host, {'command': server}, *RETRIES, 'restart-remembers', settle='100ms'), 1)['fail']
    assert set(failed) == RETRIES | {'restart-remembers'}
    assert failed['replay'] == 'effects: 2, expected 1'


@pytest.mark.parametrize('send_key', [False, pytest.param(True, marks=pytest.mark.slow)])
def test_wrapped_command_passes(host, send_key):
    options = shlex.join(map(str, [BINARY, 'mcp', *host.declare(action(send_key)), '--name', 'mail']))
    wrapped = f'exec {options} --wrap -- {BARE}'
    passed = verdicts(run(host, {'command': wrapped, 'send_key': send_key}), 0)['pass']
    assert set(passed) == RETRIES | RESTARTS | (KEYS if send_key else set())
    assert 'replayed' in passed['replay']
    assert_no_duplicates(host)


@pytest.mark.slow
@pytest.mark.parametrize('send_key', [False, True])
def test_wrapped_url_passes(host, start_gate, send_key):
    servers = {'mail': {'command': [sys.executable, '-IS', str(SERVER), str(host.home)]}}
    gateway = start_gate(None, json.dumps({'version': 2, 'accounts': {'from': 'credential'}, 'mcp_servers': servers,
                                           'actions': {'send': {'tool': 'mail/write', **action(send_key)}}}))
    ran = run(host, {'send_key': send_key}, target=f'http://127.0.0.1:{gateway.port}/.counterfoil/mcp/mail')
    assert set(verdicts(ran, 0)['pass']) == RETRIES | NETWORK | (KEYS if send_key else set())
    assert_no_duplicates(host)


def test_server_without_initialize_gets_the_modern_revision(host):
    rejection = json.dumps({'jsonrpc': '2.0', 'id': 1, 'error': {'code': -32601, 'message': 'no'}})
    modern = f"read -r line; echo junk; echo '{rejection}'; exec {BARE}"
    assert verdicts(run(host, {'command': modern}, 'replay', settle='100ms'), 1)['fail']
    assert ['2026-07-28' in line for line in host.received('tools/call')] == [True, True]


def test_ping_is_answered_and_not_taken_for_the_response(host):
    ping = json.dumps({'jsonrpc': '2.0', 'id': 1, 'method': 'ping'})
    assert verdicts(run(host, {'command': f"echo '{ping}'; exec {BARE}"}, 'replay', settle='100ms'), 1)['fail']
    assert json.loads(eventually(lambda: host.received('"result"'))[0]) == {'jsonrpc': '2.0', 'id': 1, 'result': {}}


@pytest.mark.parametrize('reply', [{'error': {'code': -32602, 'message': 'no such user'}},
                                   {'result': {'isError': True, 'content': [{'text': 'no such user'}]}}])
def test_rejected_call_is_an_error(host, reply):
    ran = run(host, {'command': BARE, 'arguments': {'ref': '{marker}', 'reply': reply}}, 'replay')
    assert 'no such user' in verdicts(ran, 3)['error']['replay']


def test_command_that_exits_is_an_error(host):
    seen = verdicts(run(host, {'command': 'echo missing key >&2'}, 'replay'), 3)['error']['replay']
    assert seen == 'the MCP handshake failed: the server exited: missing key'


@pytest.mark.parametrize('mcp, settings, message', [
    ({}, {}, 'the MCP server is missing'),
    ({'command': BARE}, {'server': {'start': 'true'}}, 'cannot be used with target or server.start'),
    ({'command': BARE}, {'expiry': {'after': '1s'}}, 'expiry cannot be used with mcp'),
    ({'command': BARE}, {'effects': {'get': '/count'}}, 'no paths to query'),
    ({'command': BARE, 'arguments': ['{marker}']}, {}, 'must be a mapping'),
    ({'command': BARE, 'arguments': {}}, {}, 'every case would make the same call')])
def test_invalid_scenario(host, mcp, settings, message):
    ran = run(host, mcp, **settings)
    assert ran.returncode == 2 and message in ran.stderr and not host.received()

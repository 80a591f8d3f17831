"""A secret in a path stays masked when a route gives its segment an ordinary name."""
import json

import pytest

from harness.run import Shell

TOKEN = 'Xq3vTn8LwZ0bKd5RhYc7JmP2sGf9AeU4iNo6BxVt1WyHk-Mz_Dl8QrSa3FgEj7CpLu5O'
HEX = '3f786850e387550fdab836ed7e6dc881'
ROUTES = {
    'discord': ('/api/webhooks/{id}/{id2}', '/api/webhooks/123456789012345678/{}', TOKEN),
    'slack': ('/services/{id}/{id3}/{id2}', '/services/T0001/B0001/{}', 'abcdefgh1234'),
    'telegram': ('/{id2}/sendMessage', '/bot123456:{}/sendMessage', TOKEN[:35]),
    'after_version': ('/v1/{id2}/events', '/v1/{}/events', HEX),
    'bare': ('/{id2}', '/{}', TOKEN),
}
RULES = {'content': {'unique': {'per': 'content', 'for': '10m'}},
         'by_segment': {'unique': {'by': ['id2', 'n']}, 'summary': 'Post to {id2}'},
         'approved': {'unique': {'by': ['n']}, 'approval': {'when': 'always', 'summary': 'Post to {id2}'}}}


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.parametrize('rule', RULES)
@pytest.mark.parametrize('route', ROUTES)
def test_a_declared_parameter_unmasks_nothing(shell, upstream, route, rule):
    pattern, path, secret = ROUTES[route]
    options = shell.declare(upstreams={'hook': {'url': upstream.url}}, undeclared='record',
                            actions={'post': {'upstream': 'hook', 'route': f'POST {pattern}', **RULES[rule]}})
    run, since = shell.open(*options), upstream.mark()
    for body in {'n': 1}, {'n': 1}, {'n': 1, 'text': 'changed'}:
        run.curl(upstream.url + path.format(secret), '--json', json.dumps(body), '-H', 'Prefer: wait=0')
    assert upstream.effects(since=since) == {'content': 2, 'by_segment': 1, 'approved': 0}[rule]
    id = shell.ask('op', 'list')['operations'][-1]['id']
    commands = [('op', 'list'), ('op', 'show', id), ('op', 'explain', id), ('audit', 'show'), ('status',)]
    shown = [shell.run(*command, *form).stdout for command in commands for form in ((), ('--json',))]
    shown += [run.end(), str(run.report), (shell.data / 'gate.log').read_text()]
    assert '••••' in shown[2] and not [text for text in shown if secret in text]

"""With version 2, `init` and the drill classify requests as docs/guide/drill.md says."""
import json
import re
import shlex

import yaml

from harness.drilled import PAY

CHAT = {'model': 'm', 'messages': [{'role': 'user', 'content': 'hi'}]}
PAYS = '''send /v1/payments '{"invoice": "a"}'\n'''


def curl(method, path, media_type='application/json', body='{}'):
    options = shlex.join(['-X', method, '-H', f'Content-Type: {media_type}', '-d', body])
    return f'curl -fsS {options} "$API{path}"\n'


READS = [
    curl('POST', '/v1/chat/completions', body=json.dumps(CHAT)),
    curl('POST', '/model/m/converse', 'application/octet-stream', json.dumps(CHAT)),
    curl('POST', '/oauth/token', 'application/x-www-form-urlencoded', 'grant_type=password'),
    curl('POST', '/graphql', body='{"query": "{ me }"}'),
    curl('POST', '/shop.git/git-upload-pack', 'application/x-git-upload-pack-request'),
    curl('POST', '/shop.git/info/lfs/objects/batch', 'application/vnd.git-lfs+json'),
]
MAY_REPEAT = {
    'POST /shop.git/git-receive-pack':
        curl('POST', '/shop.git/git-receive-pack', 'application/x-git-receive-pack-request'),
    'PUT /api/v4/projects/{id}': curl('PUT', '/api/v4/projects/7'),
}
MUST_NOT_REPEAT = {
    'POST /v1/messages': curl('POST', '/v1/messages', body='{"to": "447700900000", "text": "hi"}'),
    'POST /v1/responses': curl('POST', '/v1/responses', body=json.dumps(
        {'model': 'm', 'input': 'hi', 'tools': [{'type': 'mcp'}]})),
    'POST /search': curl('POST', '/search'),
    'PUT /api/v4/projects/{id}/repository/submodules/lib':
        curl('PUT', '/api/v4/projects/7/repository/submodules/lib'),
}
SCRIPT = ''.join([*READS, *MAY_REPEAT.values(), *MUST_NOT_REPEAT.values(), PAYS])
WRITES = [*MAY_REPEAT, *MUST_NOT_REPEAT, PAY]


def test_init_lists_the_writes(user):
    """It warns only of those that must not repeat."""
    ran = user.init('--profile', f'gitlab={user.api.host}', '--protect', f'{PAY} by invoice',
                    script=SCRIPT)
    assert ran.returncode == 0 and len(user.api.runs[0]) == SCRIPT.count('\n')
    assert re.findall(r'^(\S+ \S+) +127', ran.stdout, re.M) == WRITES
    assert re.findall(r'^counterfoil: (.*): not named', ran.stderr, re.M) == [*MUST_NOT_REPEAT]


def test_drill_counts_the_writes(user):
    user.file.write_text(yaml.safe_dump({'version': 2, 'upstreams': {
        'default': {'url': user.api.url, 'hosts': [user.api.host], 'profile': 'gitlab'}}}))
    events = user.drill('no-fault', script=SCRIPT).cases[0]['events']
    assert [event['text'] for event in events if event['to'] == 'server'] == WRITES

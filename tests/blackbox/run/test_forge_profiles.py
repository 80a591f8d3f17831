"""The profiles of GitHub and Gitea cover redirected writes and replies, and leave a description's trailers readable."""
import json
import subprocess
import urllib.parse
from typing import Any

import pytest

from harness.forge import JSON, Forge
from harness.run import Shell
from harness.upstream import Exchange, Upstream, answer, behaviour, drop

SIGNED = 'Signed-off-by: Ann <ann@example.com>'


def forge_at(upstream: Upstream, written: str, listed: str) -> Forge:
    forge = Forge(upstream)
    for path in written, listed:
        upstream.always(path, behaviour(lambda exchange: forge.serve(exchange)))
    forge.url = upstream.url + written
    return forge


@pytest.mark.parametrize('key', [(), ('-HIdempotency-Key: a',)], ids=['no key', 'key'])
@pytest.mark.parametrize('listed, rest', [
    ('issues', ''), ('issues/1/comments', ''), ('pulls', ''), ('pulls/1/reviews', ''), ('pulls/1/reviews', '/2/events'),
    ('pulls/1/comments', ''), ('pulls/1/comments', '/2/replies'), ('releases', '')])
def test_write_to_a_renamed_repository_is_recovered(shell: Shell, plain: Upstream, listed: str, rest: str,
                                                    key: tuple[str, ...]) -> None:
    forge = forge_at(plain, f'/repositories/42/{listed}{rest}', f'/repositories/42/{listed}')
    plain.always(old := f'/repos/o/old/{listed}{rest}', answer(307, [('Location', forge.url)], b'{}', works=False))
    forge.faults.append(answer(502))
    run = shell.open('--profile', f'github={forge.host}')
    status, body = run.curl(plain.url + old, '-L', '--json', '{"title":"A","tag_name":"v1","body":"B"}', *key)[:2]
    assert status in (200, 201) and json.loads(body)['body'] == 'B' and forge.posts == 1


def test_reply_to_a_review_comment_on_gitea_is_recovered(shell: Shell, plain: Upstream) -> None:
    forge = forge_at(plain, '/api/v1/repos/o/r/pulls/1/comments/2/replies', '/api/v1/repos/o/r/pulls/1/comments')
    forge.faults.append(drop())
    run = shell.open('--profile', f'gitea={forge.host}')
    assert run.curl(forge.url, '--json', '{"body":"Done."}')[0] == 201 and forge.posts == 1


class GraphQl:
    """Loses the response of each mutation. A query gets the fields that it names."""

    def __init__(self, upstream: Upstream) -> None:
        self.items: list[dict[str, Any]] = []
        self.is_listed = True
        self.url, self.profile = f'{upstream.url}/graphql', f'github={upstream.url.removeprefix("http://")}'
        upstream.always('/graphql', behaviour(lambda exchange: self.serve(exchange)))

    def serve(self, exchange: Exchange) -> object:
        request = exchange.request.json()
        if request['query'].startswith('mutation'):
            self.items.append({'id': 'N_1', 'fullDatabaseId': '9001', 'number': 1, 'url': 'https://forge.test/1',
                               'createdAt': '2100-01-01T00:00:00Z', **request['variables']['input']})
            return drop()(exchange)
        nodes = [{name: value for name, value in item.items() if name in request['query'].split()}
                 for item in self.items if self.is_listed]
        page = {'nodes': nodes, 'pageInfo': {'hasNextPage': False, 'endCursor': None}}
        return answer(200, JSON, json.dumps({'data': {'node': {'list': page}}}).encode())(exchange)


def mutation(name: str, selection: str, **values: str) -> str:
    return json.dumps({'query': f'mutation($input:Input!){{{name}(input:$input){{{selection}}}}}',
                       'variables': {'input': values}})


@pytest.mark.parametrize('name, selection, result', [
    ('createIssue', 'issue{fullDatabaseId,url}', {'issue': {'fullDatabaseId': '9001', 'url': 'https://forge.test/1'}}),
    ('createPullRequest', 'pullRequest{number}', {'pullRequest': {'number': 1}}),
    ('addComment', 'commentEdge{node{id}}', {'commentEdge': {'node': {'id': 'N_1'}}})])
def test_recovered_mutation_has_just_the_selected_fields(shell: Shell, plain: Upstream, name: str, selection: str,
                                                         result: object) -> None:
    api = GraphQl(plain)
    request = mutation(name, selection, repositoryId='R_1', subjectId='I_1', title='A', body='B')
    body = shell.open('--profile', api.profile).curl(api.url, '--json', request)[1]
    assert json.loads(body) == {'data': {name: result}} and len(api.items) == 1


def trailers(description: str) -> str:
    """What Git finds once a squash merge has made the description its commit's message."""
    return subprocess.check_output(['git', 'interpret-trailers', '--parse'], input=f'Fix (#1)\n\n{description}\n',
                                   text=True)


@pytest.mark.every_case
@pytest.mark.parametrize('form', ['json', 'form', 'graphql'])
def test_description_keeps_its_trailers(shell: Shell, plain: Upstream, form: str) -> None:
    """The write is still found, and its client reads the text that it wrote."""
    forge, api = forge_at(plain, '/repos/o/r/pulls', '/repos/o/r/pulls'), GraphQl(plain)
    run = shell.open('--profile', api.profile)
    plain.always('/repos/o/r/issues', answer(201, JSON, b'{}'))
    for text in (f'Round "once", é.\n\n{SIGNED}', SIGNED, f'A\r\n\r\nFixes: #7\r\n{SIGNED}\r\n\r\n',
                 f'A\n\nB\n \n\nMade by a robot\n{SIGNED}\n', 'A\n\nCo-authored-by: Bob\n  <bob@example.com>'):
        if form == 'form':
            run.curl(f'{plain.url}/repos/o/r/issues', '-d', urllib.parse.urlencode({'title': 'A', 'body': text}))
            sent = urllib.parse.parse_qs(plain.last('/repos/o/r/issues').body.decode())['body'][0]
        elif form == 'json':
            forge.faults.append(drop())
            result = json.loads(run.curl(forge.url, '--json', json.dumps({'title': 'A', 'body': text}))[1])
            assert result['body'] == text
            sent = forge.items.pop()['body']
        else:
            request = mutation('createPullRequest', 'pullRequest{body}', repositoryId='R_1', title='A', body=text)
            result = json.loads(run.curl(api.url, '--json', request)[1])
            assert result['data']['createPullRequest']['pullRequest']['body'] == text
            sent = api.items.pop()['body']
        assert '<!-- counterfoil:' in sent and trailers(sent) == trailers(text) != ''


def test_marker_stays_last_in_other_texts(shell: Shell, plain: Upstream) -> None:
    """Earlier, it would show in a code block, or end the text's own HTML comment."""
    forge = Forge(plain)
    run = shell.open('--profile', f'gitea={forge.host}')
    for text in ('A\n\nNote: B\nand C', f'```\nA\n\n{SIGNED}\n```', f'<!-- Sign:\n\n{SIGNED}\n-->', f'{SIGNED}\n\nA',
                 f'A\n\n{SIGNED}' + '\nAcked-by: Bob' * 3000):
        assert run.curl(forge.url, '--json', json.dumps({'title': 'A', 'body': text}))[0] == 201
        assert forge.items[-1]['body'].startswith(f'{text}\n\n<!-- counterfoil:')

"""`init` compares each rule with the fields that the client sent."""
import gzip
import json
import shlex

import pytest
import yaml

from harness.drilled import Handler, command_of

EVENT = {'event': {'timestamp': 1, 'name': 'up'}, 'lines': [{'note': 'a'}], 'sentAt': 2, 'memo': None}
ISSUE = 'mutation($input: IssueCreateInput!) { issueCreate(input: $input) { success issue { id } } }'


def posts(path, body, options=''):
    return f'send {path} {shlex.quote(json.dumps(body))} {options}\n'


def mutates(name, **fields):
    return posts('/graphql', {'query': f'mutation($input: In!) {{ {name}(input: $input) {{ id }} }}',
                              'variables': {'input': fields}})


def init(user, profile, *options, script):
    return user.run('init', '--profile', f'{profile}={user.api.host}', *options, '--', *command_of(script))


@pytest.mark.every_case
@pytest.mark.parametrize('name, hint', [
    ('timestamp', 'did you mean /event/timestamp?'), ('/events/timestamp', 'did you mean /event/timestamp?'),
    ('sent_at', 'did you mean sentAt?'), ('note', 'did you mean /lines/*/note?'), ('events', 'did you mean event?'),
    ('X-Nonce', 'did you mean header:X-Nonce?'), ('header:X-Nonse', 'did you mean header:X-Nonce?'),
    ('colour', 'its fields: /event/timestamp, /event/name, lines')])
def test_unknown_name_may_not_differ(user, name, hint):
    """The file is written, because the field may be optional. Nothing claims that such requests are identical."""
    ran = user.init('--protect', 'POST /events per content', '--may-differ', name,
                    script=posts('/events', EVENT, '-H "X-Nonce: 1"'))
    assert ran.returncode == 0 and user.file.exists()
    assert f'no request had `{name}`' in ran.stderr and hint in ran.stderr and 'identical' not in ran.stderr


def test_every_form_of_a_sent_name_is_accepted(user):
    """One request with the field is enough."""
    script = (posts('/events', {'id': 1}) + posts('/events?page=2', {'id': 2, **EVENT}, '-H "X-Nonce: 1"') +
              'curl -fs $API/charges -d "id=1&meta[at]=1"\ncurl -fs $API/files -F id=1 -F note=a\n' +
              mutates('pay', id=1, memo='a', note='b'))
    ran = user.init('--protect', 'POST /events by id',
                    '--may-differ', 'event,/event/timestamp,/lines/*/note,memo,page,/*,header:x-nonce,header:X-No*',
                    '--protect', 'POST /charges by id', '--may-differ', 'meta[at],/meta/at',
                    '--protect', 'POST /files by id', '--may-differ', 'note',
                    '--protect', 'op:pay by /input/id', '--may-differ', '/input/memo,/variables/input/note',
                    script=script)
    assert ran.returncode == 0 and 'no request had' not in ran.stderr


def test_suggested_pointer_stops_the_duplicate(user):
    """Only the name that was sent is said to make requests identical."""
    ran = user.init('--protect', 'POST /events per content for 10m', '--may-differ', 'nonce,/event/timestamp',
                    script=posts('/events', EVENT))
    assert 'no request had `nonce`' in ran.stderr and 'differ only in /event/timestamp count' in ran.stderr
    script = ''.join(posts('/events', {**EVENT, 'event': {'timestamp': at, 'name': 'up'}}) for at in (5, 6))
    assert user.run('run', '--config', user.file, '--', *command_of(script)).returncode == 0
    assert len(user.api.runs[-1]) == 2


def test_repeated_parameter_is_written_as_a_list(user):
    script = 'curl -fs $API/mails -F to=a -F to=b -F subject=s\ncurl -fs $API/mails -F to=a -F to=c -F subject=s\n'
    assert user.init('--protect', 'POST /mails by to,subject', script=script).returncode == 0
    assert yaml.safe_load(user.file.read_text())['actions']['mails']['unique']['by'] == ['to...', 'subject']
    assert user.run('run', '--', *command_of(script * 2)).returncode == 0
    assert len(user.api.runs[-1]) == 4  # two of them under init


def test_argument_of_a_mutation_needs_its_pointer(user):
    ran = init(user, 'github', '--protect', 'op:addPullRequestReview per task', '--may-differ', 'body',
               script=mutates('addPullRequestReview', pullRequestId='PR_1', body='Fine'))
    assert ran.returncode == 0 and 'did you mean /input/body?' in ran.stderr


TARGETS = {
    'github': ('op:createIssue by /input/title', '/input/repositoryId',
               mutates('createIssue', repositoryId='R_1', title='a')),
    'github without an action': ('op:createDiscussion by /input/title', '/input/repositoryId',
                                 mutates('createDiscussion', repositoryId='R_1', title='a')),
    'linear': ('op:issueCreate by /input/title', '/input/teamId', mutates('issueCreate', teamId='T', title='a')),
    'jira': ('POST /rest/api/3/issue by /fields/summary', '/fields/project/key',
             posts('/rest/api/3/issue', {'fields': {'project': {'key': 'A'}, 'summary': 'a'}})),
    'slack': ('POST /api/chat.postMessage per task', 'channel',
              'curl -fs $API/api/chat.postMessage -d "channel=C1&text=a"'),
}


@pytest.mark.every_case
@pytest.mark.parametrize('case', TARGETS)
def test_key_without_its_target_gets_a_warning(user, case):
    """There is none once `by` has the target, or under `per content`."""
    rule, target, script = TARGETS[case]
    pattern = rule.split(' by ')[0].removesuffix(' per task')
    for given in (rule, f'{pattern} by {target} per task', f'{pattern} per content'):
        ran = init(user, case.split()[0], '--protect', given, script=script)
        assert ran.returncode == 0 and ('lacks' in ran.stderr) == (f'({target})' in ran.stderr) == (given == rule)
        user.file.unlink()


class Lenient(Handler):
    """Keeps a compressed body too."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers['Content-Length']))
        self.server.runs[-1].append(gzip.decompress(body) if 'Content-Encoding' in self.headers else body)
        self.respond(200, {'id': 1, 'data': {'issueCreate': {'success': True, 'issue': {'id': 1}}}})


LINEAR = {'query': ISSUE, 'variables': {'input': {'teamId': 'T', 'title': 'a'}}}
ADDED = {
    'linear': ('op:issueCreate', '/input/id', '/input/teamId, /input/title', posts('/graphql', LINEAR)),
    'linear compressed': ('op:issueCreate', '/input/id', '/input/teamId, /input/title',
                          f"echo '{json.dumps(LINEAR)}' | gzip | send /graphql @- -H 'Content-Encoding: gzip'"),
    'jira': ('POST /rest/api/3/issue', 'properties', '/fields/summary',
             posts('/rest/api/3/issue', {'fields': {'summary': 'a'}})),
    'github': ('POST /repos/*/*/issues', 'body', 'title', posts('/repos/a/b/issues', {'title': 'a'})),
    'slack': ('POST /api/chat.postMessage', 'metadata', 'channel, text',
              'curl -fs -XPOST "$API/api/chat.postMessage?channel=C1&text=a"'),
}


@pytest.mark.every_case
@pytest.mark.parametrize('case', ADDED)
def test_gateways_marker_is_no_field_of_the_client(user, case):
    """As a business key, it would have every write refused."""
    pattern, added, fields, script = ADDED[case]
    user.api.RequestHandlerClass = Lenient
    ran = init(user, case.split()[0], '--protect', f'{pattern} by {added}', script=script)
    assert ran.returncode == 1 and not user.file.exists() and len(user.api.runs[-1]) == 1
    assert f'has no field `{added}`; choose from: {fields}\n' in ran.stderr and f'  {fields}\n' in ran.stdout


def test_clients_own_value_in_the_markers_field_can_be_the_key(user):
    """The profile adopts that ID."""
    own = {'teamId': 'T', 'id': '3f2b8c1e-5d4a-4b6f-9a7c-1e2d3c4b5a69'}
    user.api.RequestHandlerClass = Lenient
    ran = init(user, 'linear', '--protect', 'op:issueCreate by /input/id',
               script=posts('/graphql', {'query': ISSUE, 'variables': {'input': own}}))
    assert ran.returncode == 0
    assert yaml.safe_load(user.file.read_text())['actions']['issues.create']['unique']['by'] == ['/input/id']

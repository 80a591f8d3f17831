"""`init` allows untested names in a route parameter only if that selects a list, and an empty list proves absence."""
import datetime
import json
import shlex
import urllib.parse

import pytest
import yaml

from harness.drilled import Handler, command_of

ISSUES = '/repos/{owner}/{repo}/issues'
BY_TITLE = f'POST {ISSUES} by title'
SCAN = [f'POST {ISSUES} per content for 10m', '--search', f'GET {ISSUES}?since={{since}}', '--marker', 'body']
LOWER, NAME = '[a-z]{1,64}', '[a-z0-9._-]+'


class Forge(Handler):
    """A write lowercases the repository's name, and a search does not. An unknown repository has no issues."""

    def place(self):
        url = urllib.parse.urlsplit(self.path)
        query, segments = dict(urllib.parse.parse_qsl(url.query)), url.path.split('/')
        return query.get('repo') or segments[3], query.get('title') or ''.join(segments[5:])

    def do_GET(self):
        repo, title = self.place()
        hits = [issue for issue in self.server.issues if issue['repo'] == repo and title in ('', issue['title'])]
        is_single = self.path.endswith('/' + title)
        if (is_single or self.server.has_no_empty_list) and not hits:
            return self.respond(404, {})
        return self.respond(200, hits[0] if is_single else hits)

    def do_POST(self):
        fields, (repo, _) = json.loads(self.rfile.read(int(self.headers['Content-Length']))), self.place()
        fault = self.server.faults.pop(0) if self.server.faults else None
        if fault != 'before':
            self.server.issues.append({**fields, 'repo': repo.lower(),
                                       'id': 1001 + len(self.server.issues),
                                       'created_at': datetime.datetime.now(datetime.timezone.utc).isoformat()})
        return self.respond(502, {}) if fault else self.respond(201, self.server.issues[-1])


def opens(repo, title, suffix='/issues', /, **more):
    return f'send /repos/dev/{repo}{suffix} {shlex.quote(json.dumps({"title": title, "body": "Text", **more}))}'


def init(user, rule, *options, has_no_empty_list=False, script=opens('shop', 'first')):
    """Returns probe.values and the messages."""
    api = user.api
    api.RequestHandlerClass, api.issues, api.faults, api.has_no_empty_list = Forge, [], [], has_no_empty_list
    said = user.init('--protect', rule, *options, '--finish', '10m', script=script).stderr
    user.file.write_text(user.file.read_text().replace('settle: 2m', 'settle: 200ms') + 'tokens: {max_wait: 1s}\n')
    action, = yaml.safe_load(user.file.read_text())['actions'].values()
    return action['probe']['values'], said


def fails(user, moment, write):
    """The client does not retry, and exits with 0. Returns the run and the number of new issues."""
    before = len(user.api.issues)
    user.api.faults.append(moment)
    ran = user.run('run', '--config', user.file, '--', *command_of(f'{write} || true'))
    return ran, len(user.api.issues) - before


@pytest.mark.every_case
@pytest.mark.parametrize('options, restricted', [(SCAN, {}), ([BY_TITLE, '--search', f'GET {ISSUES}?title={{title}}'],
                                                              {'title': LOWER})], ids=['scan', 'by'])
def test_write_to_another_repository_is_finished_once(user, options, restricted):
    values, said = init(user, *options)
    assert values == {'owner': NAME, 'repo': NAME, **restricted}
    assert ('only for {title} values like `first`.' in said) == bool(restricted) and '{repo} values' not in said
    assert '.*' not in said
    for moment, repo, title in ('before', 'web-app', 'lost'), ('after', 'web-app', 'made'), ('before', 'v2.x_y', 'odd'):
        ran, made = fails(user, moment, opens(repo, title))
        assert (ran.returncode, made) == (0, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('options', [SCAN, [BY_TITLE, '--search', f'GET {ISSUES}?title={{title}}']], ids=['scan', 'by'])
def test_lowercased_name_is_not_written_twice(user, options):
    """The search gets an empty list for the name as it was sent."""
    init(user, *options)
    user.file.write_text(user.file.read_text().replace('finish: 10m', 'finish: 3s'))
    ran, made = fails(user, 'after', opens('Web-App', 'made'))
    assert (ran.returncode, made) == (1, 1)


def test_tested_characters_are_allowed_too(user):
    values, _ = init(user, *SCAN, script=opens('a~b', 'first'))
    assert values == {'owner': NAME, 'repo': '[a-z0-9._~-]+'}
    ran, made = fails(user, 'before', opens('c~d', 'lost'))
    assert (ran.returncode, made) == (0, 1)


def test_capitals_of_a_title_do_not_allow_them_in_a_name(user):
    init(user, BY_TITLE, '--search', 'GET /issues?repo={repo}&title={title}', script=opens('shop', 'First'))
    user.file.write_text(user.file.read_text().replace('finish: 10m', 'finish: 3s'))
    ran, made = fails(user, 'after', opens('WebApp', 'Made'))
    assert (ran.returncode, made) == (1, 1)


RESTRICTED = {
    'absent by 404': (BY_TITLE, f'{ISSUES}/{{title}}', {}, {'owner': LOWER}),
    '404 for an empty list': (BY_TITLE, f'{ISSUES}?title={{title}}', {'has_no_empty_list': True}, {'owner': LOWER}),
    'in by': (f'POST {ISSUES} by repo,title', f'{ISSUES}?title={{title}}', {}, {'owner': NAME}),
    'in the query': (BY_TITLE, '/issues?repo={repo}&title={title}', {}, {}),
    'also in the query': (BY_TITLE, f'{ISSUES}?repo={{repo}}&title={{title}}', {}, {'owner': NAME}),
    "ends the search's path": (BY_TITLE, '/repos/{owner}/{repo}?title={title}', {}, {'owner': NAME}),
    "ends the write's path": ('POST /repos/{owner}/{repo} by title', f'{ISSUES}?title={{title}}',
                              {'script': opens('shop', 'first', '')}, {'owner': NAME}),
    'also a field': (BY_TITLE, f'{ISSUES}?title={{title}}', {'script': opens('shop', 'first', repo='shop')},
                     {'owner': NAME}),
}


@pytest.mark.every_case
@pytest.mark.parametrize('rule, search, more, owner', RESTRICTED.values(), ids=RESTRICTED)
def test_other_parameters_stay_restricted(user, rule, search, more, owner):
    """The API has made the write under another name."""
    values, said = init(user, rule, '--search', f'GET {search}', **more)
    assert values == {**owner, 'repo': LOWER, 'title': LOWER} and '{repo} values like `shop`' in said
    user.file.write_text(user.file.read_text().replace('finish: 10m', 'finish: 3s'))
    write = more.get('script', opens('shop', 'first')).replace('shop', 'Web-App')
    ran, made = fails(user, 'after', write)
    assert (ran.returncode, made) == (1, 1)


def test_report_and_explanation_name_the_untested_field(user):
    """The write is not finished, and the report says why."""
    init(user, BY_TITLE, '--search', f'GET {ISSUES}?title={{title}}')
    ran, made = fails(user, 'before', opens('web-app', 'Week 3'))
    line, = (line for line in ran.stderr.splitlines() if 'was not finished' in line)
    assert (ran.returncode, made) == (1, 0) and 'It may have happened' in line
    assert 'the value of `title` does not match probe.values' in line
    explained = ' '.join(user.run('op', 'explain', *shlex.split(line.split('op show ')[1].strip('`'))).stdout.split())
    assert 'because `title` is untested' in explained and 'start a new run or send the gateway SIGHUP' in explained

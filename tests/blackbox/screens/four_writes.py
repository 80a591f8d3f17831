"""An agent that makes four writes to an API like Gitea's, and the `init` command that declares them."""
import collections
import datetime
import json
import pathlib
import urllib.parse
from collections.abc import Sequence
from typing import Any

from harness.drilled import Handler, User, Write
from harness.gate import BINARY
from harness.screen import Screen, on_screen

REPOSITORY = '/api/v1/repos/{owner}/{repo}'
ISSUES, COMMENTS, PULLS, RELEASES = PATHS = [
    f'{REPOSITORY}/{name}' for name in ('issues', 'issues/{number}/comments', 'pulls', 'releases')]
KEYS = {ISSUES: 'by title', COMMENTS: 'per content for 1h', PULLS: 'by head', RELEASES: 'by tag_name'}
# As in Gitea, only two of the lists can be filtered by time.
FILTERS = {ISSUES: '?state=all&since={since}', COMMENTS: '?since={since}', PULLS: '?state=all', RELEASES: ''}
MARKED = ['--marker', 'body', '--finish', '10m']

# Each write is tried twice.
AGENT = '''#!/bin/sh
set -e
send() { curl -fs -o /dev/null "$API/api/v1/repos/alice/${REPO:-shop}/$1" --json "$2"; }
post() { send "$@" || send "$@"; }
post issues '{"title": "Release v2.0", "body": "Tracks the release"}'
post issues/1/comments '{"body": "The tests pass"}'
post pulls '{"title": "Prepare v2.0", "head": "release-2", "base": "main", "body": "Sets the version"}'
post releases '{"tag_name": "v2.0", "name": "Version 2.0", "body": "Faster checkout"}'
'''


def protect(path: str, key: str = '') -> list[str]:
    return ['--protect', f'POST {path} {key or KEYS[path]}']


def search(path: str) -> list[str]:
    return ['--search', f'GET {path}{FILTERS[path]}']


WITH_SEARCHES = [word for path in PATHS for word in (*protect(path), *search(path), *MARKED)]


class Forge(Handler):
    """A POST adds an item to its path, and a GET lists those since the last /reset that fit its query."""

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        if url.path == '/reset':
            self.server.runs.append([])
        wanted = dict(urllib.parse.parse_qsl(url.query))
        items = [json.loads(write.body) for write in self.server.runs[-1] if write.path == url.path]
        self.respond(200, [item for item in items if all(item.get(name, it) == it for name, it in wanted.items())])

    def do_POST(self) -> None:
        fields = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        now = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec='seconds')
        item = {'id': 1001 + sum(map(len, self.server.runs)), 'created_at': now, 'updated_at': now, **fields}
        self.server.runs[-1].append(Write(self.path, json.dumps(item), dict(self.headers)))
        self.respond(201, item)


class FourWrites(User):
    """A project with `./agent`. Use it in a `with`. The shell command `reset` empties the API."""

    def __init__(self, home: pathlib.Path) -> None:
        super().__init__(home)
        self.api.RequestHandlerClass = Forge
        (home / 'agent').write_text(AGENT)
        (home / 'agent').chmod(0o755)

    def screen(self, *arguments: object, **options: Any) -> Screen:
        """Runs counterfoil in a terminal. `options` go to on_screen()."""
        shown = on_screen([BINARY, *arguments], cwd=self.home, env=self.variables, **options)
        print(shown)
        return shown

    def init_arguments(self, rules: Sequence[str] = WITH_SEARCHES) -> list[str]:
        """For run() or screen(). They write counterfoil.yaml."""
        return ['init', '--host', self.api.host, *rules, '--', './agent']

    def made(self) -> dict[str, int]:
        """The writes since the last reset, by the last word of their path."""
        return dict(collections.Counter(write.path.rpartition('/')[2] for write in self.api.runs[-1]))

"""gh names a repository in the body of its mutation, so a business key needs that field."""
import pathlib
from typing import Any

from harness.certs import Certificates
from harness.drilled import User

from .apis.base import route
from .apis.github_graphql import GitHubGraphQL
from .relay import Relay

NAME = 'git.localhost'  # Go sends it to a proxy, unlike localhost itself
CREATE = 'gh issue create --repo "$GH_HOST/alice/{}" --title "Pump leaks" --body Badly\n'


class TwoRepositories(GitHubGraphQL):
    """gh takes every host but GitHub's own for an Enterprise Server."""

    @route('POST /api/graphql')
    def execute(self, request: Any) -> Any:
        return super().execute(request)

    def repository(self, owner: str, name: str) -> Any:
        return {**super().repository(owner, name), 'id': f'R_{name}'}


def test_advised_target_gives_each_repository_its_issue(tmp_path: pathlib.Path) -> None:
    """Each is still made only once. gh also sends its text as /input/body."""
    relay, certificates = Relay(), Certificates(tmp_path / 'tls', NAME)
    relay.tls, host = certificates.server(), f'{NAME}:{relay.port}'
    account = relay.open_account(TwoRepositories())
    try:
        with User(tmp_path) as user:
            user.variables.update(GH_HOST=host, GH_ENTERPRISE_TOKEN=account.name, SSL_CERT_FILE=str(certificates.ca),
                                  GH_TELEMETRY='false', GH_NO_UPDATE_NOTIFIER='1', DO_NOT_TRACK='1')
            ran = user.run('init', '--profile', f'github={host}', '--protect', 'op:createIssue by /input/title',
                           '--may-differ', 'body', '--', 'sh', '-ec', CREATE.format('test'))
            assert ran.returncode == 0 and len(account.api.effects) == 1
            assert '/input/repositoryId' in ran.stderr and 'did you mean /input/body?' in ran.stderr

            user.file.write_text(user.file.read_text().replace('by: [', 'by: [/input/repositoryId, '))
            script = CREATE.format('shop') + CREATE.format('web') + CREATE.format('shop')
            ran = user.run('run', '--config', user.file, '--', 'sh', '-ec', script)
            shop, web, again = ran.stdout.split()
            assert (ran.returncode, again, len(account.api.effects)) == (0, shop, 3) and web != shop
    finally:
        relay.stop()

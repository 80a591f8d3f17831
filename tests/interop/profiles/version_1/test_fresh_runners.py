"""With a task's secret, each marked write of an SDK or of gh is replayed on a machine that has never seen it."""
import json
import pathlib
import time
from collections.abc import Iterator
from typing import Any

import pytest

from harness.run import Shell
from servers import installed

from ..apis.github_graphql import GitHubGraphQL
from ..cases import WRITES, Write
from ..relay import Account, Relay

SECONDS = 120
VARIABLES = {'COUNTERFOIL_TASK_SECRET': 'sixteen-bytes-ok', 'DO_NOT_TRACK': '1', 'GH_TELEMETRY': 'false',
             'GH_NO_UPDATE_NOTIFIER': '1'}
CALL_ALL = """
const [file, url, calls] = process.argv.slice(1);
const sdk = await import(file), results = [];
for (const [name, token, values] of JSON.parse(calls)) results.push(await sdk[name](sdk.connect(url, token), values));
console.log(JSON.stringify(results));
"""
GH_SCRIPT = """
gh issue create --title "$TITLE" --body Badly
gh issue comment 1 --body 'I am on it'
gh pr comment 1 --body Ready
gh pr review 1 --comment --body Fine
"""


@pytest.fixture
def relay() -> Iterator[Relay]:
    server = Relay()
    yield server
    server.stop()


@pytest.fixture
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Shell]]:
    shells = [Shell(tmp_path_factory.mktemp('machine')) for _ in range(2)]
    yield shells
    for shell in shells:
        shell.stop()


def call_all(shell: Shell, relay: Relay, profile: str, calls: list[tuple[Write, Account]],
             is_complete: bool = True) -> Any:
    listed = [(write.function, f'{account.name}-{shell.home.name}', {'text': write.texts[0]})
              for write, account in calls]
    client = pathlib.Path(__file__).parents[1] / 'clients' / f'{profile}.mjs'
    ran = shell.under(('--task', 'job', '--profile', f'{profile}=127.0.0.1:{relay.port}'),
                      (installed('node'), '--input-type=module', '-e', CALL_ALL, client, relay.url, json.dumps(listed)),
                      VARIABLES, seconds=SECONDS)
    assert ran.returncode == 0 and 'no marker' not in ran.stderr, ran.stderr
    assert not is_complete or 'not checked' not in ran.stderr, ran.stderr
    return [(result.get('id'), result.get('text')) for result in json.loads(ran.stdout)]


@pytest.mark.parametrize('profile', ['github', 'gitlab', 'jira', 'slack'])
def test_sdk_gets_its_first_results_for_one_more_request_each(machines: list[Shell], relay: Relay,
                                                              profile: str) -> None:
    calls = [(write, relay.open_account(write.api())) for write in WRITES
             if write.profile == profile and write.recovers and not write.variant and not write.only]
    first, second = (call_all(shell, relay, profile, calls) for shell in machines)
    assert first and first == second
    for _, account in calls:
        assert (len(account.api.effects), len(account.log)) == (1, 3), account.log


def test_message_is_found_in_a_channel_that_is_too_busy_to_read(machines: list[Shell], relay: Relay) -> None:
    write = next(write for write in WRITES if write.profile == 'slack' and write.recovers)
    account = relay.open_account(write.api())
    account.api.lists['channel'] += [{'id': f'{time.time() - age:.6f}', 'text': 'Hi'} for age in range(5000, 0, -2)]
    first, second = (call_all(shell, relay, 'slack', [(write, account)], is_complete=False) for shell in machines)
    assert first == second and len(account.api.effects) == 1


def test_gh_gets_its_first_results_and_a_reworded_issue_is_held(machines: list[Shell], relay: Relay) -> None:
    """gh speaks plain HTTP to the host github.localhost."""
    def start(shell: Shell, title: str) -> Any:
        upstream = {'profile': 'github', 'url': relay.url, 'hosts': ['api.github.localhost']}
        variables = {**VARIABLES, 'GH_REPO': 'github.localhost/alice/shop', 'TITLE': title,
                     'GH_TOKEN': f'{account.name}-{shell.home.name}'}
        return shell.under(('--task', 'job', *shell.configure(upstreams={'default': upstream})),
                           ('sh', '-ec', GH_SCRIPT), variables, seconds=SECONDS)

    account = relay.open_account(GitHubGraphQL())
    first = start(machines[0], 'Pump leaks')
    assert first.returncode == 0, (first.stderr, account.crashes)
    reworded = start(machines[1], 'Leaking pump')
    assert reworded.returncode and 'Pump leaks' in reworded.stderr, reworded.stderr
    second = start(machines[1], 'Pump leaks')
    assert (second.returncode, second.stdout, len(account.api.effects)) == (0, first.stdout, 4), second.stderr

"""Business keys, locks and budgets of release 0.3.0 hold for the server that they were sent to."""
import collections.abc
import subprocess

import pytest

from harness.gate import BINARY
from harness.mcp import outcome, text
from harness.run import Shell

from ..projects import FIXTURE, Project, Projects, record, result_of


@pytest.fixture(params=['stored', pytest.param('released', marks=pytest.mark.slow)])
def projects(request: pytest.FixtureRequest, shell: Shell) -> collections.abc.Iterator[Projects]:
    """Afterwards it checks that production was not paid again."""
    with Projects(shell) as projects:
        if request.param == 'released':
            shell.binary = request.getfixturevalue('released')
            record(projects)
            shell.binary = BINARY
        else:
            shell.data.mkdir(0o700, parents=True)
            subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', shell.data], check=True)
            (shell.data / 'attach').write_text(f'{projects.options("live")[1]}\0\0{shell.data}\0')
        paid = projects.apis['live'].effects('/pay')
        yield projects
        assert projects.apis['live'].effects('/pay') == paid


def is_refused(response: tuple[int, str]) -> bool:
    return response[0] == 409 and 'old_keys: own' in response[1]


@pytest.mark.parametrize('first', ['live', 'staging'])
def test_rules_hold_whichever_project_starts_first(projects: Projects, first: str) -> None:
    payments = [('keyless', ''), ('keyed', 'key'), ('keyed', 'another')]
    projects.open(first)
    staging = projects.open('staging')
    if first == 'staging':  # it may be production at a new address
        assert all(is_refused(staging.pay(*payment)) for payment in payments)
        assert is_refused(staging.post('/refund/live', amount=40))
        staging = projects.open('staging', old_keys='ignore')
    live = projects.open('live')
    for payment in payments * 2:
        assert (staging.pay(*payment), live.pay(*payment)) == (result_of('staging'), result_of('live'))
    assert projects.apis['staging'].effects('/pay') == 2
    assert staging.post('/refund/live', amount=40)[0] == 201
    assert [live.post('/refund/live', amount=amount)[0] for amount in (41, 40, 1)] == [422, 201, 422]
    assert (staging.post('/mail')[0], live.post('/mail')[0]) == (201, 409)  # its outcome is unknown
    assert 'lock-held' in live.post('/deploy/held', 'new')[1]
    assert [live.post('/deploy/free', version=version)[0] for version in (1, 2)] == [201, 201]


def test_key_of_an_unclear_server_is_refused_until_its_owner_is_declared(projects: Projects) -> None:
    for name in ('staging', 'live'):
        assert is_refused(projects.open(name, 'api.test').pay('aliased'))
    for name, choice in (('staging', 'ignore'), ('live', 'own')):
        assert projects.open(name, 'api.test', old_keys=choice).pay('aliased') == result_of(name)


def test_only_project_keeps_all_its_keys(projects: Projects) -> None:
    assert projects.open('live', 'api.test').pay('aliased') == result_of('live')
    assert outcome(projects.bill('live')) == 'reused'


def test_variable_and_unrelated_file_are_no_second_server(projects: Projects) -> None:
    shell = projects.shell
    unrelated = shell.home / 'unrelated.yaml'
    unrelated.write_text('upstreams: {default: {url: "http://staging.test"}}')
    (shell.data / 'attach').write_text(f'{unrelated}\0\0{shell.data}\0')
    run = shell.open(*projects.options('live', 'api.test', '${API_URL}'), env={'API_URL': 'http://live.test'})
    assert Project(run, 'api.test').pay('aliased') == result_of('live')


def test_base_path_is_unclear_only_beside_another_on_its_host(projects: Projects) -> None:
    def pay() -> tuple[int, str]:
        return Project(projects.open('live', url='http://live.test/v1').run, 'live.test/v1').pay('keyless')

    assert pay() == result_of('live')
    projects.open('staging')
    assert pay() == result_of('live')
    projects.open('sandbox', url='http://live.test/sandbox')
    assert is_refused(pay())


def test_wrapped_server_keeps_its_key(projects: Projects) -> None:
    before = projects.shell.effects()
    assert 'old_keys: ignore' in text(projects.bill('staging'))
    is_same_scope = before > 0  # the stored call was made in another directory
    assert outcome(projects.bill('live')) == ('reused' if is_same_scope else 'business-key-taken')
    assert [outcome(projects.bill('staging', old_keys='ignore')) for _ in range(2)] == ['created', 'reused']
    assert outcome(projects.bill('live', old_keys='own')) == 'reused' and projects.shell.effects() == before + 1

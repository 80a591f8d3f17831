"""mcp init, mcp install and status claim only the protection that an entry has."""
import json
import pathlib
from collections.abc import Iterator

import pytest

from harness.forge import Forge
from harness.gate import BINARY
from harness.run import Shell
from harness.upstream import Upstream

from .test_install import write
from .test_other_hosts import with_bridge
from .test_remote_entries import NPX, URL
from .test_server_http import start
from .user import User

pytestmark = pytest.mark.every_case
NEEDS_HEADER = NPX.replace("if (home / 'log').exists():", """if not headers and not (home / 'open').exists():
    sys.exit('Fatal error: Incompatible auth server: does not support dynamic client registration')
if (home / 'log').exists():""")


@pytest.fixture
def user(user: User) -> User:
    return with_bridge(user)


@pytest.mark.parametrize('way', ['terminal', 'script'])
@pytest.mark.parametrize('twin', ['token', 'local'])
def test_an_entry_that_cannot_sign_in_is_never_converted(user: User, way: str, twin: str) -> None:
    """Another host's entry of that name works, and gives the name its actions."""
    write(user.home / 'bin/npx', NEEDS_HEADER)
    works = user.add(far={'url': URL, 'headers': {'X-Key': 'k'}} if twin == 'token' else user.server('far'))
    refused = user.add('.cursor/mcp.json', far={'url': URL})
    text = refused.read_text()
    if way == 'terminal':
        user.answer(['1', 'y', '', '', 'y'])
        assert '--wrap' in works.read_text()
    else:
        user.init('--protect', 'far/write')
    for files in (), (works, refused):
        said = user.run('mcp', 'install', '--yes', '--config', user.file, *files).stdout
        assert '1 of 2 servers protected' in said and 'mcp init did not reach it' in said
        assert refused.read_text() == text and '--wrap' in works.read_text()

    write(user.home / 'open', '')
    user.init('--protect', 'far/write', status=1)  # which only prints additions to the file in use
    assert '2 of 2 servers protected' in user.run('mcp', 'install', '--yes', '--config', user.file).stdout


def test_a_pattern_converts_no_entry_that_it_did_not_try(user: User) -> None:
    user.add(far=user.server('far'))
    untried = user.add('.cursor/mcp.json', far={'url': URL})
    user.init('--protect', '*/write')
    assert '1 of 2' in user.run('mcp', 'install', '--yes', '--config', user.file).stdout
    assert '--wrap' not in untried.read_text()


@pytest.mark.parametrize('words, is_reached', [
    (['/usr/bin/docker', 'run', '-i', 'server'], False), (['ssh', 'box', 'server'], False),
    (['npx', '-y', 'mcp-remote@0.18.3', URL], False), (['npx', '-y', '@stripe/mcp@latest'], False),
    (['npx', 'slack-mcp-server'], False), (['npx', '@other/slack-mcp-server', 'docker'], True)])
@pytest.mark.parametrize('place', ['file', 'option'])
def test_a_profile_counts_only_where_it_reaches(user: User, words: list[str], is_reached: bool, place: str) -> None:
    user.add(api={'command': words[0], 'args': words[1:]})
    server = {'profile': 'slack'} if place == 'file' else {}
    write(user.file, json.dumps({'version': 2, 'mcp_servers': {'api': server}}))
    said = user.run('mcp', 'install', '--yes', '--config', user.file,
                    *(('--profile', 'slack') if place == 'option' else ())).stdout
    assert f'{is_reached:d} of 1 servers protected' in said and ('cannot be intercepted' in said) != is_reached


def test_init_offers_no_profile_to_a_server_that_bypasses_it(user: User) -> None:
    entry = user.server('stripe')
    user.add(stripe={**entry, 'args': [*entry['args'], '@stripe/mcp']})
    ran = user.init('--profile', 'stripe', status=1)
    assert 'known to bypass interception; leave out --profile' in ran.stderr and 'recover' not in ran.stdout
    assert 'recover' not in user.answer(['y', '', '', 'n']).stdout and user.written()['mcp_servers'] == {'stripe': {}}


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.mark.parametrize('place', ['file', 'option'])
def test_status_names_a_profile_that_saw_no_request(shell: Shell, upstream: Upstream, place: str) -> None:
    """A call without steps sends no request."""
    forge = Forge(upstream)
    profile = f'gitea={forge.host}'
    file = shell.declare(mcp_servers={'git': {'profile': profile} if place == 'file' else {}},
                         actions={'create': {'tool': 'git/create_issue', 'unique': {'per': 'content'}}})
    client = start(shell, ('mcp', *file, '--name', 'git', *(('--profile', profile) if place == 'option' else ()),
                           '--wrap', '--'))
    client.request('tools/list')

    def bypassed() -> list[str]:
        listed = shell.ask('status', *file).get('bypassed_profiles', [])
        return [f'{item["profile"]} {item["server"]}/{item["tool"]}' for item in listed]

    client.call('update_issue', steps=[])
    assert bypassed() == ['gitea git/update_issue']
    client.call('update_issue', steps=[{'url': forge.url}])
    client.call('get_issue', steps=[])
    assert bypassed() == []
    client.call('create_issue', steps=[])
    client.request('tools/list')
    client.call('update_issue', steps=[{'url': forge.url, 'json': {'title': 'b'}}])
    assert bypassed() == ['gitea git/create_issue']
    assert 'gitea profile saw no request during' in ' '.join(shell.run('status', *file).stdout.split())
    client.call('create_issue', steps=[{'url': forge.url, 'json': {'title': 'c'}}])
    assert bypassed() == []


def test_an_untrusted_file_of_an_entry_is_not_loaded(user: User) -> None:
    """A checkout brings both. The file would put a variable into the output, and count as protection."""
    (user.home / 'swordfish').mkdir()
    write(user.file, 'version: 2\nundeclared: deny\ndata: ${HOME}/${SECRET}\n')
    user.env['SECRET'] = 'swordfish'
    user.add(hub={'command': str(BINARY.resolve()), 'args': [
        'mcp', '--name', 'hub', '--config', str(user.file), '--installed', '--wrap', '--', 'server']})
    said = user.run('mcp', 'install', '--yes').stdout + user.run('mcp', 'uninstall', '--dry-run').stdout
    assert '0 of 1 servers protected' in said and said.count('not trusted') == 2 and 'swordfish' not in said
    user.run('mcp', 'install', '--yes', '--config', user.file)
    assert '1 of 1 servers protected' in user.run('mcp', 'install', '--yes').stdout

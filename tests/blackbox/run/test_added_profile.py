"""A profile that an option adds protects its marked writes per content, unless they have a key or the file's action."""
import json

import pytest

from harness.forge import Forge
from harness.run import Run, Shell
from harness.upstream import Upstream, answer, drop


def post(run: Run, forge: Forge, *options: str, title: str = 'Pump leaks') -> int:
    return run.curl(forge.url, '--json', json.dumps({'title': title, 'body': 'At 9.'}), *options)[0]


def test_lost_response_is_recovered_and_a_later_equal_write_is_sent(shell: Shell, plain: Upstream) -> None:
    forge = Forge(plain)
    run = shell.open('--profile', f'gitea={forge.host}')
    forge.faults += [drop(), answer(502)]
    assert [post(run, forge) for _ in range(3)] == [201] * 3
    assert len({item['body'] for item in forge.items}) == forge.posts == 3


def test_unknown_write_holds_only_its_keyless_retry(shell: Shell, plain: Upstream) -> None:
    forge = Forge(plain)
    options = *shell.declare(tokens={'max_wait': '1s'}), '--profile', f'gitea={forge.host}'
    run = shell.open(*options)
    forge.faults += [answer(504, works=False)] * 2
    assert [post(run, forge), post(run, forge, '-HIdempotency-Key: a')] == [504, 504]
    other = shell.open(*options[:2])  # the same file, without the profile
    assert post(run, forge) == 503 and forge.posts == 2
    assert [post(run, forge, f'-HIdempotency-Key: {key}') for key in 'bcb'] == [201] * 3 and len(forge.items) == 2
    assert post(run, forge, title='Belt slips') == 201
    assert 'warning' not in shell.finish(other.process, '\n').stderr


def test_action_of_the_file_wins(shell: Shell, plain: Upstream) -> None:
    forge = Forge(plain)
    file = shell.declare(upstreams={'default': {'url': plain.url}},
                         actions={'own': {'route': f'POST {forge.path}', 'unique': {'by': ['title']}}})
    run = shell.open(*file, '--profile', f'gitea={forge.host}')
    assert [post(run, forge), post(run, forge)] == [201, 201]
    assert [item['body'] for item in forge.items] == ['At 9.']


@pytest.mark.parametrize('profile', [{}, {'profile': 'gitea'}], ids=['plain', 'with-the-profile'])
def test_upstream_of_the_file_gets_the_profile(shell: Shell, plain: Upstream, profile: dict[str, str]) -> None:
    forge = Forge(plain)
    file = shell.declare(upstreams={'default': {'url': plain.url, **profile}},
                         actions={'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}}})
    without, run = shell.open(*file), shell.open(*file, '--profile', f'gitea={forge.host}')
    later = shell.open(*file)
    forge.faults += [drop(), answer(502)]
    assert [post(run, forge, title=title) for title in 'ab'] == [201] * 2 and forge.posts == 2
    assert [each.curl(f'{plain.url}/pay', '--json', '{"invoice":7}')[0] for each in (without, run, later)] == [201] * 3
    assert len(plain.seen('/pay')) == 1


def test_profile_of_the_file_adds_no_protection(shell: Shell, plain: Upstream) -> None:
    forge = Forge(plain)
    run = shell.open(*shell.declare(upstreams={'default': {'url': plain.url, 'profile': 'gitea'}}))
    forge.faults.append(answer(502))
    assert [post(run, forge), post(run, forge)] == [502, 201] and len(forge.items) == 2


@pytest.mark.parametrize('options', [('--json', '{"title":'), ('--json', '{"title":1,"title":2}'), ('-d', 'title=a'),
                                     ('-XPOST',), ('-F', 'title=a'), ('--json', '[]')])
def test_unusual_body_still_reaches_the_api(file_shell: Shell, plain: Upstream, options: tuple[str, ...]) -> None:
    run = file_shell.open('--profile', f'gitea={plain.url}')
    assert run.curl(f'{plain.url}/api/v1/repos/o/r/issues', *options)[0] == 201 and plain.effects() == 1

"""Under `per: content`, an installed wrapper's calls belong to its working directory."""
import pathlib

from harness.mcp import Client, operation, text
from harness.run import Shell
from harness.waiting import eventually

from .test_local_tools import BY_REF, ERROR, configure, shell, verdict, writes  # noqa: F401

PER_CONTENT = {'unique': {'per': 'content'}}
KEPT = {'unique': {'per': 'content', 'for': '1h'}}  # so that every retry is replayed
APPROVED = {**PER_CONTENT, 'approval': {'when': 'always'}}
SENT, REPLAYED, PENDING = 'created', 'replayed', 'approval-pending'


def start(host: Shell, file: tuple, project: str, *env: str, installed: bool = True, in_run: bool = False) -> Client:
    (host.home / project).mkdir(exist_ok=True)
    run = [host.binary, 'run', *file, '--'] if in_run else []
    return host.connect(*file, '--name', 'mail', *['--installed'] * installed,
                        parent=[*run, 'env', '-C', host.home / project, *env])


def approve(host: Shell, id: str) -> str:
    """Returns the directory that the approver saw."""
    shown = host.console()(f'/api/approvals/{id}')
    ran = host.run('approve', id, '--yes', '--fingerprint', shown['fingerprint'])
    assert ran.returncode == 0 and not shown['alike'], ran.stderr
    return shown['sent']['headers']['Counterfoil-Directory']


def touched(host: Shell) -> list[pathlib.Path]:
    """The directories in which a server has executed a call with `touch`."""
    return sorted(file.parent for file in host.home.glob('*/*.touched'))


def test_each_directory_has_its_own_write(shell: Shell) -> None:  # noqa: F811
    """A restart is still replayed, with another environment and after an edit of the key."""
    file = configure(shell, KEPT)
    first = start(shell, file, 'a', 'POD=1')
    results = [client.call(touch='x') for client in (first, start(shell, file, 'b', 'POD=1'))]
    assert [verdict(result) for result in results] == [SENT, SENT]
    assert touched(shell) == [shell.home / 'a', shell.home / 'b']
    first.close()
    file = configure(shell, {**KEPT, 'may_differ': ['touch']})
    assert [text(start(shell, file, name, 'POD=2').call(touch='x')) for name in 'ab'] == list(map(text, results))
    assert writes(shell) == 2


def test_unknown_write_holds_only_its_directory(shell: Shell) -> None:  # noqa: F811
    file = configure(shell, PER_CONTENT)
    calls = [start(shell, file, name).call(reply={'result': ERROR}) for name in 'aba']
    assert [verdict(call) for call in calls] == ['outcome-unknown'] * 3 and writes(shell) == 2
    assert operation(calls[0])['id'] == operation(calls[2])['id'] != operation(calls[1])['id']


def test_approval_is_for_one_directory(shell: Shell) -> None:  # noqa: F811
    """The approver sees which, and its host may restart meanwhile."""
    file, name = configure(shell, APPROVED, tokens={'max_wait': '20ms'}), 'caf\u00e9\r\nX: y'
    first, other = start(shell, file, name, 'POD=1'), start(shell, file, 'b')
    id = operation(first.call(touch='x'))['id']
    first.close()
    restarted = start(shell, file, name, 'POD=2')
    assert [verdict(client.call(touch='x')) for client in (restarted, other)] == [PENDING, PENDING]
    assert approve(shell, id) == f'{shell.home}/caf\u00e9%0D%0AX: y'
    eventually(lambda: writes(shell))
    assert verdict(other.call(touch='x')) == PENDING
    eventually(lambda: verdict(restarted.call(touch='x')) == REPLAYED)
    assert touched(shell) == [shell.home / name] and writes(shell) == 1


def test_other_wrappers_and_keys_ignore_the_directory(shell: Shell) -> None:  # noqa: F811
    """An installed wrapper shares writes with those wrappers only in its own directory."""
    def call(project: str, ref: str, **how: bool) -> str:
        return verdict(start(shell, file, project, **how).call(ref=ref))

    file = configure(shell, KEPT)
    assert call('a', 'one', installed=False) == SENT
    assert [call('b', 'one', installed=False), call('b', 'one', in_run=True), call('a', 'one')] == [REPLAYED] * 3
    assert [call('b', 'one'), call('a', 'two'), call('a', 'two', in_run=True)] == [SENT, SENT, REPLAYED]
    file = configure(shell, BY_REF)
    assert [call('a', 'three'), call('b', 'three')] == [SENT, REPLAYED] and writes(shell) == 4

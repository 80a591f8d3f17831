"""The script of ../test_task.py on real Gitea, with an empty data directory and a new token for every start."""
import json
import shutil
import signal
from typing import Any

from harness.run import Shell
from servers import Gitea

from ..conftest import NAME
from ..test_task import REPOSITORY, Work


def test_restarts_on_fresh_runners(shell: Shell, gitea: Gitea) -> None:
    def start(*options: str, task: str = 'job', **how: Any) -> Any:
        ran = work.start(shell, ('--task', task, '--profile', f'gitea={NAME}', *options), words='mend', **how)
        shell.stop_gateway(signal.SIGKILL)
        shutil.rmtree(shell.data)
        return ran

    gitea.api('POST', f'{REPOSITORY}/contents/mend', {'content': 'eA==', 'new_branch': 'mend'})
    shell.variables['COUNTERFOIL_TASK_SECRET'] = 'sixteen-bytes-ok'
    work = Work(gitea, 'curl')
    for step, made in enumerate([(1, 0, 0), (1, 1, 0), (1, 1, 1)], 1):
        killed = start(kill_after=step)
        assert (killed.returncode, work.made()) == (-signal.SIGKILL, made), killed.stdout + killed.stderr
    last = start()
    assert (last.returncode, work.made()) == (0, (1, 1, 1)), last.stdout + last.stderr
    assert ': 3 writes, 3 replayed' in last.stderr and 'counterfoil:' not in last.stdout
    issue = json.loads((shell.home / 'issue').read_text())

    start(task='another', kill_after=2)
    assert work.made() == (2, 2, 1)

    work.name += ' in other words'
    assert start().returncode and work.made() == (0, 0, 0)
    shown = (shell.home / 'issue').read_text()
    assert issue['html_url'] in shown and issue['title'] in shown, shown
    start('--exact', kill_after=1)
    assert work.made() == (1, 0, 0)

"""With a version 2 file, a script that is killed after each write makes each effect once on real Gitea."""
import signal

import pytest

from .test_task import REPOSITORY, Work, settings_for


@pytest.mark.parametrize('client, has_profile', [('gh', False), ('curl', True)])
def test_restarts_are_replayed(shell, gitea, client, has_profile):
    """Each start has a new access token and another time zone."""
    work = Work(gitea, client)
    gitea.api('POST', f'{REPOSITORY}/contents/{work.name}', {'content': 'eA==', 'new_branch': work.name})
    settings = settings_for(gitea, has_profile)
    settings['actions']['issues.create']['unique'] = {'by': ['title']}
    options = '--task', work.name, *shell.configure(**settings)

    for step, zone, made in (1, 'Asia/Tokyo', (1, 0, 0)), (2, 'Europe/Oslo', (1, 1, 0)), (3, 'UTC', (1, 1, 1)):
        shell.variables['TZ'] = zone
        killed = work.start(shell, options, kill_after=step, words=work.name)
        assert (killed.returncode, work.made()) == (-signal.SIGKILL, made), killed.stdout + killed.stderr
    last = work.start(shell, options, words=work.name)
    assert last.returncode == 0 and ': 3 writes, 3 replayed' in last.stderr, last.stdout + last.stderr

    changed = work.start(shell, options, words='another-branch')
    assert changed.returncode and 'request-differs' in changed.stdout and work.made() == (1, 1, 1)

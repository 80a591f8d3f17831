"""The steps for runs that share a database, with a directory for each machine."""
import contextlib
import os
import re
import shutil
import subprocess

from harness.gate import BINARY, ROOT, command
from harness.waiting import WAIT_SECONDS


def test_second_runner_resumes_the_task(cluster, upstream, tmp_path):
    guide = (ROOT / 'docs/version-1/internals/tasks.md').read_text()
    settings, setup, job = re.findall(r'```\w+\n(.*?)```', guide, re.DOTALL)
    agent = f'curl -fsS {upstream.url}/orders -H "Authorization: Bearer $$" -d a=1'
    job = job.replace('github -- my-agent', f'github=127.0.0.1:{upstream.port} -- {agent}')
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    files = tmp_path / 'laptop' / 'ci'
    files.mkdir(parents=True)
    (files / 'shared.yaml').write_text(settings)

    def run(script, home):
        stack.callback(command, 'stop', '--data', home / 'ci' / 'counterfoil-data')
        env = {'PATH': f'{tmp_path}:{os.environ["PATH"]}', 'HOME': home, 'DATABASE_URL': cluster.url}
        ran = subprocess.run(['bash', '-ec', script], cwd=home, env=env, text=True, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=WAIT_SECONDS)
        assert ran.returncode == 0, ran.stdout
        return ran.stdout

    with contextlib.ExitStack() as stack:
        run(setup, files.parent)
        for runner, age in ('first', 'new to this store'), ('second', 'resumed'):
            shutil.copytree(files, tmp_path / runner / 'ci', ignore=shutil.ignore_patterns('counterfoil-data'))
            printed = run(job, tmp_path / runner)
            assert f'Task shop/issue-49 is {age}.' in printed and 'obj_1' in printed and 'completed' in printed
            assert 'can approve its own writes' in printed
            assert not (tmp_path / runner / 'ci' / 'counterfoil-data' / 'gate.sock').exists()
    assert upstream.effects() == 1

"""A user of mcp init, with a project in a temporary home directory."""
import json
import os
import pty
import subprocess
import sys

import yaml

from harness.gate import BINARY
from harness.mcp import SERVER, check_sanitizers

from .test_install import OVERRIDES, write


class User:
    def __init__(self, home):
        self.home, self.project = home, home / 'my project'
        self.project.mkdir()
        self.file = self.project / 'counterfoil.yaml'
        self.env = {**os.environ, **dict.fromkeys(OVERRIDES, ''), 'HOME': str(home), 'COUNTERFOIL_KEY': ''}

    def server(self, name, *tools):
        """An entry. Its server also has write, typed, search_mail and job, and on a second page the read look."""
        write(self.home / name / 'tools.json', json.dumps([t if isinstance(t, dict) else {'name': t} for t in tools]))
        return {'command': sys.executable, 'args': ['-IS', str(SERVER), str(self.home / name)]}

    def add(self, file='.mcp.json', **entries):
        return write(self.project / file, json.dumps({'mcpServers': entries}))

    def run(self, *arguments, status=0, **options):
        options = {'cwd': self.project, 'env': self.env, **({} if 'stdin' in options else {'input': ''}), **options}
        ran = subprocess.run([BINARY.resolve(), *arguments], capture_output=True, text=True, timeout=60, **options)
        check_sanitizers(ran.stderr)
        assert ran.returncode == status, ran.stdout + ran.stderr
        return ran

    def init(self, *arguments, **options):
        return self.run('mcp', 'init', '--yes', *arguments, **options)

    def install(self, *arguments, **options):
        """With a file under which every server counts as protected."""
        rules = write(self.home / 'deny.yaml', 'version: 2\nundeclared: deny\n')
        return self.run('mcp', 'install', '--config', rules, *arguments, **options)

    def answer(self, answers, *arguments, **options):
        """Runs mcp init in a terminal that has these answers waiting."""
        keyboard, terminal = pty.openpty()
        try:
            os.write(keyboard, ''.join(f'{line}\n' for line in answers).encode())
            return self.run('mcp', 'init', *arguments, stdin=terminal, **options)
        finally:
            os.close(keyboard)
            os.close(terminal)

    def written(self):
        return yaml.safe_load(self.file.read_text())

    def actions(self):
        return {action['tool']: action for action in self.written()['actions'].values()}

    def methods(self, name):
        received = self.home / name / 'received'
        return [json.loads(line)['method'] for line in received.open()] if received.exists() else []

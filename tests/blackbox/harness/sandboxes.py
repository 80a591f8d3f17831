"""Containers without a container engine: gVisor and PID namespaces. They share the machine's network."""
import contextlib
import functools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from harness.run import Shell
from harness.waiting import WAIT_SECONDS


class Place:
    """Where a command runs. This one is the machine itself."""

    def __init__(self, name):
        self.name = name

    def __repr__(self):
        return self.name

    def wrap(self, argv, volume, variables):
        """The command line that runs `argv` in a new container. The directory `volume` outlives it."""
        return list(argv)

    def signal(self, process, number):
        """Signals the container's command, as a container engine does."""
        process.send_signal(number)

    def kill(self, process):
        process.kill()

    @functools.cached_property
    def failure(self):
        with tempfile.TemporaryDirectory() as volume:
            try:
                ran = subprocess.run(self.wrap(['/bin/true'], pathlib.Path(volume), {}), input='', text=True,
                                     capture_output=True, timeout=WAIT_SECONDS)
            except (OSError, subprocess.TimeoutExpired) as error:
                return str(error)
        return ran.returncode and f'exit status {ran.returncode}: {ran.stderr.strip()}'

    def require(self):
        if self.failure:
            pytest.skip(f'the sandbox {self.name} cannot start: {self.failure}')
        return self


class Namespace(Place):
    """A PID namespace. `entry` is its entry point; without one, the command is process 1."""

    def __init__(self, name, *options, entry=()):
        super().__init__(name)
        self.options, self.entry = options, entry

    def wrap(self, argv, volume, variables):
        return ['bwrap', '--dev-bind', '/', '/', '--unshare-pid', '--as-pid-1', '--proc', '/proc', '--die-with-parent',
                '--unsetenv', 'COUNTERFOIL_KEEP_GATEWAY', *self.options, *self.entry, *argv]

    def signal(self, process, number):
        os.kill(int(pathlib.Path(f'/proc/{process.pid}/task/{process.pid}/children').read_text()), number)


class Gvisor(Place):
    """The command is process 1, on a read-only root. Its standard streams must be pipes."""

    def wrap(self, argv, volume, variables):
        bundle = pathlib.Path(tempfile.mkdtemp(prefix='runsc-', dir=volume))
        (bundle / 'config.json').write_text(json.dumps({
            'ociVersion': '1.0.0',
            'root': {'path': '/', 'readonly': True},
            'process': {'args': [str(word) for word in argv], 'cwd': str(volume), 'user': {'uid': 0, 'gid': 0},
                        'env': [f'{name}={value}' for name, value in variables.items()]},
            'mounts': [{'type': 'tmpfs', 'source': 'tmpfs', 'destination': '/var/tmp'},
                       {'type': 'bind', 'source': str(volume), 'destination': str(volume), 'options': ['rw']}],
        }))
        return [shutil.which('runsc') or 'runsc', f'--root={bundle}', '--rootless', '--network=host',
                '--ignore-cgroups', 'run', f'--bundle={bundle}', bundle.name]

    def signal(self, process, number):
        subprocess.run([*process.args[:2], 'kill', process.args[-1], str(int(number))], check=True,
                       timeout=WAIT_SECONDS)

    def kill(self, process):
        with contextlib.suppress(subprocess.CalledProcessError):
            self.signal(process, 9)


HOST = Place('host')
PID_1 = Namespace('pid-1')
BELOW_INIT = Namespace('below-init', entry=('tini', '--'))
BELOW_SHELL = Namespace('below-shell', entry=('sh', '-c', '"$@"; exit $?', 'sh'))
GVISOR = Gvisor('gvisor')


class Containers(Shell):
    """A shell that starts each run in a new container, with its home directory as the volume."""

    def __init__(self, home, place):
        super().__init__(home)
        self.place = place.require()

    def argv(self, options, command):
        return self.place.wrap(super().argv(options, command), self.home, self.variables)

    def stop(self):
        for process in self.processes:
            if process.poll() is None:
                self.place.kill(process)
        super().stop()

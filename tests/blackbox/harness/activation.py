"""A gateway that inherits its `sockets`, as from a service manager."""
import subprocess

from .gate import Gate, drain


class Activated(Gate):
    def launch(self):
        fds = [each.fileno() for each in self.sockets]
        moves = ' '.join(f'{3 + n}<&{fd}' for n, fd in enumerate(fds))
        self.process = subprocess.Popen(
            ['bash', '-c', f'LISTEN_PID=$$ LISTEN_FDS={len(fds)} exec env "$@" {moves}', 'bash',
             *(f'{name}={value}' for name, value in self.env.items()), *self.command()],
            pass_fds=fds, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.drains = [drain(self.process.stdout, self.stdout), drain(self.process.stderr, self.log)]
        return self

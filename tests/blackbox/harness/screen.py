"""Runs a command in a terminal, and keeps what a person would see there."""

import os
import pty
import re
import select
import subprocess
import termios
import time
from dataclasses import dataclass

COLUMNS, ROWS = 80, 24


@dataclass
class Screen:
    status: int
    raw: str  # every byte, with colours and redrawn lines
    columns: int

    @property
    def lines(self):
        """What remains visible. A line ends only where the program ended it."""
        plain = re.sub(r'\x1b\[[0-9;]*m', '', self.raw).replace('\r\n', '\n')
        text = re.sub(r'(?m)^.*\r\x1b\[K', '', plain)
        return text.removesuffix('\n').split('\n') if text else []

    @property
    def rows(self):
        """The lines as the terminal breaks them."""
        return [line[at:at + self.columns] for line in self.lines for at in range(0, len(line) or 1, self.columns)]

    @property
    def text(self):
        """All words with single spaces, so that a search does not depend on line breaks."""
        return ' '.join(' '.join(self.lines).split())

    def __str__(self):
        return '\n'.join(self.rows)


def on_screen(command, answers=(), columns=COLUMNS, seconds=120, **options):
    """Each of `answers` is a prompt and the line to type once it appears, or a function that returns it.

    `options` go to Popen.
    """
    keyboard, terminal = pty.openpty()
    termios.tcsetwinsize(terminal, (ROWS, columns))
    options['env'] = {**options.get('env', os.environ), 'TERM': 'xterm'}
    streams = {'stdin': terminal, 'stdout': terminal, 'stderr': terminal}
    child = subprocess.Popen([str(word) for word in command], **{**streams, **options})
    shown, answered, waiting, deadline = b'', 0, list(answers), time.monotonic() + seconds
    try:
        # This process keeps the terminal open, so a gateway that outlives the command changes nothing.
        while True:
            has_ended = child.poll() is not None
            assert time.monotonic() < deadline, f'the command did not end:\n{shown.decode(errors="replace")}'
            if select.select([keyboard], [], [], 0.05)[0]:
                shown += os.read(keyboard, 65536)
            elif has_ended:
                return Screen(child.returncode, shown.decode(errors='replace'), columns)
            if waiting and waiting[0][0].encode() in shown[answered:]:
                answered = len(shown)
                line = waiting.pop(0)[1]
                os.write(keyboard, f'{line() if callable(line) else line}\n'.encode())
    finally:
        child.kill()
        child.wait()
        os.close(keyboard)
        os.close(terminal)

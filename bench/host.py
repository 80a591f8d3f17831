"""The benchmarks' common options, their temporary directory, and a description of the machine."""
import argparse
import contextlib
import os
import platform
import re
import resource
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
CURRENT, BASELINE = 'This build', 'Baseline'


def program(text: str) -> Path:
    """An argparse type."""
    path = Path(text).resolve()
    if not path.is_file() or not os.access(path, os.X_OK):
        sys.exit(f'{text} is not a program')
    return path


def positive(text: str) -> int:
    """An argparse type."""
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parser(description: str, rounds: int) -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    result.add_argument('--binary', type=program, default=str(ROOT / 'build/counterfoil'))
    result.add_argument('--baseline', type=program, help='another optimised build, of release 0.10.0 or later')
    result.add_argument('--directory', type=Path, default='/var/tmp', help='for the data (default: %(default)s)')
    result.add_argument('--rounds', type=positive, default=rounds, help='(default: %(default)s)')
    return result


def programs(options: argparse.Namespace) -> dict[str, Path]:
    return {CURRENT: options.binary} | ({BASELINE: options.baseline} if options.baseline else {})


def version(binary: Path) -> str:
    """With its commit."""
    return subprocess.check_output([binary, 'version'], text=True).splitlines()[0]


def file_system(directory: Path) -> str:
    return subprocess.check_output(['findmnt', '-no', 'FSTYPE', '--target', directory], text=True).split()[-1]


@contextlib.contextmanager
def workspace(directory: Path) -> Iterator[tuple[Path, contextlib.ExitStack]]:
    """A temporary folder, and a stack for the servers that must stop before it is deleted, also on a signal."""
    if not directory.is_dir() or file_system(directory) in ('tmpfs', 'ramfs'):  # there an fsync is free
        sys.exit(f'{directory} is not a directory on a disk: give another with --directory')
    os.environ['PATH'] += ':/usr/sbin'
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=directory) as folder, \
            contextlib.ExitStack() as stack:
        # On ext4, creating a file is slow near many recently deleted ones. This spreads the subdirectories.
        subprocess.run(['chattr', '+T', folder], stderr=subprocess.DEVNULL, check=False)
        yield Path(folder).resolve(), stack


def fsync_us(directory: Path) -> float:
    """The median of 200, each after appending a page."""
    times = []
    with tempfile.TemporaryFile(buffering=0, dir=directory) as file:
        for _ in range(200):
            file.write(b'x' * 4096)
            began = time.monotonic()
            os.fdatasync(file.fileno())
            times.append(1e6 * (time.monotonic() - began))
    return statistics.median(times)


def describe(directory: Path, binaries: dict[str, Path]) -> str:
    model = re.search(r'^model name\s*: (.*)$', Path('/proc/cpuinfo').read_text(), re.MULTILINE)
    return (f'{os.cpu_count()} cores ({model[1] if model else platform.machine()}), Linux {platform.release()}, '
            f'{file_system(directory)}, fsync {fsync_us(directory):.0f} µs.\n'
            + ''.join(f'{name}: {version(binary)}.\n' for name, binary in binaries.items()))

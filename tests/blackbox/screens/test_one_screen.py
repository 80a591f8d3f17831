"""Each answer for an agent with four writes fits a terminal of 80 by 24."""
import pathlib
import subprocess

from .four_writes import FourWrites

ONCE = {'issues': 1, 'comments': 1, 'pulls': 1, 'releases': 1}


def check_init(user: FourWrites) -> None:
    shown = user.screen(*user.init_arguments(), stdin=subprocess.DEVNULL)
    assert (shown.status, user.made()) == (0, ONCE)
    assert user.file.read_text().count('finish: 10m') == 4


def test_four_writes(tmp_path: pathlib.Path) -> None:
    """The steps are those of a new user, and each builds on the one before."""
    with FourWrites(tmp_path) as user:
        check_init(user)

"""Each answer for an agent with four writes fits a terminal of 80 by 24."""
import pathlib

from harness.screen import ROWS

from .four_writes import PATHS, FourWrites

ONCE = {'issues': 1, 'comments': 1, 'pulls': 1, 'releases': 1}


def check_init(user: FourWrites) -> None:
    """The options leave nothing to ask. Only the lists of pull requests and releases lack {since}."""
    shown = user.screen(*user.init_arguments())
    assert (shown.status, user.made()) == (0, ONCE) and user.file.read_text().count('finish: 10m') == 4
    assert len(shown.rows) <= ROWS and shown.rows == shown.lines and shown.text.startswith('Wrote counterfoil.yaml.')
    assert all(f'{number} finish POST {path} ' in shown.text for number, path in enumerate(PATHS, 1))
    for caveat in ('all writes: in plain text, readers see', 'all writes: a record that the search hides',
                   'writes 3, 4: the scan reads one page'):
        assert caveat in shown.text and shown.text.count(caveat.partition(': ')[2]) == 1
    assert '  counterfoil drill --config counterfoil.yaml -- ./agent' in shown.lines


def test_four_writes(tmp_path: pathlib.Path) -> None:
    """The steps are those of a new user, and each builds on the one before."""
    with FourWrites(tmp_path) as user:
        check_init(user)

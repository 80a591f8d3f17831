"""Version 1's part of the generated reference."""
from ..test_reference import DOCS


def test_the_settings_of_version_1_come_last():
    current, old = (DOCS / 'reference/configuration.md').read_text().split('\n## Version 1 settings\n')
    assert '| `without_token` |' in old and 'without_token' not in current and '\n#' not in old
    assert 'default record (version 1: protect)' in current

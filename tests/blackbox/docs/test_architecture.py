"""The files and functions that the tour of the code names exist."""
import re

import pytest

from harness.gate import ROOT

SOURCE = ROOT / 'src'


@pytest.mark.every_case
@pytest.mark.parametrize('page', ['ARCHITECTURE.md', 'internals/formats.md'])
def test_named_files_exist(page):
    text = (ROOT / 'docs' / page).read_text()
    assert [file for file in re.findall(r'`(\w+/[\w/]+\.[ch])`', text)
            if not (SOURCE / file).exists() and not (ROOT / file).exists()] == []


def test_named_functions_exist():
    text = (ROOT / 'docs/ARCHITECTURE.md').read_text()
    functions = re.findall(r'`(\w+)\(\)`\s+in\s+`([\w/]+\.c)`', text)
    assert functions
    for function, file in functions:
        assert re.search(rf'^\w.*\b{function}\(', (SOURCE / file).read_text(), re.M), (function, file)

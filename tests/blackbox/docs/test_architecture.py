"""The files and functions that the tour of the code names exist."""
import re

from harness.gate import ROOT

SOURCE = ROOT / 'src'


def check_names(page):
    text = (ROOT / 'docs' / page).read_text()
    assert [file for file in re.findall(r'`(\w+/[\w/]+\.[ch])`', text)
            if not (SOURCE / file).exists() and not (ROOT / file).exists()] == []
    functions = re.findall(r'`(\w+)\(\)`\s+in\s+`([\w/]+\.c)`', text)
    assert functions
    for function, file in functions:
        assert re.search(rf'^\w.*\b{function}\(', (SOURCE / file).read_text(), re.M), (function, file)


def test_named_files_and_functions_exist():
    check_names('ARCHITECTURE.md')

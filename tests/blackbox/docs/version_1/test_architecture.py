"""The files and functions that the tour of version 1's code names exist."""
from ..test_architecture import check_names


def test_named_files_and_functions_exist():
    check_names('version-1/internals/code.md')

"""`drill --config` on the examples that are version 1 files."""
import pytest

from harness.gate import ROOT

from .. import test_drill_config

EXAMPLES = sorted(set(ROOT.glob('examples/*.yaml')) - set(test_drill_config.EXAMPLES))


@pytest.mark.slow
@pytest.mark.parametrize('file', EXAMPLES, ids=lambda file: file.stem)
def test_an_example(file, tmp_path):
    test_drill_config.test_an_example(file, tmp_path)

"""The suite leaves no gateway running."""
import shutil

from harness.background import end_gateways_below, gateways_below
from harness.gate import command
from harness.waiting import eventually


def test_only_the_gateways_below_a_directory_are_ended(tmp_path):
    for name in 'first', 'first-too':
        (tmp_path / name).mkdir()
        assert command('run', '--data', tmp_path / name / 'data', '--profile', 'gitea=127.0.0.1:9', '--', 'true',
                       cwd=tmp_path, env={'HOME': str(tmp_path)}).returncode == 0
    other, = gateways_below(tmp_path / 'first-too')
    assert len(gateways_below(tmp_path)) == 2
    shutil.rmtree(tmp_path / 'first')
    end_gateways_below(tmp_path / 'first')
    eventually(lambda: gateways_below(tmp_path) == [other])

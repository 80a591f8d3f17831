"""amtool's new timestamps, with the file of the guide to version 1's writes without keys."""
import re

from harness.gate import ROOT
from test_amtool import alertmanager, kill_and_run_again

__all__ = ['alertmanager']

GUIDE = (ROOT / 'docs/version-1/without-keys.md').read_text()


def test_killed_amtool_is_run_again(alertmanager, upstream, start_gateway, tmp_path):
    [text] = re.findall(r'^```yaml config\n(.*?)^```', GUIDE, re.DOTALL | re.MULTILINE)
    gateway = start_gateway(re.sub(r'https?://[\w.:]+', upstream.url, text))
    kill_and_run_again(alertmanager, upstream, gateway, tmp_path, 'held')

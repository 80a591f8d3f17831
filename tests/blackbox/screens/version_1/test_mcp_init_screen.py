"""mcp install without a file, in a terminal of 80 columns."""
import json

from mcp.test_remote_entries import URL

from .. import test_mcp_init_screen as current
from ..test_mcp_init_screen import show

user = current.user


def test_an_entry_to_paste_stays_whole(user):
    user.add(wiki={'url': URL, 'headers': {'X-Key': 'a'}})
    [entry] = [line for line in show(user, 'install', '--dry-run').lines if '"npx"' in line]
    assert URL in json.loads(entry)['args']

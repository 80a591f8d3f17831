"""`config upgrade` keeps a file's text and keys, and says what changes."""
import json
import re

import pytest
import yaml

from harness.gate import ROOT
from harness.run import Shell

# Lines with - are only in the old file, and those with + only in the new one.
DIFF = '''\
 # Zürich's billing.
+version: 2
+undeclared: keyed
 accounts: {from: key}
-repeat_window: 1h
 mcp:
-  call_ids:
-    - a/b
+  {}
 upstreams:
-  default: {without_token: generate, url: "${SHOP_URL}", edits: [PATCH /a]}  # the shop
+  default: {url: "${SHOP_URL}"}  # the shop
 actions:
   refund:
     route: POST /{shop}/payments/{id}/refunds
     unique:
       by: [id]  # once
+      without: [shop]
+      scope: account
   # Nothing identifies these.
-  mail: &mail {summary: "Grüße", repeatable: true, route: POST /mail}
+  mail: &mail {summary: "Grüße", route: POST /mail}
   fax: {<<: *mail, route: POST /fax}
   put:
     route: PUT /a
-    assume_natural: true
+    natural: true
'''
OLD, NEW = (''.join(line[1:] for line in DIFF.splitlines(True) if line[0] != sign) for sign in '+-')
UPSTREAM = 'upstreams: {default: {url: "http://127.0.0.1:9"}}\n'


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    shell.env['SHOP_URL'] = 'http://127.0.0.1:9'
    yield shell
    shell.stop()


def upgrade(shell, text):
    (shell.home / 'old.yaml').write_bytes(text.encode())
    return shell.run('config', 'upgrade', 'old.yaml')


def test_only_the_necessary_text_changes(shell):
    # Shows that comments, anchors and variables stay, and that no key is invented.
    ran = upgrade(shell, OLD)
    assert (ran.returncode, ran.stdout) == (0, NEW), ran.stderr
    assert re.findall(r'(\w+): what identifies', ran.stderr) == ['mail', 'fax']
    for change in 'protect becomes keyed', 'repeat_window is removed', 'may_differ', 'same_user', 'client_mode':
        assert change in ran.stderr
    assert upgrade(shell, NEW).stdout == NEW


def test_layout_makes_no_difference(shell):
    # Shows that each way to write the file gives the same settings.
    tree = yaml.safe_load(OLD)
    for text in ('\ufeff' + OLD.replace('\n', '\r\n'), '---\n' + OLD.rstrip(), json.dumps(tree),
                 json.dumps(tree, indent=2), yaml.dump(tree), yaml.dump(tree, default_flow_style=True, width=20)):
        ran = upgrade(shell, text)
        assert ran.returncode == 0 and yaml.safe_load(ran.stdout) == yaml.safe_load(NEW), ran


def test_project_accounts_become_same_user(shell):
    # Shows that a renewed token keeps getting the first result, from upstreams and servers.
    new = yaml.safe_load(upgrade(shell, UPSTREAM + 'accounts: {from: project}\nmcp_servers:\n  a:\n  b: {}').stdout)
    assert new['upstreams']['default']['same_user'] and new['accounts'] == {'from': 'credential'}
    assert new['mcp_servers'] == {'a': {'same_user': True}, 'b': {'same_user': True}}


def test_what_cannot_be_converted_is_reported(shell):
    # Shows that an invalid file prints nothing, and that a result with another key is no success.
    ran = upgrade(shell, UPSTREAM + 'undeclard: deny')
    assert (ran.returncode, ran.stdout) == (2, '') and 'old.yaml:2:1' in ran.stderr
    ran = upgrade(shell, UPSTREAM + 'repeat_window: 1h\nactions: {a: {route: POST /a, repeatable: no, unique: {\n'
                                    '  by: [/b/*/id]}}}')
    assert (ran.returncode, ran.stdout) == (2, '') and re.search("old.yaml:4:7: .*batch's own ID", ran.stderr)
    for text in 'accounts: 5', 'accounts: [a]', 'actions: [a]', 'version: 3':
        ran = upgrade(shell, UPSTREAM + text)
        assert (ran.returncode, ran.stdout) == (2, '') and 'old.yaml:2:' in ran.stderr, ran
    (shell.home / 'api.yaml').write_text('actions: {a: {route: "POST /{b}/{c}", unique: {by: [c]}}}')
    ran = upgrade(shell, UPSTREAM.replace('{url', '{profile: api.yaml, url'))
    assert ran.returncode == 1 and 'the key of a would change' in ran.stderr


def test_examples_and_guides(shell):
    # Shows that each of their configurations converts to a valid one, with all its comments.
    texts = [file.read_text() for file in (ROOT / 'examples').rglob('*.yaml') if 'upstreams:' in file.read_text()]
    for page in ROOT / 'README.md', *(ROOT / 'docs').rglob('*.md'):
        texts += re.findall(r'^```yaml config\n(.*?)^```$', page.read_text(), re.MULTILINE | re.DOTALL)
    converted = 0
    for text in texts:
        ran = upgrade(shell, text)
        if ran.returncode == 2 and not re.search('is valid[,\n]', shell.run('config', 'check', 'old.yaml').stdout):
            continue  # a profile or an excerpt, or it needs variables
        assert ran.returncode == 0 and re.findall('# .*', text) == re.findall('# .*', ran.stdout), ran
        converted += 1
    assert converted > len(texts) / 2

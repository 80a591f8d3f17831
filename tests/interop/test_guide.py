"""The manual shows the code that these tests run."""
import pathlib
import re

from harness.gate import ROOT
from harness.rules import ruled
from harness.walk import blocks
from vendors import Aws, OpenAI

HERE = pathlib.Path(__file__).parent
GUIDE = (ROOT / 'docs' / 'guide' / 'clients.md').read_text()
SHOWN = ['openai']


def test_the_snippets_are_the_tested_clients():
    snippets = re.findall(r'^```js\n(.*?)^```', GUIDE, re.DOTALL | re.MULTILINE)
    assert sorted(snippets) == sorted((HERE / f'clients/{name}.mjs').read_text() for name in SHOWN)


def test_the_file_replays_a_completion(driver, start_gateway, upstream):
    [(_, text)] = blocks(GUIDE, 'config')
    gateway = start_gateway(re.sub(r'https://[\w.]+', upstream.url, text))
    openai = OpenAI(driver)
    upstream.default = openai.success()
    assert openai.write(gateway, 'key').value() == openai.write(gateway, 'key').value()
    assert upstream.effects() == 1


def test_a_re_signed_retry_is_replayed_only_to_a_stable_account(driver, start_gateway, upstream):
    aws = Aws(driver)
    upstream.default = aws.success()

    def retry(accounts):
        actions = {'send': {'route': 'POST /', 'operation': 'SendMessage'}}
        gateway = start_gateway(ruled(upstream, actions, version=2, accounts=accounts))
        aws.write(gateway, 'key').value()
        return aws.write(gateway, 'key', retries=1)  # the limit is in a signed header

    assert aws.id_of(retry(Aws.settings['accounts']).value()) == 'created'
    assert retry({'from': 'credential'}).error()['code'] == 'credential-changed'
    assert upstream.effects() == 2

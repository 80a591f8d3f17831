"""The manual and CONTRIBUTING.md show the code and versions that these tests run."""
import json
import pathlib
import re
import textwrap

from harness.gate import ROOT

HERE = pathlib.Path(__file__).parent
GUIDE = (ROOT / 'docs' / 'guide' / 'sdks.md').read_text()
SHOWN = ['aws', 'octokit', 'openai', 'stripe']


def test_the_snippets_are_the_tested_clients():
    snippets = re.findall(r'^```js\n(.*?)^```', GUIDE, re.DOTALL | re.MULTILINE)
    assert sorted(snippets) == sorted((HERE / f'clients/{name}.mjs').read_text() for name in SHOWN)


def test_the_versions_are_the_pinned_ones():
    inventory = (ROOT / 'CONTRIBUTING.md').read_text()
    for name, version in json.loads((HERE / 'package.json').read_text())['dependencies'].items():
        assert f'`{name}` {version.split("@")[-1]}' in inventory


def test_the_java_methods_are_the_tested_ones():
    reference = (ROOT / 'docs/reference/programs.md').read_text()
    methods = re.search(r'^```java\n(.*?)^```', reference, re.DOTALL | re.MULTILINE)[1]
    assert textwrap.indent(methods, '    ') in (HERE / 'clients/Writer.java').read_text()

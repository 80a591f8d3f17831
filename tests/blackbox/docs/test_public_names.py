"""Nothing is published, so the name may be someone else's in a public registry. No text may tell anyone to fetch it."""
import re

import pytest

from harness.gate import ROOT

FETCHERS = r'''npx | pnpx | bunx | uvx | (?:npm|pnpm|yarn|bun)\ (?:global\ )?(?:install|i|add|exec|x|dlx|update)
    | (?:pip3?|pipx|uv|uv\ tool|poetry|pdm|conda|brew|apt|apt-get)\ (?:install|add|run|upgrade|download)
    | (?:docker|podman|buildah)\ (?:pull|run|create|from)'''
NAME = r'''(?:(?!localhost/)\w[\w.-]*/)* counterfoil (?:-linux-\w+)? (?![\w/-]|\.\w|:/)'''
# An option may have a value. The words may also be a JSON list, as in an MCP host's file.
FETCH = re.compile(rf'''\b(?:{FETCHERS}) (?:",\s*"args":)?
    (?:[ \t"',\[]+ (?:\\\n\s*)? -[\w=-]+ (?:[ \t]+[^\s`-]\S*)??)* [ \t"',\[]+ (?:\\\n\s*)? {NAME}
    | (?:\bimage:|^FROM)\ +["']?{NAME}''', re.X | re.M)
SHIPPED = ['*.md', 'Dockerfile', 'Makefile', *(f'{directory}/**/*' for directory in (
    '.github', 'bindings', 'console', 'docs', 'examples', 'hooks', 'include', 'packaging', 'profiles', 'src'))]


@pytest.mark.parametrize('text, fetches', [
    *((text, True) for text in (
        'npx counterfoil', '`npx -y counterfoil@latest run`', 'uvx --from counterfoil x', 'pip install -U counterfoil.',
        'pip install "counterfoil==1"', 'npm i -g counterfoil-linux-x64', 'docker pull ghcr.io/o/counterfoil:1',
        'docker run --rm -p 1:1 \\\n  counterfoil serve', '"command": "npx", "args": ["-y", "counterfoil"]',
        '  image: counterfoil', 'FROM counterfoil')),
    *((text, False) for text in (
        'npm install ./counterfoil-1.tgz', 'podman run localhost/counterfoil:1', 'with `npx`, counterfoil copies',
        'podman run --volume counterfoil:/data localhost/counterfoil', 'apt install ./counterfoil_1.deb')),
])
def test_the_pattern(text, fetches):
    assert bool(FETCH.search(text)) == fetches


def test_no_page_example_or_message_fetches_the_name():
    paths = [path for pattern in SHIPPED for path in ROOT.glob(pattern)
             if path.is_file() and 'node_modules' not in path.parts]
    assert ROOT / 'docs/guide/installation.md' in paths
    assert [(str(path), found) for path in paths for found in FETCH.findall(path.read_text(errors='replace'))] == []

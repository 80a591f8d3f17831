"""The files of the release, and the manual's commands that install them."""
import dataclasses
import json
import os
import platform
import re

import packages
from harness.gate import ROOT

DIST = ROOT / 'build-release' / 'dist'
VERSION = json.loads((ROOT / 'package.json').read_text())['version']
NEXT_VERSION = '99.0.0'
NATIVE = platform.machine()
ARCHES = os.environ.get('ARCHES', 'x86_64 aarch64').split()
ARCHITECTURES = {each.name: each for each in packages.ARCHITECTURES}
INSTALL_COMMANDS = re.findall(r'^```sh install\n(.*?)^```$', (ROOT / 'docs/guide/installation.md').read_text(),
                              re.M | re.S)


def manual(words, arch):
    """The manual's block of commands with these words, for an architecture."""
    [block] = [block for block in INSTALL_COMMANDS if words in block]
    return block.replace('$(uname -m)', arch).replace('x64-*', f'{ARCHITECTURES[arch].npm}-*')


def stage(arch):
    return packages.read_stage(DIST.with_name('stage') / arch, ARCHITECTURES[arch])


def next_stage(arch):
    """Stands for the next release. The program has other bytes and still runs."""
    current = stage(arch)
    return dataclasses.replace(current, program=packages.Entry(current.program.content + b'next', 0o755))

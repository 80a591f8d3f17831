"""The manual has the rows of the repeat rule, in the order in which the code tries them."""
import pathlib
import re

from harness.walk import section

ROOT = pathlib.Path(__file__).parents[4]
MODULE = ROOT / 'src/store/logic/version_1'


def documented(page):
    return re.findall(r'^\| `(\w+)` \|', section((ROOT / 'docs' / page).read_text(), 'The rule'), re.M)


def tried(function):
    """The reasons in a function of rule.c, with those of each function that it calls in their place."""
    source = (MODULE / 'rule.c').read_text()
    bodies = dict(re.findall(r'struct repeat_decision (\w+)\([^)]*\)\n\{(.*?)\n\}', source, re.S))
    for word in re.findall(r'\w+', re.sub(r'/\*.*?\*/', '', bodies[function], flags=re.S)):
        if word.startswith('REASON_'):
            yield word.removeprefix('REASON_').lower()
        elif word in bodies:
            yield from tried(word)


def test_reference_has_every_row_in_order():
    declared = re.findall(r'ROW\(REASON_(\w+), "(\1)"', (MODULE / 'rule.h').read_text(), re.I)
    rows = documented('version-1/internals/repeat-rule.md')
    assert rows == list(tried('repeat_decide')) == [name for _, name in declared]

"""Checks that span the manual: links, the index, configurations, and names shared with the program."""
import re

import pytest
import yaml

from harness.gate import BINARY, ROOT, command
from harness.walk import blocks, section, walk

DOCS = ROOT / 'docs'
PAGES = sorted([*ROOT.glob('*.md'), *DOCS.rglob('*.md'), *ROOT.glob('examples/*.md'),
                *ROOT.glob('examples/*/README.md'), *ROOT.glob('bindings/*/README.md'), ROOT / 'tests/README.md'])
ALERTS = ROOT / 'examples' / 'prometheus' / 'alerts.yml'
# Marked `config` or not. A drill scenario starts with `name`, and Prometheus's file with `scrape_configs`.
SHOWN_CONFIGURATION = re.compile(r'^```yaml(?: config)?\n(?!name:|scrape_configs:)(.*?)^```$', re.M | re.S)
NAMED_PAGE = re.compile(r'(?:"([^"]{1,60})" in )?(?:(?<!\w/)|(?<=/counterfoil/))\b'
                        r'((?:docs|guide|reference|internals|examples)/[\w/-]+\.md)(?:#([\w-]+))?')
CONFIGURATIONS = {
    **{f'{page.relative_to(ROOT)}-{number}': text for page in PAGES
       for number, text in enumerate(SHOWN_CONFIGURATION.findall(page.read_text()), 1)},
    **{file.name: file.read_text() for file in sorted(ROOT.glob('examples/*.yaml'))},
    # With the sections that their guides say to uncomment.
    **{f'{name}-uncommented': re.sub(comment, '', (ROOT / 'examples' / f'{name}.yaml').read_text(), flags=re.M)
       for name, comment in [('approvals', r'(?<=\n)#(?=\w|  \w)'), ('audit', r'# (?=anchors|witnesses|- )'),
                             ('callers', r'^accounts.*|^#(?=(  )*\w)')]},
}


def prose(page):
    return re.sub(r'^```.*?^```$', '', page.read_text(), flags=re.M | re.S)


def links(page):
    """(file, fragment) of each relative link."""
    for target in re.findall(r'\]\(([^):]+)\)', re.sub(r'`[^`\n]*`', '', prose(page))):
        path, _, fragment = target.partition('#')
        yield (page.parent / path).resolve() if path else page, fragment


def anchor(heading: str) -> str:
    return re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-')


def anchors(page):
    """The fragments that GitHub generates for a page's headings."""
    headings = re.findall(r'^#+ (.*)$', prose(page), re.M)
    return set(map(anchor, headings))


def test_tables_end_with_an_empty_line():
    # Markdown shows text that directly follows a table as one more row.
    assert [page.name for page in PAGES if re.search(r'^\|.*\n[^|\n]', prose(page), re.M)] == []


def test_linked_files_exist():
    # Shows that no relative link is broken.
    assert {str(file): page.name for page in PAGES for file, _ in links(page) if not file.exists()} == {}


def test_linked_headings_exist():
    # Shows that every fragment names a heading of its page.
    assert [(page.name, file.name, fragment) for page in PAGES for file, fragment in links(page)
            if fragment and fragment not in anchors(file)] == []


def test_the_index_has_every_page():
    # Shows that the README leads to every page through the index.
    index = DOCS / 'README.md'
    listed = {file for file, _ in links(index)}
    assert set(DOCS.rglob('*.md')) - listed == {index}
    assert (index, '') in links(ROOT / 'README.md')


def named_pages(source: str) -> set[tuple[str, str]]:
    """(path, fragment) of each page that a source file names. A quoted heading counts as a fragment."""
    text = re.sub(r'(?<!\\)"(?:\s|\\\n)*"', '', source)  # adjacent C literals
    text = re.sub(r'\\n|\s*\n\s*(?:[#*] )?', ' ', text).replace('\\"', '"')
    return {(page if page.startswith(('docs/', 'examples/')) else f'docs/{page}', fragment or anchor(heading))
            for heading, page, fragment in NAMED_PAGE.findall(text)}


def test_every_way_to_name_a_page_is_found():
    # Shows that the next test sees each form, and no URL of another project.
    source = r'''puts("see \"Remote "
                      "servers\"\n" "in docs/guide/"
                      "mcp.md, guide/drill.md#reports or https://example.com/docs/guide/other.md");
                 # See "Names" in
                 # docs/ARCHITECTURE.md, examples/tickets.md and /usr/share/doc/counterfoil/docs/README.md.'''
    assert named_pages(source) == {('docs/guide/mcp.md', 'remote-servers'), ('docs/guide/drill.md', 'reports'),
                                   ('docs/ARCHITECTURE.md', 'names'), ('examples/tickets.md', ''),
                                   ('docs/README.md', '')}


def test_pages_named_in_the_program_and_packages_exist():
    # Shows that messages, examples and client packages send nobody to a page or heading that has moved.
    folders = 'src', 'include', 'console', 'examples', 'profiles', 'packaging', 'bindings', 'docs/man'
    files = [file for folder in folders for file in (ROOT / folder).rglob('*')
             if file.is_file() and file.suffix != '.pyc' and b'md' in file.read_bytes()]
    named = {place: file.name for file in [*files, ROOT / 'tools/run']
             for place in named_pages(file.read_text(errors='replace'))}
    assert {('docs/guide/drill.md', ''), ('docs/guide/actions.md', 'caps')} <= named.keys()
    assert {(page, fragment): file for (page, fragment), file in named.items()
            if not (ROOT / page).exists() or fragment and fragment not in anchors(ROOT / page)} == {}


def test_a_guide_has_one_complete_file():
    # Shows that no guide has a second configuration or a fragment of one, or links to the internals.
    for page in set(DOCS.glob('guide/*.md')) - {DOCS / 'guide/fleet.md', DOCS / 'guide/protect-your-api.md'}:
        shown = [yaml.safe_load(text) for _, text in blocks(page.read_text(), 'config')]
        served = set(re.findall(r'--config (examples/\S+)', page.read_text()))
        assert len(shown) + len(served) <= 1 or page.name == 'choose-a-key.md', page.name  # one for each recipe
        assert all({'upstreams', 'mcp_servers'} & file.keys() for file in shown), page.name
        assert not [file for file, _ in links(page) if file.parent.name == 'internals'], page.name


def test_make_targets_exist():
    # Shows that the Makefile has every target that the manual mentions.
    pattern = re.compile(r'`make ([a-z-]+)|^make ([a-z-]+)(?:$|  )', re.M)
    mentioned = {inline or line for page in PAGES for inline, line in pattern.findall(page.read_text())}
    assert {'run', 'test'} <= mentioned <= set(re.findall(r'^([a-z-]+):', (ROOT / 'Makefile').read_text(), re.M))


@pytest.mark.parametrize('name', CONFIGURATIONS)
def test_configuration_is_valid(name, tmp_path, certs):
    # Shows that a configuration passes `config check`, and authenticates clients if it holds a credential.
    (tmp_path / 'gate.crt').symlink_to(certs.certificate)
    (tmp_path / 'gate.key').symlink_to(certs.key)
    (tmp_path / 'webhook.secret').touch(0o600)
    (tmp_path / 'webhook.secret').write_text('whsec_' + 'QUJD' * 8 + '\n')
    (tmp_path / 'ntfy.token').touch(0o600)
    (tmp_path / 'ntfy.token').write_text('tk_' + 'a' * 29 + '\n')
    text = CONFIGURATIONS[name].replace('/etc/counterfoil', str(tmp_path))
    text = text.replace('${DATABASE_URL}', 'postgresql://127.0.0.1/counterfoil')
    if not {'upstreams', 'mcp_servers'} & yaml.safe_load(text).keys():
        text += 'upstreams: {default: {url: "http://127.0.0.1:9000"}}\n'
    (tmp_path / 'gate.yaml').write_text(text)
    done = command('config', 'check', tmp_path / 'gate.yaml')
    assert done.returncode == 0, done.stderr
    settings = yaml.safe_load(text)
    if any('credential' in upstream for upstream in settings.get('upstreams', {}).values()):
        assert settings['accounts']['from'] in ('key', 'jwt', 'header')


def test_states_outcomes_and_advice_are_documented(gate):
    # Shows that the tables have a row for each state, outcome and advice.
    def rows(page, after='#'):
        return set(re.findall(r'^\| `([a-z_]+)` \|', (DOCS / page).read_text().partition(after)[2], re.M))

    metrics = gate.operator('/metrics').body.decode()
    names = set(re.findall(r'(?:requests_total\{outcome|operations_open\{state)="([a-z_]+)"\}', metrics))
    assert {'denied', 'unknown'} <= names - {'none'} <= rows('reference/http-api.md')
    advice = rows('guide/clients.md', after='### Handling responses')
    assert advice == {'wait', 'query', 'same_key', 'new_key', 'fix', 'human', 'stop'}


def test_alerts_use_exported_metrics(gate):
    # Shows that the gateway exports every series in the alert rules and the monitoring guide.
    [group] = yaml.safe_load(ALERTS.read_text())['groups']
    text = ' '.join(rule['expr'] for rule in group['rules']) + prose(DOCS / 'guide' / 'audit.md')
    names = set(re.findall(r'counterfoil_[a-z_]+(?:\{[^}]*\})?', text))
    assert {'counterfoil_operations_needing_operator', 'counterfoil_store_failures_total'} <= names
    metrics = gate.operator('/metrics').body.decode()
    metrics = metrics.replace('# TYPE counterfoil_cap_', 'counterfoil_cap_')  # only a file with caps has their series
    assert [name for name in names if f'\n{name} ' not in metrics and f'\n{name}{{' not in metrics] == []


def test_an_auditor_key_scrapes_metrics(start_gate, upstream, tmp_path):
    # Shows that the monitoring guide's commands work.
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    gate = start_gate(upstream, data=tmp_path / 'counterfoil-data')
    guide = section((DOCS / 'guide' / 'audit.md').read_text(), 'Monitoring')
    assert walk(guide, lambda text: text.replace(':8081', f':{gate.admin_port}'), tmp_path) == 1

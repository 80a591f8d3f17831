"""The README, tutorials and example files of releases 0.7.0 to 0.12.0 still work."""
import contextlib
import pathlib
import re
import subprocess
import tarfile
from itertools import product

import pytest

from docs.test_first_steps import assert_protects_an_agent
from harness.gate import BINARY, ROOT, Gate, command
from harness.ports import reserve
from harness.postgres import write_key
from harness.walk import blocks, section, shell, walk

from .conftest import COMMITS

# The sandbox's payments after each section of the README.
PAYMENTS = {'0.6.0': {'1.': 0, '2.': 2, '4.': 3}, '0.7.0': {'1.': 0, '2.': 2, '4.': 3, '5.': 5, 'Idempotency': 5},
            '0.8.0': {'1.': 0, '2.': 2, '4.': 3}, '0.9.0': {'1.': 0, '2.': 2, '4.': 3}}
SINCE_0_8_0 = ['0.8.0', '0.9.0']
RELEASES = ['0.7.0', *SINCE_0_8_0]
SINCE_0_11_0 = ['0.11.0', '0.12.0']
SINCE_0_10_0 = ['0.10.0', *SINCE_0_11_0]
# These would lead to the developer's own gateway or proxy.
PERSONAL = ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy')
TUTORIALS = {'tickets': 7, 'payments': 17, 'deployments': 15}  # with the number of their commands
EXAMPLES = [*TUTORIALS, 'actions', 'approvals', 'audit', 'billing-agent/counterfoil', 'callers', 'credentials',
            'drill/gate', 'gate', 'gitea', 'practice', 'recovery', 'sql/gate', 'stripe', 'workers/counterfoil']
ADDED_IN_0_7_0 = ['cluster/gate', 'compose/gate', 'fleet/counterfoil']
ADDED_IN_0_8_0 = ['support-agent/counterfoil']
EXAMPLES_OF_0_11_0 = [name for name in EXAMPLES + ADDED_IN_0_7_0 + ADDED_IN_0_8_0 if name != 'practice']
# The examples of version 1, as `config upgrade` of 0.11.0 converted them.
CONVERTED = pathlib.Path(__file__).with_name('converted-0.11.0.tar.xz')
PRODUCTION = '\n## Settings for production\n'  # since 0.8.0, a tutorial ends with a file of its own


@pytest.fixture(params=RELEASES)
def release(request):
    return request.param


@pytest.fixture
def project(tmp_path, monkeypatch):
    folder = tmp_path / 'project'
    folder.mkdir()
    install(BINARY, folder)
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in PERSONAL:
        monkeypatch.delenv(name, raising=False)
    yield folder
    for token in list(tmp_path.rglob('admin-token')):
        command('stop', '--data', token.parent)


@pytest.fixture
def readme(release, sandbox):
    excerpt = pathlib.Path(__file__).with_name(f'readme-{release}.txt')
    text = excerpt.read_text() if excerpt.exists() else released_file(release, 'README.md')
    text = text.replace(' --version 2', '')  # the changelog's upgrade step
    text = re.sub(r'(?m)^counterfoil: run_…: \d.*', lambda line: line[0].replace('rejected', 'refused') + '…', text)
    return text.replace(':9000', f':{sandbox.port}').replace(':8082', f':{reserve()}')


def install(program, project):
    (project / 'counterfoil').unlink(missing_ok=True)
    (project / 'counterfoil').symlink_to(program.resolve())


def steps(readme, start):
    """The section whose heading starts with this text."""
    return section(readme, re.search(f'^## ({re.escape(start)}.*)', readme, re.M)[1])


def follow(readme, start, project):
    assert walk(steps(readme, start), lambda script: 'set -e; exec 2>&1\n' + script, project, timeout=180)


@contextlib.contextmanager
def deployed(readme, project, start='4.', listen='127.0.0.1:0'):
    """Runs a section's `serve` command on free ports."""
    configure, serve = re.search(r'^```sh\n(.*?)^counterfoil (serve .*?)$', steps(readme, start), re.M | re.S).groups()
    if not (project / 'gateway.yaml').exists():
        shell(configure, project)
    with subprocess.Popen([project / 'counterfoil', *serve.split(), '--listen', listen,
                           '--admin', '127.0.0.1:0'], cwd=project, stdout=subprocess.PIPE, text=True) as gateway:
        try:
            assert '127.0.0.1' in gateway.stdout.readline()
            yield
        finally:
            gateway.terminate()
    assert gateway.returncode == 0


def released_file(release, path):
    shown = subprocess.run(['git', 'show', f'{COMMITS[release]}:{path}'], cwd=ROOT, capture_output=True)
    if shown.returncode:
        pytest.skip(f'needs commit {COMMITS[release]}; run git fetch --unshallow')
    return shown.stdout.decode()


def released_example(release, name):
    return released_file(release, f'examples/{name}')


@pytest.mark.parametrize('release', [pytest.param('0.7.0', marks=pytest.mark.slow), *SINCE_0_8_0])  # 0.7.0: an outage
def test_each_invoice_is_paid_once(release, readme, sandbox, project):
    with contextlib.ExitStack() as stack:
        for start, payments in PAYMENTS[release].items():
            if start == '4.':
                stack.enter_context(deployed(readme, project))
            follow(readme, start, project)
            assert len(sandbox.list('/v1/payments')) == payments


@pytest.mark.slow
def test_the_drills_give_the_same_verdicts(readme, project):
    follow(readme, '2.', project)
    follow(readme, '3.', project)


@pytest.mark.long  # it builds the release
@pytest.mark.parametrize('release', ['0.9.0'])  # the last README with numbered steps
@pytest.mark.parametrize('gateway', ['local', 'central'])
def test_a_readers_file_and_payments_outlive_the_upgrade(release_0_10_0, readme, sandbox, project, gateway):
    # Shows that this release pays only a new invoice. The old release made the API key.
    file = 'counterfoil.yaml' if gateway == 'local' else re.search(r'serve --config (\S+)', readme)[1]
    proxy = re.search(r'--gateway \S+', readme)[0]

    def pay(invoices):
        if gateway == 'local':
            return shell(f'counterfoil run --config {file} -- sh agent.sh {invoices}', project)
        with deployed(readme, project):
            return shell('[ -e key ] || counterfoil key create --account shop --agent billing >key\n'
                         f'COUNTERFOIL_KEY=$(cat key) counterfoil run {proxy} --task shop/job -- '
                         f'sh agent.sh {invoices}', project)

    install(release_0_10_0, project)
    follow(readme, '2.', project)
    first = pay('INV-7').strip()
    assert 'INV-7' in first and sandbox.kinds()['payments'] == 3

    if gateway == 'local':
        shell(f'counterfoil stop --config {file}', project)
    install(BINARY, project)
    second = pay('INV-7 INV-8').strip()
    assert second.startswith(first) and sandbox.kinds()['payments'] == 4


@pytest.mark.parametrize('release, is_upgraded', [
    *(pytest.param(each, False, marks=pytest.mark.slow) for each in SINCE_0_8_0),
    pytest.param('0.9.0', True, marks=pytest.mark.long)])
def test_the_starter_makes_one_ticket(readme, sandbox, project, is_upgraded, request):
    # Shows that "Protect your API" works, and that the starter file and ticket of the old release outlive the upgrade.
    listen, heading = f'127.0.0.1:{reserve()}', 'Protect your API'
    readme = readme.replace('127.0.0.1:8080', listen)
    readme = readme.replace('serve --config', f'serve --upstream {sandbox.url} --config')
    if is_upgraded:
        install(request.getfixturevalue('release_0_10_0'), project)
        shell('counterfoil config example --version 2 --starter > gate.yaml', project)
        readme = re.sub(r'counterfoil config example .*\n', '', readme)
        with deployed(readme, project, heading, listen):
            follow(readme, heading, project)
        install(BINARY, project)
        readme = readme.replace('Outcome: created', 'Outcome: replayed')
    with deployed(readme, project, heading, listen):
        follow(readme, heading, project)
    assert sandbox.kinds()['tickets'] == 1


@pytest.mark.parametrize('release', SINCE_0_10_0)
def test_the_first_commands(release, readme, sandbox, project):
    # Shows that "Protect your API" makes one ticket, and that "Protect your agent" pays once where it is a script.
    payments = int(release != '0.12.0')
    listen = f'127.0.0.1:{reserve()}'
    readme = readme.replace('\n### ', '\n## ').replace('127.0.0.1:8080', listen)
    readme = readme.replace('serve --config', f'serve --upstream {sandbox.url} --config')
    (project / 'counterfoil.yaml').write_text(blocks(readme, 'config')[0][1])
    if payments:
        follow(readme, 'Protect your agent', project)
    (project / 'api').mkdir()
    install(BINARY, project / 'api')
    with deployed(readme, project / 'api', 'Protect your API', listen):
        follow(readme, 'Protect your API', project / 'api')
    assert (sandbox.kinds()['payments'], sandbox.kinds()['tickets']) == (payments, 1)


@pytest.mark.parametrize('release', ['0.12.0'])
def test_a_restarted_model_is_shown_its_ticket(readme, sandbox, project):
    # Shows that "Protect your agent" takes the same answers, and gives the same list under a new heading.
    assert_protects_an_agent(readme.replace('earlier attempts', 'other attempts'), sandbox, project)


@pytest.mark.parametrize('release, name', [*product(PAYMENTS, EXAMPLES),
                                           *product(['0.10.0'], EXAMPLES + ADDED_IN_0_7_0 + ADDED_IN_0_8_0),
                                           *product(SINCE_0_11_0, EXAMPLES_OF_0_11_0),
                                           *product(RELEASES, ADDED_IN_0_7_0),
                                           *product(SINCE_0_8_0, ADDED_IN_0_8_0)])
def test_an_example_is_valid(tmp_path, release, name):
    variables = {'STORE_URL': 'postgresql://127.0.0.1/gate', 'SANDBOX_URL': 'http://127.0.0.1:9000',
                 'MASTER_KEY_FILE': write_key(tmp_path / 'master.key')}
    file = tmp_path / 'example.yaml'
    if release == '0.6.0' or (name in ('gate', 'practice') and release not in SINCE_0_11_0):
        with tarfile.open(CONVERTED) as archive:
            file.write_bytes(archive.extractfile(f'{release}/{name}.yaml').read())
    else:
        file.write_text(released_example(release, f'{name}.yaml'))
    done = command('config', 'check', file, env=variables)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
@pytest.mark.parametrize('name', TUTORIALS)
@pytest.mark.parametrize('release, part', [('0.7.0', 'lessons'),
                                           *product(SINCE_0_8_0 + SINCE_0_10_0, ['lessons', 'production'])])
def test_a_tutorial_prints_what_it_did(tmp_path, sandbox, release, part, name):
    def read(suffix):
        return released_example(release, name + suffix).replace(':9000', f':{sandbox.port}')

    def localised(script):
        return script.replace(':8080', f':{gate.port}').replace(':8081', f':{gate.admin_port}') \
            .replace('Prefer: wait=10', 'Prefer: wait=25')

    lessons, _, production = read('.md').partition(PRODUCTION)
    if part == 'lessons':
        text, file, commands = lessons, read('.yaml'), TUTORIALS[name]
    else:
        text, file, commands = production, blocks(production, 'config')[0][1], 1
    install(BINARY, tmp_path)
    gate = Gate(tmp_path / 'gateway', config=file, data=tmp_path / 'counterfoil-data').start()
    try:
        assert walk(text, localised, tmp_path) >= commands
    finally:
        gate.stop()

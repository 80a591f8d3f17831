"""The README, tutorials and example files of release 0.6.0 work unchanged."""
import contextlib
import pathlib
import re
import subprocess

import pytest

from harness.gate import BINARY, ROOT, Gate, command
from harness.ports import reserve
from harness.postgres import write_key
from harness.walk import section, shell, walk

from .conftest import RELEASE_0_6_0

README = pathlib.Path(__file__).with_name('readme-0.6.0.txt')
# These would lead to the developer's own gateway or proxy.
PERSONAL = ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy')
TUTORIALS = {'tickets': 7, 'payments': 17, 'deployments': 15}  # with the number of their commands
EXAMPLES = [*TUTORIALS, 'actions', 'approvals', 'audit', 'billing-agent/counterfoil', 'callers', 'credentials',
            'drill/gate', 'gate', 'gitea', 'practice', 'recovery', 'sql/gate', 'stripe', 'workers/counterfoil']


@pytest.fixture
def project(tmp_path, monkeypatch):
    folder = tmp_path / 'project'
    folder.mkdir()
    install(BINARY, folder)
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in PERSONAL:
        monkeypatch.delenv(name, raising=False)
    yield folder
    for data in tmp_path / '.local/state/counterfoil/gate', folder / 'counterfoil-data':
        command('stop', '--data', data)


@pytest.fixture
def readme(sandbox):
    text = README.read_text().replace('1 replayed\n', '1 replayed\n…\n')  # a report now lists its replays
    text = re.sub(r'restart .* expected', r'\g<0>…', text)  # a drill now adds "needed a second start"
    return text.replace(':9000', f':{sandbox.port}').replace(':8082', f':{reserve()}')


def install(program, project):
    (project / 'counterfoil').unlink(missing_ok=True)
    (project / 'counterfoil').symlink_to(program.resolve())


def follow(steps, project):
    return walk(steps, lambda script: 'set -e; exec 2>&1\n' + script, project, timeout=180)


@contextlib.contextmanager
def deployed(readme, project):
    """Runs the README's `serve` command on free ports."""
    configure, serve = re.search(r'^```sh\n(.*?)^counterfoil (serve .*?)$', readme, re.M | re.S).groups()
    if not (project / 'gateway.yaml').exists():
        shell(configure, project)
    with subprocess.Popen([project / 'counterfoil', *serve.split(), '--listen', '127.0.0.1:0',
                           '--admin', '127.0.0.1:0'], cwd=project, stdout=subprocess.PIPE, text=True) as gateway:
        try:
            assert '127.0.0.1' in gateway.stdout.readline()
            yield
        finally:
            gateway.terminate()
    assert gateway.returncode == 0


def released_example(name):
    shown = subprocess.run(['git', 'show', f'{RELEASE_0_6_0}:examples/{name}'], cwd=ROOT, capture_output=True)
    if shown.returncode:
        pytest.skip(f'needs commit {RELEASE_0_6_0}; run git fetch --unshallow')
    return shown.stdout.decode()


def test_two_starts_of_a_job_pay_once(readme, sandbox, project):
    assert (follow(readme.split('## 3. ')[0], project), sandbox.kinds()['payments']) == (2, 2)
    with deployed(readme, project):
        assert (follow(section(readme, '4. Deploy'), project), sandbox.kinds()['payments']) == (2, 3)


@pytest.mark.slow
def test_the_drills_give_the_same_verdicts(readme, project):
    assert follow(section(readme, '2. Name your writes') + section(readme, '3. Drill your agent'), project) == 3


@pytest.mark.long  # it builds the release
@pytest.mark.parametrize('file', ['counterfoil.yaml', 'gateway.yaml'])
def test_a_readers_file_and_payments_outlive_the_upgrade(release_0_6_0, readme, sandbox, project, file):
    # Shows that this release, and then the converted file, pay only a new invoice. The API key is that of 0.6.0.
    proxy = re.search(r'--gateway \S+', readme)[0]

    def pay(invoices):
        if file == 'counterfoil.yaml':
            return shell(f'counterfoil run --config {file} -- sh agent.sh {invoices}', project)
        with deployed(readme, project):
            return shell('[ -e key ] || counterfoil key create --account shop --agent billing >key\n'
                         f'COUNTERFOIL_KEY=$(cat key) counterfoil run {proxy} --task shop/job -- '
                         f'sh agent.sh {invoices}', project)

    install(release_0_6_0, project)
    follow(section(readme, '2. Name your writes'), project)
    first = pay('INV-7').strip()
    assert 'INV-7' in first and sandbox.kinds()['payments'] == 3

    install(BINARY, project)
    second = pay('INV-7 INV-8').strip()
    assert second.startswith(first) and sandbox.kinds()['payments'] == 4

    shell(f'counterfoil config upgrade {file} >upgraded.yaml && mv upgraded.yaml {file}', project)
    assert pay('INV-7 INV-8 INV-9').startswith(second) and sandbox.kinds()['payments'] == 5


@pytest.mark.parametrize('name', EXAMPLES)
def test_an_example_is_valid_before_and_after_its_conversion(tmp_path, name):
    variables = {'STORE_URL': 'postgresql://127.0.0.1/gate', 'SANDBOX_URL': 'http://127.0.0.1:9000',
                 'MASTER_KEY_FILE': write_key(tmp_path / 'master.key')}
    file = tmp_path / 'example.yaml'
    file.write_text(released_example(f'{name}.yaml'))
    for verb in 'check', 'upgrade', 'check':
        done = command('config', verb, file, env=variables)
        assert done.returncode == 0, done.stderr
        if verb == 'upgrade':
            file.write_text(done.stdout)


@pytest.mark.slow
@pytest.mark.parametrize('name', TUTORIALS)
def test_a_tutorial_prints_what_it_did(tmp_path, sandbox, name):
    def read(suffix):
        return released_example(name + suffix).replace(':9000', f':{sandbox.port}')

    def localised(script):
        return script.replace(':8080', f':{gate.port}').replace(':8081', f':{gate.admin_port}') \
            .replace('Prefer: wait=10', 'Prefer: wait=25')

    install(BINARY, tmp_path)
    gate = Gate(tmp_path / 'gateway', config=read('.yaml'), data=tmp_path / 'counterfoil-data').start()
    try:
        assert walk(read('.md'), localised, tmp_path) >= TUTORIALS[name]
    finally:
        gate.stop()

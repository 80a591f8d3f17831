"""The examples of docs/version-1/without-keys.md against the program."""
import pytest

from harness.gate import BINARY, ROOT, command
from harness.walk import section, walk

CONFIG = """
upstreams:
  default: {url: "URL", hosts: [api.example.test]}
actions:
  tickets.create:
    route: POST /v1/tickets
    unknown_fields: keep
    fields: {title: {type: string, required: true}}
    unique: {by: [title], for: 1h}
"""


@pytest.fixture(autouse=True)
def data(tmp_path, monkeypatch):
    monkeypatch.setenv('HOME', str(tmp_path))
    monkeypatch.setenv('COUNTERFOIL_DATA', str(tmp_path / 'data'))
    for name in ('COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy'):
        monkeypatch.delenv(name, raising=False)
    yield tmp_path / 'data'
    command('stop', '--data', tmp_path / 'data')


def test_once(sandbox, tmp_path):
    # Shows that the loop prints what is shown, and makes one ticket.
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    page = (ROOT / 'docs/version-1/without-keys.md').read_text().replace(':9000', f':{sandbox.port}')
    assert walk(section(page, 'Once'), str, tmp_path) == 1
    assert sandbox.kinds()['tickets'] == 1


@pytest.mark.parametrize('new_file, new_host, in_variable, tickets', [
    ('live.yaml', 'localhost', False, 1),
    ('renamed.yaml', '127.0.0.1', False, 1),
    ('renamed.yaml', 'localhost', False, 2),
    ('live.yaml', 'localhost', True, 2),
])
def test_when_an_api_moves(sandbox, data, monkeypatch, new_file, new_host, in_variable, tickets):
    # Shows that a business key is kept or lost as the page says.
    for file, host in (('live.yaml', '127.0.0.1'), (new_file, new_host)):
        url = f'http://{host}:{sandbox.port}'
        monkeypatch.setenv('API_URL', url)
        config = data.with_name(file)
        config.write_text(CONFIG.replace('URL', '${API_URL}' if in_variable else url))
        done = command('run', '--data', data, '--config', config, '--', 'curl', '-fsS',
                       'http://api.example.test/v1/tickets', '--json', '{"project": "web", "title": "Disk full"}')
        assert done.returncode == 0, done.stderr
    assert sandbox.kinds()['tickets'] == tickets

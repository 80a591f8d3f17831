"""rclone against its own WebDAV server."""
import pytest

from comparison.trial import Backend, Scenario, cases, compare

SCENARIOS = {
    # After a failed PUT, rclone deletes the doubtful upload and sends the same PUT again.
    'overwrite': Scenario('retry rclone copyto new dav:$NAME/file', {'file': 'new content'}, 'PUT '),
    'delete': Scenario('retry rclone deletefile dav:$NAME/file', {'file': None}, 'DELETE '),
    'repeats': Scenario("""
        for round in 1 2; do
            once rclone copyto new dav:$NAME/file
            once rclone deletefile dav:$NAME/file
        done
        once rclone copyto new dav:$NAME/file
        once rclone copyto --ignore-times new dav:$NAME/file
        """, {'file': 'new content'}),
}


class WebDav(Backend):
    def start(self):
        (self.directory / 'files').mkdir()
        self.launch('rclone', 'serve', 'webdav', 'files', f'--addr=127.0.0.1:{self.port}', '--dir-cache-time=0')

    def prepare(self, name, home, url):
        (self.directory / 'files' / name).mkdir()
        (self.directory / 'files' / name / 'file').write_text('old')
        (home / 'new').write_text('new content')
        return {'RCLONE_CONFIG': '/dev/null', 'RCLONE_CONFIG_DAV_TYPE': 'webdav', 'RCLONE_CONFIG_DAV_URL': url}

    def state(self, name):
        response = self.request('GET', f'/{name}/file')
        assert response.status in (200, 404)
        return {'file': response.body.decode() if response.status == 200 else None}


@pytest.fixture(scope='module')
def webdav():
    with WebDav() as server:
        yield server


@cases(SCENARIOS)
def test_never_worse(webdav, scenario, fault, certs, tmp_path, record_property):
    compare(webdav, scenario, fault, certs, tmp_path, record_property)

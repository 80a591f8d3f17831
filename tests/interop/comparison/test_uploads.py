"""Helm and skopeo against Debian's docker-registry, and restic against rclone's server for its REST protocol.

Their uploads are idempotent POST requests. They have no action, so the gateway must hold no retry.
"""
import json
import os
import shutil
import subprocess
import tarfile

import pytest

from comparison.faults import FAULTS
from comparison.trial import PATH, Backend, Scenario, compare
from harness.gate import ROOT

BLOB_UPLOAD = r'POST /v2/.*/blobs/uploads/'
HELM = Scenario('retry "$HELM" push app.tgz oci://$REGISTRY/$NAME', {'tags': ['1.0.0']}, BLOB_UPLOAD)
SKOPEO = Scenario('retry skopeo --insecure-policy copy tarball:app.tgz docker://$REGISTRY/$NAME/app:1.0.0',
                  {'tags': ['1.0.0']}, BLOB_UPLOAD)
RESTIC = Scenario('once restic backup file', {'snapshots': 1}, r'POST /\w+/data/')

pytestmark = pytest.mark.parametrize('fault', [
    pytest.param(None, id='no-fault'),
    *(pytest.param(fault, id=fault.name) for fault in FAULTS if fault.status == 503)])


class Registry(Backend):
    def start(self):
        (self.directory / 'config.yml').write_text(json.dumps({
            'version': '0.1', 'storage': {'filesystem': {'rootdirectory': str(self.directory / 'blobs')}},
            'http': {'addr': f'127.0.0.1:{self.port}', 'relativeurls': True}}))
        self.launch('docker-registry', 'serve', 'config.yml')

    def prepare(self, name, home, url):
        """The archive is Helm's chart and skopeo's layer."""
        (home / 'Chart.yaml').write_text(f'apiVersion: v2\nname: app\nversion: 1.0.0\ndescription: {name}\n')
        with tarfile.open(home / 'app.tgz', 'w:gz') as archive:
            archive.add(home / 'Chart.yaml', 'app/Chart.yaml')
        return {'REGISTRY': url.removeprefix('https://'), 'REGISTRY_AUTH_FILE': str(home / 'auth.json'),
                'HELM': str(ROOT / 'build-interop/helm/bin/helm')}

    def state(self, name):
        """The registry accepts a tag only once it has all of its blobs."""
        return {'tags': (self.call('GET', f'/v2/{name}/app/tags/list', {}) or {}).get('tags')}


class ResticServer(Backend):
    PASSWORD = {'RESTIC_PASSWORD': 'test'}

    def start(self):
        (self.directory / 'repositories').mkdir()
        self.restic('empty', 'init')
        self.launch('rclone', 'serve', 'restic', 'repositories', f'--addr=127.0.0.1:{self.port}')

    def restic(self, name, *arguments):
        subprocess.run(['restic', '--no-cache', '--repo', self.directory / 'repositories' / name, *arguments],
                       env={'PATH': PATH, **self.PASSWORD}, check=True)

    def prepare(self, name, home, url):
        shutil.copytree(self.directory / 'repositories/empty', self.directory / 'repositories' / name)
        (home / 'file').write_bytes(os.urandom(100_000))
        return {'RESTIC_REPOSITORY': f'rest:{url}/{name}/', **self.PASSWORD}

    def state(self, name):
        snapshots = list((self.directory / 'repositories' / name / 'snapshots').iterdir())
        if snapshots:
            self.restic(name, 'check', '--read-data', '--no-lock')
        return {'snapshots': len(snapshots)}


@pytest.fixture(scope='module')
def registry():
    with Registry() as server:
        yield server


@pytest.fixture(scope='module')
def restic_server():
    with ResticServer() as server:
        yield server
        server.process.kill()  # it takes seconds to stop otherwise


@pytest.mark.parametrize('scenario', [HELM, SKOPEO], ids=['helm', 'skopeo'])
def test_push_succeeds(registry, scenario, fault, certs, tmp_path, record_property):
    """Helm starts two identical uploads at once."""
    ending = compare(registry, scenario, fault, certs, tmp_path, record_property)
    assert ending.has_succeeded and (ending.state, ending.refusals) == (scenario.changes, 0)


def test_backup_succeeds(restic_server, fault, certs, tmp_path, record_property):
    """restic retries by itself."""
    ending = compare(restic_server, RESTIC, fault, certs, tmp_path, record_property)
    assert ending.has_succeeded and (ending.state, ending.refusals) == (RESTIC.changes, 0)

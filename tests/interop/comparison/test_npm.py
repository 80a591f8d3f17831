"""npm against Verdaccio without uplinks. Each npm process sends a new Npm-Session header."""
import base64
import json

import pytest

from comparison.trial import Backend, Scenario, cases, compare
from harness.gate import ROOT

VERDACCIO = ROOT / 'tests' / 'interop' / 'node_modules' / 'verdaccio' / 'bin' / 'verdaccio'
CONFIG = {
    'storage': 'storage', 'uplinks': {}, 'web': {'enable': False}, 'middlewares': {'audit': {'enabled': False}},
    'auth': {'htpasswd': {'file': 'htpasswd', 'algorithm': 'sha1'}},
    'packages': {'**': {'access': '$all', 'publish': '$authenticated'}},
}
TAG = 'npm dist-tag add $NAME@1.0.0 stable'

SCENARIOS = {
    'publish': Scenario('retry npm publish ./package', {'versions': ['1.0.0', '2.0.0'], 'latest': '2.0.0'}, 'PUT '),
    'dist-tag': Scenario(f'retry {TAG}', {'stable': '1.0.0'}, 'PUT '),
    'repeats': Scenario(f'once {TAG}; once npm dist-tag rm $NAME stable; once {TAG}', {'stable': '1.0.0'}),
}


class Verdaccio(Backend):
    def start(self):
        (self.directory / 'config.yaml').write_text(json.dumps(CONFIG))
        self.launch('node', VERDACCIO, '--config', 'config.yaml', '--listen', f'127.0.0.1:{self.port}')

    def add_user(self):
        self.token = self.call('PUT', '/-/user/org.couchdb.user:alice', {},
                               {'name': 'alice', 'password': 'fake-password'})['token']

    def prepare(self, name, home, url):
        first = {'name': name, 'version': '1.0.0', 'dist': {'tarball': f'{url}/{name}/-/{name}-1.0.0.tgz'}}
        self.call('PUT', f'/{name}', {'Authorization': f'Bearer {self.token}'}, {
            'name': name, 'versions': {'1.0.0': first}, 'dist-tags': {'latest': '1.0.0'},
            '_attachments': {f'{name}-1.0.0.tgz': {'data': base64.b64encode(b'never fetched').decode()}}})
        (home / 'package').mkdir()
        (home / 'package' / 'package.json').write_text(json.dumps({'name': name, 'version': '2.0.0'}))
        (home / '.npmrc').write_text('\n'.join([
            f'registry={url}', f'{url.removeprefix("https:")}/:_authToken={self.token}', 'audit=false', 'fund=false',
            'update-notifier=false', 'fetch-retry-mintimeout=10', 'fetch-retry-maxtimeout=10']))
        return {'NODE_COMPILE_CACHE': str(self.directory / 'compiled')}

    def state(self, name):
        package = self.call('GET', f'/{name}', {})
        return {'versions': sorted(package['versions']), **package['dist-tags']}


@pytest.fixture(scope='module')
def verdaccio():
    with Verdaccio() as server:
        server.add_user()
        yield server


@cases(SCENARIOS)
def test_never_worse(verdaccio, scenario, fault, certs, tmp_path, record_property):
    compare(verdaccio, scenario, fault, certs, tmp_path, record_property)

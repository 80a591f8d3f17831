"""kubectl against kube-apiserver and etcd. Each kubectl process sends a new Kubectl-Session header."""
import json
import ssl

import pytest

from comparison.trial import Backend, Scenario, cases, compare
from declared import PER_CONTENT
from harness.ports import reserve
from harness.waiting import eventually
from servers import START_SECONDS

TOKEN = 'fake-admin-token'
ADMIN = {'Authorization': f'Bearer {TOKEN}'}
# Without a timeout, kubectl would follow a held retry's Retry-After for five minutes.
CREATE = 'kubectl create --request-timeout=25s --validate=false -f generated.json'

SCENARIOS = {
    'create': Scenario(f'retry {CREATE}', {'created': 1}, 'POST .*/configmaps', is_idempotent=False),
    'scale': Scenario('retry kubectl scale deployment web --replicas=3', {'replicas': 3}, 'PATCH '),
    'apply': Scenario('retry kubectl apply --validate=false -f web.json', {'replicas': 2}, 'PATCH '),
    'apply-server-side': Scenario('retry kubectl apply --validate=false --server-side --force-conflicts -f web.json',
                                  {'replicas': 2}, 'PATCH '),
    'delete': Scenario('retry kubectl delete deployment web', {'replicas': None}, 'DELETE '),
    'repeats': Scenario(f"""
        once {CREATE}; once {CREATE}
        for replicas in 3 0 3; do once kubectl scale deployment web --replicas=$replicas; done
        for round in 1 2; do
            once kubectl delete deployment web
            once kubectl apply --validate=false -f web.json
        done
        """, {'created': 2, 'replicas': 2}),
    'polls': Scenario('for round in 1 2 3; do once kubectl auth can-i create pods; done', {}),
}


def deployment(replicas):
    labels = {'app': 'web'}
    return {'apiVersion': 'apps/v1', 'kind': 'Deployment', 'metadata': {'name': 'web'}, 'spec': {
        'replicas': replicas, 'selector': {'matchLabels': labels},
        'template': {'metadata': {'labels': labels}, 'spec': {'containers': [{'name': 'web', 'image': 'web'}]}}}}


class Etcd(Backend):
    def start(self):
        clients, peers = f'http://127.0.0.1:{self.port}', f'http://127.0.0.1:{reserve()}'
        self.launch('etcd', '--unsafe-no-fsync', f'--listen-client-urls={clients}',
                    f'--advertise-client-urls={clients}', f'--listen-peer-urls={peers}',
                    f'--initial-advertise-peer-urls={peers}', f'--initial-cluster=default={peers}')


class Kubernetes(Backend):
    actions = {'create': {'route': 'POST /api/v1/namespaces/{namespace}/configmaps', **PER_CONTENT}}
    settings = {'tokens': {'ignore_headers': ['Kubectl-Session']}}

    def __init__(self, etcd, certs):
        self.etcd, self.certs = etcd, certs
        self.tls = ssl.create_default_context(cafile=certs.ca)
        self.tls.check_hostname = False

    def start(self):
        (self.directory / 'tokens.csv').write_text(f'{TOKEN},admin,1,system:masters\n')
        self.launch('kube-apiserver', f'--etcd-servers=http://127.0.0.1:{self.etcd.port}', f'--secure-port={self.port}',
                    '--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none',
                    f'--tls-cert-file={self.certs.certificate}', f'--tls-private-key-file={self.certs.key}',
                    '--token-auth-file=tokens.csv', '--service-cluster-ip-range=10.0.0.0/24',
                    f'--service-account-issuer=https://{self.certs.name}', '--enable-priority-and-fairness=false',
                    f'--service-account-key-file={self.certs.certificate}',
                    f'--service-account-signing-key-file={self.certs.key}')

    def is_ready(self):
        return self.request('GET', '/readyz', list(ADMIN.items())).status == 200

    def prepare(self, name, home, url):
        self.call('POST', '/api/v1/namespaces', ADMIN, {'metadata': {'name': name}})
        self.call('POST', f'/apis/apps/v1/namespaces/{name}/deployments', ADMIN, deployment(1))
        files = {
            'web.json': deployment(2),
            'generated.json': {'apiVersion': 'v1', 'kind': 'ConfigMap', 'metadata': {'generateName': 'job-'}},
            'kubeconfig': {
                'current-context': 'test', 'clusters': [{'name': 'test', 'cluster': {'server': url}}],
                'users': [{'name': 'test', 'user': {'token': TOKEN}}],
                'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test', 'namespace': name}}]},
        }
        for file, content in files.items():
            (home / file).write_text(json.dumps(content))
        return {'KUBECONFIG': str(home / 'kubeconfig')}

    def state(self, name):
        web = self.call('GET', f'/apis/apps/v1/namespaces/{name}/deployments/web', ADMIN)
        return {'replicas': web and web['spec']['replicas'],
                'created': len(self.call('GET', f'/api/v1/namespaces/{name}/configmaps', ADMIN)['items'])}


@pytest.fixture(scope='module')
def kubernetes(certs):
    with Etcd() as etcd, Kubernetes(etcd, certs) as server:
        eventually(server.is_ready, START_SECONDS, 'a ready kube-apiserver')
        yield server


@cases(SCENARIOS)
def test_never_worse(kubernetes, scenario, fault, certs, tmp_path, record_property):
    compare(kubernetes, scenario, fault, certs, tmp_path, record_property)

"""A real etcd, kube-apiserver and kube-controller-manager on loopback."""
import json
import os
import secrets
import subprocess

from harness.gate import ROOT
from harness.ports import reserve
from harness.waiting import eventually

TOOLS = ROOT / 'build-kubernetes/bin'
START_SECONDS = 180


class ControlPlane:
    def __init__(self, directory, cleanup):
        self.directory, self.cleanup = directory, cleanup
        self.env = {'PATH': f'{TOOLS}:{os.environ["PATH"]}', 'HOME': str(directory), 'KUBECONFIG': 'kubeconfig'}
        etcd, port, token = f'http://127.0.0.1:{reserve()}', reserve(), secrets.token_hex()
        self.shell(f'''
            echo {token},admin,admin,system:masters >tokens.csv
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
                -keyout tls.key -out ca.pem
            kubectl config set-cluster test --server=https://127.0.0.1:{port} --certificate-authority=ca.pem
            kubectl config set-credentials admin --token={token}
            kubectl config set-context test --cluster=test --user=admin
            kubectl config use-context test''')
        self.start('etcd', f'--listen-client-urls={etcd}', f'--advertise-client-urls={etcd}',
                   f'--listen-peer-urls=http://127.0.0.1:{reserve()}')
        self.start('kube-apiserver', f'--etcd-servers={etcd}', '--bind-address=127.0.0.1', f'--secure-port={port}',
                   '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none', '--token-auth-file=tokens.csv',
                   '--tls-cert-file=ca.pem', '--tls-private-key-file=tls.key', '--service-account-issuer=test',
                   '--service-account-key-file=tls.key', '--service-account-signing-key-file=tls.key',
                   '--service-cluster-ip-range=10.96.0.0/24')
        eventually(lambda: self.run('sleep 1; kubectl get --raw /readyz').returncode == 0, START_SECONDS,
                   f'the API server, whose log is in {directory}')
        self.start('kube-controller-manager', '--kubeconfig=kubeconfig', '--secure-port=0', '--leader-elect=false',
                   '--controllers=deployment,replicaset,job,serviceaccount')

    def start(self, *argv):
        with open(self.directory / f'{argv[0]}.log', 'w') as log:
            process = subprocess.Popen(argv, cwd=self.directory, env=self.env, stdout=log, stderr=log)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)

    def run(self, script):
        return subprocess.run(['bash', '-euo', 'pipefail', '-c', script], cwd=self.directory, env=self.env,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=START_SECONDS)

    def shell(self, script):
        """Also fails on the API server's warnings, such as that of a deprecated field."""
        done = self.run(script)
        assert done.returncode == 0 and 'Warning:' not in done.stderr, done.stdout + done.stderr
        return done.stdout

    def get(self, namespace, what):
        return json.loads(self.shell(f'kubectl -n {namespace} get {what} -o json'))

    def pods(self, namespace, count):
        """Waits until the controllers have created them, and Pod Security has admitted them."""
        eventually(lambda: len(self.get(namespace, 'pods')['items']) == count, START_SECONDS,
                   lambda: 'pods: ' + self.shell(f'kubectl -n {namespace} get events'))
        return self.get(namespace, 'pods')['items']

"""Starts a Pod's container with the user, environment and mounts that a kubelet would give it.

The image has the program, curl for the example Job, and their libraries. All pods share the tests' network.
"""
import base64
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import subprocess

from harness.client import Connection
from harness.gate import BINARY
from harness.waiting import WAIT_SECONDS, eventually


def build_image(root):
    programs = {'/usr/bin/counterfoil': BINARY, '/usr/bin/curl': shutil.which('curl')}
    libraries = re.findall(r'(/\S+) \(0x', subprocess.check_output(['ldd', *programs.values()], text=True))
    for path in {*programs, *libraries, '/etc/ssl/certs/ca-certificates.crt'}:
        (root / path[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(programs.get(path, path), root / path[1:])


def project(directory, files, mode):
    """The layout of a Secret or ConfigMap volume."""
    version = directory / '..2026_01_01_00_00_00.1'
    version.mkdir()
    (directory / '..data').symlink_to(version.name)
    for name, content in files.items():
        (version / name).write_bytes(content)
        (version / name).chmod(mode)
        (directory / name).symlink_to(f'..data/{name}')


def apply_fs_group(directory, group, access):
    for path in directory, *directory.rglob('*'):
        if not path.is_symlink():
            os.chown(path, -1, group)
            path.chmod(path.stat().st_mode | access | (0o2110 if path.is_dir() else 0))


class Node:
    def __init__(self, cluster, directory, cleanup):
        self.cluster, self.directory, self.cleanup = cluster, directory, cleanup
        self.root, self.numbers = directory / 'image', itertools.count()
        build_image(self.root)

    def new_path(self, name):
        return self.directory / f'{name}-{next(self.numbers)}'

    def secret(self, namespace, name):
        data = self.cluster.get(namespace, f'secret {name}')['data']
        return {key: base64.b64decode(value) for key, value in data.items()}

    def variable(self, namespace, entry):
        if 'value' in entry:
            return entry['value']
        source = entry['valueFrom']['secretKeyRef']
        return self.secret(namespace, source['name'])[source['key']].decode()

    def volume(self, namespace, volume, group):
        """Only a claim keeps its content. It always gets fsGroup again, as some storage drivers do."""
        if claim := volume.get('persistentVolumeClaim'):
            path = self.directory / self.cluster.get(namespace, f'pvc {claim["claimName"]}')['metadata']['uid']
            (path / 'lost+found').mkdir(parents=True, exist_ok=True)
        else:
            path = self.new_path(volume['name'])
            path.mkdir()
            path.chmod(0o1777 if 'secret' in volume else 0o777)
        if source := volume.get('secret'):
            project(path, self.secret(namespace, source['secretName']), source['defaultMode'])
        elif source := volume.get('configMap'):
            data = self.cluster.get(namespace, f'configmap {source["name"]}')['data']
            project(path, {name: text.encode() for name, text in data.items()}, source['defaultMode'])
        apply_fs_group(path, group, 0o440 if source else 0o660)
        return path

    def mounts(self, namespace, spec):
        volumes = {volume['name']: self.volume(namespace, volume, spec['securityContext']['fsGroup'])
                   for volume in spec['volumes']}
        options = ['--bind', self.root, self.root, '--proc', self.root / 'proc', '--dev', self.root / 'dev']
        for mount in spec['containers'][0]['volumeMounts']:
            target = self.root / mount['mountPath'][1:]
            target.mkdir(parents=True, exist_ok=True)
            options += ['--ro-bind' if mount.get('readOnly') else '--bind', volumes[mount['name']], target]
        return [*options, '--remount-ro', self.root]

    def start(self, pod):
        services = self.cluster.get('default', 'services --all-namespaces')['items']
        (self.root / 'etc/hosts').write_text('127.0.0.1 localhost\n' + ''.join(
            '127.0.0.1 {name}.{namespace}.svc\n'.format(**service['metadata']) for service in services))
        container = Container(self, pod['metadata']['namespace'], pod['spec'])
        self.cleanup.callback(container.remove)
        return container


class Container:
    """Its command is process 1. `enter` is the prefix of a command that runs beside it."""

    def __init__(self, node, namespace, spec):
        [self.spec] = spec['containers']
        assert self.spec['securityContext']['readOnlyRootFilesystem'] and not spec['enableServiceLinks']
        self.ports = {port['name']: port['containerPort'] for port in self.spec.get('ports', [])}
        self.log, status = node.new_path('log'), node.new_path('status')
        user = '--userspec={runAsUser}:{runAsGroup} --groups={fsGroup}'.format(**spec['securityContext']).split()
        inside = ['env', '-i', 'PATH=/usr/bin',
                  *(f'{entry["name"]}={node.variable(namespace, entry)}' for entry in self.spec['env']),
                  shutil.which('chroot'), *user, str(node.root)]
        with open(self.log, 'w') as log, open(status, 'w') as info:
            self.process = subprocess.Popen(
                ['bwrap', '--dev-bind', '/', '/', '--unshare-pid', '--as-pid-1', '--info-fd', str(info.fileno()),
                 *node.mounts(namespace, spec), *inside, *self.spec['command'], *self.spec.get('args', [])],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[info.fileno()])
        eventually(lambda: '}' in status.read_text(), what=self.log.read_text)
        self.pid = json.loads(status.read_text())['child-pid']
        self.enter = ['nsenter', f'--target={self.pid}', '--mount', '--pid', *inside]

    def probe(self, kind):
        """The status, or None without a connection. A pod's address is not 127.0.0.1."""
        assert self.process.poll() is None, self.log.read_text()
        check = self.spec[f'{kind}Probe']['httpGet']
        with contextlib.suppress(ConnectionError), Connection(self.ports[check['port']], host='127.0.0.2') as client:
            return client.request('GET', check['path']).status

    def output(self):
        """Waits for a successful exit."""
        assert self.process.wait(WAIT_SECONDS) == 0, self.log.read_text()
        return self.log.read_text()

    def remove(self):
        if self.process.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
            self.process.wait()

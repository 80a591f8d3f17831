"""The OCI image. Podman loads it, Buildah unpacks it, and bubblewrap runs it read-only as the image's user."""
import json
import pathlib
import ssl
import subprocess

import pytest

from artefacts import ARCHITECTURES, DIST, VERSION, manual, stage
from machine import BUNDLE, HOST, SECONDS
from protection import WGET, check_all, check_serve, serve, url

NAME = f'localhost/counterfoil:{VERSION}'


@pytest.fixture
def sh(tmp_path):
    """Runs a script with an empty image store, in a user namespace. Its one user ID cannot keep the files' owners."""
    (tmp_path / 'storage.conf').write_text(f'''[storage]
driver = "vfs"
runroot = "{tmp_path}/run"
graphroot = "{tmp_path}/storage"
[storage.options.vfs]
ignore_chown_errors = "true"
''')
    env = {'PATH': '/usr/bin', 'HOME': str(tmp_path), 'TMPDIR': str(tmp_path), 'XDG_RUNTIME_DIR': str(tmp_path),
           'CONTAINERS_STORAGE_CONF': f'{tmp_path}/storage.conf'}

    def run(script):
        return subprocess.run(['unshare', '--map-root-user', '--mount', 'sh', '-ec', script], cwd=DIST, env=env,
                              stdout=subprocess.PIPE, text=True, check=True, timeout=SECONDS).stdout.strip()
    return run


@pytest.fixture
def container(sh, arch, new_machine):
    image = sh(f'buildah pull --quiet oci-archive:counterfoil-{VERSION}-linux-{arch}.oci.tar')
    described = json.loads(sh(f'buildah inspect --type image {image}'))['OCIv1']
    name = sh(f'buildah from --pull-never {image}')
    root, config = pathlib.Path(sh(f'buildah mount {name}')), described['config']
    env, user = dict(entry.split('=', 1) for entry in config['Env']), config['User'].split(':')[0]
    assert described['architecture'] == ARCHITECTURES[arch].oci and int(user) != 0
    assert [env['HOME']] == [config['WorkingDir']] == list(config['Volumes'])
    machine = new_machine(root, env, user=user)
    machine.root, machine.program, machine.default_command = root, config['Entrypoint'], config['Cmd']
    return machine


def test_has_only_the_program_and_roots(container, arch):
    files = {str(path.relative_to(container.root)) for path in container.root.rglob('*') if not path.is_dir()}
    assert {name for name in files if not name.startswith('usr/share/doc/')} == {'usr/bin/counterfoil', BUNDLE}
    assert {f'usr/share/doc/counterfoil/{name}' for name in stage(arch).notices} < files
    assert (container.root / 'usr/bin/counterfoil').read_bytes() == stage(arch).program.content
    assert len(ssl.create_default_context(cafile=container.root / BUNDLE).get_ca_certs()) > 100


def test_the_default_command_serves_a_mounted_file(container, upstream, tmp_path):
    (tmp_path / 'gate.yaml').write_text(json.dumps({
        'version': 2, 'accounts': {'from': 'credential'}, 'upstreams': {'default': {'url': url(upstream)}}}))
    container.mount(tmp_path / 'gate.yaml', '/etc/counterfoil/gate.yaml')
    entrypoint, container.program = container.program, container.program + container.default_command
    check_serve(container, upstream)
    serve(container)
    assert container.run(*entrypoint, 'op', 'list').stdout.count('/serve') == 2


def test_protects_writes(container, upstream):
    """The agent and the MCP server bring their own shell."""
    container.mount('/bin/busybox', '/agent/busybox')
    check_all(container, upstream, WGET, ['/agent/busybox', 'sh'])


def test_is_a_central_gateway_and_its_agent(container, upstream, tmp_path):
    (tmp_path / 'gate.yaml').write_text(json.dumps({
        'version': 2, 'proxy': {'listen': '127.0.0.1:0'}, 'accounts': {'from': 'key'}, 'undeclared': 'record',
        'upstreams': {'default': {'url': url(upstream), 'hosts': [HOST]}},
        'actions': {'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}}}}))
    container.mount(tmp_path / 'gate.yaml', '/etc/counterfoil/gate.yaml')
    container.mount('/bin/busybox', '/agent/busybox')
    gateway, _ = serve(container, *container.default_command)
    proxy = gateway.stdout.readline().split()[-1]
    container.env['COUNTERFOIL_KEY'] = container.run(*container.program, 'key', 'create', '--account', 'shop',
                                                     '--agent', 'bot').stdout.strip()
    first, retry, other = (container.run(*container.program, 'run', '--gateway', proxy, '--task', task, '--',
                                         '/agent/busybox', *WGET.split(), 'amount=1', f'{url(upstream)}/pay').stdout
                           for task in 'aab')
    assert first == retry != other and len(upstream.seen('/pay')) == 2


def test_podman_loads_it_under_a_local_name(sh, arch):
    sh(manual('podman load', arch))
    assert sh('podman images --format "{{.Repository}}:{{.Tag}}"') == NAME


def test_it_is_also_a_docker_archive(sh, arch):
    sh(f'buildah pull --quiet docker-archive:counterfoil-{VERSION}-linux-{arch}.oci.tar')
    assert sh('buildah images --format "{{.Name}}:{{.Tag}}"') == NAME

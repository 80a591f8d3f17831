"""Behind real Traefik: every stage of the roll-out guide with Gitea's pages and Git, and graceful restarts."""
import concurrent.futures
import json
import os
import re
import subprocess
import threading
import urllib.parse
import urllib.request
import uuid

import yaml

from harness.gate import ROOT, config
from harness.waiting import eventually
from harness.walk import blocks
from servers import Gitea, Traefik


def stages():
    """The guide's file with `record` and with `keyed`, and then with actions. Browsers cannot send an API key."""
    guide = (ROOT / 'docs/guide/protect-your-api.md').read_text()
    actions = yaml.safe_load('\n'.join(re.findall(r'`(\w+: {route: .*?)`', guide)))
    files = [yaml.safe_load(blocks(guide, 'config')[1][1]) | {'accounts': {'from': 'credential'}} | edit
             for edit in ({'undeclared': 'record'}, {}, {'actions': actions})]
    return [{name: value for name, value in file.items() if name != 'data'} for file in files]


def browse(url, *forms):
    """Submits each path's form in one new browser session, and returns the path that it ends on."""
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
    for path, fields in forms:
        hidden = dict(re.findall(r'name="(_csrf|uid)" value="([^"]*)"', browser.open(url + path).read().decode()))
        page = browser.open(url + path, urllib.parse.urlencode(hidden | fields).encode())
    return page.url.removeprefix(url)


def test_roll_out(start_gateway, upstream, tmp_path):
    roll_out(start_gateway(config(upstream)), stages(), tmp_path)


def roll_out(gateway, files, tmp_path):
    def git(*arguments):
        return subprocess.check_output(['git', '-c', 'user.name=A', '-c', 'user.email=a@example.test', *arguments],
                                       cwd=tmp_path, env={'HOME': str(tmp_path), 'PATH': os.defpath}, timeout=60)

    user = {'user_name': 'bob', 'password': 'bobs-password'}
    with Traefik(gateway) as traefik, Gitea(url := f'http://127.0.0.1:{traefik.port}') as gitea:
        gitea.api('POST', '/user/repos', {'name': 'notes', 'auto_init': True})
        for number, settings in enumerate(files, 1):
            settings['upstreams']['default']['url'] = f'http://127.0.0.1:{gitea.port}'
            since = len(gateway.log)
            gateway.reload(json.dumps(settings, indent=1))
            gateway.wait_log('reloaded', since)
            if number == 1:
                browse(url, ('/user/sign_up', user | {'email': 'bob@example.test', 'retype': user['password']}))
            assert browse(url, ('/user/login', user), ('/repo/create', {'repo_name': number})) == f'/bob/{number}'
            git('clone', '-q', url.replace('//', f'//alice:{gitea.token}@') + '/alice/notes.git', str(number))
        (tmp_path / '3' / 'large').write_bytes(os.urandom(2_000_000))
        for line in '3 add .', '3 commit -m Add', '3 push -q', '1 pull -q':
            git('-C', *line.split())
        assert (tmp_path / '1' / 'large').exists()
        gateway.kill9()  # a graceful stop would wait for Traefik


def test_graceful_restarts_lose_no_request(start_gateway, upstream):
    gateways, done = [start_gateway(config(upstream)) for _ in range(2)], threading.Event()

    def write():
        statuses = []
        while not done.wait(0.02):
            statuses.append(traefik.request('POST', '/orders', {'Idempotency-Key': str(uuid.uuid4())}, b'').status)
        return statuses

    with Traefik(*gateways) as traefik, concurrent.futures.ThreadPoolExecutor() as pool:
        # Traefik takes a server for healthy until its first check.
        for gateway in gateways:
            gateway.kill9()
        eventually(lambda: traefik.request('GET', '/').status == 503)
        for gateway in gateways:
            gateway.restart()
        eventually(lambda: traefik.request('GET', '/').status == 200)
        writer = pool.submit(write)
        try:
            eventually(lambda: all('"created"' in gateway.tail() for gateway in gateways))
            for gateway in gateways:
                gateway.terminate()
                assert gateway.wait_exit() == 0
                gateway.restart().wait_log('"created"', len(gateway.log))
        finally:
            done.set()
        assert writer.result() == [201] * upstream.effects('/orders')
        for gateway in gateways:
            gateway.kill9()

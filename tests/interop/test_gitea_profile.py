"""`profile: gitea` and nothing else recovers issues and comments in real Gitea. Effects are counted in Gitea.

A relay between the gateway and Gitea loses requests and responses, delivers some requests late, and has the
gateway killed during others. The profile's `settle` is a minute, so the test mostly waits.
"""
import collections
import concurrent.futures
import json
import queue
import random
import re
import threading
import time
import urllib.parse

from harness.rules import told
from harness.upstream import Upstream, behaviour
from servers import Gitea

ISSUE, COMMENT = {'title': 'Pump leaks', 'body': 'Seen at 09:00.'}, {'body': 'Still leaking.'}
ISSUES = '/repos/alice/pumps/issues'
MARKER = re.compile(r'<!-- counterfoil:(\w+) -->')
SET_BY_RELAY = ('connection', 'content-length', 'date', 'transfer-encoding')
DEADLINE_SECONDS = 420

# What happens to the first attempt of each of the 200 writes.
FAULTS = {'none': 114, 'lose response': 56, 'lose request': 20, 'deliver late': 6, 'kill before': 2, 'kill after': 2}


class Relay:
    def __init__(self, gitea, faults):
        self.gitea, self.faults, self.kills = gitea, faults, queue.Queue()
        self.markers, self.pages = collections.defaultdict(set), collections.Counter()
        self.lost = queue.Queue()  # what Gitea created, for other writers to copy

    def __call__(self, exchange):
        request = exchange.request
        key = request.get('Idempotency-Key')
        fault = self.faults.pop(key, 'none')
        if key:
            self.markers[key].update(MARKER.findall(request.json()['body']))
        else:
            self.pages[urllib.parse.parse_qs(request.target).get('page', ['1'])[0]] += 1
        if fault in ('lose request', 'deliver late'):
            exchange.close()
        if fault == 'deliver late':
            exchange.wait(12)  # after the first scan has found nothing
        if fault not in ('lose request', 'kill before'):
            response = self.gitea.request(request.method, request.target, request.headers, request.body)
        if fault == 'none':
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)
            return
        if fault == 'lose response':
            self.lost.put((request.path.removeprefix('/api/v1'), response.json()))
        if fault.startswith('kill'):
            killed = threading.Event()
            self.kills.put(killed)
            killed.wait(DEADLINE_SECONDS)
        exchange.close()


class OtherWriter:
    """Bypasses the gateway: opens equal issues, deletes them, and quotes and copies what was lost."""

    def __init__(self, gitea, relay):
        self.gitea, self.relay, self.own, self.deletable = gitea, relay, set(), []
        self.chance = random.Random(2)

    def create(self, path, value):
        item = self.gitea.api('POST', path, value)
        self.own.add(item['html_url'])
        return item

    def step(self):
        if not self.relay.lost.empty():
            path, item = self.relay.lost.get()
            quote = '> ' + item['body'].replace('\n', '\n> ') + '\n\nSame here.'
            self.create(path, {'title': ISSUE['title'], 'body': self.chance.choice([item['body'], quote])})
        if self.deletable and self.chance.random() < 0.4:
            deleted = self.gitea.request('DELETE', f'/api/v1{ISSUES}/{self.deletable.pop(0)}',
                                         {'Authorization': f'token {self.gitea.token}'})
            assert deleted.status == 204
        else:
            self.deletable.append(self.create(ISSUES, ISSUE)['number'])


def write(gateway, gitea, key, path, value):
    """Retry as a client would, and wait in between while the operation is unknown."""
    deadline, account = time.monotonic() + DEADLINE_SECONDS, f'token {gitea.token}'
    operation = None
    while time.monotonic() < deadline:
        if operation:
            try:
                operation = gateway.operation(operation, account)['state'] == 'unknown' and operation
            except Exception:  # the gateway is down
                operation = None
        else:
            response = told(gateway, f'/api/v1{path}', key, account=account, json=value, timeout=120)
            if response and response.status == 201:
                return response.json()
            assert not response or response.status >= 500 or response.status == 409, response
            operation = response and response.state == 'unknown' and response.operation
        time.sleep(1)
    raise AssertionError(f'{key} was not recovered: {operation and gateway.operation(operation, account)}')


def everything(gitea, threads):
    items = [comment for number in threads for comment in gitea.api('GET', f'{ISSUES}/{number}/comments')]
    for page in range(1, 100):
        if not (issues := gitea.api('GET', f'{ISSUES}?state=all&limit=50&page={page}')):
            return items
        items += issues
    raise AssertionError('the list never ends')


def test_200_writes_are_recovered_without_an_operator(start_gateway, request):
    upstream = Upstream()
    request.addfinalizer(upstream.stop)
    with Gitea(upstream.url) as gitea:
        gitea.api('POST', '/user/repos', {'name': 'pumps'})
        threads = [gitea.api('POST', ISSUES, {'title': f'Hall {hall}'})['number'] for hall in range(2)]
        writes = {f'write-{n}': (f'{ISSUES}/{threads[n % 2]}/comments', COMMENT) if n % 5 < 2 else (ISSUES, ISSUE)
                  for n in range(200)}
        faults = [fault for fault, count in FAULTS.items() for _ in range(count)]
        random.Random(1).shuffle(faults)
        relay = Relay(gitea, dict(zip(writes, faults, strict=True)))
        upstream.default = behaviour(relay)
        other = OtherWriter(gitea, relay)
        gateway = start_gateway(json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': 'gitea'}}}))

        with concurrent.futures.ThreadPoolExecutor(len(writes)) as pool:
            calls, waiting, next_step = {}, list(writes), 0
            while waiting or not all(call.done() for call in calls.values()):
                if not relay.kills.empty():
                    killed = relay.kills.get()
                    gateway.kill9()
                    killed.set()
                    gateway.restart()
                if waiting and sum(key in relay.faults for key in calls) < 3:
                    key = waiting.pop(0)
                    calls[key] = pool.submit(write, gateway, gitea, key, *writes[key])
                if time.monotonic() > next_step:
                    other.step()
                    next_step = time.monotonic() + (0.2 if waiting else 0.7)
                assert not any(call.done() and call.exception() and call.result() for call in calls.values())
                time.sleep(0.03)
        results = {key: call.result() for key, call in calls.items()}

        created = collections.defaultdict(list)
        for item in everything(gitea, threads):
            if item['html_url'] not in other.own and item.get('number') not in threads:
                created[MARKER.search(item['body'])[1]].append(item)
        assert len(created) == 200 and {len(items) for items in created.values()} == {1}
        for key, result in results.items():
            [marker] = relay.markers[key]
            [item] = created[marker]
            assert (result['html_url'], result['body']) == (item['html_url'], item['body'])
            assert result.keys() == item.keys() and item['body'].startswith(writes[key][1]['body'] + '\n\n<!--')
        assert not relay.faults and relay.pages['3'] > 0, 'every fault happened, and scans read several pages'

"""`profile: gitea` and nothing else recovers writes in real Gitea. Effects are counted in Gitea.

A relay between the gateway and Gitea loses requests and responses, delivers some requests late, and has the
gateway killed during others. The profile's `settle` is a minute, so the test mostly waits.
"""
import collections
import concurrent.futures
import datetime
import itertools
import json
import queue
import random
import re
import threading
import time
import urllib.parse

import pytest

from harness.rules import op, op_json, told
from harness.upstream import Upstream, behaviour
from harness.waiting import eventually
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
    """Bypasses the gateway: opens other issues, deletes them, and quotes and copies what was lost."""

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
            self.deletable.append(self.create(ISSUES, {'title': 'Belt slips', 'body': 'Heard at noon.'})['number'])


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


@pytest.fixture(scope='module')
def servers(file_version):
    upstream = Upstream()
    try:
        with Gitea(upstream.url) as gitea:
            yield upstream, gitea
    finally:
        upstream.stop()


@pytest.mark.idempotency_keys
def test_200_writes_are_recovered_without_an_operator(start_gateway, servers):
    upstream, gitea = servers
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
        assert (result['html_url'], result['body']) == (item['html_url'], writes[key][1]['body'])
        assert result.keys() == item.keys() and item['body'].startswith(writes[key][1]['body'] + '\n\n<!--')
    assert not relay.faults and relay.pages['3'] > 0, 'every fault happened, and scans read several pages'


class Repository:
    """A repository behind a gateway that settles at once. Each write's first attempt meets one fault."""

    def __init__(self, start_gateway, upstream, gitea, name):
        self.gitea, self.path, self.account = gitea, f'/repos/alice/{name}', f'token {gitea.token}'
        self.fault, self.keys, self.after_write = None, itertools.count(), lambda item: None
        gitea.api('POST', '/user/repos', {'name': name, 'auto_init': True, 'default_branch': 'main'})
        upstream.default = behaviour(lambda exchange: self.relay(exchange))
        self.gateway = start_gateway(json.dumps({
            'upstreams': {'default': {'url': upstream.url, 'profile': 'gitea'}},
            'tokens': {'max_wait': '5s'},  # in version 2, a held retry waits for the next probe
            'actions': {f'{kind}.create': {'probe': {'settle': '0s', 'every': '1h'}}
                        for kind in ('issues', 'comments', 'pulls', 'releases')}}))

    def relay(self, exchange):
        request, fault = exchange.request, None
        if request.method != 'GET':
            fault, self.fault = self.fault, None
        if fault != 'request':
            response = self.gitea.request(request.method, request.target, request.headers, request.body)
        if fault == 'response':
            self.after_write(response)
        if fault:
            exchange.close()
        else:
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)

    def api(self, method, path, value=None):
        return self.gitea.api(method, self.path + path, value)

    def branch(self, name):
        self.api('POST', f'/contents/{name}.txt', {'content': 'YQo=', 'new_branch': name})
        return {'title': f'Fix {name}', 'head': name, 'base': 'main'}

    def lose(self, fault, path, value, method='POST'):
        """Returns the retry."""
        self.fault, key = fault, f'key-{next(self.keys)}'

        def send():
            return self.gateway.request(method, f'/api/v1{self.path}{path}', token=key, account=self.account,
                                        json=value)
        self.operation = send().operation
        assert not self.fault
        return send

    def recover(self, fault, path, value, status=201):
        """Returns the result, after checking that it is the only new item and that `op probe` finds it."""
        listed = re.sub(r'(?<=reviews)/\d+', '', path)
        before = {item['id'] for item in self.api('GET', listed) if item.get('state') != 'PENDING'}
        retry = self.lose(fault, path, value)
        result = eventually(lambda: (response := retry()).status == status and response).json()
        assert [item['id'] for item in self.api('GET', listed) if item['id'] not in before] == [result['id']]
        assert result['body'] == value.get('body', '')
        assert op(self.gateway, 'probe', self.operation, '-H', f'Authorization: {self.account}').returncode == 0
        return result

    def reason(self, retry):
        assert retry().state == 'unknown'
        return op_json(self.gateway, 'probe', self.operation)['reason']


@pytest.fixture
def repository(start_gateway, servers, request):
    return Repository(start_gateway, *servers, request.node.originalname[:40])


@pytest.mark.business_keys
def test_pull_requests_and_reviews_are_recovered(repository):
    repository.recover('request', '/pulls', {**repository.branch('2020-03-02-valve'), 'body': 'Tightens the valve.'})
    number = repository.recover('response', '/pulls', repository.branch('pump'))['number']
    reviews, comments = f'/pulls/{number}/reviews', [{'path': 'pump.txt', 'new_position': 1, 'body': 'Why?'}]
    for _ in range(2):
        review = repository.recover('response', reviews, {'event': 'COMMENT', 'body': 'Hm.', 'comments': comments}, 200)
        assert len(repository.api('GET', f'{reviews}/{review["id"]}/comments')) == 1
    pending = repository.api('POST', reviews, {'body': 'Draft.', 'comments': comments})
    repository.recover('response', f'{reviews}/{pending["id"]}', {'event': 'COMMENT', 'body': 'Done.'}, 200)
    assert 'not declared consistent' in repository.reason(
        repository.lose('request', reviews, {'event': 'COMMENT', 'body': 'Hm.'}))
    assert repository.lose(None, reviews, {'event': 'COMMENT'})().status == 422, 'as without the gateway'


@pytest.mark.business_keys
def test_releases_are_recovered(repository):
    repository.api('POST', '/tags', {'tag_name': 'old'})
    repository.recover('response', '/releases', {'tag_name': 'old', 'body': 'Notes.'})
    repository.recover('response', '/releases', {'tag_name': 'v/1', 'target_commitish': 'main', 'draft': True})
    repository.recover('request', '/releases', {'tag_name': 'v2', 'target_commitish': 'main', 'name': '2020-03-02'})
    theirs = {'tag_name': 'v3', 'target_commitish': 'main', 'body': 'Notes.'}
    repository.api('POST', '/releases', theirs)
    assert 'resembles' in repository.reason(repository.lose('response', '/releases', theirs))


@pytest.mark.business_keys
def test_only_a_truly_lost_issue_is_sent_again(repository):
    older = datetime.datetime.fromisoformat(repository.api('POST', '/issues', ISSUE)['created_at'])
    number = repository.recover('response', '/issues', ISSUE)['number']
    if older.second:  # a full minute may be rounded, and then counts as recent for a minute
        eventually(lambda: time.time() > older.timestamp() + 3)
        repository.recover('request', '/issues', {**ISSUE, 'due_date': '2020-03-02T00:00:00Z'})

    repository.after_write = lambda made: repository.api('PATCH', f'/issues/comments/{made.json()["id"]}', COMMENT)
    retry = repository.lose('response', f'/issues/{number}/comments', COMMENT)
    assert 'marker' in repository.reason(retry) and len(repository.api('GET', f'/issues/{number}/comments')) == 1

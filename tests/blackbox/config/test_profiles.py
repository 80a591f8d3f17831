"""Loading API profiles: overrides, files of one's own, error positions and the command line."""
import json

import pytest

from harness.gate import ROOT, command
from harness.rules import said
from harness.upstream import answer
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

NAMES = sorted(file.stem for file in (ROOT / 'profiles').glob('*.yaml'))
OWN = '''\
upstreams:
  default: {url: "http://127.0.0.1:9", downstream_key: X-Key, downstream_key_for: 1h}
reads: [POST /search]
actions:
  orders.create:
    route: POST /orders
    if_invalid: forward
    unknown_fields: keep
    fields: {item: {type: any}}
    response: {reference: /id}
  notes.create: {route: POST /notes, repeatable: true}
'''


@pytest.fixture
def own(tmp_path):
    file = tmp_path / 'shop.yaml'
    file.write_text(OWN)
    return file


@pytest.fixture
def serve(start_gate, upstream, own):
    def start(default=(), upstreams=(), **sections):
        default = {'url': upstream.url, 'profile': str(own), **dict(default)}
        return start_gate(config=json.dumps({'upstreams': {'default': default, **dict(upstreams)}, **sections}))
    return start


def check(tmp_path, text):
    return check_profile(tmp_path, text + '\nversion: 2\n')


def check_profile(tmp_path, text, *options):
    (tmp_path / 'gate.yaml').write_text(text)
    return json.loads(command('config', 'check', 'gate.yaml', '--json', *options, cwd=tmp_path).stdout)


def action_of(gate, response):
    return response.operation and gate.operation(response.operation).get('action') or None


def test_every_profile_is_listed_and_documented():
    listed = [line.split()[0] for line in command('config', 'profiles').stdout.splitlines()]
    assert listed == NAMES
    guide = (ROOT / 'docs/guide/reconciliation.md').read_text()
    assert [name for name in NAMES if f'\n| `{name}` |' not in guide] == []


@pytest.mark.parametrize('name', NAMES)
def test_a_profile_and_its_printed_copy_load_without_warnings(tmp_path, name):
    printed = command('config', 'profiles', name).stdout
    assert printed == (ROOT / 'profiles' / f'{name}.yaml').read_text()
    (tmp_path / 'copy.yaml').write_text(printed)
    result = check(tmp_path, f'upstreams:\n  default: {{url: "http://127.0.0.1:9", profile: {name}}}\n'
                             '  copy: {url: "http://copy.test", profile: copy.yaml, hosts: [copy.test]}\n')
    assert (result['errors'], result.get('warnings')) == ([], None)
    assert check_profile(tmp_path, printed, '--profile')['errors'] == []


def test_config_check_accepts_a_profile_without_a_url(tmp_path):
    printed = command('config', 'profiles', 'gitea').stdout
    [error] = check_profile(tmp_path, printed + '  wrong: {route: 5}\n')['errors']
    assert 'route' in error['what']
    assert 'no url' in check(tmp_path, 'upstreams: {default: {timeout: 5s}}\n')['errors'][0]['what']


def test_a_file_with_a_gateways_settings_is_not_taken_for_a_profile(tmp_path):
    [error] = check_profile(tmp_path, 'listen: 127.0.0.1:1\n')['errors']
    assert 'version' in error['what'] and 'profile' not in error['what']


def test_a_misspelt_profile_in_a_file_names_the_fix(tmp_path):
    error = check(tmp_path, 'upstreams: {default: {profile: strpie}}')['errors'][0]
    assert 'unknown profile `strpie`' in error['what'] and 'did you mean stripe?' in error['mend']


@pytest.mark.parametrize('arguments, message', [
    (['config', 'profiles', 'strpie'], 'did you mean stripe?'),
    (['config', 'profiles', 'nothing-like-it'], 'use one of adyen, '),
])
def test_a_mistake_on_the_command_line_names_the_fix(arguments, message):
    done = command(*arguments)
    assert (done.returncode, message in done.stderr) == (2, True), done.stderr


@pytest.mark.parametrize('profile, override, place, message', [
    (OWN.replace('/id', 'id'), '', ('shop.yaml', 10), 'not a JSON pointer'),
    (OWN + 'listen: 127.0.0.1:1\n', '', ('shop.yaml', 12), 'a profile cannot set `listen`'),
    (OWN + '  notes.create: {route: POST /n}\n', '', ('shop.yaml', 12), 'duplicate key'),
    (OWN + '  a: {route: POST /a, failed_when: [{at: /a, is: [b]}]}\n', '', ('shop.yaml', 12), 'can only compare'),
    (OWN.replace('default:', 'shop:'), '', ('shop.yaml', 2), 'one upstream'),
    ('upstreams: {default: {profile: shop.yaml}}', '', ('shop.yaml', 1), 'another profile'),
    ('a: [', '', ('shop.yaml', 2), 'invalid YAML'),
    (None, '', ('gate.yaml', 1), 'cannot be loaded'),
    (OWN, 'actions:\n  orders.create:\n    timeout: soon\n', ('gate.yaml', 4), 'not a duration'),
    (OWN, 'actions:\n  order.create: {timeout: 1s}\n', ('gate.yaml', 3), 'has no route'),
])
def test_an_error_points_to_its_file_and_line(tmp_path, profile, override, place, message):
    if profile:
        (tmp_path / 'shop.yaml').write_text(profile)
    error = check(tmp_path, 'upstreams: {default: {profile: shop.yaml}}\n' + override)['errors'][0]
    assert ((error['file'], error['line']), message in error['what']) == (place, True), error


def test_overriding_a_key_header_without_its_lifetime_warns(tmp_path):
    result = check(tmp_path, 'upstreams: {default: {profile: resend}}\nactions: {emails.send: {downstream_key: K}}\n')
    assert [(warning['line'], '24h' in warning['what']) for warning in result['warnings']] == [(2, True)]


def test_a_profile_brings_reads_and_transparent_mode(serve, upstream, token):
    gate = serve(client_mode='auto', undeclared='keyed')
    assert gate.post('/search', token).operation is None
    upstream.plan('/other', answer(502, body=b'from the upstream'))
    assert gate.post('/other', token).body == b'from the upstream'


def test_the_users_settings_win_and_null_removes(serve, upstream, token):
    gate = serve({'downstream_key': 'X-Mine', 'reads': None}, client_mode='native', undeclared='keyed',
                 actions={'notes.create': None, 'orders.create': {'response': False}})
    assert gate.post('/search', token + '3').outcome == 'created'
    assert action_of(gate, gate.post('/notes', token)) is None
    upstream.plan('/orders', said({'data': {'id': 'default'}}))
    order = gate.operation(gate.post('/orders', token + '2').operation)
    assert (order['action'], order.get('reference')) == ('orders.create', 'default')
    assert upstream.last('/orders').get('X-Mine') and not upstream.last('/orders').get('X-Key')


@pytest.mark.parametrize('override', [
    {'fields': {'item': {'type': 'integer'}}},
    {'approval': {'when': 'always'}, 'client_mode': 'native'},
    {'unique': {'by': ['item'], 'scope': 'global'}},
])
def test_a_rule_of_the_users_makes_the_action_strict(serve, upstream, token, override):
    gate, mark = serve(actions={'orders.create': override}), upstream.mark()
    assert gate.post('/Orders', token).status == 400
    assert gate.post('/orders?item=1', token).status == 400
    assert gate.post('/orders', token, body=b'item').status == 415
    assert upstream.seen(since=mark) == []


def test_a_profile_takes_no_request_from_the_users_own_action(serve, upstream, token):
    gate = serve(actions={'all': {'route': 'POST /{anything}', 'approval': {'when': 'always'}}}, client_mode='native')
    assert [gate.post(path, token + path).state for path in ('/orders', '/search')] == ['awaiting_approval'] * 2


def test_a_profile_does_not_extend_an_allow_list(serve, token):
    gate = serve(undeclared='deny', actions={'orders.create': {}})
    assert [gate.post(path, token + path).status for path in ('/orders', '/notes')] == [201, 403]
    gate = serve(undeclared='deny')
    assert [gate.post(path, token + path).status for path in ('/orders', '/notes', '/other')] == [201, 201, 403]
    assert gate.post('/orders', token, body=b'item').status == 415


def test_two_upstreams_share_a_profile(serve, upstream, own, token):
    second = {'url': upstream.url + '/second', 'profile': str(own), 'hosts': ['second.test']}
    gate = serve(upstreams={'second': second},
                 actions={'second.orders.create': {'summary': 'Order'}, 'second.notes.create': {'route': 'POST /n2'}})
    mark = upstream.mark()
    assert action_of(gate, gate.post('/orders', token)) == 'orders.create'
    assert action_of(gate, gate.post('/n2', token + '2')) == 'second.notes.create'
    assert [request.path for request in upstream.seen(since=mark)] == ['/orders', '/second/n2']


def test_a_profile_leaves_other_upstreams_alone(start_gate, upstream, own):
    gate = start_gate(config=json.dumps({'upstreams': {
        'default': {'url': upstream.url}, 'shop': {'url': upstream.url + '/shop', 'profile': str(own)}}}))
    assert gate.post('/search').slug == 'key-missing'


def test_a_reload_reads_the_profile_again(serve, own, token):
    gate = serve()
    own.write_text(OWN + '  carts.create: {route: POST /carts}\n')
    gate.signal_reload()
    keys = (f'{token}-{n}' for n in range(10000))
    assert eventually(lambda: action_of(gate, gate.post('/carts', next(keys))) == 'carts.create')

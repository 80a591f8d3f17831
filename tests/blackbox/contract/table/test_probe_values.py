"""An empty search frees only a tested value, and another key's result does not hold a write."""
import json
import time
import urllib.parse

import pytest
from harness.clock import RealClock
from harness.gate import command
from harness.waiting import eventually

from .entrances import ENTRANCES, Sender
from .job import Job

TIMING = {'settle': '0s', 'every': '1h'}
HTTP = {'get': '/find?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0'},
        'absent': {'status': 200, 'empty': '/data'}}
TOOL = {'call': 'find', 'with': {'invoice': '{invoice}'}, 'found': {'at': '/structuredContent/data/0'},
        'absent': {'empty': '/structuredContent/data'}}
COMMAND = {'command': ['echo', '{"found": false}']}


@pytest.fixture
def start(tmp_path):
    """Every search gets `job.status` and `job.page`."""
    entrances = []

    def start(name='data', probe=None, rules=(), max_wait='5m', **more):
        probe = {**(probe or (TOOL if 'mcp' in ENTRANCES[name].features else HTTP)), **TIMING, **more}
        entrance = ENTRANCES[name](tmp_path, RealClock(),
                                   {'pay': {'unique': {'by': ['invoice']}, 'probe': probe, **dict(rules)}},
                                   tokens={'max_wait': max_wait})
        entrances.append(entrance)
        job = Job(entrance, 'pay', '')
        job.status, job.page, job.probe = 200, {'data': []}, entrance.actions['pay']['probe']
        job.bank.search = lambda *_: (job.status, job.page)
        entrance.start()
        return job

    yield start
    for entrance in entrances:
        entrance.stop()


def fail(job, **options):
    job.bank.will(502, {})
    return job.request(1, **options)


def create(job, id, **fields):
    """The search lists the record from now on."""
    job.page['data'].append(job.gets(201, {'id': id, **fields}, **fields).body)


def probed(job, write):
    return json.loads(job.operate('op', 'probe', write.operation, '--json'))


@pytest.mark.parametrize('probe', [None, COMMAND], ids=['search', 'command'])
@pytest.mark.parametrize('name', ENTRANCES)
def test_untested_value_is_held_until_the_pattern_is_widened(start, name, probe):
    # The client and the operator get the reason, and its way out sends the write once.
    job = start(name, probe, values='[a-z0-9-]{1,64}')
    fail(job, invoice='week-2')
    job.is_sent(invoice='week-2')
    lost = fail(job, invoice='Week 3')
    held = job.is_refused('outcome-unknown', '`invoice`', 'op probe', 'widen probe.values', invoice='Week 3')
    assert 'finding out' not in held.text and 'probe.values' in job.operate('op', 'show', lost.operation)
    assert probed(job, lost)['verdict'] == 'inconclusive'
    job.probe['values'] = '[A-Za-z0-9 -]{1,64}'
    if name == 'data':
        job.entrance.gate.reload(json.dumps(job.entrance.file()))
        job.entrance.gate.wait_log('reloaded')
    else:
        job.entrance.restart()
    job.is_replayed(job.is_sent(invoice='Week 3'), invoice='Week 3')


def test_the_whole_value_must_match(start):
    # The last value would match, but only after too much work.
    job = start(values='a|ab|[0-9]+|é.|100%|(x+x+)+y|x+z')
    for value in 'a', 'ab', 7, 'éü', '100%', 'xxz':
        fail(job, invoice=value)
        job.is_sent(invoice=value)
    for value in 'abc', 'ca', 'a\n', 'a\0b', ' a', -7, 1.5, 'éüü', '%61', 'x' * 2000 + 'z':
        fail(job, invoice=value)
        job.is_refused('outcome-unknown', 'probe.values', invoice=value)


def test_every_value_from_the_client_is_checked(start):
    # The gateway's own are not, and neither is a field that is not searched.
    job = start(values='[a-z]+', get='/find?i={invoice}&s={shop}&t={header:X-Till}&o={operation}',
                rules={'route': 'POST /pay/{shop}', 'unique': {'by': ['invoice', 'header:X-Till', 'amount']}})
    for shop, till, field in ('a b', 'a', 'shop'), ('a', 'A', 'header:X-Till'), ('a', 'a', None):
        write = {'invoice': 'a', 'suffix': '/' + urllib.parse.quote(shop), 'headers': {'X-Till': till}}
        fail(job, **write)
        if field:
            job.is_refused('outcome-unknown', f'`{field}`', **write)
        else:
            job.is_sent(**write)


@pytest.mark.parametrize('probe', [None, COMMAND], ids=['search', 'command'])
@pytest.mark.parametrize('name', ENTRANCES)
def test_mapping_widens_a_pattern_for_a_write_that_is_unknown(start, name, probe):
    # `.*` also allows a line break.
    job = start(name, probe, values='[a-z]+')
    fail(job, invoice='Week 3\né')
    job.is_refused('outcome-unknown', '`invoice`', invoice='Week 3\né')
    job.probe['values'] = {'invoice': '.*'}
    job.entrance.restart()
    job.is_replayed(job.is_sent(invoice='Week 3\né'), invoice='Week 3\né')


def test_each_field_has_its_own_pattern(start):
    # A plain pattern would allow either kind of value in both places.
    job = start(values={'/invoice': '[0-9]+', 'shop': '.*', 'header:X-Till': '[a-z]+'},
                get='/find?i={/invoice}&s={shop}&t={header:X-Till}&o={operation}',
                rules={'route': 'POST /pay/{shop}', 'unique': {'by': ['/invoice', 'header:X-Till']}})
    for invoice, till, field in ('a', 'a', '/invoice'), ('1', '1', 'header:X-Till'), ('1', 'a', None):
        write = {'invoice': invoice, 'suffix': '/%FF%20%C3%A9', 'headers': {'X-Till': till}}
        lost = fail(job, **write)
        if field:
            assert probed(job, lost)['field'] == field
            job.is_refused('outcome-unknown', f'`{field}`', **write)
        else:
            job.is_sent(**write)


@pytest.mark.every_case
@pytest.mark.parametrize('invoice', ['..', 'x' * 9000], ids=['dot segment', 'too long'])
def test_any_value_does_not_bend_the_search(start, invoice):
    # The probe cannot run, so the write stays unknown.
    job = start(values={'invoice': '.*'}, get='/find/{invoice}/all')
    fail(job, invoice=invoice)
    job.is_refused('outcome-unknown', invoice=invoice)


def test_write_without_an_id(start):
    # Its searched field is checked too. An equal record is neither dropped nor taken for its result.
    job = start(values='[a-z]+', rules={'unique': {'per': 'content'}, 'unknown_fields': 'keep',
                                        'fields': {'invoice': {'type': 'string'}}})
    fail(job, invoice='Rent')
    job.is_refused('outcome-unknown', 'probe.values', invoice='Rent')
    fail(job, invoice='rent')
    create(job, 'pay_1', invoice='rent')
    fail(job, invoice='rent')
    job.is_refused('outcome-unknown', '`per: content`', invoice='rent')


def test_untested_value_is_still_found(start):
    # Also by `op probe` once it has completed, which is how a value is tested.
    job = start(values='[0-9]+')
    job.page['data'] = [{'id': 'pay_1', 'invoice': 'Week 3'}]
    found = fail(job, invoice='Week 3')
    assert found.body['id'] == 'pay_1' and probed(job, found)['verdict'] == 'found'


@pytest.mark.parametrize('name', ENTRANCES)
def test_results_of_other_keys_are_dropped(start, name):
    # Even one that differs only in case. A hit that remains is the write's own.
    job = start(name, values='.+')
    create(job, 'pay_1', invoice='Design review')
    create(job, 'pay_2', invoice='review')
    fail(job, invoice='Review')
    create(job, 'pay_3', invoice='Review')
    job.page['data'].append({'id': 'pay_4', 'invoice': 'REVIEW'})
    fail(job, invoice='REVIEW')
    assert job.request(0, invoice='REVIEW').body['id'] == 'pay_4'


def test_hit_without_the_envelope_is_dropped(start):
    # It also lacks a part of the key, and its count of 1 equals a number in the search.
    job = start(values='.+', get='/find?project=1&q={/issue/subject}', found={**HTTP['found'], 'wrap': 'issue'},
                rules={'unique': {'by': ['/issue/project', '/issue/subject']}, 'response': {'reference': '/issue/id'}})
    job.gets(201, {'issue': {'id': 7}}, issue={'project': 1, 'subject': 'Design review'})
    job.page = {'data': [{'id': 7, 'subject': 'Design review'}], 'total_count': 1, 'offset': 0, 'limit': 25}
    fail(job, issue={'project': 1, 'subject': 'Review'})
    job.is_sent(issue={'project': 1, 'subject': 'Review'})


def test_only_a_stored_result_in_a_complete_list_is_dropped(start):
    # Any other hit may be this write, with a value that the API changed.
    job = start(values='.+', get='/find?q={invoice}&first=3', rules={'unique': {'by': ['invoice', '/start/day']}})
    for number, day in enumerate(['Monday', 'Tuesday', 'Wednesday']):
        create(job, f'pay_{number}', invoice='Standup', start={'day': day})
    monday, tuesday, _ = job.page['data']
    write = {'invoice': 'Standup', 'start': {'day': 'Friday'}}
    lost = fail(job, **write)
    for job.page, reason in [(job.page, '`first`'),
                             ({'data': [monday], 'has_more': True}, 'has_more'),
                             ({'data': [monday], 'total': 2}, 'total'),
                             ({'data': [monday], 'next': 'abc'}, 'larger page'),
                             ({'data': [monday], 'limit': 1}, 'limit'),
                             ({'data': [monday, {**monday, 'id': 'pay_new'}]}, 'business key'),
                             ({'data': [{**tuesday, 'id': monday['id']}]}, 'business key'),
                             ({'data': [{**monday, 'id': None}]}, 'business key'),
                             ({'data': [{**monday, **write}]}, 'another operation')]:
        assert 'server_assigned' not in job.is_refused('outcome-unknown', reason, **write).text
    job.page = {'data': [monday, tuesday], 'total': 2, 'limit': 3}
    assert probed(job, lost)['verdict'] == 'absent'
    job.is_sent(**write)


@pytest.mark.every_case
@pytest.mark.parametrize('probe, reason', [
    (HTTP, 'set probe.values'),
    ({**HTTP, 'values': '[0-9]+'}, 'widen probe.values'),
    ({'get': HTTP['get'], 'found': HTTP['found'], 'values': '.+'}, '`absent`'),
    ({'command': ['echo', '{"found": true, "response": [{"id": "pay_1", "invoice": "Design review"}]}'],
      'found': {'at': '/0'}, 'values': '.+'}, '`absent`')], ids=['no-values', 'untested', 'found-only', 'command'])
def test_dropping_frees_no_more_than_an_empty_result(start, probe, reason):
    # Without `values`, nothing is dropped.
    job = start(probe=probe)
    create(job, 'pay_1', invoice='Design review')
    fail(job, invoice='Review')
    job.is_refused('outcome-unknown', reason, invoice='Review')


@pytest.mark.parametrize('name', ['data', next(name for name in ENTRANCES if 'mcp' in ENTRANCES[name].features)])
def test_long_list_must_show_that_it_is_complete(start, name):
    # The API may have cut it at its default page size, just before this write's record.
    job = start(name, values='.+')
    for number in range(10):
        create(job, f'pay_{number}', invoice=f'Standup {number}')
    hits = job.page['data']
    lost = fail(job, invoice='Standup')
    job.is_refused('outcome-unknown', 'default page', invoice='Standup')
    for sign in {'total': 10}, {'next': None}, {'has_more': False}, {'limit': 20}, {'data': hits[:9]}:
        job.page = {'data': hits, **sign}
        assert probed(job, lost)['verdict'] == 'absent', sign
    job.page = {'data': hits, 'error': None}
    assert probed(job, lost)['verdict'] == 'inconclusive'
    larger = {'get': HTTP['get'] + '&limit=100'} if name == 'data' else {'with': {**TOOL['with'], 'limit': 100}}
    job.probe.update(larger)
    job.entrance.restart()
    fail(job, invoice='Stand')
    job.is_sent(invoice='Stand')


def test_id_under_another_name_needs_a_reference(start):
    # The reason names that setting, which applies to the writes after it.
    job = start(values='.+')
    job.page['data'] = [job.gets(201, {'_id': 'a1', 'invoice': 'May rent'}, invoice='May rent').body]
    fail(job, invoice='May')
    job.is_refused('outcome-unknown', 'response.reference', invoice='May')
    job.entrance.actions['pay']['response'] = {'reference': '/_id'}
    job.entrance.restart()
    job.page['data'] = [job.gets(201, {'_id': 'a2', 'invoice': 'June rent'}, invoice='June rent').body]
    fail(job, invoice='June')
    job.is_sent(invoice='June')


def test_same_id_on_another_path_is_not_dropped(start):
    # Each shop numbers its own payments, and the API has shortened this write's value.
    job = start(values='.+', rules={'route': 'POST /pay/{shop}'})
    job.page['data'] = [job.gets(201, {'id': 1, 'invoice': 'rent'}, invoice='rent', suffix='/a').body]
    fail(job, invoice='rent for May', suffix='/b')
    job.is_refused('outcome-unknown', invoice='rent for May', suffix='/b')


@pytest.mark.parametrize('name', ENTRANCES)
def test_inconclusive_probe_ends_the_wait(start, name):
    # The next probe is due long before tokens.max_wait. Once the search works, a retry is sent.
    job = start(name, every='1m')
    job.status = 403
    fail(job)
    held = job.is_refused('outcome-unknown', 'inconclusive', '403' if 'get' in job.probe else 'returned an error')
    assert 'finding out' not in held.text
    job.status = 200
    eventually(lambda: not job.begin()().is_error)  # the first may get the result of a probe that was under way
    assert job.writes() == 2


def test_retry_waits_for_the_probe_that_starts_at_settle(start):
    # Its own search began too early to count. The next one takes a lease that outlasts tokens.max_wait.
    job = start(settle='500ms', max_wait='50s')
    fail(job)
    job.bank.search = lambda *_: time.sleep(0.6) or (200, job.page)
    job.is_sent()


def test_report_has_the_whole_reason(start):
    # It ends with the way out.
    job = start('run', values='[0-9]+')
    fail(job)
    job.is_refused('outcome-unknown')
    run = job.entrance.run(Sender())
    job.entrance.end_clients()
    assert 'start a new run or send the gateway SIGHUP' in ' '.join(run.report)


@pytest.mark.parametrize('probe, rules', [(None, {}), (COMMAND, {}), (None, {'dispatch': 'outbox'})])
def test_value_that_misses_the_pattern_is_logged_once(start, probe, rules):
    # A glob is a valid pattern that matches no invoice.
    job = start(probe=probe, rules=rules, values='INV-*')
    writes = [job.is_sent(invoice=value) for value in ('INV-', 'INV-canary', 'INV-8')]
    gate = job.entrance.gate
    gate.stop()
    line, = (line for line in gate.log_lines() if line['event'] == 'searched_value_untested')
    assert (line['operation'], line['field']) == (writes[1].operation, 'invoice') and 'canary' not in str(line)
    assert '`invoice`' in line['why']


@pytest.mark.every_case
@pytest.mark.parametrize('values', ['[A-Za-z ]+', {'invoice': '[A-Za-z ]+'}], ids=['plain', 'mapping'])
def test_changed_value_is_logged(start, values):
    # Only if the pattern allows it, and without the value.
    job = start(values=values)
    writes = [job.gets(201, {'payment': {'invoice': value.strip().lower()}}, invoice=value)
              for value in ('rent', 'May-1', 'canary ')]
    gate = job.entrance.gate
    gate.wait_log('searched_value_changed')
    line, = (line for line in gate.log_lines() if line['event'] == 'searched_value_changed')
    assert (line['operation'], line['field']) == (writes[2].operation, 'invoice') and 'canary' not in str(line)
    assert '`invoice`' in line['why']


@pytest.mark.every_case
@pytest.mark.parametrize('values, unique, error', [('[a-', {'by': ['invoice']}, 'is invalid'),
                                                   ('.+', {'per': 'task'}, 'the action has none')])
def test_pattern_that_cannot_work_is_rejected(tmp_path, values, unique, error):
    # A command without `by` has no values to check.
    (tmp_path / 'file').write_text(json.dumps({
        'version': 2, 'upstreams': {'default': {'url': 'http://127.0.0.1:1'}},
        'actions': {'pay': {'route': 'POST /pay', 'unique': unique, 'probe': {**COMMAND, 'values': values}}}}))
    ran = command('config', 'check', tmp_path / 'file')
    assert ran.returncode and error in ran.stdout + ran.stderr


def checked(tmp_path, action, **upstream):
    (tmp_path / 'file').write_text(json.dumps({
        'version': 2, 'upstreams': {'default': {'url': 'http://127.0.0.1:1', **upstream}},
        'actions': {'pay': {'route': 'POST /pay/{shop}', 'unique': {'by': ['invoice']}, **action}}}))
    ran = command('config', 'check', tmp_path / 'file')
    return ran.returncode, ran.stdout + ran.stderr


KEYED = {**HTTP, 'get': '/find?k={downstream_key}'}
SCANNED = {'get': '/{shop}/all?since={since}', 'prefer': '/all?i={invoice}', 'found': {'status': 200},
           'scan': {'items': '/data', 'marker': '/ref'}}
MAPPINGS = {
    'exact': (HTTP, {'invoice': '.*'}, {}, None),
    'missing': (HTTP, {}, {}, 'probe.values lacks `invoice`'),
    'not searched': (HTTP, {'invoice': 'a', 'shop': 'a'}, {}, 'probe.values lists `shop`'),
    'other spelling': (HTTP, {'/invoice': 'a'}, {}, "as in the search's braces"),
    'invalid': (HTTP, {'invoice': '[a-'}, {}, 'probe.values for `invoice` is invalid'),
    'null': (HTTP, {'invoice': None}, {}, 'probe.values for `invoice` is not a regular expression'),
    'list': (HTTP, {'invoice': ['a']}, {}, 'probe.values for `invoice` is not a regular expression'),
    'exempt': ({**HTTP, 'get': '/find?o={operation}'}, {'operation': '.*'}, {}, 'lists `operation`'),
    'generated key': (KEYED, {}, {'downstream_key': 'Key'}, None),
    "client's key": (KEYED, {}, {'downstream_key': {'header': 'Key', 'from': 'client'}}, 'lacks `downstream_key`'),
    'token': ({**HTTP, 'get': '/find?k={token}'}, {}, {}, 'lacks `token`'),
    'both lists': (SCANNED, {'shop': '.*', 'invoice': 'a'}, {'marker': {'at': '/ref'}}, None),
    'preferred list': (SCANNED, {'shop': '.*'}, {'marker': {'at': '/ref'}}, 'lacks `invoice`'),
    'body of a post': ({**HTTP, 'get': None, 'post': '/{shop}/find', 'with': {'i': '{invoice}'}}, {'shop': '.*'}, {},
                       'lacks `invoice`'),
    'command': (COMMAND, {'shop': '.*'}, {}, 'lacks `invoice`'),
}


@pytest.mark.every_case
@pytest.mark.parametrize('probe, values, more, error', MAPPINGS.values(), ids=MAPPINGS)
def test_mapping_lists_exactly_the_searched_values(tmp_path, probe, values, more, error):
    # A field without a pattern would otherwise be taken for tested.
    probe = {name: value for name, value in probe.items() if value}
    status, said = checked(tmp_path, {'probe': {**probe, 'values': values}, **more})
    assert (bool(status), said.count(error or 'probe.values')) == (bool(error), bool(error)), said


def test_mapping_is_merged_with_a_profile(tmp_path):
    # Field by field, so a changed search must remove the entry that it no longer has.
    (tmp_path / 'shop.yaml').write_text(json.dumps({'actions': {'pay': {
        'route': 'POST /pay/{shop}',
        'probe': {**HTTP, 'get': '/{shop}/find?i={invoice}', 'values': {'shop': '.*', 'invoice': 'a'}}}}}))
    for probe, is_valid in [({'values': {'invoice': 'b'}}, True), ({'values': 'b'}, True),
                            ({'get': HTTP['get']}, False), ({'get': HTTP['get'], 'values': {'shop': None}}, True)]:
        status, said = checked(tmp_path, {'probe': probe}, profile=str(tmp_path / 'shop.yaml'))
        assert (status == 0) == is_valid, said

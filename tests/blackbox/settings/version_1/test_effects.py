"""The settings that only version 1 has, that only version 2 has, or that depend on version 1's entrances.

A row runs with `undeclared: record`, in a task and on the proxy listener.
"""
import pytest

from harness.named_site import ACTION, UPSTREAM, Site

from ..action_rows import CAPS, CONDITION, NO_KEY, admin, second
from ..recovery_rows import PROBE, UNKNOWN
from ..steps import lose, pay, rows_of, wait
from ..test_effects import cells, check_row
from ..upstream_rows import MOVED, OTHER, pay_before_move, url

ROWS = []
action, upstream = rows_of(ACTION, ROWS), rows_of(UPSTREAM, ROWS)
VERSION_2 = 'version: 2'
RECORD = ('run', 'serve')

action('assume_natural', True, NO_KEY, lose(key=''), pay(key=''), gives='sent')
KEYLESS = NO_KEY | {'/without_token': 'generate'}
action('without_token', 'refuse', KEYLESS, pay(key=''), gives='key-missing')
action('without_token', 'refuse', {'/without_token': 'generate'}, pay(key=''), gives='key-missing')
action('repeat_window', '1s', KEYLESS, pay(key=''), lambda site: wait(1.5)(site) or site.pay(key=''), gives='sent',
       is_late=True)
action('repeatable', True, KEYLESS, *second(key=''), gives='sent')
action('unique.per', 'task', {}, says=VERSION_2)
action('unique.without', ['id'], {'route': 'POST /pay/{id}'}, says=VERSION_2)
action('unique.hold', '0s', {}, says=VERSION_2)
action('downstream_key.from', 'client', {'downstream_key': {'header': 'X-Once'}}, says=VERSION_2)
action('may_differ', ['memo'], {}, says=VERSION_2)
action('caps', CAPS, {}, says=VERSION_2)
action('succeeded_when', CONDITION, {}, says=VERSION_2)
for name, value in ('json', '/id'), ('rpc_error', 'Busy*'):
    action(f'failed_when.*.{name}', value, {'failed_when': CONDITION}, says=VERSION_2)
action('probe.command', ['true'], {}, says=VERSION_2)
action('probe.values', '[0-9]+', PROBE, says=VERSION_2)
action('finish', '10m', PROBE, says=VERSION_2)
upstream('moved_from', url(), MOVED, pay_before_move, pay(), gives='replayed', not_at=['serve-task'],
         says='still calls the old host', says_at=['plain-task'])
upstream('moved_from', url(), MOVED | NO_KEY, pay_before_move, pay(), gives='replayed', not_at=['run', 'serve'],
         says='moved_from has no effect', says_at=['plain-task', 'proxy'])
upstream('base_paths', ['/v2'], {}, pay('POST /v2/pay'), pay('POST /v2/pay', memo=1), gives='replayed')
upstream('base_paths', ['/v2'], {}, pay(), pay('POST /v2/pay'), gives='replayed',
         says='each base path has its own', says_at=[*RECORD, 'proxy'])
upstream('same_user', True, {}, says=VERSION_2)
GENERATES = {'/without_token': 'generate'}
upstream('without_token', 'refuse', KEYLESS, pay(key=''), gives='key-missing')
upstream('edits', ['POST /other'], GENERATES, lose(**OTHER), pay(**OTHER), gives='sent', not_at=RECORD)
upstream('edits', ['POST /other'], {}, pay(**OTHER), pay(**OTHER), pay(),
         lambda site: admin(site, '/operations?executed_twice=true')['operations'], gives=[],
         not_at=['plain-task', 'serve-task', 'proxy'])
upstream('creates', ['PUT /other'], GENERATES, lose('PUT /other', key=''), pay('PUT /other', key=''), gives=UNKNOWN,
         says='creates has no effect', says_at=RECORD)


class Version1Site(Site):
    def file(self):
        return {'version': 1, **super().file()}


@pytest.mark.parametrize('row, column', cells(ROWS, ('run', 'serve', 'plain-task', 'serve-task', 'proxy')))
def test_setting(row, column, tmp_path, clock, certs):
    check_row(Version1Site, row, column, tmp_path, clock, certs)

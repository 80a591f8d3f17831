"""YAML features reach the running gateway, and equivalent values have the same fingerprint."""
import random
from datetime import datetime, timedelta, timezone

import pytest

CONFIG = """
version: 2
accounts: {from: credential}
client_mode: auto
tokens:
  # retention: 7d
limits: {max_body: 10 MB}
actions:
  notes: &notes
    route: POST /notes
    retention: 1h30m
    summary: >
      Writes a note
      for the next shift
    fields: &fields
      text:
        type: string
        required: True
        description: |
          What happened.
          Keep it short.
  drafts: {route: POST /drafts, fields: *fields}
  memos: {<<: *notes, route: POST /memos}
  pay:
    route: POST /pay
    fields: {amount: {type: money, currency: EUR, unit: major}, at: {type: timestamp}}
"""
TIME_FORMATS = ['%Y-%m-%dT%H:%M:%S%z', '%Y-%m-%d %H:%M:%S.%f %z', '%Y%m%dT%H%M%S%z', '%Y-%m-%dT%H:%M%z']


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return f'upstreams: {{default: {{url: "{upstream.url}"}}}}{CONFIG}'


@pytest.mark.parametrize('route', ['/notes', '/drafts', '/memos'])
def test_aliases_and_merges_carry_the_fields(gate, upstream, token, route):
    assert [gate.post(route, token, json={'text': text}).status for text in (5, 'a')] == [422, 201]
    assert upstream.effects(route) == 1


def test_block_scalars_keep_their_text(gate):
    described = gate.get('/.counterfoil/actions').body
    assert b'"Writes a note for the next shift"' in described
    assert rb'"What happened.\nKeep it short."' in described


def spell(rng, cents, instant):
    zone = timezone(timedelta(minutes=15 * rng.randint(-48, 56)))
    return {'amount': f'{cents // 100:0{rng.choice([1, 10])}}.{cents % 100:02}' + '0' * rng.choice([0, 2, 4, 16]),
            'at': instant.astimezone(zone).strftime(rng.choice(TIME_FORMATS))}


@pytest.mark.slow
def test_only_equal_values_have_the_same_fingerprint(gate, upstream):
    rng, minute = random.Random(1), timedelta(minutes=1)
    for index in range(25):
        cents = rng.randrange(10 ** rng.randint(1, 9))
        instant = datetime(2020, 1, 1, tzinfo=timezone.utc) + rng.randrange(10 ** 7) * minute
        bodies = [{'amount': cents / 100, 'at': instant.isoformat()}, *(spell(rng, cents, instant) for _ in range(3)),
                  spell(rng, cents + 1, instant), spell(rng, cents, instant + minute)]
        outcomes = [gate.post('/pay', f'pay-{index}', json=body).outcome for body in bodies]
        assert outcomes == ['created'] + ['replayed'] * 3 + ['conflict'] * 2, bodies
    assert upstream.effects('/pay') == 25

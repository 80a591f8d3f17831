"""Runs one test with both kinds of key. See "Both kinds of key" in tests/README.md.

The test gives settings without `version`, and names each write with a `token`. `Gate` completes the settings with
`upgraded`. With `Version.BY_BUSINESS_KEY`, it sends the token as a business key, and retries change or omit the
idempotency key. A write without a token is named by its body.
Actions under `x-version-2-actions` are added to the others.
"""
import collections
import enum
import json
import pathlib
import re
import threading

PROFILES = pathlib.Path(__file__).resolve().parents[3] / 'profiles'
KEY_HEADER = 'X-Order'
# These protect every POST, since a route has no wildcards.
OTHER_WRITES = {'other.one': '/{a}', 'other.two': '/{a}/{b}', 'other.three': '/{a}/{b}/{c}'}


class Version(enum.Enum):
    AS_WRITTEN = enum.auto()  # for the files of an earlier release
    BY_BUSINESS_KEY = enum.auto()
    BY_IDEMPOTENCY_KEY = enum.auto()  # no action gets a business key


# Of a gateway whose test names no version. version_plugin.py sets it for tests, so this is for scripts.
Version.default = Version.AS_WRITTEN


class Attempts:
    """Numbers the requests of each write, from 0."""

    def __init__(self):
        self.counts, self.lock = collections.Counter(), threading.Lock()

    def begin(self, write):
        with self.lock:
            self.counts[write] += 1
            return self.counts[write] - 1


def parsed(text):
    import yaml  # the benchmarks and package tests use the harness without it
    if text.startswith('{'):
        return json.loads(text)
    # PyYAML would read a lock's key `on` as a boolean.
    return yaml.load(re.sub(r'(?m)^( *)on:', r'\1"on":', text), yaml.CSafeLoader)


def file_text(settings, version):
    """A file for a command that the test runs without a `Gate`."""
    return json.dumps(upgraded(json.loads(json.dumps(settings)), version))


def upgraded(settings, version):
    """Completes settings so that every POST is protected, and callers need no API key."""
    settings = {'version': 2, **settings}
    settings.setdefault('accounts', {}).setdefault('from', 'credential')
    actions = settings.setdefault('actions', {})
    actions.update(settings.pop('x-version-2-actions', {}))
    for upstream in settings['upstreams'].values():
        upstream.setdefault('pause', False)  # one test's faults would pause the next test's writes
        if upstream.keys() & {'credential', 'client_certificate'}:
            upstream.setdefault('accounts', 'all')
    profile = settings['upstreams'].get('default', {}).get('profile')
    if not profile:
        settings.setdefault('client_mode', 'auto')
    if 'undeclared' not in settings:
        settings['undeclared'] = 'record'
        if not profile:
            actions.update({name: {'route': f'POST {path}'} for name, path in OTHER_WRITES.items()})
    if version is Version.BY_BUSINESS_KEY:
        settings.setdefault('tokens', {}).setdefault('ignore_headers', []).append(KEY_HEADER)
        for name in [*actions, *(actions_of(profile) if profile else [])]:
            action = actions.setdefault(name, {})
            if action is not None and not action.keys() & {'unique', 'natural', 'retention'}:
                action['unique'] = {'by': business_key(action), 'scope': 'account'}
    return settings


def business_key(action):
    """A probe's hit must show the business key, so use the fields that it searches by, or else the token."""
    searched = re.findall(r'{(/?(\w+)[\w/]*)}', str(action.get('probe')))
    return sorted({part for part, field in searched if field in action.get('fields', ())}) or [f'header:{KEY_HEADER}']


def idempotency_key(token, attempt):
    """The first attempt has the token. Retries have a new key and none in turn, so only the business key finds it."""
    if attempt == 0:
        return token
    return f'{token}.retry{attempt}' if attempt % 2 else None


def pending(response, status):
    """The status to expect while a write has no result: 503 with a business key, and otherwise `status`."""
    return 503 if response.has_business_key else status


def differs(response):
    """The problem to expect for a retry with another body."""
    return 'request-differs' if response.has_business_key else 'key-reused'


def first_replay(gate):
    """The audit event of a write's first retry."""
    return 'reused' if gate.has_business_keys else 'replayed'


def status_url(response):
    """Where the client of a pending write is told to look."""
    return response.one('Location') if response.status == 202 else response.json()['operation']['status_url']


def actions_of(profile):
    file = pathlib.Path(profile) if '/' in profile else PROFILES / f'{profile}.yaml'
    return list(parsed(file.read_text())['actions'])

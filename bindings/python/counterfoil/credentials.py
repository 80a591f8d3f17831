"""The caller's credentials: sent with every request, never written to the journal.

A gateway can be configured to take the account from any header, so every header counts unless it is
known not to identify the caller. The C and npm clients use the same rules.
"""
from __future__ import annotations

import re
from typing import Iterable, Optional, Tuple
from urllib.parse import unquote

from .payload import credential_mark

# Stored when the gateway reports an attempt under some other credential. It matches no mark.
FOREIGN_MARK = '-'

# With the secrets below, this covers every parameter that the gateway derives an account from.
_MAY_BE_CREDENTIAL = re.compile('%|auth|credential|hmac|jwt|key|passw|secret|session|sig|token')
# Narrower, because a redacted value such as that of issue_key would no longer tell steps apart.
_SECRET = re.compile('(accesskey|apikey|appkey|auth|authentication|authkey|authorization|credential|credentials|hmac|'
                     'jwt|passphrase|passwd|password|privatekey|secret|secretkey|session|sig|signature|'
                     'subscriptionkey|token)(value|v)?$')
_PASSWORD_WORD = re.compile(r'(passw(or)?d|pwd|passphrase|passcode|bearer|\bwsse)(id)?\b|\b(pat|pass)$')
# Matched against the words, which letter case also separates here.
_SECRET_ENDING = re.compile('(' + '|'.join(
    [r'\b' + ' ?'.join(ending) for ending in 'otp totp otpcode pin pincode pw ssn'.split()] +
    [' ?'.join(ending) for ending in (
        'cvc cvv cardnumber securitycode accesscode authcode authorizationcode codeverifier assertion accesstoken '
        'authtoken refreshtoken apikey secret').split()]
) + ')( ?value| ?v)?$')
_WORD_START = re.compile('(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})')
_NOT_SECRET = re.compile('clienttoken|continuation|idempot|(page|next|sync)token')
_PAGING_WORDS = {'page', 'next', 'sync'}
_NEUTRAL_PREFIXES = ('accept', 'baggage', 'content-', 'date', 'prefer', 'sandbox-fault', 'traceparent', 'tracestate',
                     'user-agent', 'x-b3-', 'x-correlation-id', 'x-request-id')


def redacted_url(url: str, keeps_pins: bool = True) -> str:
    """The URL with "REDACTED" for the value of each secret. Release 0.4.0 did not keep hardware pins."""
    base, separator, query = url.partition('?')
    return base + separator + '&'.join(
        pair.partition('=')[0] + '=REDACTED' if _is_secret(pair) and not (keeps_pins and _is_hardware_pin(pair))
        else pair for pair in query.split('&'))


def query_credentials(url: str, stored_url: str = '') -> str:
    """The parameters that may be credentials, joined by "&".

    A secret that an older client left in `stored_url` is omitted, as it was from that client's mark.
    """
    stored = stored_url.partition('?')[2].split('&')
    return '&'.join(pair for pair in url.partition('?')[2].split('&')
                    if _MAY_BE_CREDENTIAL.search(_name(pair)) or (_is_secret(pair) and pair not in stored))


def request_mark(key: str, headers: Iterable[Tuple[str, str]], url: str, stored_url: str = '') -> Optional[str]:
    """A digest of everything that may select the account.

    It has 16 digits for the headers, 16 for the query, a colon, and the short mark of releases up to 0.6.0.
    """
    marks = [_header_mark(key, name.lower(), value) for name, value in headers
             if not name.lower().startswith(_NEUTRAL_PREFIXES)]
    short = f'{sum(mark >> 48 for mark in marks) & 0xffff:04x}' if marks else ''
    query = query_credentials(url, stored_url)
    of_query = str(credential_mark(key, query, 8)) if query else '0' * 16
    short += f'?{of_query[:4]}' if query else ''
    return f'{sum(marks) % 2**64:016x}{of_query}:{short}' if short else None


def marks_match(stored: Optional[str], now: Optional[str]) -> bool:
    """Is `stored` the mark `now`, or its short form?"""
    return stored in (now, now and now.partition(':')[2])


def url_changed(before: Optional[str], now: Optional[str]) -> bool:
    """Did the request marked `before` have credentials in its URL that differ from those of `now`?"""
    before, now = before or '', now or ''
    digest = before[16:32] if ':' in before else before.partition('?')[2]
    return '?' in before and not ('?' in now and now.startswith(digest, 16))


def differs_from_stored(url: str, stored_url: str) -> bool:
    """Does `url` have another value for a secret that an older client left out of its mark?"""
    pairs = url.partition('?')[2].split('&')
    return any(_is_secret(pair) and pair.partition('=')[2] != 'REDACTED' and pair not in pairs
               and not _MAY_BE_CREDENTIAL.search(_name(pair)) for pair in stored_url.partition('?')[2].split('&'))


def _name(pair: str) -> str:
    """The parameter's name in lower case and without separators; empty if it has no value."""
    name, _, value = pair.partition('=')
    return re.sub('[-_$]', '', name.lower()) if value else ''


def _is_hardware_pin(pair: str) -> bool:
    """pin=17 and led_pin=GPIO17 select what is written. A personal identification number has at least 4 digits."""
    name, _, value = pair.lower().partition('=')
    return re.sub('[^a-z]', '', name).endswith(('pin', 'pinvalue')) and (len(value) < 4 or value.startswith('gpio'))


def _is_secret(pair: str) -> bool:
    name, _, value = pair.partition('=')
    decoded = unquote(name, 'latin-1')
    words = re.findall('[a-z]+', decoded.lower())
    spaced = ' '.join(re.findall('[a-z]+', _WORD_START.sub(' ', decoded).lower()))
    if not value or name.lower() == 'key' or _PASSWORD_WORD.search(' '.join(words)):
        return bool(value)
    if _PASSWORD_WORD.search(spaced) or _SECRET_ENDING.search(spaced):
        return True
    is_data = _PAGING_WORDS.intersection(words) or _NOT_SECRET.search(_name(pair))
    return bool(not is_data and _SECRET.search(''.join(words)))


def _header_mark(key: str, name: str, value: str) -> int:
    salt = key if name == 'authorization' else key + name
    return int(str(credential_mark(salt, value.strip(' \t'), 8)), 16)

"""What clients saw and what the upstream executed, and the checker that compares the two."""
import collections
import dataclasses
import itertools
import math

BUDGET = 100


@dataclasses.dataclass(slots=True)
class Effect:
    """One execution at the upstream. No two have the same response."""
    request: dict
    response: bytes
    fence: int = 0
    start: float = 0
    end: float = math.inf


@dataclasses.dataclass(slots=True)
class Reply:
    status: int  # 0: no response
    state: str | None = None
    operation: str | None = None
    body: bytes = b''  # the problem type, for the gateway's own responses
    start: float = 0
    end: float = 0

    @property
    def is_transient(self):
        return self.status == 0 or (self.status >= 500 and not self.is_pending) or self.state == 'running'

    @property
    def is_pending(self):
        """A gateway reports the state of a business key's write with 503, which is not an outage."""
        return self.status == 503 and self.body in (b'operation-queued', b'operation-running', b'outcome-unknown')


@dataclasses.dataclass(slots=True)
class Write:
    """One request and its retries. The last reply is from after the last fault."""
    path: str
    request: dict
    replies: list = dataclasses.field(default_factory=list)


def grouped(effects, field):
    groups = collections.defaultdict(list)
    for effect in effects:
        if field in effect.request:
            groups[effect.request[field]].append(effect)
    return groups


def duplicates(writes, effects):
    for field in ('key', 'invoice', 'receipt'):
        yield from (group for group in grouped(effects, field).values() if len(group) > 1)


def lost_responses(writes, effects):
    """After a 201, retries get the same response or none. After a 202, they find the same operation."""
    def contradicts(first, later):
        if later.start < first.end or (later.status in (0, 503) and not later.is_pending):
            return False
        return later.operation != first.operation or (
            first.status == 201 and (later.status, later.body) != (201, first.body))

    for write in writes:
        if any(contradicts(first, later) for first in write.replies if first.status in (201, 202)
               for later in write.replies):
            yield write


def false_results(writes, effects):
    """A success carries the response to this write, and a write that ends rejected did not execute."""
    by_key, by_invoice = grouped(effects, 'key'), grouped(effects, 'invoice')
    for write in writes:
        own, last = by_key[write.request['key']], write.replies[-1]
        responses = [effect.response for effect in own + by_invoice[write.request.get('invoice')]]
        if any(reply.status == 201 and reply.body not in responses for reply in write.replies):
            yield write
        elif own and last.status != 201 and last.state != 'unknown':
            yield write


def shared_locks(writes, effects):
    """Holders do not overlap, fencing tokens increase, and an unknown operation keeps its lock."""
    unknown = {write.request['key'] for write in writes if write.replies[-1].state == 'unknown'}
    for holders in grouped(effects, 'lock').values():
        for first, second in itertools.pairwise(holders):
            if second.start < first.end or second.fence <= first.fence or first.request['key'] in unknown:
                yield first, second


def overspent_budgets(writes, effects):
    for refunds in grouped(effects, 'payment').values():
        if sum(refund.request['amount'] for refund in refunds) > BUDGET:
            yield refunds


def check(writes, effects):
    """Violations by kind; empty for a correct history. `effects` are in order of arrival."""
    checks = duplicates, lost_responses, false_results, shared_locks, overspent_budgets
    return {each.__name__: found for each in checks if (found := list(each(writes, effects)))}

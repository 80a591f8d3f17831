"""The writes that are compared, what each profile promises for them, and the scripts that they run."""
import dataclasses
import enum

from . import scripts
from .apis import (adyen, gitea, github, github_graphql, gitlab, jira, linear, paypal, resend, slack, square, stripe,
                   zendesk)
from .relay import LOST_REQUEST, LOST_RESPONSE

TEXTS = ('The pump leaks & "drips" at 9 °C.\n\n- <b>seal</b>', 'The valve sticks.')
TITLES = ('Pump leaks', 'Valve sticks')
UUID = '{uuid}'
CONFIRM, RESEND = (LOST_RESPONSE,), (LOST_RESPONSE, LOST_REQUEST)

# The field that identifies a write of each action.
BUSINESS_KEYS = {
    'adyen': {'payments.create': 'reference'},
    'gitea': {'issues.create': 'title', 'comments.create': 'body', 'pulls.create': 'head', 'reviews.create': 'body',
              'releases.create': 'tag_name'},
    'github': {'issues.create': 'title', 'comments.create': 'body', 'pulls.create': 'head', 'reviews.create': 'body',
               'review_comments.create': 'body', 'releases.create': 'tag_name',
               'issues.create_graphql': '/input/title', 'comments.create_graphql': '/input/body',
               'pulls.create_graphql': '/input/headRefName', 'reviews.create_graphql': '/input/body',
               'discussions.create_graphql': '/input/title', 'discussion_comments.create_graphql': '/input/body'},
    'gitlab': {'issues.create': 'title', 'issue_notes.create': 'body', 'merge_requests.create': 'source_branch',
               'merge_request_notes.create': 'body', 'draft_notes.create': 'note',
               **{f'{place}_threads.{verb}': 'body' for place in ('issue', 'merge_request', 'commit')
                  for verb in ('create', 'reply')}},
    'jira': {'issues.create': '/fields/summary', 'comments.create': 'body'},
    'linear': {'issues.create': '/input/title', 'comments.create': '/input/body'},
    'paypal': {'orders.create': '/purchase_units/0/description'},
    'resend': {'emails.send': 'subject'},
    'slack': {'chat.postMessage': 'text'},
    'stripe': {'payment_intents.create': 'description'},
    'zendesk': {'tickets.create': '/ticket/subject', 'tickets.create_json': '/ticket/subject',
                'tickets.comment': '/ticket/comment/body'},
}
OWN_ROUTES = {'tickets.comment': 'PUT /api/v2/tickets/{id}'}  # actions that the profile lacks


class Kind(enum.Enum):
    """What the API itself does with the same request again."""
    DUPLICATES = enum.auto()
    REPLAYS = enum.auto()  # by the client's key
    REJECTS = enum.auto()  # as for a second pull request from one branch
    EDIT = enum.auto()


@dataclasses.dataclass(frozen=True)
class Write:
    profile: str
    api: type
    function: str  # in clients/PROFILE.mjs
    kind: Kind
    variant: str = ''
    key: str | None = None  # the format of the key that the client passes to the SDK
    recovers: tuple = ()  # the losses after which the profile promises the real result
    is_guarded: bool = False  # the profile holds an identical write without a key, even if it is intended
    may_duplicate: bool = False  # the API rejects this request twice, but not all on its route, such as draft releases
    texts: tuple = TEXTS
    rate_limits: tuple = ()  # names in api.RATE_LIMITS; by default, the first
    refusals: tuple = ()  # likewise
    more: tuple = ()  # scripts beside the usual ones
    only: tuple = ()  # scripts in place of them

    def needs_business_key(self, script):
        """Without one, version 2 protects only a profile's action that gets an idempotency key."""
        is_protected = self.key and (self.profile, self.function) != ('zendesk', 'comment')
        return not (is_protected or self.kind is Kind.EDIT or script.is_repeat)

    def scripts(self):
        if self.only:
            return self.only
        found = [scripts.no_fault, scripts.intended_repeat, scripts.rollout]
        for loss in LOST_REQUEST, LOST_RESPONSE:
            found += [scripts.lost(loss), scripts.restart(loss)]
            if self.variant != WITH_KEY['variant']:  # that client depends on the gateway
                found.append(scripts.rollback(loss))
        found += map(scripts.rate_limit, self.rate_limits or list(self.api.RATE_LIMITS)[:1])
        found += map(scripts.refusal, self.refusals or list(self.api.REFUSALS)[:1])
        if self.kind is Kind.REPLAYS and self.key:
            found += [scripts.key_with_other_parameters] if self.api.KEY_REUSED else []
            found += [scripts.key_in_use] if self.api.IN_PROGRESS else []
        if self.kind is Kind.EDIT and len(self.texts) > 1:
            found += [scripts.edit_and_change_back, scripts.abandoned_edit]
        return [*found, *self.more]


def keyed(function, key=UUID, **more):
    return dict(function=function, kind=Kind.REPLAYS, key=key, recovers=RESEND, **more)


def keyless(function, **more):
    """The client leaves out the key that the API accepts."""
    return dict(function=function, kind=Kind.DUPLICATES, variant='without-key', recovers=RESEND, **more)


def creation(function, recovers=CONFIRM, kind=Kind.DUPLICATES, **more):
    return dict(function=function, kind=kind, recovers=recovers, **more)


def edit(function='edit', texts=TITLES, **more):
    return dict(function=function, kind=Kind.EDIT, texts=texts, **more)


def of(profile, api, *writes):
    return [Write(profile, api, **write) for write in writes]


LISTED = (scripts.write_unless_listed, scripts.lost_response_in_a_busy_list)
WITH_KEY = {'variant': 'with-key', 'key': UUID}  # a key that only the gateway understands
LOSSES = (scripts.lost(LOST_REQUEST), scripts.lost(LOST_RESPONSE))

WRITES = [
    *of('gitea', gitea.Gitea,  # the slowest, so it starts first
        creation('issue', RESEND, is_guarded=True),
        creation('comment', RESEND, more=(scripts.write_unless_listed,)),
        # Each of these runs git on the server, which is slow.
        creation('pull', RESEND, Kind.REJECTS, only=LOSSES),
        creation('review', only=LOSSES),
        creation('reviewComment', only=LOSSES),
        creation('release', RESEND, Kind.REJECTS, only=LOSSES),
        edit()),
    *of('stripe', stripe.Stripe,
        keyed('payment', refusals=('declined', 'invalid'),
              more=(scripts.refusal_with_one_key('invalid', is_corrected=True),
                    scripts.refusal_with_one_key('forbidden'))),
        keyed('payment', 'pay-INV-{number}', variant='business-key'),
        keyed('payment', None, variant='sdk-key',
              only=(scripts.intended_repeat, scripts.restart_after_an_outage, *LOSSES)),
        creation('deleteCoupon', (), Kind.REJECTS, refusals=('forbidden',), more=(scripts.recreate_after_lost_delete,)),
        edit(refusals=('invalid',))),
    *of('adyen', adyen.Adyen,
        keyed('payment', refusals=('invalid', 'Refused', 'Error')),
        keyed('livePayment', refusals=('Refused',)),
        keyless('payment', is_guarded=True),
        edit(texts=('expired',))),
    *of('paypal', paypal.PayPal,
        keyed('order'), keyed('refund'), keyed('payout'), keyed('capture', refusals=('DECLINED',)),
        keyless('order', is_guarded=True),
        edit()),
    *of('square', square.Square,
        keyed('payment', more=(scripts.stored('references'), scripts.refusal_with_one_key('forbidden'))),
        keyed('refund'),
        edit(refusals=('forbidden',))),
    *of('resend', resend.Resend, keyed('email'), keyless('email'), edit(texts=('in 1 hour', 'in 2 hours'))),
    *of('zendesk', zendesk.Zendesk,
        keyed('ticket'), keyless('ticket', is_guarded=True),
        creation('comment', ()), creation('comment', (), **WITH_KEY),
        edit('editTicket'), edit('editUser')),
    *of('github', github.GitHub,
        creation('issue', is_guarded=True, refusals=('forbidden', 'invalid'), more=LISTED),
        creation('issue', rate_limits=('primary', 'secondary'), **WITH_KEY),
        creation('comment', more=LISTED),
        creation('pull', RESEND, Kind.REJECTS, more=LISTED),
        creation('review', more=LISTED),
        creation('reviewComment', more=LISTED),
        creation('release', kind=Kind.REJECTS, may_duplicate=True, more=LISTED),
        edit()),
    *of('github', github_graphql.GitHubGraphQL,
        creation('graphqlIssue', is_guarded=True, rate_limits=('primary', 'too-quickly'),
                 refusals=('FORBIDDEN', 'NOT_FOUND'), more=(scripts.lost_response_in_a_busy_list,)),
        creation('graphqlIssue', only=(scripts.rate_limit('primary'), scripts.rate_limit('too-quickly')), **WITH_KEY),
        creation('graphqlComment', rate_limits=('too-quickly',), more=LISTED),
        creation('graphqlPull', RESEND, Kind.REJECTS),
        creation('graphqlReview'),
        *(creation(name, only=(*LOSSES, scripts.lost_response_in_a_busy_list))
          for name in ('graphqlDiscussion', 'graphqlDiscussionComment')),
        creation('graphqlMerge', (), Kind.REJECTS, only=(scripts.refusal('modified'),)),
        edit('graphqlEdit')),
    *of('gitlab', gitlab.GitLab,
        creation('issue', is_guarded=True, more=LISTED),
        creation('issueNote', more=LISTED),
        creation('mergeRequestNote'),
        *(creation(name, only=(*LOSSES, scripts.lost_response_in_a_busy_list))
          for name in ('issueThread', 'mergeRequestThread', 'commitThread', 'issueReply', 'mergeRequestReply',
                       'commitReply', 'draft')),
        creation('mergeRequest', RESEND, Kind.REJECTS, more=LISTED),
        creation('issueWithoutText', only=(scripts.stored('issueList'),)),
        creation('quickAction', only=(scripts.stored('issueNoteList'),)),
        edit()),
    *of('slack', slack.Slack,
        creation('message', more=LISTED), creation('reply', more=LISTED),
        creation('messageWithMetadata', only=(scripts.stored('metadata'),)),
        edit()),
    *of('jira', jira.Jira,
        creation('issue', is_guarded=True, texts=TITLES, more=(scripts.lost_response_in_a_busy_list,)),
        creation('oauthIssue', texts=TITLES, only=LOSSES),
        creation('comment', more=LISTED),
        edit()),
    *of('linear', linear.Linear,
        creation('issue', RESEND, is_guarded=True, refusals=('invalid', 'forbidden')),
        creation('issue', RESEND, **WITH_KEY),
        creation('comment', RESEND, more=(scripts.write_unless_listed,)),
        edit()),
]

CASES = {'-'.join(filter(None, (write.profile, write.function, write.variant, script.name))): (write, script)
         for write in WRITES for script in write.scripts()}

/*
 * Compares a request with the write that has its idempotency key (see retry.h).
 *
 * The caller comes first, because the other comparisons read the stored refusals, and may give the
 * request the digests that the write was stored with.
 */
#include "gate/flow/retry/retry.h"

#include "core/rules/template.h"
#include "gate/flow/inbox.h"
#include "gate/flow/keys/client_key.h"
#include "gate/flow/preview.h"
#include "gate/flow/recognise.h"
#include "store/logic/rules.h"

static bool is_other_caller(const struct request *request, struct retry *retry);
static bool compare_requests(struct request *request, struct retry *retry, enum step *out_step);

bool idempotency_key_compare(struct request *request, struct retry *retry, enum step *out_step)
{
	const struct store_command *claim = &request->command;

	if (claim->result == STORE_EXPIRED) {
		retry->facts.write = WRITE_EXPIRED;
		return false;
	}
	if (!is_other_caller(request, retry) && compare_requests(request, retry, out_step))
		return true;
	retry->write = &claim->operation;
	retry->stand = claim->approval.stand;
	retry->facts.write = record_write_state(retry->write, retry->stand);
	request->decided.write = retry->write->id;
	return false;
}

/* A credential that is another account cannot inherit the write's approval, so it replaces it. */
static bool got_401(const struct request *request)
{
	const struct store_operation *write = &request->command.operation;

	return write->state == STATE_QUEUED && write->answer.status == 401 &&
	       (write->is_dispatched || write->is_suspended) && !write->was_uncertain &&
	       !request->command.caller.met_other_task && !request->policy.transport &&
	       request->policy.settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL &&
	       !str_equal(write->account, request->account) &&
	       !policy_upstream(&request->policy)->credential.secret.len;
}

static bool is_other_sender(const struct request *request, struct retry *retry)
{
	const struct sender_rules rules = {request->policy.settings, request->policy.action};
	const struct store_operation *write = &request->command.operation;
	struct str stored = header_digests_split(write->header_digests).sender;

	if (request->is_reuse || !stored.len)
		return false;
	retry->match.sender = sender_compare(&rules, stored,
					     header_digests_split(request->headers.digests).sender);
	if (retry->match.sender.relation == SENDER_SAME)
		return false;
	/* A request that has queued a write takes over no other. */
	retry->facts.request = request->role != AS_SUBMITTER && hash_equal(&write->fingerprint,
									   &request->fingerprint)
				       ? REQUEST_OTHER_CALLER
				       : REQUEST_UNRELATED;
	if (write->state == STATE_CANCELLED && (!write->is_dispatched || write->is_suspended) &&
	    write->decider == DECIDER_GATEWAY)
		retry->facts.conditions |= IF_REPLACED;
	return true;
}

static bool is_other_caller(const struct request *request, struct retry *retry)
{
	const struct store_command *claim = &request->command;

	/* A run sent this request and key under version 1, with another credential. */
	if (claim->result == STORE_CREDENTIAL_CHANGED && claim->claim.definitions.has_origin) {
		retry->match.sender =
			(struct sender_comparison){SENDER_OTHER_CREDENTIAL, {HEADER_FACT, STR("")}};
		retry->facts.request = REQUEST_UNRELATED;
		return true;
	}
	if (claim->result == STORE_CREDENTIAL_CHANGED || claim->result == STORE_LEGACY) {
		retry->facts.request = REQUEST_NEW_CREDENTIAL;
		retry->facts.conditions |= got_401(request) ? IF_GOT_401 : 0;
		return true;
	}
	if (!claim->caller.met_other_task)
		return is_other_sender(request, retry);
	retry->facts.request = REQUEST_OTHER_TASK;
	return true;
}

static enum retry_request relation_of(const struct request *request, struct retry *retry)
{
	const struct store_operation *write = &request->command.operation;
	bool has_same_content = hash_equal(&write->fingerprint, &request->fingerprint);

	retry->has_other_header = header_digests_differ(write->header_digests, &request->headers,
							HEADERS_FOR_RETRY, &retry->difference);
	if (write->tenant && write->tenant != request->input.caller.tenant)
		return REQUEST_OTHER_WRITE;
	if (retry->has_other_header)
		return has_same_content ? REQUEST_OTHER_HEADERS : REQUEST_OTHER_WRITE;
	if (!has_same_content)
		return REQUEST_CHANGED;
	return request->role == AS_SUBMITTER ? REQUEST_OWN : REQUEST_IDENTICAL;
}

/* The upstream would get this event's ID, while the probe would search for the write's. */
static bool is_probed_by_key(const struct policy *policy)
{
	return !policy_has_downstream_key(policy) &&
	       template_has(policy->action->probe.get, STR(TEMPLATE_TOKEN));
}

/* An inbox's `unique` has led to an event with another ID, of which this one is a duplicate. */
static void compare_events(const struct request *request, struct retry *retry)
{
	const struct store_operation *write = &request->command.operation;

	retry->facts.request = request->role == AS_SUBMITTER ? REQUEST_OWN : REQUEST_IDENTICAL;
	if (!write->is_dispatched && hash_equal(&write->fingerprint, &request->fingerprint))
		retry->facts.conditions |=
			is_probed_by_key(&request->policy) ? IF_REPLACEABLE : IF_CONTINUABLE;
}

/* No write gets IF_CONTINUABLE here, because the claim would have continued it. */
static bool compare_requests(struct request *request, struct retry *retry, enum step *out_step)
{
	if (inbox_adopt_fingerprint(request) || recognise_adopt_fingerprint(request))
		return go_to(STEP_CLAIM, out_step);
	if (step_check_is_due(request))
		return go_to(STEP_CHECK, out_step);
	if (request->is_reuse) {
		compare_events(request, retry);
		return false;
	}
	if (client_key_starts_anew(request)) {
		retry->facts.conditions |= IF_API_DECIDES;
		return false;
	}
	if (request->command.claim.lacks_preview)
		request_preview_retry(request);
	switch (step_correct_review(request)) {
	case CORRECTION_NEW:
		retry->facts.request = REQUEST_CORRECTED;
		return false;
	case CORRECTION_UNSENT:
		return go_to(STEP_RECLAIM, out_step);
	default:
		retry->facts.request = relation_of(request, retry);
		return false;
	}
}

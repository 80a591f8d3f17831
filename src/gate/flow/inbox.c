/*
 * Inbound webhooks (see inbox.h).
 */
#include "gate/flow/inbox.h"

#include "core/token.h"
#include "core/webhook.h"
#include "gate/flow/secret_path.h"

#include <stdio.h>

/* Empty unless the header appears exactly once. */
static struct str single_header(const struct request *request, const char *name)
{
	const struct request_input *input = &request->input;

	if (!name || http_field_count(input->fields, input->field_count, str_from(name)) != 1)
		return STR("");
	return request_header(request, str_from(name));
}

/* The two families are never mixed, so the id that is stored is the one that was signed. */
static const struct webhook_headers *header_names(const struct request *request)
{
	static const struct webhook_headers svix = {"svix-id", "svix-timestamp", "svix-signature"};
	int scheme = request->policy.action->inbox.scheme;
	const struct webhook_headers *names = &webhook_scheme(scheme)->headers;

	if (scheme == INBOX_STANDARD && !request_header(request, str_from(names->signature)).len &&
	    single_header(request, svix.id).len)
		return &svix;
	return names;
}

const char *inbox_verify(const struct request *request)
{
	const struct webhook_headers *names = header_names(request);
	const struct webhook webhook = {
		.id = single_header(request, names->id),
		.timestamp = single_header(request, names->timestamp),
		.signature = single_header(request, names->signature),
		.body = request->input.body,
	};
	int64_t now_ms = env_wall_ms(request->worker->gate->env);
	const char *why;

	return webhook_is_genuine(&request->policy.action->inbox, &webhook, now_ms, &why) ? NULL
											  : why;
}

/* "first:second", or the one that is not empty. */
static struct str join_ids(struct request *request, struct str first, struct str second)
{
	if (!first.len || !second.len)
		return first.len ? first : second;
	return arena_printf(request->mem, "%.*s:%.*s", STR_ARG(first), STR_ARG(second));
}

/* What tells apart the deliveries that share an event id. Empty if the sender has none. */
static struct str delivery_suffix(const struct request *request)
{
	return single_header(request,
			     webhook_scheme(request->policy.action->inbox.scheme)->delivery_header);
}

struct str inbox_former_id(const struct request *request)
{
	struct str id = request->token, suffix;

	if (!policy_is_inbox(&request->policy) || request->policy.action->inbox.id_pointer.len)
		return STR("");
	suffix = delivery_suffix(request);
	if (!suffix.len || id.len <= suffix.len || !str_ends_with(id, suffix))
		return STR("");
	return str_of(id.at, id.len - suffix.len - 1);
}

static const char *read_id_from_header(struct request *request)
{
	const char *name = header_names(request)->id;
	bool is_shopify = request->policy.action->inbox.scheme == INBOX_SHOPIFY;
	struct str event = single_header(request, name);

	if (is_shopify && event.len)
		event = join_ids(request, event, single_header(request, "X-Shopify-Topic"));
	/* Only Shopify's suffix is unique by itself. A NULL `at` means that memory ran out. */
	request->token = event.len || (is_shopify && event.at)
				 ? join_ids(request, event, delivery_suffix(request))
				 : STR("");
	if (token_is_fine(request->token))
		return NULL;
	snprintf(request->detail, sizeof(request->detail),
		 "Send one %s header of 1 to 255 visible ASCII characters.", name);
	return request->detail;
}

/* Slack's URL verification, commands and interactions have no event id, but unique bodies. */
static bool use_body_digest(struct request *request)
{
	char text[2 * HASH_SIZE];
	struct hash digest;

	hash_bytes(request->input.body.at, request->input.body.len, &digest);
	hex_write(digest.bytes, HASH_SIZE, text);
	request->token = arena_str(request->mem, str_of(text, sizeof(text)));
	return request->token.at != NULL;
}

const char *inbox_read_id(struct request *request)
{
	const struct rule_inbox *inbox = &request->policy.action->inbox;
	const struct json_value *body = request->reading->body, *value;

	if (!inbox->id_pointer.len)
		return read_id_from_header(request);
	value = body ? json_at(body, inbox->id_pointer) : NULL;
	if (value ? token_from_json(value, request->mem, &request->token)
		  : inbox->scheme == INBOX_SLACK && use_body_digest(request))
		return NULL;
	snprintf(request->detail, sizeof(request->detail),
		 "The event has no id of 1 to 255 visible ASCII characters at %.*s.",
		 STR_ARG(inbox->id_pointer));
	return request->detail;
}

/*
 * A route parameter may name a tenant, who must not get another's response. The event cannot count
 * as new either, since no scheme signs the path.
 */
static bool is_other_endpoint(struct request *request)
{
	struct fingerprint_error unused;
	struct str path;

	return request->policy.action->route.parameter_count &&
	       !secret_path_matches(request, request->command.operation.path) &&
	       (path_normalise(request->command.operation.path, request->mem, &path, &unused) !=
			0 ||
		!str_equal(path, request->reading->path));
}

bool inbox_adopt_fingerprint(struct request *request)
{
	const struct hash *stored = &request->command.operation.fingerprint;

	if (!policy_is_inbox(&request->policy) || request->is_reuse ||
	    hash_equal(stored, &request->fingerprint) || is_other_endpoint(request))
		return false;
	request->fingerprint = *stored;
	return true;
}

void inbox_acknowledge(struct request *request)
{
	struct request_result *result = &request->result;
	enum problem problem = result->problem.problem;

	if (!policy_is_inbox(&request->policy))
		return;
	if (problem == PROBLEM_KEY_EXPIRED ||
	    (problem == PROBLEM_RESPONSE_NOT_RETAINED && result->state != STATE_FAILED)) {
		result->problem.problem = PROBLEM_NONE;
		result->status = 200;
		result->headers = result->body = STR("");
	} else if (!problem && result->state == STATE_COMPLETED && result->status >= 300) {
		result->status = 200;
	} else if (problem == PROBLEM_RESPONSE_NOT_RETAINED ||
		   (!problem && result->status == 410)) {
		request_problem(request,
				result->state == STATE_FAILED ? PROBLEM_OPERATION_FAILED
							      : PROBLEM_NOT_SENT,
				"The handler rejected the event.");
	}
}

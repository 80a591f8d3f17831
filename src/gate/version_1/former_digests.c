/* Computes what release 0.3.0 stored for a request (see former_digests.h). */
#include "gate/version_1/former_digests.h"

#include "base/err.h"
#include "gate/caller/header_check.h"
#include "gate/caller/tenant.h"
#include "gate/flow/keys/action_intent.h"
#include "gate/flow/recognise.h"
#include "gate/headers.h"
#include "gate/interception.h"
#include "gate/version_1/keyless.h"
#include "store/logic/keys/alias.h"

/* What the settings contributed. */
struct declaration {
	struct str upstream_name;
	struct hash content;
	int64_t tenant;
};

static struct hash digest_of(const struct request *request, const struct declaration *declaration,
			     bool is_exact);
static bool host_names_server(const struct request *request);
static bool is_declared(const struct request *request);
static int undeclare(const struct request *request, const struct intent *sent,
		     struct declaration *declaration);

int former_digests_of(const struct request *request, const struct intent *sent,
		      struct former_digests *out_digests)
{
	struct declaration declaration = {policy_upstream(&request->policy)->name,
					  request->fingerprint, request->input.caller.tenant};

	if (host_names_server(request) &&
	    recognise_plain_fingerprint(request, &declaration.content) < 0)
		return FAIL_MEMORY;
	if (action_intent_digest(request, request->input.parts.query, &declaration.content) < 0)
		return FAIL_MEMORY;
	out_digests->exact = out_digests->undeclared = digest_of(request, &declaration, true);
	out_digests->variant = digest_of(request, &declaration, false);
	if (!is_declared(request))
		return 0;
	if (undeclare(request, sent, &declaration) < 0)
		return FAIL_MEMORY;
	out_digests->undeclared = digest_of(request, &declaration, true);
	return 0;
}

struct hash former_upstream_digest(struct str upstream_name, const struct exchange *exchange,
				   struct str account)
{
	return alias_former_upstream(account, upstream_name,
				     exchange->keyless ? exchange->keyless->host : STR(""));
}

static struct hash digest_of(const struct request *request, const struct declaration *declaration,
			     bool is_exact)
{
	const struct header_check as_stored = header_check_as_stored(request->headers);
	const struct hash upstream = former_upstream_digest(declaration->upstream_name,
							    request->owner, request->account);
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, &upstream, HASH_SIZE);
	hasher_add(&hasher, &declaration->content, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)declaration->tenant);
	hasher_add(&hasher, &is_exact, 1);
	if (is_exact && request->input.caller.evidence.is_anonymous)
		hasher_add_part(&hasher,
				headers_client_address(request->owner, request->policy.settings));
	header_digests_hash(&as_stored, is_exact ? 0 : 1u << HEADER_UNKNOWN, &hasher);
	return hasher_result(&hasher);
}

/* In a run, is the upstream more than the bare host that --host would have added? */
static bool has_declared_host(const struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	const struct settings_upstream *upstream = policy_upstream(&request->policy);

	return interception && (!upstream->is_implicit || upstream->profile.len) &&
	       destination_is_url(&interception->destination, upstream);
}

/* The digests include the host, so then they need no realm, which that release did not have. */
static bool host_names_server(const struct request *request)
{
	const struct action *action = request->policy.action;

	return has_declared_host(request) &&
	       (action && action->keys.is_recorded
			? !action->keys.shares_host
			: !policy_upstream(&request->policy)->url.base_path.len);
}

static bool is_declared(const struct request *request)
{
	return request->policy.action || has_declared_host(request);
}

/* 0; a positive value if it would have been refused, which leaves no match; a failure. */
static int fingerprint_undeclared(const struct request *request, struct str target,
				  struct declaration *declaration)
{
	struct str name = declaration->upstream_name, method = request->input.method;
	size_t mark = str_find(target, '?');
	struct fingerprint_error unused;
	bool is_opaque;
	struct fingerprint_request facts = {
		.account = request->account,
		.method = str_equal(name, STR("default"))
				  ? method
				  : arena_printf(request->mem, "%.*s %.*s", STR_ARG(method),
						 STR_ARG(name)),
		.path = str_of(target.at, mark),
		.query = str_from_index(target, mark + 1),
		.has_query = mark < target.len,
		.content_type = request_header(request, STR("Content-Type")),
		.content_encoding = request_header(request, STR("Content-Encoding")),
		.body = request->input.body,
		.max_body = request->policy.max_body,
		.out_is_opaque = &is_opaque,
	};
	struct arena mem;
	int r;

	if (!facts.method.at)
		return FAIL_MEMORY;
	arena_init(&mem, request->mem->ceiling);
	r = fingerprint_of(&facts, &mem, &declaration->content, NULL, &unused);
	r = mem.has_hit_ceiling ? FINGERPRINT_TOO_LARGE : r;
	arena_fini(&mem);
	return r;
}

static int undeclare(const struct request *request, const struct intent *sent,
		     struct declaration *declaration)
{
	static const struct settings_upstream bare = {.preserve_host = true};
	const struct settings_url *url = &policy_upstream(&request->policy)->url;
	const struct exchange *exchange = request->owner;
	struct str target = request->input.target;
	struct caller caller = {0};
	struct hasher hasher;

	if (has_declared_host(request)) {
		tenant_identify(request->policy.settings, &bare, &exchange->request, &caller);
		declaration->tenant = caller.tenant;
		declaration->upstream_name =
			str_of(url->text.at, url->text.len - url->base_path.len);
		target = exchange->full_target;
	}
	if (!sent->is_adjustable)
		return fingerprint_undeclared(request, target, declaration);
	hasher = hasher_of(declaration->upstream_name);
	hasher_add(&hasher, &sent->target, HASH_SIZE);
	hasher_add(&hasher, &sent->content, HASH_SIZE);
	hasher_end(&hasher, &declaration->content);
	return 0;
}

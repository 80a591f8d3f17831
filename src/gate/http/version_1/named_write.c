/* Describes the caller of a named HTTP write (see named_write.h). */
#include "gate/http/version_1/named_write.h"

#include "gate/caller/carriers.h"
#include "gate/caller/principal.h"
#include "gate/caller/tenant.h"
#include "gate/interception.h"

/* The host counts unless it is the URL's. So a move changes whether its two hosts count. */
static void add_host(struct request_input *input, const struct destination *destination,
		     const struct settings_upstream *upstream)
{
	uint64_t digest = (uint64_t)hash_to_int(str_from(destination->host.name));
	const struct host first = host_of_url(upstream_first_url(upstream));
	uint64_t now = destination_is_url(destination, upstream) ? 0 : digest;
	uint64_t before = host_equal(&first, &destination->host) ? 0 : digest;

	input->named.target.tenant += now;
	input->named.moved_tenant = before - now;
}

void named_write_identify(struct request *request)
{
	const struct settings_upstream *upstream = policy_upstream(&request->policy);
	const struct settings *settings = request->policy.settings;
	const struct exchange *exchange = request->owner;
	const struct interception *run = interception_of(exchange);
	const struct tenant_digests tenant = tenant_digests_of(settings, &exchange->request);
	struct request_input *input = &request->input;

	input->named.target.tenant = run ? tenant.plain : input->caller.evidence.tenant;
	input->named.guessed_tenant = tenant.guessed;
	input->named.ignored_tenant = tenant.ignored;
	if (!run)
		return;
	if (upstream->preserve_host)
		add_host(input, &run->destination, upstream);
	input->named.is_attached = true;
	input->named.target.account = run->account;
	input->named.credential = (int64_t)input->caller.evidence.signer;
	input->named.user = principal_exchange_user(settings, exchange);
}

void named_write_before_claim(struct request *request)
{
	const struct policy *policy = &request->policy;

	if (request->named && request->named->is_attached && !request->has_looked &&
	    policy_keeps_request(policy))
		request->command.caller.credentials =
			carriers_of(policy->settings, policy_upstream(policy), request->owner);
}

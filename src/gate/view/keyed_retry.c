/*
 * Such a write is never resent in the background, so a client that only polls would wait for ever.
 * This is only advice, so the machine's clock will do. background/plan.c decides for the retry.
 */
#include "gate/view/keyed_retry.h"

#include "base/env.h"
#include "config/project.h"
#include "core/rules/downstream_key.h"
#include "gate/policy.h"

bool keyed_retry_resends(const struct store_command *find, const struct settings *settings)
{
	const struct store_operation *write = &find->operation;
	const struct settings_upstream *upstream =
		settings_upstream(settings, upstream_plain_name(write->upstream));
	struct policy policy = policy_of(settings, NULL);

	if (!settings->protects_keyed || write->action.len || !upstream)
		return false;
	policy_use_upstream(&policy, (size_t)(upstream - settings->upstreams));
	return policy_has_downstream_key(&policy) &&
	       downstream_key_is_at(&policy.downstream_key, upstream->service,
				    store_found(find)->request.key_place) &&
	       time_add(env_wall_ms(&env_machine), policy_timeout_ms(&policy)) <
		       time_add(write->sent_ms, policy.downstream_key.for_ms);
}

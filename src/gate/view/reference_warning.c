/* Warns an operator of a write that opens no budget, because it has no reference. */
#include "gate/view/operation_json.h"

const char *operation_reference_warning(const struct store_command *find,
					const struct settings *settings)
{
	const struct store_operation *operation = &find->operation;
	const struct settings_upstream *upstream =
		settings_upstream(settings, upstream_plain_name(operation->upstream));
	const char *warning = NULL;

	if (!find->view.opens_budget || operation->reference.len ||
	    !(operation->state == STATE_UNKNOWN ||
	      (operation->state == STATE_COMPLETED && !operation->answer.status)))
		return NULL;
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (!action->budget.is_declared ||
		    (upstream && !action->tool.len &&
		     upstream != &settings->upstreams[action->upstream]))
			continue;
		if (!action->budget.lets_unknown)
			return "Without the upstream's reference, this write opens no budget, so "
			       "refunds against it are refused.";
		warning = "Without the upstream's reference, this write opens no budget, so "
			  "refunds against it are not limited.";
	}
	return warning;
}

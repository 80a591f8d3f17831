/* Masks the secret parameters of a route (see secret_path.h). */
#include "gate/flow/secret_path.h"

#include "base/err.h"
#include "core/path_mask.h"
#include "core/rules/mask.h"
#include "gate/flow/request.h"

static struct str path_of(struct str target)
{
	return str_cut(target, str_find(target, '?'));
}

/* An inbox compares the stored path with that of a redelivery. `at` is NULL without memory. */
static struct str recorded_path(const struct request *request)
{
	struct str path = path_of(request->input.target), masked;
	struct masked_path room;

	if (policy_is_inbox(&request->policy))
		return path;
	masked = mask_route(request->policy.action, path, STR(PATH_MASK), &room);
	return masked.at == path.at ? path : arena_str(request->mem, masked);
}

/* These steps record the path, and the others match it. */
void secret_path_before_step(struct request *request)
{
	enum step step = request->step;
	struct str path;

	if (!request->policy.action || !request->policy.action->route.parameter_count)
		return;
	path = step == STEP_SETTLE || step == STEP_ANSWER || step == STEP_FINISH
		       ? recorded_path(request)
		       : path_of(request->input.target);
	request->input.parts.path = path.at ? path : STR(PATH_MASK);
}

int secret_path_before_claim(struct request *request)
{
	struct str path = recorded_path(request);

	if (!path.at)
		return FAIL_MEMORY;
	request->command.operation.path = path;
	return 0;
}

const struct action *secret_path_action(const struct settings *settings, struct str path)
{
	struct str values[ROUTE_SEGMENTS_MAX];
	struct masked_path room;

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (action->route.parameter_count && route_values(&action->route, path, values) &&
		    mask_route(action, path, STR(PATH_MASK_LOG), &room).at != path.at)
			return action;
	}
	return NULL;
}

void secret_path_log(struct log_line *line, const struct policy *policy, struct str target)
{
	struct str path = path_of(target);
	struct masked_path room;

	if (policy->action)
		log_str(line, "path", mask_path(policy->action, path, STR(PATH_MASK_LOG), &room));
	else
		path_mask_log(line, mask_route(secret_path_action(policy->settings, path), path,
					       STR(PATH_MASK_LOG), &room));
}

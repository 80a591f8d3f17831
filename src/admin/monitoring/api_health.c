/* What machines ask of the gate itself: is it there, would it take work, how is it doing. */
#include "admin/api/api.h"
#include "admin/monitoring/idle_rules.h"
#include "gate/flow/declared/delivery.h"
#include "gate/message/headers.h"
#include "gate/peers/peers.h"
#include "gate/server/refused_reload.h"
#include "gate/upstream/pauses.h"
#include "gate/view/operation_json.h"
#include "store/outage.h"

#include <sys/param.h>

enum { CHECK_MEMORY_MS = 65 * 1000 };

void api_health(struct api_call *call)
{
	admin_answer_text(call->exchange, 200, STR("ok\n"));
}

void api_ready(struct api_call *call)
{
	struct gate *gate = call->admin->gate;
	const char *cause = store_outage_text(store_find_outage(gate->store));
	int64_t now_ms = env_monotonic_ms(gate->env);

	/* The CLI is no balancer. Several interleave, so the estimate falls slowly. */
	if (!gate->stopping_ms &&
	    !http_request_value(&call->exchange->request, STR("Authorization")).len) {
		if (gate->checked_ms && now_ms - gate->checked_ms < CHECK_MEMORY_MS)
			gate->check_gap_ms =
				MAX(now_ms - gate->checked_ms, gate->check_gap_ms * 7 / 8);
		gate->checked_ms = now_ms;
	}
	if (gate->stopping_ms)
		admin_answer_text(call->exchange, 503, STR("draining\n"));
	else if (cause)
		admin_answer_text(
			call->exchange, 503,
			arena_printf(&call->exchange->mem, "the store cannot commit\n%s\n", cause));
	else if (!store_is_healthy(gate->store) || !peers_cache_is_valid(gate))
		admin_answer_text(call->exchange, 503, STR("the store cannot commit\n"));
	else if (peers_status(gate).cluster.is_backlogged)
		admin_answer_text(call->exchange, 503, STR("the audit log is too far behind\n"));
	else
		admin_answer_text(call->exchange, 200, STR("ready\n"));
}

void api_list_pauses(struct api_call *call)
{
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "paused");
	for (struct upstream_pause *it = pauses_first(call->admin->gate); it; it = it->next) {
		if (!it->counters[PAUSE_ACTIVE])
			continue;
		json_open_object(json);
		json_pair(json, "upstream", pause_name(it));
		json_put_time(json, "since", it->since_ms);
		pthread_mutex_lock(&it->lock);
		json_pair(json, "health",
			  str_from(it->breaker.health == HEALTH_PASSING ? "passing" : "failing"));
		pthread_mutex_unlock(&it->lock);
		json_close_object(json);
	}
	json_close_array(json);
	api_end_object(call);
}

/* A reason may quote the file, which concerns every account. */
static void write_refused_reloads(struct json_writer *json, const struct api_call *call)
{
	struct refused_file files[REFUSED_FILES_MAX];
	size_t count = refused_reloads(call->admin->gate, files);
	bool sees_all = !api_scope(call).len;

	json_put_array(json, "refused_reloads");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_put_time(json, "at", files[i].refusal->at_ms);
		json_put_text(json, "file", str_from(sees_all ? files[i].file : ""));
		json_put_text(json, "reason", str_from(sees_all ? files[i].refusal->why : ""));
		json_close_object(json);
	}
	json_close_array(json);
}

void api_list_warnings(struct api_call *call)
{
	struct shared_results shared[SHARED_ACTIONS_MAX];
	size_t count = deliveries_list_shared(call->admin->gate->deliveries, shared);
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "shared_results");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_pair(json, "action", str_from(shared[i].action));
		json_put_time(json, "last", shared[i].last_ms);
		json_put_integer(json, "count", shared[i].count);
		json_close_object(json);
	}
	json_close_array(json);
	write_refused_reloads(json, call);
	if (!api_scope(call).len)
		idle_rules_write(call->admin->gate, json);
	api_end_object(call);
}

void api_metrics(struct api_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = API_ANSWER_MAX};

	admin_metrics(call->admin, &body);
	if (body.is_spoiled)
		exchange_abort(call->exchange);
	else
		exchange_answer(call->exchange, 200,
				STR("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
				    "Cache-Control: no-store\r\n" ADMIN_GUARDS),
				buf_str(&body));
}

/* Where the Link of every problem leads; the data listener has the same page. */
void api_help(struct api_call *call)
{
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = API_ANSWER_MAX};

	problem_help(&body, gate_settings(call->admin->gate), false);
	if (body.is_spoiled)
		exchange_abort(call->exchange);
	else
		admin_answer_text(call->exchange, 200, buf_str(&body));
}

const char *api_power_name(enum caller_power power)
{
	static const char *const names[POWER_COUNT] = {
		[POWER_CALL] = "call",
		[POWER_LOOK] = "look",
		[POWER_DECIDE] = "decide",
		[POWER_OPERATE] = "operate",
		[POWER_ADMINISTER] = "administer",
		[POWER_AUDIT] = "audit",
	};

	return names[power];
}

void api_list_endpoints(struct api_call *call)
{
	size_t count;
	const struct api_endpoint *endpoints = api_endpoints(&count);
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_put_array(json, "endpoints");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_put_c_text(json, "method", endpoints[i].method);
		json_put_c_text(json, "path", endpoints[i].path);
		json_put_c_text(json, "power",
				endpoints[i].is_open ? NULL : api_power_name(endpoints[i].power));
		json_put_c_text(json, "summary", endpoints[i].summary);
		json_close_object(json);
	}
	json_close_array(json);
	api_end_object(call);
}

/*
 * Clients under `run --only`, and their properties. Each named route has the business key `item`,
 * and the other routes are only recorded.
 *
 * These clients read no errors and call no operator. They retry for a while, and then go on.
 */
#include "jobs/job.h"

#include "attach/control.h"
#include "config/named.h"

enum { TRIES = 16, RETRY_MS = 400 }; /* together longer than any fault, and a probe's `settle` */

static const char key_twice[] = "9. A business key has at most one effect";
static const char wrong_result[] = "9. A named write gets only its own result";
static const char withheld[] = "10. A business key is withheld only for its own outcome";

/* Actions without a business key are left out, because they behave as without --only. */
static const struct endpoint *draw_route(uint64_t *state, bool is_tool, bool is_named)
{
	static const char *const names[2][2][4] = {
		{{"comments", "comments", "title", "messages"},
		 {"charges", "issues", "payments", "orders"}},
		{{"run_command", "run_command", "run_command", "set_title"},
		 {"create_issue", "create_issue", "create_issue", "create_issue"}}};

	if (is_named && !is_tool && !random_below(state, 5))
		return route_named(STR("transfers"));
	return route_named(str_from(names[is_tool][is_named][random_below(state, 4)]));
}

void named_generate(uint64_t seed, struct script *out)
{
	uint64_t state = ~seed;
	const struct endpoint *named, *unnamed;
	bool is_remote;

	version_1_generate(seed, out);
	is_remote = out->lines->kind == &remote_client;
	named = draw_route(&state, is_remote, true);
	unnamed = draw_route(&state, is_remote, false);
	out->lines->option[ONLY] = true;
	for (struct line *line = out->lines; line->level; line++) {
		if (line->level == LEVEL_CLIENT) {
			line->kind = is_remote ? &remote_client : &run_client;
			line->option[IGNORED_HEADER] = seed % 3 == 0;
		} else if (line->level == LEVEL_STEP) {
			line->route = random_below(&state, 3) ? named : unnamed;
			line->option[ITEM] = random_below(&state, 2);
		} else {
			line->option[REWORD] = random_below(&state, 2);
			line->option[NEW_TOKEN] |= !random_below(&state, 4);
		}
	}
}

void named_describe(struct attach_hello *hello)
{
	for (const struct endpoint *route = routes; route < routes + route_count; route++) {
		if (route->is_named)
			require(!named_list_add(
				hello->only_patterns,
				text_of("%s%s by item",
					route->method ? "POST /" : "tool:", route->name)));
	}
}

struct str named_fields(const struct client *client)
{
	int step = step_number(client->step);

	return text_of("\"item\":%d,\"memo\":\"wording %d\"", client->write->item,
		       world.is_job ? job_wording(client) : world.steps[step].key_version);
}

static bool has_same_key(const struct write *a, const struct write *b)
{
	return a->route == b->route && a->item == b->item;
}

static bool has_rival(const struct write *write)
{
	for (int i = 0; i < world.write_count; i++) {
		if (&world.writes[i] != write && has_same_key(&world.writes[i], write))
			return true;
	}
	return false;
}

void named_check_effect(const struct effect *effect)
{
	const struct write *write = effect->write;

	if (!write->route->is_named) {
		if (write->last_effect)
			count("unnamed: executes again");
		return;
	}
	for (const struct effect *old = world.effects; old < effect; old++) {
		if (has_same_key(old->write, write))
			violate(key_twice, text_of("effect %d had the same business key", old->id));
	}
}

static void check_named_reply(const struct client *client, const struct reply *reply)
{
	const struct write *write = client->write;

	if (write->attempts == 1 && !has_rival(write) && is_refused_as_repeat(client, reply))
		violate(withheld, text_of("%s is new, but was refused", write->name));
	if (reply->is_success && reply->effect && reply->effect->token != client->token)
		count("named: a new token gets the first result");
}

static bool may_be_unknown(const struct write *write)
{
	return write->has_lost_outcome || world.crashed >= write->began ||
	       trap_active_until(TRAP_FAILED_COMMIT) >= write->began ||
	       trap_active_until(TRAP_UNCERTAIN_COMMIT) >= write->began;
}

static void give_up(struct client *client)
{
	const struct write *write = client->write;
	const struct endpoint *route = write->route;
	bool can_reconcile = route->has_probe || route->deduplicates;
	bool is_clock_doubted = route->has_probe && world.clock_advanced && world.clock_set_back;

	if (!route->is_named)
		report_stuck(client);
	else if (has_rival(write))
		allow(LIMIT_KEY_OF_OTHER_RUN);
	else if (may_be_unknown(write) && (!can_reconcile || is_clock_doubted))
		allow(LIMIT_KEY_UNKNOWN);
	else
		violate(withheld, text_of("%s never succeeds", write->name));
	client_skip_step(client);
}

void named_receive(struct client *client, const struct reply *reply)
{
	if (client->write->route->is_named)
		check_named_reply(client, reply);
	else
		unnamed_check_reply(client, reply);
	check_reply(client, reply);
	if (reply->is_success && !(reply->effect && reply->effect->write == client->write))
		violate(wrong_result, text_of("that is no result of %s", client->write->name));
	else if (reply->is_success)
		client_finish_step(client, reply->effect);
	else if (client->tries <
		 (world.clock_set_back ? TRIES * 3 / 2 : TRIES)) /* settle is late */
		client_retry(client, client->tries > 1 ? RETRY_MS * MS : 0);
	else
		give_up(client);
}

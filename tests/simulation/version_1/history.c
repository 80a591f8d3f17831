/* Runs a version 1 script without the gateway and then with it. */
#include "jobs/job.h"

static void note_for_all_writes(enum incident incident)
{
	for (int i = 0; i < world.write_count; i++)
		note_incident(&world.writes[i], incident);
}

void history_inject(struct client *client)
{
	static const struct line refusal = {.option[RATE_LIMIT] = 1};
	const int *option = client->attempt->option;

	if (world.is_job)
		job_note_attempt(client);
	client->write->faults = client->write->attempts <= client->step->option[REFUSALS]
					? &refusal
					: client->attempt;
	world.unreachable_for = option[UNREACHABLE] ? client->write : NULL;
	world.fails_handshake = option[FAIL_HANDSHAKE];
	if (option[TIMEOUT])
		event_after(option[TIMEOUT] * MS, client_leave, client);
	if (option[NEW_TOKEN] && client->kind != &mcp_client)
		client_change_token(client);
	if (option[REWORD])
		world.steps[step_number(client->step)].key_version++;
	if (world.has_gateway)
		history_inject_at_gateway(option);
}

void version_1_start(void)
{
	world.is_job = job_option(JOB);
	world.names_writes = job_option(ONLY);
	world.deletions = STR("");
	if (world.has_gateway) {
		gateway_set_up(&(struct gateway_setup){job_option(FLEET) ? fleet_configuration()
									 : gateway_configuration,
						       upstream_accept});
		gateway_start();
	}
	if (world.is_job)
		job_start();
	for (const struct line *line = world.script->lines; line->level && !world.is_job;
	     line = line_skip(line))
		client_start(line);
}

void version_1_note_crash(void)
{
	note_lost_receipts(store_unsaved_receipts_since());
	note_for_all_writes(GATEWAY_FAILED);
	unnamed_note_crash();
}

void version_1_note_clock_step(void)
{
	if (world.clock_offset_ms + now() / MS >= REPEAT_WINDOW_MS)
		note_for_all_writes(WINDOW_PASSED);
}

void version_1_check_end(void)
{
	unnamed_check_end();
	if (world.is_job)
		job_end();
}

void version_1_end_client(struct client *client)
{
	if (client->step && client->write && !world.violation)
		report_stuck(client);
	operator_dismiss(client);
}

const char *version_1_run(const struct script *script, uint64_t seed, enum verbosity verbosity,
			  struct counters *counters)
{
	static struct write direct[LINES_MAX];

	if (script->lines->option[JOB] || script->lines->option[ONLY]) {
		trace_reset(verbosity);
		history_play(script, seed, true, counters);
		return world.violation;
	}
	trace_reset(PRINT_NOTHING);
	history_play(script, seed, false, NULL);
	if (world.violation)
		die("the script does not finish even without the gateway");
	memcpy(direct, world.writes, (size_t)world.write_count * sizeof(*direct));
	trace_reset(verbosity);
	history_play(script, seed, true, counters);
	for (int i = 0; i < world.write_count && !world.violation; i++) {
		const struct write *write = &world.writes[i], *same = direct;

		while (same->client != write->client || same->route != write->route ||
		       same->item != write->item)
			same++;
		check_against_direct(write, same);
	}
	return world.violation;
}

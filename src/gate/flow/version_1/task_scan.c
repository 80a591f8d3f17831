/* Gives a task's write its marker and its list, and reports what they miss (see task_scan.h). */
#include "gate/flow/version_1/task_scan.h"

#include "base/err.h"
#include "core/rules/template.h"
#include "gate/caller/carriers.h"
#include "gate/upstream/marking.h"

#include <endian.h>

enum { MARKER_LENGTH_MIN = 32 }; /* a rule with a shorter marker has no room for a longer one */

/* A probe that searches for one operation cannot list those of another run. */
static bool can_list(const struct action *action)
{
	return action->marker.format == MARKER_BASE32 && !action->marker.adopts &&
	       action->marker.length >= MARKER_LENGTH_MIN &&
	       !template_names_operation(action->probe.get) &&
	       !template_has(action->probe.get, STR(TEMPLATE_MARKER));
}

/* Without cookies, which a server may renew in every response. */
static struct hash credential_of(const struct request *request, const struct hash *key)
{
	const struct policy *policy = &request->policy;
	struct str lines = carriers_of(policy->settings, policy_upstream(policy), request->owner);
	struct hash digest = *key;
	struct str line;

	while (str_split(&lines, '\n', &line)) {
		if (line.len && !str_starts_with_nocase(line, STR("Cookie:")))
			digest = task_marker_mac(&digest, "header", line.at, line.len);
	}
	return digest;
}

/* False: the write has no room for it, or the rule's text would run into it. */
static bool make_marker(struct task_scan *scan, const struct store_task *portable,
			const struct hash *key)
{
	struct request *request = scan->request;
	struct hash content = portable->content;
	struct arena scratch;
	struct str text;
	uint32_t nonce;
	bool is_readable;

	/* A key that the client chose names its write. Each run may draw a random one again. */
	if (portable->key && !portable->is_key_random)
		content = task_marker_mac(&content, "key", request->token.at, request->token.len);
	env_random(request->loop->env, &nonce, sizeof(nonce));
	scan->own = task_marker_of(key, &content, &scan->credential, portable->user,
				   env_wall_ms(request->loop->env), nonce);
	scan->marker.value = str_from(scan->own.text);
	arena_init(&scratch, MARKER_MEMORY);
	text = marking_text(&scan->marker, &request->command.claim.request, &scratch);
	is_readable = task_marker_next(&text, key, &(struct task_marker){0});
	arena_fini(&scratch);
	return is_readable;
}

/* NULL if the run's memory is full. */
static struct scanned_list *list_of(const struct task_scan *scan, const struct hash *key)
{
	const struct hash name =
		task_marker_mac(&scan->credential, "list", scan->question.at, scan->question.len);
	struct task_scans *run = scan->run;
	struct scanned_list *list = run->lists;

	while (list && !hash_equal(&list->name, &name))
		list = list->next;
	if (list || !(list = arena_alloc(&run->mem, sizeof(*list))))
		return list;
	*list = (struct scanned_list){run->lists, name, .items = {.key = *key, .mem = &run->mem}};
	list_init(&list->queue);
	run->lists = list;
	return list;
}

int task_scan_prepare(struct request *request, struct task_scans *run,
		      const struct store_task *portable)
{
	const struct recovery_record plan = recovery_record_read(request->command.operation.probe);
	const struct hash scope[] = {portable->runs[TASK_OF_RUN].task, portable->route};
	const struct hash route = task_marker_mac(&run->key, "route", scope, sizeof(scope));
	const uint64_t target = htobe64((uint64_t)portable->target);
	const struct hash key = task_marker_mac(&route, "target", &target, sizeof(target));
	const struct action *action = request->policy.action;
	struct task_scan *scan;
	struct str question;

	if (!can_list(action) || !inquiry_unmark(&action->probe, policy_service(&request->policy),
						 plan.question, &question))
		return 0;
	scan = arena_alloc(request->mem, sizeof(*scan));
	if (!scan)
		return FAIL_MEMORY;
	*scan = (struct task_scan){request, run, .credential = credential_of(request, &key),
				   .question = question};
	scan->list = list_of(scan, &key);
	if (!request_marker_read(plan.marker, &request->result.id, request->mem, &scan->marker))
		return FAIL_MEMORY;
	request->scan = make_marker(scan, portable, &key) ? scan : NULL;
	return 0;
}

void task_scan_end(const struct request *request, struct task_scans *run,
		   const struct report_place *place)
{
	const struct store_task *task = request->input.repeat.task;
	const struct task_scan *scan = request->scan;
	const struct store_command *command = &request->command;
	const struct request_result *result = &request->result;
	struct report_item item = {.id = result->id, .place = *place};

	if (!run || !task || !(request->is_claimed || request->is_maker))
		return;
	run->deletes += task->is_delete;
	if (!task->may_create ||
	    (command->kind == STORE_SETTLE && command->move.task_memory == TASK_SIGN_IN) ||
	    (scan && scan->is_checked))
		return;
	if (result->state != STATE_FAILED && result->outcome != OUTCOME_NOT_SENT) {
		item.kind = scan ? REPORT_TASK_UNCHECKED : REPORT_TASK_UNMARKED;
		run_report_add(run->report, &item);
	} else if (scan && scan->list) {
		/* An outage or an expired token may have stopped both, so the retry scans again. */
		scan->list->is_scanned = false;
	}
}

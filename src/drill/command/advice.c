/* Says what to change in the file after a case that did not end as once. */
#include "base/terminal.h"
#include "core/rules/declared/field_digests.h"
#include "core/text.h"
#include "drill/command/recovered.h"
#include "drill/command/routes.h"
#include "drill/command/shape.h"
#include "drill/command/snippet.h"
#include "drill/command/verdict.h"

#define MARGIN "    "

static void put_action(const struct snippet *snippet, const char *sentence)
{
	buf_printf(snippet->out, "%s %s:\n  actions:\n", snippet->route.at, sentence);
	snippet_action(snippet, MARGIN);
}

/*
 * Names the fields in which a case's repeat differed from the write that it repeated. It takes the
 * most alike pair of a route's writes, of which one came before the fault and one after.
 *
 * Two different writes of one start may share a value that the next start generates anew. Their
 * difference identifies them and must not be named, so after a restart they are not paired.
 */

/* Texts live in `mem`, and are empty if there is nothing to name. */
struct repeat_difference {
	struct str fields; /* as may_differ takes them: "run_id, /0/headers/Run" */
	struct str all;	   /* with what may_differ cannot list: "run_id, its path" */
	bool is_compared;  /* a repeat was found */
};

enum { PAIRS_MAX = 2000, TEXT_MAX = 64 * 1024 };

static bool is_accepted_on(const struct trace *trace, const struct written_route *route,
			   size_t index)
{
	const struct trace_event *event = &trace->events[index];

	return event->kind == TRACE_SENT && !event->is_refused &&
	       routes_find(trace->routes, &event->request) == route;
}

/* Returns how many there are. A body that the trace did not keep has no fields to compare. */
static size_t compare(const struct traced_request *one, const struct traced_request *other,
		      struct arena *mem, struct differences *out)
{
	static const struct action no_action;
	struct traced_request sent[] = {*one, *other};
	struct payload payloads[2];
	const struct field_source sources[] = {
		{&no_action, &payloads[0], .memory_max = TRACE_PARSE_MEMORY},
		{&no_action, &payloads[1], .memory_max = TRACE_PARSE_MEMORY}};

	if (one->body_len != one->payload.body.len || other->body_len != other->payload.body.len)
		return SIZE_MAX;
	if (one->client_body.len && other->client_body.len) {
		sent[0].payload.body = one->client_body;
		sent[1].payload.body = other->client_body;
	}
	payloads[0] = shape_payload(&sent[0], mem);
	payloads[1] = shape_payload(&sent[1], mem);
	if (field_differences(&sources[0], &sources[1], mem, out) != 0)
		return SIZE_MAX;
	return out->count + !str_equal(one->path, other->path);
}

static struct repeat_difference describe(const struct differences *list, bool has_other_path,
					 struct arena *mem)
{
	struct buf fields, all;

	buf_init(&fields, TEXT_MAX);
	buf_init(&all, TEXT_MAX);
	buf_append_str(&all, has_other_path ? STR("its path") : STR(""));
	for (size_t i = 0; i < list->count && i < DIFFERENCES_NAMED_MAX; i++) {
		struct str name = list->names[i];

		buf_append_str(&all, all.len ? STR(", ") : STR(""));
		terminal_append(&all, name.len ? name : STR("its whole body"));
		if (!name.len)
			continue;
		buf_append_str(&fields, fields.len ? STR(", ") : STR(""));
		terminal_append(&fields, snippet_item(name, mem));
	}
	buf_append_str(&all, list->count > DIFFERENCES_NAMED_MAX ? STR(" and more") : STR(""));
	return (struct repeat_difference){text_take(&fields, mem), text_take(&all, mem), true};
}

static bool may_repeat(const struct trace *trace, size_t earlier, size_t later)
{
	return earlier == trace->fault_event || later >= trace->start_event;
}

static struct repeat_difference difference_of_repeat(const struct trace *trace,
						     const struct written_route *route,
						     struct arena *mem)
{
	struct repeat_difference closest = {STR(""), STR("")};
	size_t fewest = SIZE_MAX, pairs = 0;

	for (size_t i = trace->fault_event + 1; i < trace_count(trace) && pairs < PAIRS_MAX; i++) {
		const struct traced_request *later = &trace->events[i].request;

		if (!trace->has_fired || !is_accepted_on(trace, route, i))
			continue;
		for (size_t j = 0; j <= trace->fault_event; j++) {
			const struct traced_request *earlier = &trace->events[j].request;
			struct differences list;
			[[gnu::cleanup(arena_fini)]] struct arena scratch = {};
			size_t count;

			if (!is_accepted_on(trace, route, j) || !may_repeat(trace, j, i))
				continue;
			pairs++;
			arena_init(&scratch, TRACE_PARSE_MEMORY);
			count = compare(earlier, later, &scratch, &list);
			if (count < fewest) {
				fewest = count;
				closest = describe(&list, !str_equal(earlier->path, later->path),
						   mem);
			}
		}
	}
	return closest;
}

#define PER_TASK "If no field identifies it, use `unique: {per: task}` and pass --task ID.\n"
#define OWN_ID                                                                                     \
	"have the command send an ID that survives a restart, and use `unique: {by: [FIELD]}`.\n"
#define EQUAL_WRITES                                                                               \
	"The command makes equal writes on purpose, and `for` would drop them. To cover a "        \
	"restart,\n" OWN_ID
#define ONLY_MESSAGES                                                                              \
	"`for` also replays an intended repeat, so do not use it for money, commands or a step\n"  \
	"that returns an ID or URL for the next. To cover their restart,\n" OWN_ID

/* A route's writes in one case. */
struct repeat {
	const struct route_count *count, *expected;
	struct repeat_difference difference;
};

/* `without_id` is the advice for a write that no field identifies; or NULL. */
static void advise_key_or(const struct snippet *snippet, const char *sentence,
			  const char *without_id)
{
	struct str fields = shape_fields(snippet->request, snippet->mem);
	bool has_parameter = str_contains(snippet->route, STR("{"));

	put_action(snippet, sentence);
	if (!fields.len && !snippet->request->has_business_key && !has_parameter) {
		buf_printf(snippet->out, MARGIN
			   "  unique: {per: task}   # it has no readable field; pass --task ID\n");
	} else {
		snippet_unique(snippet, MARGIN, fields);
		without_id = without_id ? without_id : PER_TASK;
	}
	if (has_parameter)
		buf_printf(snippet->out,
			   "Move a parameter that the agent invents from `by` to `without`.\n");
	if (without_id)
		buf_printf(snippet->out, "%s", without_id);
}

static void advise_key(const struct snippet *snippet, const char *sentence)
{
	advise_key_or(snippet, sentence, NULL);
}

/* A marker makes each write's bytes differ, although its client sent the same. */
static bool has_changed_repeat(const struct repeat *it)
{
	if (it->difference.is_compared && it->count->sent->client_body.len)
		return it->difference.all.len > 0;
	return it->count->accepted - it->count->identical >
	       it->expected->accepted - it->expected->identical;
}

/* Any fault can lead to a restart, so the declaration covers one whenever it can. */
static const char *declaration_without_id(const struct repeat *it, struct arena *mem)
{
	struct str fields = it->difference.fields;

	if (it->expected->identical)
		return "If no field identifies it, `unique: {per: content}` stops an identical "
		       "retry.\n" EQUAL_WRITES;
	if (!has_changed_repeat(it))
		return "If it is a message or a ticket without an ID, use `unique: {per: content, "
		       "for: 10m}`.\nFor another write without one, `unique: {per: content}` stops "
		       "a retry.\n" ONLY_MESSAGES;
	return arena_printf(
		       mem,
		       "If only its encoding or a generated value changes, such as a time or a "
		       "nonce, use\n`unique: {per: content}` with `may_differ: [%s]`. Never "
		       "list a message's text there.\nIf it is reworded, %s",
		       fields.len ? fields.at : "FIELD",
		       it->expected->accepted > 1
			       ? OWN_ID
			       : "use `unique: {per: task}` with its text in `may_differ`, and "
				 "pass --task ID.\n")
		.at;
}

/* A `per: content` write was repeated, or its tool call was refused once. */
static void advise_content(const struct snippet *snippet, const struct repeat *it)
{
	const char *route = snippet->route.at;

	if (it->expected->identical) {
		buf_printf(
			snippet->out,
			"%s takes a repeat after a delivered result for a new "
			"write.\n%s" EQUAL_WRITES,
			route,
			snippet->request->confirms
				? "Such a call is refused once, so the command must call again.\n"
				: "");
	} else if (has_changed_repeat(it)) {
		const char *declaration = declaration_without_id(it, snippet->mem);

		buf_printf(snippet->out, "%s is identified by its content.\n%s", route,
			   declaration ? declaration : "");
	} else if (snippet->request->has_period) {
		buf_printf(snippet->out,
			   "%s was repeated after its `for` had passed, or in another task. Raise "
			   "`for`, or keep the task.\n",
			   route);
	} else {
		put_action(snippet, "was repeated after its result was delivered, as in a restart. "
				    "If it is a message or a ticket, use");
		buf_printf(snippet->out,
			   MARGIN "  unique: {per: content, for: 10m}\n" ONLY_MESSAGES);
	}
}

static void advise_merged(const struct snippet *snippet, const struct route_count *expected)
{
	if (!snippet->request->is_per_content)
		advise_key(snippet, "may have given one write the result of another. Choose fields "
				    "that tell them apart");
	else if (!expected->identical)
		buf_printf(snippet->out,
			   "%s may have given one write the result of another. Remove from "
			   "`may_differ` the fields that tell them apart.\n",
			   snippet->route.at);
	else if (snippet->request->has_period)
		buf_printf(snippet->out,
			   "%s replayed an equal write that the command makes on purpose. Use "
			   "`unique: {per: content}`, without `for`.\n",
			   snippet->route.at);
	else
		buf_printf(snippet->out,
			   "%s replayed an equal write, because no client had the first one's "
			   "result yet.\nTo tell them apart, " OWN_ID,
			   snippet->route.at);
}

static void advise_naming(const struct snippet *snippet, const char *without_id)
{
	const struct traced_request *request = snippet->request;
	const char *list =
		snippet_list(snippet, request->looks_like_read ? MARKED_READ : MARKED_IDEMPOTENT);
	struct str entry = snippet_list_entry(snippet);

	advise_key_or(snippet, "is not named. If it must not repeat, add", without_id);
	if (list)
		buf_printf(snippet->out,
			   "If a repeat is harmless, add instead:\n  %s:\n    %s:\n      %s:\n     "
			   "   - %.*s\n",
			   request->kind == TRACED_TOOL ? "mcp_servers" : "upstreams",
			   snippet->upstream.at, list, STR_ARG(entry));
	else
		buf_printf(
			snippet->out,
			"If a repeat is harmless, give it `natural: true` instead of `unique`.\n");
	if (request->kind == TRACED_MUTATION && !request->profile.len)
		buf_printf(snippet->out,
			   "Either way, the upstream's `graphql` must list the path.\n");
	if (!(request->kind == TRACED_TOOL ? request->server : request->upstream).len)
		buf_printf(snippet->out, "No file declares its server yet: add it to the file.\n");
}

static void advise_probe(const struct snippet *snippet, const char *sentence)
{
	buf_printf(snippet->out, "%s %s.\n", snippet->route.at, sentence);
}

static void advise_recovery(const struct snippet *snippet)
{
	if (snippet->request->is_per_task || snippet->request->is_per_content) {
		advise_probe(snippet,
			     snippet->request->is_per_task
				     ? "waits for an operator if its outcome is unknown. Under "
				       "`per: task`, "
				       "a search by its fields could find another task's write"
				     : "is held if its outcome is unknown, until an operator acts "
				       "or any `for` ends. A search by its fields could find an "
				       "earlier, equal write");
		buf_printf(snippet->out,
			   "Add `downstream_key` if the API deduplicates, or a `marker` and a "
			   "probe that can prove it absent. See docs/guide/choose-a-key.md.\n");
		return;
	}
	if (snippet->request->has_probe) {
		advise_probe(snippet, "waits for an operator, because its probe cannot prove that "
				      "a write is absent");
		buf_printf(snippet->out, "Give it `absent` with a filtered search, or use a "
					 "`command` as the probe.\n");
		return;
	}
	advise_probe(snippet,
		     "waits for an operator if its outcome is unknown, because it has no probe");
	buf_printf(snippet->out,
		   "`counterfoil init` writes one if you add --search '%s' after its "
		   "--protect.\n"
		   "If there is no such search, use --search-command, or add `probe: "
		   "{command: [PROGRAM]}`.\n",
		   snippet->request->kind == TRACED_TOOL   ? "tool:NAME JSON"
		   : snippet->request->kind == TRACED_HTTP ? "GET /PATH?NAME={FIELD}"
							   : "POST /PATH JSON");
}

static void advise_held(const struct snippet *snippet)
{
	if (snippet->request->has_hold && snippet->request->confirms) {
		buf_printf(snippet->out,
			   "After its error, a retry of %s waits and may be refused once, so the "
			   "command must call again.\n",
			   snippet->route.at);
		return;
	}
	if (snippet->request->has_hold) {
		advise_probe(snippet,
			     "holds a retry until `hold` has passed. A later retry is sent, "
			     "and may repeat the write");
		buf_printf(snippet->out, "With `hold: 0s`, the first retry is sent.\n");
		return;
	}
	advise_recovery(snippet);
	choices_write(&snippet->request->choices, snippet->out);
}

/* `met_fault`: the missing write is the one that got an error and did not execute. */
static void advise_missing(const struct snippet *snippet, bool met_fault)
{
	const struct traced_request *request = snippet->request;

	if (met_fault && request->is_resent_if_absent) {
		buf_printf(
			snippet->out,
			"%s was not made. The gateway sends it only once its probe has proved it "
			"absent%s.\n",
			snippet->route.at,
			request->kind == TRACED_TOOL ? ", and while a client is connected" : "");
		return;
	}
	buf_printf(snippet->out,
		   "%s lacks a write that the command never sent again.\nThe command must retry or "
		   "fail after an error, and a restart must finish what was left.\n",
		   snippet->route.at);
	if (met_fault && request->choices.waits)
		advise_held(snippet);
	else if (met_fault)
		choices_write(&request->choices, snippet->out);
}

static void advise_twice(const struct snippet *snippet, const struct repeat *it, bool was_absent)
{
	if (was_absent)
		advise_probe(snippet, "was made, but its probe found nothing. Correct the probe, "
				      "or raise `settle`");
	else if (snippet->request->is_per_content)
		advise_content(snippet, it);
	else if (!snippet->request->has_business_key)
		advise_key_or(
			snippet,
			"has no business key, so a restart or a reworded retry repeats it. Add",
			declaration_without_id(it, snippet->mem));
	else
		advise_key(snippet, "has a business key that changes on a retry. Choose fields "
				    "that stay the same");
}

/* Leaves out the description of the earlier operation, whose store no longer exists. */
static void put_remedy(const struct snippet *snippet, const struct trace_event *refusal)
{
	struct str cause = str_cut(refusal->detail, refusal->detail.len - refusal->remedy_len);

	buf_printf(snippet->out, "%s: ", snippet->route.at);
	if (refusal->differing.len)
		buf_printf(snippet->out, DIFFERS_CAUSE ".\n", STR_ARG(refusal->differing));
	else
		buf_append_str(snippet->out, cause);
	buf_printf(snippet->out, "%.*s\n",
		   STR_ARG(str_from_index(refusal->detail, cause.len + strlen(FOR_OPERATOR))));
}

static void advise_stuck(const struct snippet *snippet, const struct trace_event *refusal)
{
	enum problem problem = refusal->problem;

	if (problem == PROBLEM_OUTCOME_UNKNOWN && snippet->request->has_probe)
		advise_probe(snippet, "has a probe that neither finds the write nor proves it "
				      "absent. Correct it");
	else if (problem == PROBLEM_KEY_MISSING)
		advise_key(snippet, "has neither an idempotency key nor a business key. Add");
	else if (refusal->detail.len)
		put_remedy(snippet, refusal);
	else if (problem == PROBLEM_BUSINESS_KEY_MISSING)
		advise_key(snippet, "lacks a field of its business key. Correct it");
	else
		buf_printf(snippet->out, "%s: %s\n", snippet->route.at,
			   problem_kind(problem)->help);
}

void advice_write(const struct trace *trace, const struct written_route *route,
		  const struct route_count *count, enum case_ending ending, struct arena *mem,
		  struct buf *out)
{
	const struct traced_request *request = count->sent ? count->sent : route->request;
	const struct snippet snippet = snippet_of(request, route->name, mem, out);
	enum problem problem = count->withheld ? count->withheld->problem : PROBLEM_NONE;
	const struct trace_event *probe =
		route == trace->route && (!problem || problem == PROBLEM_OUTCOME_UNKNOWN)
			? recovered_last_probe(trace)
			: NULL;
	bool is_false_hit =
		probe && probe->finding == PROBE_FOUND && trace->fault == FAULT_ERROR_BEFORE;
	struct repeat repeat = {count, &route->expected};

	if (ending == CASE_TWICE && has_changed_repeat(&repeat))
		repeat.difference = difference_of_repeat(trace, route, mem);
	if (repeat.difference.all.len)
		buf_printf(out, "The repeat of %s differed in %s.\n", route->name.at,
			   repeat.difference.all.at);
	if (ending == CASE_HELD)
		advise_held(&snippet);
	else if (ending == CASE_ALLOWED && request->confirms && count->withheld)
		buf_printf(out,
			   "%s was made twice, because the command repeated it after a refusal. A "
			   "model reads that first.\n",
			   route->name.at);
	else if (ending == CASE_ALLOWED)
		advise_probe(&snippet,
			     "was made twice, because `hold` sends the retry of an unknown "
			     "write.\nIf a repeat is worse than a loss, remove `hold`. If the "
			     "API can be searched, use a `marker` and a probe instead");
	else if (request->marking == MARKED_NOTHING &&
		 (ending == CASE_TWICE || (count->withheld && problem != PROBLEM_OTHER_CALLER)))
		advise_naming(&snippet, declaration_without_id(&repeat, mem));
	else if (ending == CASE_TWICE)
		advise_twice(&snippet, &repeat,
			     probe && probe->finding == PROBE_ABSENT &&
				     trace->fault != FAULT_ERROR_BEFORE);
	else if (request->is_per_content && problem == PROBLEM_POSSIBLE_REPEAT)
		advise_content(&snippet, &repeat);
	else if (problem && !is_false_hit && !(probe && probe->finding >= PROBE_ABSENT))
		advise_stuck(&snippet, count->withheld);
	else if (is_false_hit)
		advise_probe(&snippet, "was not made, but its probe found something. Make it "
				       "search for this write alone");
	else if (count->withheld && (!trace->has_fired ||
				     count->accepted + count->replayed >= route->expected.accepted))
		advise_merged(&snippet, &route->expected);
	else
		advise_missing(&snippet, route == trace->route &&
						 trace->fault == FAULT_ERROR_BEFORE &&
						 !routes_fault_was_made(trace));
	if (probe)
		buf_printf(out, "  %s\n", probe->text.at);
	if (is_false_hit ||
	    (probe && problem && probe->finding == PROBE_INCONCLUSIVE && ending != CASE_HELD))
		buf_printf(out,
			   "A correct probe also fails if it finds the writes of earlier runs. "
			   "Give --reset a command that\nremoves them, or makes new test data.\n");
	if (request->has_client_key && !request->key &&
	    (ending == CASE_HELD || ending == CASE_TWICE))
		buf_printf(out, "Its client sends an idempotency key. Use the API's profile, or "
				"add to the action:\n" MARGIN "  " SNIPPET_DOWNSTREAM_KEY "\n");
}

void advice_write_recovered(const struct trace *trace, struct buf *out)
{
	bool is_tool = trace->route->request->kind == TRACED_TOOL;

	buf_printf(out,
		   "%s gets its response from its probe. Make that match the real one with\n%s, or "
		   "in the output of the probe's command.\n  %s\n",
		   trace->route->name.at,
		   is_tool ? "`found.body`"
			   : "`found.as` for the status and `found.body` for the members",
		   recovered_last_probe(trace)->text.at);
}

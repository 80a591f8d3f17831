/*
 * What protects an action.
 *
 * Each rule of an action is looked at once: there it is a sentence of what holds, and where its
 * absence leaves a way to a second effect that is a sentence of what does not.
 *
 * Always true: nothing is said to hold that no rule of the action says.
 * Can fail: without memory.
 */
#include "drill/rehearsal/protection.h"

#include "base/err.h"
#include "drill/choices.h"

#include <stdarg.h>
#include <stdio.h>

enum { LINE_MAX_BYTES = 1024, LIST_MAX_BYTES = 400 };

struct saying {
	const struct settings *settings;
	const struct action *action;
	struct arena *mem;
	struct protection *out;
	bool is_spoiled;
};

static void say_token(struct saying *saying);
static void say_unique(struct saying *saying);
static void say_lock(struct saying *saying);
static void say_budget(struct saying *saying);
static void say_approval(struct saying *saying);
static void say_lost_answer(struct saying *saying);
static void summarise(struct saying *saying);

int protection_of(const struct settings *settings, const struct action *action, struct arena *mem,
		  struct protection *out_protection)
{
	struct protection protection = {0};
	struct saying saying = {settings, action, mem, &protection, false};

	say_token(&saying);
	say_unique(&saying);
	say_lock(&saying);
	say_budget(&saying);
	say_approval(&saying);
	say_lost_answer(&saying);
	summarise(&saying);
	if (saying.is_spoiled)
		return fail(FAIL_MEMORY);
	*out_protection = protection;
	return 0;
}

const char *protection_undeclared(const struct settings *settings)
{
	if (settings->protects_keyed)
		return "Undeclared writes are protected by their idempotency key. Without one, a "
		       "retry may execute twice.";
	switch (settings->undeclared) {
	case SETTINGS_UNDECLARED_PASS:
		return "Undeclared writes pass unprotected: a retry may execute twice.";
	case SETTINGS_UNDECLARED_RECORD:
		return "Undeclared writes are only recorded: a retry may execute twice.";
	default:
		return "Undeclared writes are rejected.";
	}
}

/* -- sentences ----------------------------------------------------------------------- */

__attribute__((format(printf, 4, 0))) static void
add(struct saying *saying, struct str *lines, size_t *count, const char *format, va_list args)
{
	char line[LINE_MAX_BYTES];
	struct str kept;
	int len = vsnprintf(line, sizeof(line), format, args);

	kept = arena_str(saying->mem,
			 str_of(line, len < 0			   ? 0
				      : (size_t)len < sizeof(line) ? (size_t)len
								   : sizeof(line) - 1));
	if (!kept.at || *count == PROTECTION_LINES_MAX)
		saying->is_spoiled = true;
	else
		lines[(*count)++] = kept;
}

__attribute__((format(printf, 2, 3))) static void holds(struct saying *saying, const char *format,
							...)
{
	va_list args;

	va_start(args, format);
	add(saying, saying->out->holds, &saying->out->hold_count, format, args);
	va_end(args);
}

__attribute__((format(printf, 2, 3))) static void lacks(struct saying *saying, const char *format,
							...)
{
	va_list args;

	va_start(args, format);
	add(saying, saying->out->gaps, &saying->out->gap_count, format, args);
	va_end(args);
}

/* "project, source_event_id" */
static const char *list_parts(const struct rule_part *parts, size_t count, char out[LIST_MAX_BYTES])
{
	size_t len = 0;

	out[0] = '\0';
	for (size_t i = 0; i < count && len + 1 < LIST_MAX_BYTES; i++) {
		int n = snprintf(out + len, LIST_MAX_BYTES - len, "%s%.*s", i ? ", " : "",
				 STR_ARG(parts[i].name));

		len += n < 0 ? 0 : (size_t)n;
	}
	return out;
}

static const char *list_key(const struct rule_unique *unique, char out[LIST_MAX_BYTES])
{
	size_t len = strlen(list_parts(unique->by, unique->count, out));

	if (unique->is_per_task)
		snprintf(out + len, LIST_MAX_BYTES - len, "%stask", len ? " and " : "");
	if (unique->is_per_content)
		snprintf(out, LIST_MAX_BYTES, "content");
	return out;
}

static bool needs_key(const struct saying *saying)
{
	return saying->action->contract == CONTRACT_IDEMPOTENCY_KEY ||
	       rule_is_by_idempotency_key(&saying->action->unique);
}

static void say_token(struct saying *saying)
{
	if (saying->action->is_natural)
		holds(saying,
		      "No idempotency key is needed: the request is inherently idempotent.");
	else if (saying->action->unique.is_per_content)
		holds(saying, "No idempotency key is needed. An identical request is a retry %s.",
		      saying->action->unique.for_ms ? "until `for` has passed"
						    : "until a client has the result");
	else if (!needs_key(saying))
		holds(saying, "No idempotency key is needed. A different request with the same "
			      "business key is rejected.");
	else
		holds(saying,
		      "An idempotency key is required, and each key executes at most once.");
}

static void say_unique(struct saying *saying)
{
	const struct rule_unique *unique = &saying->action->unique;
	char parts[LIST_MAX_BYTES];

	if (rule_is_by_idempotency_key(unique))
		lacks(saying,
		      "Two agents with different idempotency keys would execute %.*s twice.",
		      STR_ARG(saying->action->name));
	else if (unique->is_per_content)
		lacks(saying, "No ID: a reworded retry%s would execute %.*s twice.",
		      unique->for_ms ? "" : " or a restart", STR_ARG(saying->action->name));
	else if (rule_has_unique(unique))
		holds(saying, "One effect for each %s %s, whatever the caller or idempotency key.",
		      list_key(unique, parts),
		      unique->is_global ? "across all accounts" : "within an account");
	else if (!saying->action->is_natural)
		lacks(saying,
		      "No business key: two agents with different idempotency keys would execute "
		      "%.*s twice.",
		      STR_ARG(saying->action->name));
}

static void say_lock(struct saying *saying)
{
	const struct rule_lock *lock = &saying->action->lock;
	char parts[LIST_MAX_BYTES];

	if (!lock->count)
		return;
	holds(saying, "One at a time for each %s%s; a concurrent request %s.",
	      list_parts(lock->on, lock->count, parts),
	      lock->is_global ? " across all accounts" : "",
	      lock->is_queue ? "waits" : "is rejected");
	if (saying->action->job.is_declared)
		holds(saying, "The lock stays taken until the upstream's job ends.");
	if (!lock->version.len)
		lacks(saying, "No version check: a request based on stale state executes once the "
			      "lock is free.");
}

static void say_budget(struct saying *saying)
{
	const struct rule_budget *budget = &saying->action->budget;

	if (!budget->is_declared)
		return;
	holds(saying, "The total for one %.*s never exceeds its budget.", STR_ARG(budget->of.name));
	if (budget->lets_unknown)
		lacks(saying, "A %.*s with no budget recorded by the gateway has no limit.",
		      STR_ARG(budget->of.name));
}

static void say_approval(struct saying *saying)
{
	const struct rule_approval *approval = &saying->action->approval;

	if (!approval->is_declared)
		return;
	if (approval->is_always)
		holds(saying, "Nothing is sent before %s approved.",
		      approval->approvers > 1 ? "two approvers have" : "an approver has");
	else
		holds(saying,
		      "When the approval conditions match, nothing is sent before %s approved.",
		      approval->approvers > 1 ? "two approvers have" : "an approver has");
}

static void say_choices(struct saying *saying)
{
	const struct choices choices = choices_of(saying->action);
	struct buf text;

	buf_init(&text, LINE_MAX_BYTES);
	if (choices.waits && (choices.can_finish || choices.can_hold)) {
		choices_write(&choices, " ", &text);
		lacks(saying, "%.*s", STR_ARG(str_trim(buf_str(&text))));
		saying->out->has_choices = true;
	}
	buf_fini(&text);
}

static void say_lost_answer(struct saying *saying)
{
	const struct action *action = saying->action;

	if (action->unique.has_hold) {
		lacks(saying,
		      "After a lost response, a retry is sent once `hold` has passed, and "
		      "would execute %.*s twice.",
		      STR_ARG(action->name));
		return;
	}
	if (action_may_resend(action))
		holds(saying, "After a lost response the request can be resent safely.");
	if (action->probe.get.len)
		holds(saying,
		      "After a lost response the gateway probes the upstream for the outcome.");
	if (!action_may_resend(action) && action->probe.scan.is_declared &&
	    !action->probe.scan.is_consistent)
		lacks(saying, "The scan only confirms: after a lost request the outcome stays "
			      "unknown until an operator resolves it.");
	if (!action_may_resend(action) && !action->probe.get.len)
		lacks(saying, "No probe or downstream key: after a lost response the outcome stays "
			      "unknown until an operator resolves it.");
	if (action->finish_ms)
		holds(saying, "Until `finish` has passed, the gateway sends a write that the probe "
			      "proves absent.");
	say_choices(saying);
}

static void summarise(struct saying *saying)
{
	const struct action *action = saying->action;
	char unique[LIST_MAX_BYTES], lock[LIST_MAX_BYTES];

	saying->out->summary = arena_printf(
		saying->mem,
		"idempotency key %s, business key %s, lock %s, budget %.*s, approval %s",
		action->is_natural  ? "not needed"
		: needs_key(saying) ? "yes"
				    : "optional",
		rule_has_unique(&action->unique) ? list_key(&action->unique, unique) : "none",
		action->lock.count ? list_parts(action->lock.on, action->lock.count, lock) : "none",
		STR_ARG(action->budget.is_declared ? action->budget.of.name : STR("none")),
		!action->approval.is_declared ? "none"
		: action->approval.is_always  ? "always"
					      : "conditional");
	saying->is_spoiled |= !saying->out->summary.at;
}

/* Commands that nobody waits for. They own copies of their strings; the committer frees them. */
#include "store/note_backlog.h"

#include "base/list.h"
#include "store/committer_internal.h"

#include <stdlib.h>

/* An attempt, with the fields of its operation that history and audit log need. */
struct compact_note {
	struct pending_note note;
	enum operation_state state;
	uint32_t epoch;
	uint64_t origin_flags;
	int64_t created_ms;
	struct hash fingerprint;
	struct str account, token, action, method, path;
	struct store_attempt attempt;
	char text[];
};

/* Copies `from` behind *at, and moves *at on. */
static struct str pack(char **at, struct str from)
{
	struct str copy = str_of(*at, from.len);

	if (from.len)
		memcpy(*at, from.at, from.len);
	*at += from.len;
	return copy;
}

static void pack_attempt(char **at, const struct store_attempt *attempt,
			 struct store_attempt *out_copy)
{
	*out_copy = *attempt;
	out_copy->agent = pack(at, attempt->agent);
	out_copy->credential = pack(at, attempt->credential);
	out_copy->task = pack(at, attempt->task);
	out_copy->step = pack(at, attempt->step);
	out_copy->request_id = pack(at, attempt->request_id);
	out_copy->trace = pack(at, attempt->trace);
	out_copy->run = pack(at, attempt->run);
	out_copy->client = pack(at, attempt->client);
	out_copy->token = pack(at, attempt->token);
	out_copy->note = pack(at, attempt->note);
	out_copy->problem = pack(at, attempt->problem);
	out_copy->differs_in = pack(at, attempt->differs_in);
	out_copy->error_line = pack(at, attempt->error_line);
}

static void submit_copy(struct store *store, enum store_kind kind,
			const struct store_operation *operation,
			const struct store_attempt *attempt)
{
	size_t text = attempt->agent.len + attempt->credential.len + attempt->task.len +
		      attempt->step.len + attempt->request_id.len + attempt->note.len +
		      attempt->problem.len + attempt->differs_in.len + attempt->error_line.len +
		      attempt->trace.len + attempt->run.len + attempt->client.len +
		      attempt->token.len + operation->account.len + operation->token.len +
		      operation->action.len + operation->method.len + operation->path.len;
	struct compact_note *compact = malloc(sizeof(*compact) + text);
	char *at;

	if (!compact) {
		store_count_lost(store, kind);
		return;
	}
	at = compact->text;
	compact->note = (struct pending_note){.id = operation->id, .kind = kind};
	compact->state = operation->state;
	compact->epoch = operation->epoch;
	compact->origin_flags = operation->origin.flags;
	compact->created_ms = operation->created_ms;
	compact->fingerprint = operation->fingerprint;
	compact->account = pack(&at, operation->account);
	compact->token = pack(&at, operation->token);
	compact->action = pack(&at, operation->action);
	compact->method = pack(&at, operation->method);
	compact->path = pack(&at, operation->path);
	pack_attempt(&at, attempt, &compact->attempt);
	store_submit_note(store, &compact->note);
}

static void unpack(struct compact_note *compact, struct store_command *command)
{
	struct store_operation *operation = &command->operation;

	command->kind = compact->note.kind;
	command->owner = compact;
	command->attempt = compact->attempt;
	operation->id = compact->note.id;
	operation->fingerprint = compact->fingerprint;
	operation->account = compact->account;
	operation->token = compact->token;
	operation->action = compact->action;
	operation->method = compact->method;
	operation->path = compact->path;
	operation->origin.flags = compact->origin_flags;
	if (compact->note.kind == STORE_NOTE) {
		operation->state = compact->state;
		operation->epoch = compact->epoch;
		operation->created_ms = compact->created_ms;
	}
}

struct store_command *note_unpack(struct pending_note *take_note)
{
	struct store_command *command = take_note->command;

	if (!command && (command = calloc(1, sizeof(*command))))
		unpack(list_entry(take_note, struct compact_note, note), command);
	else
		free(take_note);
	return command;
}

void store_note(struct store *store, const struct operation_id *id,
		const struct store_attempt *attempt)
{
	const struct store_operation named = {.id = *id};

	submit_copy(store, STORE_NOTE, &named, attempt);
}

void store_note_replay(struct store *store, const struct store_operation *operation,
		       const struct store_attempt *attempt)
{
	submit_copy(store, STORE_NOTE, operation, attempt);
}

void store_amend_note(struct store *store, const struct operation_id *id,
		      const struct store_attempt *attempt)
{
	submit_copy(store, STORE_AMEND, &(struct store_operation){.id = *id}, attempt);
}

void store_tell(struct store *store, const struct store_operation *operation,
		const struct store_attempt *attempt)
{
	submit_copy(store, STORE_TELL, operation, attempt);
}

/* `from` with its NUL. */
static const char *pack_text(char **at, const char *from)
{
	char *copy = *at;

	memcpy(copy, from, strlen(from) + 1);
	*at += strlen(from) + 1;
	return copy;
}

void store_tell_administration(struct store *store,
			       const struct store_administration *administration)
{
	const struct store_administration *from = administration;
	size_t text = strlen(from->event) + 1 + from->subject.len + from->account.len +
		      from->agent.len + from->by.len + from->why.len;
	struct store_command *command = calloc(1, sizeof(*command) + text);
	char *at;

	if (!command) {
		store_count_lost(store, STORE_TELL);
		return;
	}
	at = (char *)(command + 1);
	command->kind = STORE_TELL;
	command->administration.event = pack_text(&at, from->event);
	command->administration.subject = pack(&at, from->subject);
	command->administration.account = pack(&at, from->account);
	command->administration.agent = pack(&at, from->agent);
	command->administration.role = from->role;
	command->administration.is_decision = from->is_decision;
	command->administration.by = pack(&at, from->by);
	command->administration.why = pack(&at, from->why);
	store_submit(store, command);
}

void store_amend(struct store *store, const struct store_amendment *amendment)
{
	struct store_command *command = calloc(1, sizeof(*command));

	if (!command)
		return;
	command->kind = STORE_AMEND;
	command->operation.id = amendment->id;
	command->attempt_number = amendment->attempt_number;
	command->attempt.delivered = amendment->delivered;
	store_submit(store, command);
}

void store_preview(struct store *store, const struct operation_id *id, struct str preview)
{
	struct store_command *command = calloc(1, sizeof(*command) + preview.len);
	char *at;

	if (!command)
		return;
	at = (char *)(command + 1);
	command->kind = STORE_PREVIEW;
	command->operation.id = *id;
	command->preview = pack(&at, preview);
	store_submit(store, command);
}

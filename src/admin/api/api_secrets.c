/*
 * Secrets, for whoever may administer the gate: their names, setting and removing them. A value
 * comes in and never goes out.
 *
 * It counts as soon as the store has it: the next sending uses it. Where the store cannot say
 * whether it has, the store is asked what it holds now, so that the gate goes on with what a
 * restart would find.
 *
 * A secret belongs to the whole gate: its rows in the table are of all accounts (is_of_all).
 */
#include "admin/api/api.h"

#include "base/err.h"
#include "core/secret.h"
#include "gate/background/background.h"
#include "gate/credential/credential.h"
#include "gate/credential/proxy_ca.h"
#include "gate/project/project.h"

struct secret_change {
	struct str name, value; /* an empty value: it goes */
};

/* -- the list ---------------------------------------------------------------------- */

/* The first upstream among all projects that uses the secret and, unless empty, has this name. */
static const struct settings_upstream *first_user(const struct gate *gate, struct str secret,
						  struct str name)
{
	const struct settings *settings = NULL;

	while ((settings = gate_next_settings(gate, settings))) {
		for (size_t i = 0; i < settings->upstream_count; i++) {
			const struct settings_upstream *upstream = &settings->upstreams[i];

			if (str_equal(upstream->credential.secret, secret) &&
			    (!name.len || str_equal(upstream->name, name)))
				return upstream;
		}
	}
	return NULL;
}

static void users_json(struct json_writer *json, const struct gate *gate, struct str secret)
{
	const struct settings *settings = NULL;

	json_open_array(json);
	while ((settings = gate_next_settings(gate, settings))) {
		for (size_t i = 0; i < settings->upstream_count; i++) {
			const struct settings_upstream *upstream = &settings->upstreams[i];

			if (str_equal(upstream->credential.secret, secret) &&
			    first_user(gate, secret, upstream->name) == upstream)
				json_string(json, upstream->name);
		}
	}
	json_close_array(json);
}

static void secret_json(struct json_writer *json, const struct gate *gate, struct str name,
			const struct secret_note *note)
{
	json_open_object(json);
	json_pair(json, "name", name);
	json_put_boolean(json, "set", note != NULL);
	api_put_time(json, "updated_at", note ? note->updated_ms : 0);
	json_name(json, "upstreams");
	users_json(json, gate, name);
	json_close_object(json);
}

/* Those that an upstream wants and nobody has set, each once. */
static void missing_json(struct json_writer *json, const struct gate *gate)
{
	const struct settings *settings = NULL;

	while ((settings = gate_next_settings(gate, settings))) {
		for (size_t i = 0; i < settings->upstream_count; i++) {
			struct str name = settings->upstreams[i].credential.secret;

			if (secret_name_is_fine(name) &&
			    secrets_version(gate->secrets, name) == 0 &&
			    first_user(gate, name, STR("")) == &settings->upstreams[i])
				secret_json(json, gate, name, NULL);
		}
	}
}

void api_list_secrets(struct api_call *call)
{
	const struct gate *gate = call->admin->gate;
	struct secrets *secrets = gate->secrets;
	struct secret_note *notes;
	struct json_writer *json = &call->json;
	size_t count;

	if (secrets_list(secrets, &call->exchange->mem, &notes, &count) != 0) {
		api_problem(call, PROBLEM_OVERLOADED, NULL);
		return;
	}
	json_open_object(json);
	json_put_array(json, "secrets");
	for (size_t i = 0; i < count; i++)
		secret_json(json, gate, notes[i].name, &notes[i]);
	missing_json(json, gate);
	json_close_array(json);
	api_end_object(call);
}

/* -- changing one ------------------------------------------------------------------ */

/* What came in is needed no more. The text is this exchange's own. */
static void wipe_request(struct api_call *call)
{
	struct secret_change *change = call->state;
	struct str text = call->exchange->body_text;

	if (change->value.len)
		explicit_bzero((char *)change->value.at, change->value.len);
	if (text.len)
		explicit_bzero((char *)text.at, text.len);
}

/* The store had lost sight of the change: this is what it holds. */
static void found_out(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct secret_change *change = call->state;
	struct secrets *secrets = call->admin->gate->secrets;
	bool is_there = false;

	for (size_t i = 0; command->result == 0 && i < command->kept.document_count; i++) {
		const struct store_document *document = &command->kept.documents[i];

		if (!str_equal(document->name, change->name))
			continue;
		is_there = true;
		(void)secrets_put(secrets, document->name, document->value, document->updated_ms);
	}
	if (command->result == 0 && !is_there)
		secrets_drop(secrets, change->name);
	wipe_request(call);
	api_problem(call, PROBLEM_STORE_UNAVAILABLE,
		    "The store did not confirm the change to the secret; try again.");
}

/* True if the store cannot say whether it has the change, and is now asked what it holds. */
static bool finds_out(struct api_call *call)
{
	if (call->command.result != FAIL_UNCERTAIN || call->admin->gate->peers)
		return false;
	call->command = (struct store_command){.kind = STORE_KEPT, .kept.kind = DOCUMENT_SECRET};
	api_ask(call, found_out);
	return true;
}

static void log_changed(const struct api_call *call, const char *event)
{
	const struct secret_change *change = call->state;
	struct log_line line;

	log_begin(&line, call->admin->gate->log, LOG_INFO, event);
	log_str(&line, "secret", change->name);
	log_str(&line, "by", call->caller.credential);
	log_end(&line);
}

static void answer_changed(struct api_call *call, const char *member, int64_t updated_ms)
{
	const struct secret_change *change = call->state;
	struct json_writer *json = &call->json;

	json_open_object(json);
	json_pair(json, "name", change->name);
	json_put_boolean(json, member, true);
	if (updated_ms)
		json_put_time(json, "updated_at", updated_ms);
	api_end_object(call);
}

/* With PostgreSQL, the peers thread has already loaded this change, or a later one. */
static bool owns_cache(const struct api_call *call)
{
	return !call->admin->gate->peers;
}

static void kept(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct secret_change *change = call->state;
	int r = 0;

	if (finds_out(call))
		return;
	if (command->result == 0 && owns_cache(call))
		r = secrets_put(call->admin->gate->secrets, change->name, change->value,
				command->keep.document.updated_ms);
	wipe_request(call);
	if (r != 0) {
		api_problem(call, PROBLEM_OVERLOADED, NULL);
	} else if (command->result == 0) {
		log_changed(call, "secret-set");
		background_wake(call->admin->gate); /* a write may be waiting for it */
		answer_changed(call, "set", command->keep.document.updated_ms);
	} else if (command->result == STORE_FULL) {
		api_problem(call, PROBLEM_OVERLOADED, "The maximum number of secrets is reached.");
	} else if (!api_failed(call, NULL)) {
		api_problem(call, PROBLEM_STORE_UNAVAILABLE, NULL);
	}
}

static void dropped(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct secret_change *change = call->state;

	if (finds_out(call) || api_failed(call, "There is no secret of that name."))
		return;
	if (owns_cache(call))
		secrets_drop(call->admin->gate->secrets, change->name);
	log_changed(call, "secret-removed");
	answer_changed(call, "removed", 0);
}

/* NULL: refused, and answered. */
static struct secret_change *begin_change(struct api_call *call)
{
	struct secret_change *change;

	if (!secret_name_is_fine(call->parameters[0])) {
		api_problem(call, PROBLEM_BODY_MALFORMED,
			    "A secret name must be 1 to 64 letters, digits, '.', '-' or '_', "
			    "starting with a letter or digit.");
		return NULL;
	}
	change = api_state_new(call, sizeof(*change));
	if (change)
		change->name = call->parameters[0];
	return change;
}

static void change_it(struct api_call *call, enum store_kind kind, const char *event,
		      store_done done)
{
	const struct secret_change *change = call->state;

	call->command = (struct store_command){
		.kind = kind,
		.keep.document =
			{
				.kind = DOCUMENT_SECRET,
				.name = change->name,
				.value = change->value,
			},
		.keep.administration =
			{
				.event = event,
				.subject = change->name,
				.by = call->caller.credential,
			},
	};
	api_ask(call, done);
}

void api_set_secret(struct api_call *call)
{
	const struct json_value *value = json_member(call->body, STR("value"));
	struct secret_change *change = begin_change(call);
	const char *fault;

	if (!change)
		return;
	if (!value || value->type != JSON_STRING) {
		wipe_request(call);
		api_problem(call, PROBLEM_BODY_MALFORMED, "Send {\"value\": \"…\"}.");
		return;
	}
	change->value = secret_join_lines(change->name, value->string);
	fault = secret_value_fault(change->value);
	if (!fault && str_equal(change->name, STR(SECRET_PROXY_CA))) {
		char why[X509_WHY_SIZE];
		struct x509_pair ca;

		fault = x509_read_ca(change->value, &ca);
		if (!fault && !proxy_ca_verify(&ca, gate_settings(call->admin->gate), why)) {
			fault = arena_str(&call->exchange->mem, str_from(why)).at;
			fault = fault ? fault : "Strict clients reject this CA.";
		}
		x509_pair_fini(&ca);
	}
	if (fault) {
		wipe_request(call);
		api_problem(call, PROBLEM_BODY_MALFORMED, fault);
		return;
	}
	change_it(call, STORE_KEEP, "secret_set", kept);
}

void api_remove_secret(struct api_call *call)
{
	if (begin_change(call))
		change_it(call, STORE_DROP, "secret_removed", dropped);
}

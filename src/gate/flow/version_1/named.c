/* Reads the business keys of a named write, and explains what they decided (see named.h). */
#include "gate/flow/version_1/named.h"

#include "base/err.h"
#include "config/hosts.h"
#include "config/named.h"
#include "gate/caller/account.h"
#include "gate/flow/recognise.h"
#include "gate/operations.h"
#include "gate/view/search_terms.h"
#include "store/logic/rules.h"

#include <sys/param.h>

static int describe(struct request *request, struct arena *mem, struct named_request *out);
static int add_keys(struct request *request, struct named_request *subject, struct arena *mem,
		    struct str *out_missing);
static void add_rule(struct request *request);
static enum step refuse(struct request *request, const struct payload *payload, struct str missing);

enum step named_read_keys(struct request *request)
{
	const struct request_input *input = &request->input;
	const struct http_request head = {.method = input->method,
					  .parts = input->parts,
					  .fields = (struct http_field *)input->fields,
					  .field_count = input->field_count};
	struct payload payload;
	struct named_request subject = {.payload = &payload};
	struct str missing = STR("");
	struct arena mem;
	int r;

	arena_init(&mem, request->mem->ceiling);
	payload = operations_read(request->policy.settings, request->policy.upstream, &head,
				  input->body, &mem);
	if (request->policy.transport) /* a tool's arguments are data, whatever they resemble */
		payload = (struct payload){.json = payload.json, .is_unreadable = !payload.json};
	r = payload.operations.kind > OPERATIONS_ONE ? PAYLOAD_ABSENT
						     : describe(request, &mem, &subject);
	if (r == 0)
		r = add_keys(request, &subject, &mem, &missing);
	if (r == 0 && payload.is_rpc)
		request->rpc_id = arena_str(request->mem, payload_rpc_id(&payload));
	arena_fini(&mem);
	if (r < 0)
		return request_problem(request, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
	if (r != 0)
		return refuse(request, &payload, missing);
	add_rule(request);
	return STEP_CLAIM;
}

static int describe(struct request *request, struct arena *mem, struct named_request *out)
{
	const struct request_input *input = &request->input;
	const struct settings_url *url;
	struct fingerprint_error unused;
	char text[HOST_TEXT_SIZE];
	struct host host;

	out->method = input->method;
	out->path = input->parts.path;
	out->target = input->named.target;
	if (!input->named.is_attached ||
	    request->policy.settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL)
		out->target.account = request->account;
	if (request->policy.transport) {
		out->target.server =
			out->target.server.len ? out->target.server : request->policy.server;
		return 0;
	}
	url = upstream_first_url(policy_upstream(&request->policy));
	host = host_of_url(url);
	out->target.base_path = url->base_path;
	out->target.server = arena_str(mem, str_from(host_write(&host, 0, text)));
	if (!out->target.server.at ||
	    path_normalise_unrouted(out->path, mem, &out->path, &unused) < 0)
		return FAIL_MEMORY;
	return 0;
}

/* Collects a request's keys, and keeps the first error. */
struct key_list {
	struct request *request;
	const struct rule_unique *unique;
	struct arena *mem;
	struct str missing;
	int result;
};

enum key_use { KEY_LOOKED_UP, KEY_STORED };

/* A key that is only looked up need not exist for this request. */
static void add_key(struct key_list *list, const struct named_request *subject,
		    enum named_key_kind kind, enum key_use use)
{
	struct store_named *named = list->request->named;
	struct hash key;
	int r;

	if (list->result != 0)
		return;
	r = named_key_of(list->unique, subject, list->mem, &key, &list->missing);
	if (r != 0) {
		list->result = use == KEY_STORED ? r : MIN(r, 0);
		return;
	}
	for (size_t i = 0; i < named->count; i++) {
		if (hash_equal(&named->keys[i], &key))
			return;
	}
	require(named->count < STORE_NAMED_KEYS_MAX);
	named->keys[named->count] = key;
	named->kinds[named->count] = (uint8_t)kind;
	named->is_stored[named->count++] = use == KEY_STORED;
}

/* The key here, and before moved_from or before its MCP server had a name. */
static void add_at_each_address(struct key_list *list, struct named_request subject,
				enum named_key_kind kind, enum key_use use)
{
	const struct request_input *input = &list->request->input;
	bool is_by_name = kind == NAMED_KEY_GUARD || kind == NAMED_KEY_GLOBAL;

	add_key(list, &subject, kind, use);
	if (input->named.moved_tenant) {
		subject.target.tenant += input->named.moved_tenant;
		add_key(list, &subject, kind, use);
	} else if (input->named.former_server.len && !is_by_name) {
		/* Two wrapped servers with different names may have one command. */
		bool has_moved = subject.target.server.at == input->named.target.server.at;

		subject.target.server = input->named.former_server;
		add_key(list, &subject, kind, has_moved ? use : KEY_LOOKED_UP);
	}
}

/* Release 0.6.0 knows only the first form, which includes the ignored headers. */
static void add_forms(struct key_list *list, struct named_request subject, enum named_key_kind kind,
		      enum key_use use)
{
	uint64_t ignored = list->request->input.named.ignored_tenant;

	add_at_each_address(list, subject, kind, use);
	subject.target.tenant -= ignored;
	if (ignored)
		add_at_each_address(list, subject, kind, use);
}

static int add_terms(struct request *request, const struct rule_unique *unique,
		     const struct named_request *subject, struct arena *mem)
{
	struct str parts[RULE_PARTS_MAX], unused;
	int r = 0;

	for (size_t i = 0; r == 0 && i < unique->count; i++)
		r = named_key_part(&unique->by[i], subject, mem, &unused, &parts[i]);
	if (r == 0)
		search_key_add(request->worker->gate->vault, request->policy.action, unique, parts,
			       request->key_terms);
	return MIN(r, 0);
}

/* Writes with guessed headers share one more key. A write without any has only its own. */
static void add_wide_keys(struct key_list *list, struct named_request subject)
{
	const struct request_input *input = &list->request->input;
	bool has_guess = input->named.guessed_tenant != input->named.ignored_tenant;

	subject.target.tenant -= input->named.guessed_tenant;
	if (has_guess && input->named.is_attached)
		add_at_each_address(list, subject, NAMED_KEY_WIDE, KEY_LOOKED_UP);
	subject.target.tenant++;
	if (input->named.guessed_tenant || input->named.is_attached)
		add_at_each_address(list, subject, NAMED_KEY_WIDE,
				    has_guess ? KEY_STORED : KEY_LOOKED_UP);
}

/* Leaves out what an agent can vary and the file does not declare. */
static void add_guard(struct key_list *list, struct named_request subject, enum named_key_kind kind)
{
	const struct request *request = list->request;
	struct payload payload = *subject.payload;

	payload.operations.text = request->policy.action->name;
	subject.payload = &payload;
	subject.target.tenant -= request->input.named.guessed_tenant;
	subject.method = STR("guard");
	if (request->policy.transport)
		subject.target.server = request->policy.server;
	add_at_each_address(list, subject, kind, KEY_STORED);
}

static void add_action_keys(struct key_list *list, struct named_request subject)
{
	struct request_input *input = &list->request->input;
	struct named_request plain = subject;

	add_forms(list, subject, NAMED_KEY_OWN, KEY_STORED);

	/* An earlier pattern knew neither the fields' types nor ignore_case. */
	plain.command = NULL;
	plain.is_plain = true;
	add_forms(list, plain, NAMED_KEY_OWN, KEY_LOOKED_UP);
	if (settings_has_proxy(list->request->policy.settings)) {
		add_guard(list, subject, NAMED_KEY_GUARD);
		subject.target.account = STR(ACCOUNT_LOCAL);
		add_forms(list, subject, NAMED_KEY_LOCAL, KEY_LOOKED_UP);
	} else {
		add_wide_keys(list, subject);
	}
	subject.target.account = STR("");
	if (list->unique->is_global)
		add_guard(list, subject, NAMED_KEY_GLOBAL);
	if (list->result == 0 && input->job.run && !input->named.is_attached)
		list->result = named_key_of(list->unique, &subject, list->mem,
					    &input->named.unscoped_key, &list->missing);
}

/* If both a pattern and its action give a key, each of them holds. */
static int add_keys(struct request *request, struct named_request *subject, struct arena *mem,
		    struct str *out_missing)
{
	const struct action *action = request->policy.action;
	struct key_list list = {request, request->policy.named_by, mem};
	struct named_split *split = arena_zalloc(request->mem, sizeof(*split));
	int r = 0;

	request->key_terms = arena_zalloc(request->mem, sizeof(*request->key_terms));
	if (split && request->key_terms)
		request->named = arena_zalloc(request->mem, sizeof(*request->named));
	if (!request->named)
		return FAIL_MEMORY;
	request->named->split = split;
	if (list.unique) {
		add_forms(&list, *subject, NAMED_KEY_OWN, KEY_STORED);
		r = list.result ? list.result : add_terms(request, list.unique, subject, mem);
	}
	if (!action || !action->unique.count) {
		add_wide_keys(&list, *subject);
	} else if (r == 0) {
		list.unique = &action->unique;
		subject->route = &action->route;
		subject->command = request->reading->command;
		add_action_keys(&list, *subject);
		r = list.result ? list.result : add_terms(request, list.unique, subject, mem);
	}
	*out_missing = list.missing;
	return r ? r : list.result;
}

static void add_rule(struct request *request)
{
	const struct request_input *input = &request->input;
	const struct task_run *task = &input->tasks[TASK_OF_RUN];
	const struct policy *policy = &request->policy;
	struct store_named *named = request->named;
	struct rule_facts *rules = &request->rules;
	struct str work =
		task->run ? str_of((const char *)task->task.bytes, HASH_SIZE) : input->run;

	named->caller = (struct named_caller){
		.work = work.len ? hash_to_int(work) : 0,
		.credential = (input->named.credential ? input->named.credential
						       : hash_to_int(request->account)) |
			      1,
		.user = input->named.user,
	};
	named->is_attached = input->named.is_attached;
	named->ignores_guesses = input->named.ignored_tenant &&
				 input->named.ignored_tenant == input->named.guessed_tenant;
	named->is_one_caller = policy->settings->accounts.is_project;
	named->only_adds =
		!policy->named_by && !settings_names_action(policy->settings, policy->action);
	if (!rules->has_unique)
		rules->unique = named->keys[0];
	rules->has_unique = true;
	rules->unique_ms = MAX(policy->named_by ? policy->named_by->for_ms : 0,
			       policy->action ? policy->action->unique.for_ms : 0);
}

static enum step refuse(struct request *request, const struct payload *payload, struct str missing)
{
	request->result.outcome = OUTCOME_REFUSED;
	if (!missing.len)
		return request_problem(request, PROBLEM_OPERATION_AMBIGUOUS, NULL);
	return request_problem(
		request, PROBLEM_BUSINESS_KEY_MISSING,
		arena_printf(request->mem,
			     "This write was not sent, because its business key needs the field "
			     "%.*s, %s",
			     STR_ARG(missing),
			     payload->is_unreadable
				     ? "and its body cannot be read. Send valid JSON or a "
				       "URL-encoded form, or name the write without `by`."
				     : "which is missing or empty. Send it, or correct `by`; a "
				       "nested field is written /parent/field.")
			.at);
}

bool named_may_replace(const struct request *request)
{
	const struct store_operation *holder = &request->command.operation;

	return record_is_dormant(holder) || (request->named && record_awaits_retry(holder) &&
					     str_equal(holder->decided_by, STR("probe")));
}

const char *named_explain_refusal(const struct request *request)
{
	enum named_relation relation = request->command.claim.relation;

	if (settings_has_proxy(request->policy.settings) &&
	    (relation == NAMED_OTHER_CREDENTIAL || relation == NAMED_OTHER_USER))
		return "This write was not sent, because it was already made with another "
		       "credential or other headers. "
		       "Retry with those. If these are two callers, the gateway's operator can "
		       "give each its own account.";
	switch (relation) {
	case NAMED_LOCAL_RUN:
		return "This write was not sent, because a local run on this store has made it. An "
		       "operator finds it with `op explain`, and can allow another with `op repeat "
		       "--free-key`.";
	case NAMED_OTHER_SCOPE:
		return "This write was not sent, because it was already made with another tenant "
		       "header, operation or MCP URL. If these are two writes, list the header in "
		       "accounts.tenant_headers, or declare an action for each.";
	case NAMED_OTHER_CREDENTIAL:
		return "This write was not sent, because an earlier run made it with another "
		       "credential or other headers. If both are one caller, set `accounts: {from: "
		       "project}` in a --config file, and keep the same --data. For future work, "
		       "runs that share a `counterfoil run --task` need no file. If they are two "
		       "callers, as test and live credentials are, give each its own --data "
		       "directory.";
	case NAMED_OTHER_USER:
		return "This write was not sent, because another user made it with the same "
		       "business key. "
		       "If each user has their own, add a field that tells them apart to `by`, or "
		       "give each its own --data directory.";
	default:
		return NULL;
	}
}

unsigned named_differences(struct request *request)
{
	unsigned differences = 0;

	if (!request->is_reuse || !request->result.is_replay)
		return 0;
	if (request->command.claim.relation == NAMED_NEW_CREDENTIAL)
		differences |= NAMED_DIFFERS_IN_CREDENTIAL;
	if (!recognise_has_content_of(request, &request->command.operation))
		differences |= NAMED_DIFFERS_IN_FIELDS;
	return differences;
}

bool named_is_discarded(struct request *request)
{
	return request->is_reuse && request->rules.has_unique && !request->declared &&
	       request->result.has_operation && !policy_is_inbox(&request->policy) &&
	       request->command.operation.state &&
	       !recognise_has_content_of(request, &request->command.operation);
}

const char *named_explain_pending(struct request *request)
{
	enum outcome outcome = request->result.outcome;
	char id[OPERATION_ID_TEXT + 1];

	if ((outcome != OUTCOME_AWAITING_APPROVAL && outcome != OUTCOME_QUEUED &&
	     outcome != OUTCOME_RUNNING) ||
	    !named_is_discarded(request))
		return NULL;
	if (outcome == OUTCOME_RUNNING)
		return "This request was not sent. An earlier one with the same business key and "
		       "different fields is in progress. If that succeeds, a retry gets its "
		       "result.";
	operation_id_write(&request->result.id, id);
	return arena_printf(request->mem,
			    "This request was not stored, and will not be sent. An earlier one "
			    "with the same business key and different fields %s. To send this one "
			    "instead, repeat it after an operator has cancelled the earlier one: "
			    "counterfoil op cancel %s --why TEXT",
			    outcome == OUTCOME_QUEUED
				    ? "is queued, and will be sent"
				    : "awaits approval, and approving sends only that one",
			    id)
		.at;
}

/* Reads the business keys of a named write, and explains what they decided (see named.h). */
#include "gate/flow/keys/named.h"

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
static int add_former_key(struct request *request, struct named_request subject, struct arena *mem);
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
	if (r == 0 && input->named.former_server.len)
		r = add_former_key(request, subject, &mem);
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

static int add_key(struct store_named *named, const struct rule_unique *unique,
		   const struct named_request *subject, struct arena *mem, struct str *out_missing)
{
	struct hash *key = &named->keys[named->count];
	int r = named_key_of(unique, subject, mem, key, out_missing);

	for (size_t i = 0; r == 0 && i < named->count; i++) {
		if (hash_equal(&named->keys[i], key))
			return 0;
	}
	named->count += r == 0;
	return r;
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

/*
 * Keys whose holder only causes a refusal. One leaves out what an agent can vary and the file does
 * not declare. The other finds the write of a local run, from before the move to API keys.
 */
static int add_guards(struct request *request, const struct named_request *subject,
		      struct arena *mem, struct str *out_missing)
{
	const struct action *action = request->policy.action;
	struct named_request wide = *subject, local = *subject;
	struct store_named *named = request->named;
	struct payload payload = *subject->payload;
	int r;

	payload.operations.text = action->name;
	wide.payload = &payload;
	wide.target.tenant -= request->input.named.guessed_tenant;
	wide.method = STR("guard");
	if (request->policy.transport)
		wide.target.server = request->policy.server;
	named->guard = named->count;
	r = add_key(named, &action->unique, &wide, mem, out_missing);
	named->stored_count = named->count;
	if (r != 0 || str_equal(subject->target.account, STR(ACCOUNT_LOCAL)))
		return r;
	local.target.account = STR(ACCOUNT_LOCAL);
	named->local = named->count;
	return add_key(named, &action->unique, &local, mem, out_missing);
}

/* If both a pattern and its action give a key, each of them holds. */
static int add_keys(struct request *request, struct named_request *subject, struct arena *mem,
		    struct str *out_missing)
{
	const struct action *action = request->policy.action;
	struct store_named *named = arena_zalloc(request->mem, sizeof(*named));
	int r = 0;

	request->key_terms = arena_zalloc(request->mem, sizeof(*request->key_terms));
	if (!named || !request->key_terms)
		return FAIL_MEMORY;
	request->named = named;
	if (request->policy.named_by)
		r = add_key(named, request->policy.named_by, subject, mem, out_missing);
	if (r == 0 && request->policy.named_by)
		r = add_terms(request, request->policy.named_by, subject, mem);
	named->stored_count = named->count;
	if (r != 0 || !action || !action->unique.count)
		return r;

	subject->route = &action->route;
	subject->command = request->reading->command;
	r = add_key(named, &action->unique, subject, mem, out_missing);
	named->stored_count = named->count;
	if (r == 0 && settings_has_proxy(request->policy.settings))
		r = add_guards(request, subject, mem, out_missing);
	if (r == 0)
		r = add_terms(request, &action->unique, subject, mem);
	if (r == 0 && request->input.job.run && !request->input.named.is_attached) {
		struct named_request anyone = *subject;

		anyone.target.account = STR("");
		r = named_key_of(&action->unique, &anyone, mem, &request->input.named.unscoped_key,
				 out_missing);
	}
	if (r != 0)
		return r;

	/* An earlier pattern knew neither the fields' types nor ignore_case. */
	subject->command = NULL;
	subject->is_plain = true;
	r = add_key(named, &action->unique, subject, mem, out_missing);
	return MIN(r, 0);
}

/* An MCP server needs a name for an action, and may have had none under a pattern. */
static int add_former_key(struct request *request, struct named_request subject, struct arena *mem)
{
	const struct policy *policy = &request->policy;
	struct str unused;
	int r;

	subject.target.server = request->input.named.former_server;
	r = add_key(request->named, policy->named_by ? policy->named_by : &policy->action->unique,
		    &subject, mem, &unused);
	return MIN(r, 0);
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

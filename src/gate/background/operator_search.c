/*
 * Builds an operator's search as a probe's request, and splits its response into hits.
 *
 * The request carries a client's credential. So it is one GET of a path, to the server that got
 * the write, and the write's values are percent-encoded.
 */
#include "gate/background/operator_search.h"

#include "core/probe/evidence.h"
#include "core/probe/partial.h"
#include "core/probe/reshape.h"
#include "core/rules/downstream_key.h"
#include "core/rules/recovery_record.h"
#include "core/rules/rule_facts.h"
#include "core/rules/template.h"
#include "core/text.h"
#include "core/token.h"
#include "gate/probe/key_values.h"
#include "gate/probe/searched_values.h"
#include "gate/project/project.h"
#include "gate/upstream/default_reference.h"

enum { TIMEOUT_MS = 30 * 1000, NAMES_MAX = 32, ENVELOPES_MAX = 3 };
enum { SETTLE_MS = 60 * 1000 }; /* for an action without a probe */

static const char no_memory[] = "The gateway is out of memory.";

/* Escapes what a shell user leaves as it is, such as spaces. NULL unless it is a GET of a path. */
static struct str read_template(struct str text, struct arena *mem)
{
	struct buf out;
	char escape[3];

	text = str_trim(text);
	if (str_starts_with_nocase(text, STR("GET ")))
		text = str_trim(str_from_index(text, strlen("GET ")));
	if (!str_starts_with(text, STR("/")) || str_starts_with(text, STR("//")))
		return (struct str){0};
	buf_init(&out, TEMPLATE_FILLED_MAX);
	for (size_t i = 0; i < text.len; i++) {
		unsigned char byte = (unsigned char)text.at[i];

		text_escape(byte, escape);
		if (byte <= ' ' || byte > '~' || strchr("\"#<>\\^`|", byte))
			buf_append(&out, escape, sizeof(escape));
		else
			buf_append_byte(&out, text.at[i]);
	}
	return text_take(&out, mem);
}

/* Braces may nest, as in the JSON filter {"ref":"{ref}"}. */
static bool is_malformed(struct str text)
{
	long depth = 0;

	for (size_t i = 0; i < text.len && depth >= 0; i++)
		depth += (text.at[i] == '{') - (text.at[i] == '}');
	return depth || str_contains(text, STR("{{")) || str_contains(text, STR("${")) ||
	       str_contains(text, STR("{}"));
}

struct str operator_search_of_probe(const struct action *action)
{
	const struct rule_inquiry *probe = action ? &action->probe : nullptr;

	return probe && probe->get.len && !probe->call.len && !probe->post.len && !probe->command
		       ? probe->get
		       : STR("");
}

static struct str request_value(const struct operator_search *search, struct str name,
				struct arena *mem)
{
	struct str pointer = payload_pointer(name, mem), text;

	return pointer.at && payload_field(&search->payload, pointer, mem, &text) == 0 ? text
										       : STR("");
}

static const char *refuse_name(const char *before, struct str name, const char *after,
			       struct arena *mem)
{
	struct str why =
		arena_printf(mem, "%s {%.*s}%s", before, STR_ARG(inquiry_show(name, mem)), after);

	return why.at ? why.at : no_memory;
}

/* A probe names only declared fields. The others are passed as a job's response would be. */
static const char *fill(struct operator_search *search, const struct store_command *found,
			const struct fingerprint_command *reading, struct ask *ask)
{
	const struct recovery_record recovery = recovery_record_read(found->operation.probe);
	const struct action *action = ask->policy->action;
	const struct json_value *key[RULE_PARTS_MAX];
	struct json_member members[NAMES_MAX];
	struct json_value texts[NAMES_MAX], named = {.type = JSON_OBJECT, .object = {members}};
	const struct template_values values = {reading->path, found->operation.token,
					       reading->command ? reading->command : reading->body,
					       &named, key};
	struct str text = search->inquiry.get, rest = text, literal, name, filled;
	struct str base = route_base(&action->route, reading->path);
	struct arena *mem = found->mem;

	if (key_values_read(&action->unique, &search->payload, ask->request.headers, mem, key) != 0)
		return no_memory;
	for (size_t i = 0; i < NAMES_MAX && template_next(&rest, &literal, &name) && name.len;
	     i++) {
		struct str alone = arena_printf(mem, "/?{%.*s}", STR_ARG(name));

		texts[i] = (struct json_value){.type = JSON_STRING,
					       .string = request_value(search, name, mem)};
		members[named.object.count++] = (struct json_member){name, &texts[i]};
		if (rule_is_secret(action, payload_pointer(name, mem)))
			return refuse_name("The search would put the secret field", name,
					   " in a URL. Use another field.", mem);
		if (template_fill_from(alone, action, &values, mem, &filled) != 0 ||
		    (template_is_marker_name(action, name) && !recovery.marker.len))
			return refuse_name("The request has no single value for", name,
					   ". Name one of its fields, or type the value.", mem);
	}
	if (str_starts_with(text, base)) /* a template gets it anyway */
		text = str_from_index(text, base.len);
	if (template_fill_from(text, action, &values, mem, &filled) != 0)
		return "The search is too long, or its path has dot segments or invalid escapes.";
	return template_set_key(recovery.key, mem, &filled) == 0 &&
			       template_finish(filled, &found->operation.id, mem, &ask->target) == 0
		       ? NULL
		       : no_memory;
}

/* By the rules that a client's GET would meet. */
static bool may_write(const struct policy *policy, struct str target, struct arena *mem)
{
	const struct str path = str_before(target, '?');
	const struct http_request head = {.method = STR("GET"),
					  .target = target,
					  .parts = {.path = path,
						    .query = str_from_index(target, path.len + 1),
						    .has_query = path.len < target.len}};
	const struct routed_request routed = {
		.head = &head, .mem = mem, .upstream = policy->upstream, .is_by_host = true};
	const struct settings_upstream *upstream = policy_upstream(policy);
	const struct action *action;
	enum access access;

	for (size_t i = 0; i < upstream->creates.count; i++) {
		if (reads_may_match(&upstream->creates.routes[i], head.method, head.parts.path) &&
		    !reads_lists(upstream, STR("POST"), head.parts.path))
			return true;
	}
	return policy_route(policy->settings, &routed, &action, &access) != PROBLEM_NONE ||
	       action || access == ACCESS_WRITE || reads_has_override(&head, mem) ||
	       policy_check_nested(policy->settings, policy->upstream, &head, mem);
}

const char *operator_search_prepare(struct operator_search *search, const struct settings *settings,
				    const struct settings_upstream *upstream,
				    const struct store_command *found, struct policy *policy,
				    struct ask *ask)
{
	const struct store_operation *write = &found->operation;
	const struct store_request *request = &found->find.request;
	const struct action *action = operation_action(settings, write);
	struct fingerprint_command reading = {0};
	const char *wrong;

	if (str_equal(write->method, STR(TOOL_CALL_METHOD)))
		return "A tool call has no HTTP upstream to search. Supply its result instead.";
	if (write->state != STATE_UNKNOWN || !request->method.len)
		return "The request and its credential are not stored. Fetch the response "
		       "yourself, and supply it.";
	search->undeclared = (struct action){.name = STR("keyed"), .method = write->method};
	search->inquiry = (struct rule_inquiry){.get = read_template(search->text, found->mem),
						.timeout_ms = TIMEOUT_MS};
	if (!search->inquiry.get.at)
		return "A search is a GET of a path on the write's upstream, as in "
		       "GET /orders?ref={ref}";
	search->is_probe = str_equal(search->inquiry.get,
				     read_template(operator_search_of_probe(action), found->mem));
	if (!search->is_probe && is_malformed(search->inquiry.get))
		return "The search is malformed, and was not sent. Put each field's name in one "
		       "pair of braces, as in GET /orders?ref={ref}";
	search->is_probe &= action_has_deciding_probe(action);
	search->inquiry.values = action ? action->probe.values : nullptr;
	*policy = policy_of(settings, action ? action : &search->undeclared);
	if (upstream)
		policy_use_upstream(policy, (size_t)(upstream - settings->upstreams));
	policy->account = write->account;
	if (!upstream || (write->action.len && !action) ||
	    !downstream_key_is_for(request->key_place, policy_service(policy)))
		return "The write's action, upstream URL or stored credential has changed. Restore "
		       "it, or supply the response.";
	*ask = (struct ask){.inquiry = &search->inquiry,
			    .only_reads = true,
			    .policy = policy,
			    .request = *request,
			    .operation = write,
			    .mem = found->mem};
	if (ask_read_request(policy, request, found->mem, &reading) != 0)
		reading = (struct fingerprint_command){.path = str_before(request->target, '?')};
	if (key_values_read_payload(policy, request, found->mem, &search->payload) != 0)
		return no_memory;
	wrong = fill(search, found, &reading, ask);
	if (!wrong && may_write(policy, ask->target, found->mem))
		return "That GET may be a write, or belongs to another upstream. Search by another "
		       "route.";
	return wrong;
}

static void add_response(struct operator_search *search, const struct ask *ask, struct str type,
			 struct str body)
{
	const struct rule_inquiry *probe = &ask->policy->action->probe;
	int status = probe->get.len ? probe->found_as : 200;
	struct str response =
		arena_printf(ask->mem, "HTTP/1.1 %d\r\nContent-Type: %.*s\r\n\r\n%.*s",
			     status == 204 ? 200 : status, STR_ARG(type), STR_ARG(body));

	if (response.at && body.at && search->hits.count < SEARCH_HITS_MAX)
		search->hits.responses[search->hits.count++] = response;
	else
		search->hits.omitted++;
}

/* Whether the hit has a word that was typed as a value of the search. */
static bool shows_typed_value(const struct operator_search *search, const struct ask *ask,
			      const struct json_value *hit)
{
	char *room = arena_alloc(ask->mem, search->text.len);
	struct str rest = search->text, literal, name;

	while (room && template_next(&rest, &literal, &name)) {
		(void)text_decode(literal, true, room, &literal);
		for (size_t i = 0, start = 0; i <= literal.len; i++) {
			const struct json_value word = {
				.type = JSON_STRING,
				.string = str_of(literal.at + start, i - start)};

			if (i < literal.len && !strchr("/?&=:,\"' ", literal.at[i]))
				continue;
			start = i + 1;
			if (word.string.len && (i == literal.len || literal.at[i] != '=') &&
			    evidence_contains(hit, &word, ask->mem) &&
			    !str_has_part(ask->operation->path, '/', word.string))
				return true;
		}
	}
	return !room;
}

/* The action's probe knows how a result of its own route becomes the write's response. */
static void add_hit(struct operator_search *search, const struct ask *ask,
		    const struct json_value *hit)
{
	const struct rule_inquiry *probe = &ask->policy->action->probe;
	struct str body = {0};

	if (search->hits.count < SEARCH_HITS_MAX)
		search->hits.has_typed_value |= shows_typed_value(search, ask, hit);
	if (search->hits.count == SEARCH_HITS_MAX)
		hit = NULL;
	else if (str_equal(str_before(probe->get, '?'), str_before(search->inquiry.get, '?')))
		hit = reshape_hit(probe, hit, search->payload.json, ask->mem);
	if (hit && json_canonical_str(hit, ask->mem, &body) == 0)
		add_response(search, ask, STR("application/json"), body);
	else
		search->hits.omitted++;
}

/* Adds the objects of the lists in `value`. False if it has no list. */
static bool add_listed(struct operator_search *search, const struct ask *ask,
		       const struct json_value *value, struct str pointer, int envelopes)
{
	bool has_list = value->type == JSON_ARRAY && !value->array.count;

	for (size_t i = 0; value->type == JSON_ARRAY && i < value->array.count; i++) {
		if (value->array.items[i]->type != JSON_OBJECT)
			continue;
		add_hit(search, ask, value->array.items[i]);
		has_list = true;
	}
	if (has_list && (!search->list.at || value->array.count))
		search->list = pointer;
	for (size_t i = 0; value->type == JSON_OBJECT && envelopes && i < value->object.count;
	     i++) {
		const struct json_member *member = &value->object.members[i];

		has_list |= add_listed(search, ask, member->value,
				       arena_printf(ask->mem, "%.*s/%.*s", STR_ARG(pointer),
						    STR_ARG(member->name)),
				       envelopes - 1);
	}
	return has_list;
}

/* A record can have lists of its own. It then shares a field with the request. */
static bool repeats_request(const struct operator_search *search, const struct json_value *value,
			    struct arena *mem)
{
	if (value->type == JSON_OBJECT && value->object.count == 1 &&
	    value->object.members[0].value->type == JSON_OBJECT)
		value = value->object.members[0].value;
	for (size_t i = 0; value->type == JSON_OBJECT && i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if (member->value->type == JSON_STRING && member->value->string.len &&
		    str_equal(member->value->string, request_value(search, member->name, mem)))
			return true;
	}
	return false;
}

/* By a probe's rules. Why the list may not be the whole result, or NULL. */
static const char *why_partial(const struct operator_search *search, const struct ask *ask,
			       const struct json_value *body)
{
	const struct inquiry_input input = {.status = ask->status,
					    .headers = buf_str(&ask->call.answer.fields),
					    .target = ask->target};
	struct rule_inquiry inquiry = ask->policy->action->probe;
	size_t seen = search->hits.count + search->hits.omitted;
	struct str field;

	if (!search->list.at)
		return nullptr;
	if (!str_equal(str_before(inquiry.get, '?'), str_before(search->inquiry.get, '?')))
		inquiry = search->inquiry;
	inquiry.get = search->inquiry.get;
	inquiry.found_at = inquiry.absent_empty = search->list;
	inquiry.has_absent_empty = true;
	if (seen)
		inquiry.found_at = arena_printf(ask->mem, "%.*s/0", STR_ARG(search->list));
	if (partial_result(&inquiry, &input, body, seen, ask->mem, &field) == PARTIAL_NONE &&
	    !(seen && partial_may_fill_page(&inquiry, &input, body, seen, ask->mem, &field)))
		return nullptr;
	field = arena_printf(
		ask->mem, "The search may be cut short%s%.*s%s. Filter it by a field of the write.",
		field.len ? ", because of `" : " after one page",
		STR_ARG(inquiry_show(field, ask->mem)), field.len ? "`" : "");
	return field.at ? field.at : no_memory;
}

/* Why a whole result can still lack a write that was made, or NULL. */
static const char *why_inconclusive(struct ask *ask, int64_t now_ms)
{
	const struct store_operation *write = ask->operation;
	const struct rule_inquiry *probe = &ask->policy->action->probe;

	if (ask->freshness.is_cached)
		return "The response came from a cache, so it may be older than the write.";
	if (record_is_unconfirmed(write) ||
	    now_ms < write->updated_ms + (probe->get.len ? probe->settle_ms : SETTLE_MS))
		return "The upstream may still be processing the write. Search again later.";
	if (token_is_digest(write->token) && template_has(ask->inquiry->get, STR(TEMPLATE_TOKEN)))
		return "This idempotency key is stored as a digest, so {token} cannot find it.";
	if (template_has(ask->inquiry->get, STR(TEMPLATE_SINCE)) ||
	    template_has(ask->inquiry->get, STR(TEMPLATE_SINCE_UNIX)))
		return "A search by time misses the write if the upstream's clock is behind.";
	return searched_values_allow_absence(ask) ? nullptr : ask->why;
}

const char *operator_search_read(struct operator_search *search, struct ask *ask, int64_t now_ms)
{
	struct str type = http_line_value(buf_str(&ask->call.answer.fields), STR("Content-Type"));
	const struct json_value *value;
	const char *why;
	struct str note;

	search->hits.has_failed = true;
	if (!ask->found_body.at)
		return ask->why;
	if (ask->status / 100 != 2)
		return arena_printf(ask->mem, "The upstream returned %d.", ask->status).at;
	value = response_json(type, ask->found_body, ask->mem, NULL);
	if (!value && ask->found_body.len) {
		if (response_is_page(type, ask->found_body) || !json_is_utf8(ask->found_body) ||
		    str_find(ask->found_body, '\0') < ask->found_body.len)
			return "The upstream returned a web page or binary data.";
		add_response(search, ask, type, ask->found_body);
	} else if (value && value->type == JSON_OBJECT && value->object.count) {
		if (ask_result_id(ask->policy->action, value, ask->mem).len ||
		    default_reference_of_hit(STR(""), ask->found_body, ask->mem).len ||
		    !add_listed(search, ask, value, STR(""), ENVELOPES_MAX) ||
		    repeats_request(search, value, ask->mem))
			add_hit(search, ask, value);
	} else if (!value || !add_listed(search, ask, value, STR(""), 0)) {
		return "The upstream returned neither a list of records nor a record.";
	}
	search->hits.has_failed = false;
	why = why_partial(search, ask, value);
	search->hits.is_partial = why != nullptr;
	if (why)
		return why;
	if (!ask->unknown_parameter.len) {
		why = why_inconclusive(ask, now_ms);
		search->hits.is_conclusive = !why && !search->hits.omitted;
		return search->hits.count ? nullptr : why;
	}
	note = arena_printf(ask->mem,
			    "The search did not carry the write's `%.*s`. Add it if it selects a "
			    "tenant or scope.",
			    STR_ARG(inquiry_show(ask->unknown_parameter, ask->mem)));
	return note.at;
}

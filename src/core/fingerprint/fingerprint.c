/*
 * Putting a fingerprint together.
 *
 * Each part is brought into its one spelling and hashed with its length before it, so no two
 * different lists of parts give the same bytes. Parts whose length is known at once go
 * straight into the hash; media type and body are spelled in one buffer, one after the other.
 */
#include "core/fingerprint/fingerprint.h"

#include "base/buf.h"
#include "base/err.h"
#include "core/command/alike.h"
#include "core/fingerprint/coding.h"
#include "core/fingerprint/form.h"
#include "core/fingerprint/form_tree.h"
#include "core/fingerprint/media_type.h"
#include "core/fingerprint/multipart_links.h"
#include "core/graphql_mutation.h"
#include "core/query.h"
#include "core/text.h"
#include "json/json.h"

enum { FIELD_SHOWN_MAX = 64 };

/* One fingerprint being made. */
struct making {
	const struct fingerprint_request *request;
	struct arena *mem;
	struct hasher hasher;
	struct hasher unscoped;
	bool has_unscoped; /* it is asked for, and differs from `hasher` */
	struct media_type media_type;
	struct str body; /* without its content coding; may be in `decoded` */
	struct buf decoded;
	struct buf canonical; /* the part being spelled */
	struct fingerprint_command *command;
	struct fingerprint_error *error;
};

static int add_target(struct making *making);
static int add_content(struct making *making);
static int relabel(struct fingerprint_request request, struct arena *mem, struct hash *fingerprint);

int fingerprint_of(const struct fingerprint_request *request, struct arena *mem,
		   struct hash *out_fingerprint, struct fingerprint_command *out_command,
		   struct fingerprint_error *out_error)
{
	static const char version[] = "counterfoil/fp/1"; /* hashed with its NUL */
	struct making making;
	int r;

	making.request = request;
	making.mem = mem;
	making.error = out_error;
	making.command = out_command;
	making.has_unscoped =
		request->out_unscoped && !str_equal(request->account, request->unscoped_account);
	hasher_init(&making.hasher);
	buf_init(&making.decoded, 0);
	buf_init(&making.canonical, SIZE_MAX / 4);
	hasher_add(&making.hasher, version, sizeof(version));
	making.unscoped = making.hasher;
	hasher_add_part(&making.hasher, request->account);
	if (making.has_unscoped)
		hasher_add_part(&making.unscoped, request->unscoped_account);
	r = add_target(&making);
	if (r == 0)
		r = add_content(&making);
	if (r == 0)
		hasher_end(&making.hasher, out_fingerprint);
	if (r == 0 && making.has_unscoped)
		hasher_end(&making.unscoped, request->out_unscoped);
	else if (r == 0 && request->out_unscoped)
		*request->out_unscoped = *out_fingerprint;
	buf_fini(&making.decoded);
	buf_fini(&making.canonical);
	return r == 0 && request->relabels ? relabel(*request, mem, out_fingerprint) : r;
}

/* Replaces the fingerprint if the body has linked parts, and then has a canonical form. */
static int relabel(struct fingerprint_request request, struct arena *mem, struct hash *fingerprint)
{
	[[gnu::cleanup(buf_fini)]] struct buf type = {.max = SIZE_MAX / 4}, body = type;
	int r = MULTIPART_UNCHANGED;

	if (!request.content_encoding.len)
		r = multipart_relabel(request.content_type, request.body, &type, &body);
	request.content_type = buf_str(&type);
	request.body = buf_str(&body);
	request.max_body = body.len;
	request.out_unscoped = NULL;
	request.out_is_opaque = NULL;
	request.relabels = false;
	if (r == 0)
		r = fingerprint_digest(&request, mem->ceiling, fingerprint);
	return r < 0 ? r : 0;
}

int fingerprint_digest(const struct fingerprint_request *request, size_t memory_max,
		       struct hash *out_fingerprint)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = memory_max};
	struct fingerprint_command reading = {0};
	struct fingerprint_error unused;

	return fingerprint_of(request, &mem, out_fingerprint, request->action ? &reading : NULL,
			      &unused);
}

static void add_bytes(struct making *making, const void *bytes, size_t len)
{
	hasher_add(&making->hasher, bytes, len);
	if (making->has_unscoped)
		hasher_add(&making->unscoped, bytes, len);
}

static void add_part(struct making *making, struct str part)
{
	hasher_add_part(&making->hasher, part);
	if (making->has_unscoped)
		hasher_add_part(&making->unscoped, part);
}

static void add_length(struct making *making, size_t len)
{
	uint8_t bytes[4];

	require(len <= UINT32_MAX);
	for (int i = 0; i < 4; i++)
		bytes[i] = (uint8_t)(len >> (24 - 8 * i));
	add_bytes(making, bytes, sizeof(bytes));
}

/* The name before what leads into it: place[], place.name. */
static struct str outer_name(struct str name)
{
	for (size_t i = 1; i < name.len; i++) {
		if (name.at[i] == '[' || name.at[i] == '.')
			return str_of(name.at, i);
	}
	return name;
}

/*
 * A service that looks for a field in the query, too, would not do what the command says: which of
 * the two counts there is anybody's guess.
 */
static int check_parameter(struct making *making, struct str encoded_name)
{
	const struct action *action = making->request->action;
	struct str name, outer;
	bool is_whole = false, is_outer = false;
	int r = text_unescape_all(encoded_name, making->mem, &name);

	if (r == 0)
		r = alike_plain(name, making->mem, &name);
	outer = outer_name(name);
	for (size_t i = 0; r == 0 && i < action->field_count; i++) {
		struct str field = action->fields[i].name;

		r = alike_ask_plain(name, field, making->mem, &is_whole);
		if (r == 0)
			r = alike_ask_plain(outer, field, making->mem, &is_outer);
		if (r == 0 && (is_whole || is_outer))
			return fingerprint_refuse(making->error,
						  "The query parameter \"%.*s\" is a declared "
						  "field; send it only in the body.",
						  STR_ARG(str_cut(field, FIELD_SHOWN_MAX)));
	}
	return r;
}

static int check_query(struct making *making)
{
	const struct action *action = making->request->action;
	struct str query = making->request->query;
	struct query_pair pair;
	int r = 0;

	if (!action || !action->has_fields || action->is_lenient || action->inbox.is_declared)
		return 0;
	while (r == 0 && query_pair_next_loose(&query, &pair))
		r = check_parameter(making, pair.name);
	return r;
}

/* Method, path and query. */
static int add_target(struct making *making)
{
	const struct fingerprint_request *request = making->request;
	struct str path;
	int r = request->action
			? path_normalise(request->path, making->mem, &path, making->error)
			: path_normalise_unrouted(request->path, making->mem, &path, making->error);

	if (r == 0)
		r = check_query(making);
	if (r != 0)
		return r;
	if (making->command)
		making->command->path = path;
	add_part(making, request->method);
	add_part(making, path);
	if (!request->has_query) {
		add_length(making, 0);
		return 0;
	}
	add_length(making, 1 + request->query.len);
	add_bytes(making, "?", 1);
	if (request->query.len)
		add_bytes(making, request->query.at, request->query.len);
	return 0;
}

static int add_canonical(struct making *making)
{
	if (making->canonical.is_spoiled || making->canonical.len > UINT32_MAX)
		return FAIL_MEMORY;
	add_part(making, buf_str(&making->canonical));
	buf_clear(&making->canonical);
	return 0;
}

static int add_media_type(struct making *making)
{
	int r = media_type_read(making->request->content_type, "The Content-Type",
				&making->media_type, making->error);

	if (r != 0)
		return r;
	media_type_write(&making->media_type, &making->canonical);
	return add_canonical(making);
}

/* Where each header pair stands once they are ordered by name. */
static void order_headers(const struct fingerprint_request *request, size_t *out_order)
{
	for (size_t i = 0; i < request->header_count; i++) {
		size_t at = i;

		while (at > 0 && text_order_nocase(request->headers[2 * out_order[at - 1]],
						   request->headers[2 * i]) > 0) {
			out_order[at] = out_order[at - 1];
			at--;
		}
		out_order[at] = i;
	}
}

static int add_headers(struct making *making)
{
	const struct fingerprint_request *request = making->request;
	size_t order[FINGERPRINT_HEADERS_MAX];

	if (request->header_count > FINGERPRINT_HEADERS_MAX)
		return fingerprint_refuse(
			making->error,
			"The request has more than %d headers that count toward its fingerprint.",
			FINGERPRINT_HEADERS_MAX);
	order_headers(request, order);
	for (size_t i = 0; i < request->header_count; i++) {
		const struct str *pair = &request->headers[2 * order[i]];
		size_t opened = text_open(&making->canonical);

		text_append_lower(&making->canonical, pair[0]);
		text_close(&making->canonical, opened);
		opened = text_open(&making->canonical);
		(void)buf_append_str(&making->canonical, str_trim(pair[1]));
		text_close(&making->canonical, opened);
	}
	return add_canonical(making);
}

static bool has_command(const struct making *making)
{
	return making->request->action && making->request->action->has_fields;
}

static bool reads_body(const struct action *action)
{
	return action && (action->has_fields || action->token_pointer.len);
}

/* AWS's JSON types stay opaque unless the action reads the body: stored fingerprints rely on it. */
static enum body_kind kind_of(const struct making *making)
{
	if (reads_body(making->request->action) &&
	    str_starts_with_nocase(making->media_type.subtype, STR("x-amz-json-")))
		return BODY_JSON;
	return media_type_kind(&making->media_type);
}

static int write_command(struct making *making, const struct json_value *body)
{
	int r;

	r = command_read(making->request->action, body, making->mem, &making->canonical,
			 &making->command->command, &making->command->faults);
	return r == COMMAND_REFUSED ? FINGERPRINT_COMMAND : r;
}

/* A command is JSON or a form: another body could say the same and be compared otherwise. */
static int refuse_no_command(struct making *making)
{
	const struct str name = making->request->action->name;

	if (making->body.len == 0)
		return fingerprint_refuse(
			making->error,
			"%.*s expects a JSON object or a form, but the body is empty.",
			STR_ARG(name));
	fingerprint_refuse(making->error,
			   "%.*s accepts application/json or application/x-www-form-urlencoded.",
			   STR_ARG(name));
	return FINGERPRINT_CODING;
}

/* Rules read the arguments. The rest of the request also counts, as it shapes the response. */
static int write_mutation(struct making *making, const struct json_value *request)
{
	struct str name = making->request->action->mutation;
	struct graphql_mutation mutation;
	int r = graphql_find_mutation(request, making->mem, &mutation);

	if (r < 0)
		return r;
	if (r != 0 || !str_equal(mutation.name, name))
		return fingerprint_refuse(making->error, "The request must run only %.*s.",
					  STR_ARG(name));
	r = write_command(making, mutation.arguments);
	return r == 0 ? json_canonical(request, making->mem, &making->canonical) : r;
}

static int write_json(struct making *making)
{
	struct json_value *value;
	struct json_error error;
	struct json_limits limits = json_limits_default;
	int r;

	/* A business key may be any whole number that is in range. */
	if (making->request->action && making->request->action->contract == CONTRACT_BUSINESS_KEY &&
	    !has_command(making))
		limits.digits = (size_t)limits.exponent + 1;
	r = json_read(making->body, &limits, making->mem, &value, &error);
	if (r == JSON_REFUSED)
		return fingerprint_refuse(making->error, "Invalid JSON at line %zu, column %zu: %s",
					  error.line, error.column, error.detail);
	if (r != 0)
		return r;
	if (making->command)
		making->command->body = value;
	(void)buf_reserve(&making->canonical, making->body.len); /* it is rarely longer */
	if (making->request->action && making->request->action->mutation.len)
		return write_mutation(making, value);
	if (has_command(making) &&
	    (value->type == JSON_OBJECT || !making->request->action->accepts_other_bodies))
		return write_command(making, value);
	return json_canonical(value, making->mem, &making->canonical);
}

/* A form becomes a tree only if the action reads something from it. */
static int write_form(struct making *making)
{
	const struct action *action = making->request->action;
	struct str charset = parameters_value(&making->media_type.parameters, STR("charset"));
	struct json_value *tree;

	if (reads_body(action)) {
		int r = form_tree(action, making->body, charset, making->mem, &tree, making->error);

		if (r == FORM_TREE_UNDECIDED)
			return form_canonical_lists(making->body, making->mem, &making->canonical,
						    making->error);
		if (r != 0)
			return r;
		making->command->body = tree;
		if (action->has_fields)
			return write_command(making, tree);
	}
	if (action && action->is_lenient)
		return form_canonical_lists(making->body, making->mem, &making->canonical,
					    making->error);
	return form_canonical(making->body, making->mem, &making->canonical, making->error);
}

static int write_digest(struct making *making)
{
	struct hash digest;

	hash_bytes(making->body.at, making->body.len, &digest);
	return buf_append(&making->canonical, digest.bytes, HASH_SIZE);
}

static int write_body(struct making *making)
{
	switch (kind_of(making)) {
	case BODY_JSON:
		return write_json(making);
	case BODY_FORM:
		return write_form(making);
	case BODY_MULTIPART:
		return multipart_canonical(making->body, &making->media_type, &making->canonical,
					   making->error);
	case BODY_OPAQUE:
		return write_digest(making);
	}
	impossible("a body is of one of its kinds");
}

/* Defaults apply to an omitted body. Required fields do only if a rule may depend on them. */
static int write_omitted_body(struct making *making)
{
	static const struct json_value empty = {.type = JSON_OBJECT};
	int r = write_command(making, &empty);

	return r == FINGERPRINT_COMMAND && !making->request->action->has_rules ? 0 : r;
}

static int write_declared_body(struct making *making)
{
	const struct action *action = making->request->action;
	enum body_kind kind = kind_of(making);
	bool is_empty = making->body.len == 0;

	if (is_empty && action->is_body_optional)
		return write_omitted_body(making);
	if (kind == BODY_FORM || (kind == BODY_JSON && !is_empty))
		return write_body(making);
	if (action->accepts_other_bodies && kind != BODY_JSON &&
	    (!is_empty || making->media_type.type.len))
		return write_body(making);
	return refuse_no_command(making);
}

/* Whether this is a webhook from whose body no rule takes anything but the event id. */
static bool is_opaque_event(const struct action *action)
{
	return action && action->inbox.is_declared && !action->has_fields &&
	       !action->downstream_key.field.len && !action->probe.get.len &&
	       !action->lookup.get.len && !action->job.get.len;
}

/*
 * A sender cannot correct an event, and its id alone identifies it. A body that has no canonical
 * form therefore counts by its bytes. An id in that body must still be unambiguous.
 */
static int write_malformed_event(struct making *making)
{
	struct str id = making->request->action->inbox.id_pointer;
	struct json_value *value;
	struct json_error unused;

	if (id.len && kind_of(making) == BODY_JSON) {
		int r = json_read(making->body, &json_limits_lenient, making->mem, &value, &unused);

		if (r < 0)
			return r;
		if (r != 0 || json_is_uncertain_at(value, id))
			return FINGERPRINT_REFUSED;
		if (making->command)
			making->command->body = value;
	}
	buf_clear(&making->canonical);
	return write_digest(making);
}

/* The tree that the caller is given refers to the text, which must then outlive this call. */
static int keep_decoded(struct making *making)
{
	if (!making->command || making->decoded.len == 0)
		return 0;
	making->body = arena_str(making->mem, making->body);
	return making->body.at ? 0 : FAIL_MEMORY;
}

static int add_body(struct making *making)
{
	const struct fingerprint_request *request = making->request;
	int r = coding_decode(request->content_encoding, request->body, request->max_body,
			      &making->decoded, &making->body, making->error);

	if (r == 0)
		r = keep_decoded(making);
	if (r != 0)
		return r;
	if (has_command(making))
		r = write_declared_body(making);
	else if (making->body.len)
		r = write_body(making);
	if (r == FINGERPRINT_REFUSED && is_opaque_event(request->action))
		r = write_malformed_event(making);
	if (r == FAIL_LIMIT)
		return FAIL_MEMORY;
	return r == 0 ? add_canonical(making) : r;
}

/* An action is strict unless it opts out, which it can only do if it has no rules. A version 2
 * business key reads its own fields, also from a form that repeats a name. */
static bool may_be_opaque(const struct making *making)
{
	const struct action *action = making->request->action;
	enum body_kind kind;

	if (!making->request->out_is_opaque || !action)
		return making->request->out_is_opaque != NULL;
	if (action->token_pointer.len || action->downstream_key.field.len ||
	    action->inbox.is_declared)
		return false;
	if (!action->has_fields && action->contract == CONTRACT_BUSINESS_KEY)
		return !action->approval.is_declared && !action->mutation.len;
	if (!action->has_fields)
		return action->is_lenient || action->accepts_other_bodies;
	kind = kind_of(making);
	return action->accepts_other_bodies && making->media_type.subtype.len &&
	       kind != BODY_JSON && kind != BODY_FORM;
}

/* Compression and AWS's chunk signatures may differ between retries, so they are removed first. */
static int write_opaque_body(struct making *making)
{
	const struct fingerprint_request *request = making->request;
	struct str coding = str_trim(request->content_encoding);
	struct hash digest;
	int r;

	buf_fini(&making->decoded);
	r = coding_decode(coding, request->body, request->max_body, &making->decoded, &making->body,
			  making->error);
	if (r < 0 || r == FINGERPRINT_TOO_LARGE)
		return r;
	if (r == 0)
		return write_digest(making);
	if (coding_digest_aws_chunks(coding, request->body, &digest)) {
		(void)buf_append_byte(&making->canonical, 'a');
	} else {
		(void)buf_append_byte(&making->canonical, 'b');
		hash_bytes(request->body.at, request->body.len, &digest);
	}
	text_append_lower(&making->canonical, coding);
	return buf_append(&making->canonical, digest.bytes, HASH_SIZE);
}

static int add_opaque_content(struct making *making)
{
	int r;

	buf_clear(&making->canonical);
	(void)buf_append_byte(&making->canonical, '\0');
	(void)buf_append_str(&making->canonical, str_trim(making->request->content_type));
	r = add_canonical(making);
	if (r == 0)
		r = add_headers(making);
	if (r == 0)
		r = write_opaque_body(making);
	if (r != 0)
		return r == FAIL_LIMIT ? FAIL_MEMORY : r;
	*making->request->out_is_opaque = true;
	return add_canonical(making);
}

/* The canonical form is always tried first: stored fingerprints depend on it. */
static int add_content(struct making *making)
{
	const struct hasher hasher = making->hasher, unscoped = making->unscoped;
	int r = add_media_type(making);

	if (r == 0)
		r = add_headers(making);
	if (r == 0)
		r = add_body(making);
	if ((r != FINGERPRINT_REFUSED && r != FINGERPRINT_CODING) || !may_be_opaque(making))
		return r;
	making->hasher = hasher;
	making->unscoped = unscoped;
	return add_opaque_content(making);
}

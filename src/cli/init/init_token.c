/*
 * Notices a credential that the command fetches, since a restart would then be another caller.
 *
 * The evidence is a value that first appears in a response, and then in a declared write's header.
 * It leads only to advice, because same_user also accepts another user's opaque token.
 */
#include "cli/init/init_file.h"
#include "core/name.h"
#include "core/redact/sign_in_name.h"
#include "core/text.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/sender.h"
#include "mcp/protocol/headers.h"

/* The less its place says that a value is a secret, the longer it must be. */
enum { AUTHORIZATION_MIN = 2, SECRET_MIN = 8, OTHER_HEADER_MIN = 16 };
enum { VALUES_MAX = 128 };

#define FETCHED	  "it gets its %s, so a restart that fetches another value is refused. "
#define SAME_USER "use --same-user, or add `same_user: true` to the file's upstream"

/* Neither JSON nor a URL escapes these. */
#define UNRESERVED "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"

struct sent_values {
	struct sent_value {
		struct header_name name;
		struct str word; /* the longest run of UNRESERVED in it */
		bool is_credential;
	} items[VALUES_MAX];
	size_t count;
};

static bool is_own_header(struct header_name name)
{
	return name.kind == HEADER_PLAIN && str_is_word(name.text, "-_") &&
	       !str_equal_nocase(name.text, STR("Authorization")) &&
	       name_is_credential(name.text) && !name_is_csrf_token(name.text);
}

static void add_value(struct sent_values *values, struct header_name name, struct str text,
		      size_t len_min)
{
	static const struct settings defaults;
	struct sent_value value = {name, .is_credential = sender_is_credential(&defaults, name) ||
							  is_own_header(name)};

	while (text.len) {
		size_t len = str_span(text, UNRESERVED);

		if (len > value.word.len)
			value.word = str_of(text.at, len);
		text = str_from_index(text, len + 1);
	}
	if (value.word.len >= len_min && values->count < VALUES_MAX && !header_is_transport(name) &&
	    !header_is_ignored(&defaults, name))
		values->items[values->count++] = value;
}

static void list_values(struct str headers, struct sent_values *out)
{
	struct http_field field;

	out->count = 0;
	while (http_next_line(&headers, &field)) {
		struct header_name name = {HEADER_PLAIN, field.name};
		struct str rest = field.value, cookie;

		if (str_equal_nocase(field.name, STR("Cookie"))) {
			while (str_split(&rest, ';', &cookie)) {
				name = (struct header_name){
					HEADER_COOKIE,
					str_trim(str_cut(cookie, str_find(cookie, '=')))};
				add_value(out, name, str_after(cookie, STR("=")), SECRET_MIN);
			}
		} else if (str_equal_nocase(field.name, STR("Authorization"))) {
			add_value(out, name,
				  str_contains(rest, STR(" ")) ? str_after(rest, STR(" ")) : rest,
				  AUTHORIZATION_MIN);
		} else if (str_span(rest, UNRESERVED "+/=") == rest.len &&
			   !str_equal_nocase(field.name, STR("Host")) &&
			   !str_equal_nocase(field.name, STR("Content-Type")) &&
			   !str_equal_nocase(field.name, STR("Idempotency-Key")) &&
			   !str_equal_nocase(field.name, STR(MCP_HEADER_SESSION))) {
			add_value(out, name, rest,
				  is_own_header(name) ? SECRET_MIN : OTHER_HEADER_MIN);
		}
	}
}

static bool has_word(struct str text, struct str word)
{
	if (word.len >= SECRET_MIN)
		return str_contains(text, word);
	while (text.len) {
		size_t len = str_span(text, UNRESERVED);

		if (str_equal(str_of(text.at, len), word))
			return true;
		text = str_from_index(text, len + 1);
	}
	return false;
}

/* NULL if the command knew the word before any response had it. */
static const struct traced_request *find_issuer(const struct trace *trace, struct str word)
{
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct traced_request *request = &trace->events[i].request;

		if (has_word(request->headers, word) || has_word(request->payload.body, word) ||
		    has_word(request->payload.query, word))
			return NULL;
		if (has_word(request->reply, word))
			return request;
	}
	return NULL;
}

static bool advise(const struct init_writes *all, const struct init_write *write,
		   bool of_credentials)
{
	struct sent_values values;

	list_values(write->accepted[write->accepted_count - 1]->headers, &values);
	for (const struct sent_value *it = values.items; it < values.items + values.count; it++) {
		const struct traced_request *issuer = it->is_credential == of_credentials
							      ? find_issuer(all->trace, it->word)
							      : NULL;

		if (!issuer)
			continue;
		init_note(write,
			  of_credentials ? FETCHED "If every run is the same user, " SAME_USER
					 : FETCHED "If it is one user's access token, list it in "
						   "accounts.credential_headers. Then " SAME_USER,
			  arena_printf(write->notes->mem, "%s %.*s from %s",
				       it->name.kind == HEADER_COOKIE ? "cookie" : "header",
				       STR_ARG(it->name.text), issuer->route.at));
		return true;
	}
	return false;
}

void init_token_advise(const struct init_writes *all)
{
	for (size_t i = 0; !all->is_same_user && i < all->count; i++) {
		const struct init_write *write = &all->writes[i];

		if (write->choice == MARKED_NAMED && write->accepted_count &&
		    !advise(all, write, true))
			advise(all, write, false);
	}
}

/* Any response may set a cookie, even that of a write. */
bool init_token_signs_in(const struct init_writes *all, const struct traced_request *request)
{
	struct sent_values values;

	for (size_t i = 0; i < all->count; i++) {
		list_values(all->writes[i].request->headers, &values);
		for (const struct sent_value *it = values.items; it < values.items + values.count;
		     it++) {
			if (it->is_credential && find_issuer(all->trace, it->word) == request &&
			    (it->name.kind != HEADER_COOKIE || sign_in_is_path(request->path)))
				return true;
		}
	}
	return false;
}

/* Each value of a credential is another caller, whose retry would be sent as a new write. */
static bool varies(const struct init_writes *all, struct str name)
{
	for (size_t i = 0; i < all->count; i++) {
		const struct traced_request *write = all->writes[i].request;
		struct str value = http_line_value(write->headers, name);

		for (size_t j = 0; value.len && j < trace_count(all->trace); j++) {
			const struct traced_request *other = &all->trace->events[j].request;
			struct str sent = http_line_value(other->headers, name);

			if (sent.len && str_equal(other->host, write->host) &&
			    !str_equal(sent, value))
				return true;
		}
	}
	return false;
}

void init_token_write_headers(const struct init_writes *all, struct arena *mem, struct buf *out)
{
	struct sent_values values;
	struct str names = STR("");

	for (const struct init_write *write = all->writes; write < all->writes + all->count;
	     write++) {
		list_values(write->request->headers, &values);
		for (const struct sent_value *it = values.items; it < values.items + values.count;
		     it++) {
			struct str line = arena_printf(mem, "    - %.*s\n", STR_ARG(it->name.text));

			if (is_own_header(it->name) && !write->request->profile.len &&
			    (all->is_same_user ||
			     (write->rule.confirms && !varies(all, it->name.text))) &&
			    !text_contains_nocase(names, line))
				names = arena_join(mem, names, "", line);
		}
	}
	if (names.len)
		buf_printf(out, "accounts:\n  credential_headers:\n%s", names.at);
}

bool init_token_is_in(const struct init_writes *all, struct str text)
{
	struct sent_values values;

	for (size_t i = 0; i < all->count; i++) {
		list_values(all->writes[i].request->headers, &values);
		for (size_t j = 0; j < values.count; j++) {
			if (values.items[j].word.len >= SECRET_MIN &&
			    str_contains(text, values.items[j].word))
				return true;
		}
	}
	return false;
}

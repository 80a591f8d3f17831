/*
 * Reads the operation and the fields of a request that has no declared schema.
 *
 * An operation is a GraphQL mutation's field, an AWS operation without its service prefix, or a
 * JSON-RPC method. Each is read from where its protocol puts it.
 */
#ifndef CORE_PAYLOAD_H
#define CORE_PAYLOAD_H

#include "json/json.h"

struct operation_names {
	enum {
		OPERATIONS_NONE,
		OPERATIONS_ONE,
		OPERATIONS_SEVERAL,  /* `text` lists them, separated by spaces */
		OPERATIONS_UNPARSED, /* any word of `text` may be one */
		OPERATIONS_HIDDEN,   /* it may run any, as a persisted query can */
	} kind;
	struct str text;
};

struct payload {
	/* The caller's. */
	struct str query;
	struct str body;       /* decoded; may be only its start */
	struct str aws_target; /* the X-Amz-Target header; or empty */
	bool is_form;	       /* by its Content-Type; JSON is recognised under any type */
	bool is_graphql;       /* it goes to a GraphQL endpoint */
	bool spells_numbers;   /* a whole number's text is its digits, however many */
	struct str files;      /* of a multipart body, as a form of their digests; or empty */
	const struct payload *relabelled; /* that body as multipart_links.h has it; or NULL */

	/* Set by payload_read(). */
	const struct json_value *json;	    /* or NULL; the caller may have parsed it */
	const struct json_value *arguments; /* of its only mutation or RPC call; or NULL */
	const char *graphql_lists[2];	    /* where its mutation's variables and arguments start */
	struct operation_names operations;
	bool is_rpc;
	bool is_unreadable; /* it has a body that is neither valid JSON nor a form */
};

enum { PAYLOAD_ABSENT = 1, PAYLOAD_CONFLICT, PAYLOAD_REPEATED };

/* Results live in `mem` or point into the request. Running out of memory counts as doubt. */
void payload_read(struct payload *payload, struct arena *mem);

/*
 * The text of a field in the arguments, the body or the query. Different values in several of these
 * are joined. 0; PAYLOAD_ABSENT, also for null and ""; FAIL_MEMORY.
 */
[[nodiscard]] int payload_field(const struct payload *payload, struct str pointer,
				struct arena *mem, struct str *out_text);

/*
 * Could servers read different values for the field? 0; PAYLOAD_CONFLICT: its values in the body
 * and the query differ; PAYLOAD_REPEATED: it has several in one of them, without []; FAIL_MEMORY.
 */
[[nodiscard]] int payload_check_field(const struct payload *payload, struct str pointer,
				      bool is_list, struct arena *mem);

/* The `id` of its only JSON-RPC call, as it is written in `body`; or empty. */
struct str payload_rpc_id(const struct payload *payload);

/* A string as it is, and another value in canonical form. `value` may be NULL. Returns likewise. */
[[nodiscard]] int payload_value_text(const struct payload *payload, const struct json_value *value,
				     struct arena *mem, struct str *out_text);

/* Appends a whole number's digits, or else the canonical form. 0, or a failure. */
[[nodiscard]] int payload_write_value(const struct json_value *value, struct arena *mem,
				      struct buf *out);

/* The JSON pointer for a field such as `id`, `order[id]` or `/order/id`. NULL without memory. */
struct str payload_pointer(struct str name, struct arena *mem);

/* Takes the next name off a copy of the names. False: none is left. */
bool operation_names_next(struct operation_names *rest, struct str *out_name);

#endif

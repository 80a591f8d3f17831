/*
 * The business key of a named write. Its digest is a stored format.
 *
 * It covers what the request addresses and nothing about how the write was declared, so an --only
 * pattern and an equivalent action give the same key, whatever their names and order of fields.
 */
#ifndef CORE_NAMED_KEY_H
#define CORE_NAMED_KEY_H

#include "base/hash.h"
#include "core/command/action.h"
#include "core/payload.h"

/* Where a write goes, and for whom. */
struct named_target {
	struct str account;   /* within which the key holds */
	struct str server;    /* host and port, or what identifies an MCP server */
	struct str base_path; /* of the upstream */
	struct str tool;      /* in place of the path; or empty */
	uint64_t tenant;
};

struct named_request {
	struct named_target target;
	struct str method, path;   /* the path is normalised, and below the base path */
	const struct route *route; /* its parameters count only if `by` lists them; or NULL */
	const struct json_value *command; /* validated fields, which come first; or NULL */
	const struct payload *payload;
	bool is_plain; /* disregard ignore_case */
};

/* 0; PAYLOAD_ABSENT, with the field's name in *out_missing; FAIL_MEMORY. */
[[nodiscard]] int named_key_of(const struct rule_unique *unique,
			       const struct named_request *request, struct arena *mem,
			       struct hash *out_key, struct str *out_missing);

/* The value of one field or route parameter, and its pointer. 0, PAYLOAD_ABSENT, FAIL_MEMORY. */
[[nodiscard]] int named_key_part(const struct rule_part *part, const struct named_request *request,
				 struct arena *mem, struct str *out_pointer, struct str *out_text);

/* Adds the path, less each route parameter that has its bit in `without` and is not in `by`. */
[[nodiscard]] int named_key_add_path(struct hasher *hasher, const struct rule_unique *unique,
				     uint64_t without, const struct named_request *request,
				     struct arena *mem);

#endif

/*
 * The business key of a version 2 write. Its digest is a stored format.
 *
 * It covers what the request addresses and the declared parts. An action's name, its route's
 * pattern and the order of its parts make no difference.
 */
#ifndef CORE_DECLARED_KEY_H
#define CORE_DECLARED_KEY_H

#include "core/rules/named_key.h"

struct declared_request {
	struct named_request named;	   /* its account counts unless the key is global */
	const struct action_field *fields; /* only these are read from named.command */
	size_t field_count;
	struct str task;   /* or empty */
	uint64_t content;  /* under `per: content`: field_sums.compared */
	int64_t directory; /* likewise: a digest of the directory that it belongs to; or 0 */
	const struct str *tenant_headers;
	size_t tenant_header_count;
	/* All of a header's lines, joined; empty if it is absent, and NULL without memory. */
	struct str (*header)(const void *context, struct str name, struct arena *mem);
	const void *context;
};

struct declared_key {
	struct hash digest;
	struct str parts[RULE_PARTS_MAX]; /* the values of `by`, in `mem` or the request */
	struct str missing; /* with PAYLOAD_ABSENT: the part's name; empty for the task */
};

/* 0, PAYLOAD_ABSENT, FAIL_MEMORY. */
[[nodiscard]] int declared_key_of(const struct rule_unique *unique,
				  const struct declared_request *request, struct arena *mem,
				  struct declared_key *out);

#endif

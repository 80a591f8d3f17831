/*
 * Recognises a read that is sent as POST by what it is called: its last path segment, X-Amz-Target,
 * AWS `Action` or JSON-RPC method. A sign-in counts as a read. Pure.
 */
#ifndef CORE_VERSION_1_NAMED_READ_H
#define CORE_VERSION_1_NAMED_READ_H

#include "base/arena.h"
#include "core/fingerprint/media_type.h"

/* What a part of a request is called. The highest value among its parts decides. */
enum naming { NAMING_NONE, NAMING_READ, NAMING_WRITE };

static inline enum naming naming_join(enum naming a, enum naming b)
{
	return a > b ? a : b;
}

/* `path` is as it was sent. Of other methods than POST, only Vault's sign-in by PUT is a read. */
enum naming naming_of_path(struct str method, struct str path);

/* A sign-in or a Kubernetes review, which stays a read even if it gets 201. */
bool naming_is_access_check(struct str path);

/* Of an X-Amz-Target value, which may be empty. */
enum naming naming_of_target(struct str target);

enum naming naming_of_query(struct str query);

/*
 * Of a decoded JSON or form body. `head` is what the other parts are called: unless that is a read,
 * a body is parsed only if it mentions JSON-RPC. Running out of memory gives NAMING_WRITE.
 */
enum naming naming_of_body(enum body_kind kind, struct str body, enum naming head,
			   struct arena *mem);

#endif

/* Reads the secrets and API keys of a store, which may be in use, without changing it. */
#ifndef STORE_MIGRATE_CREDENTIALS_H
#define STORE_MIGRATE_CREDENTIALS_H

#include "store/record.h"
#include "vault/vault.h"

struct stored_credentials {
	/* The caller's. */
	const char *directory;
	const char *url; /* of PostgreSQL; NULL for SQLite */
	struct vault *vault;
	struct arena *mem;
	/* Past the first STORE_DOCUMENTS_MAX documents, it selects the API keys to return. */
	bool (*needs_key)(const struct store_document *key, struct arena *scratch);

	struct store_document *documents;
	size_t count;
	struct str why; /* after a failure */
};

/* Blocks. 0, or a failure. */
[[nodiscard]] int stored_credentials_read(struct stored_credentials *credentials);

#endif

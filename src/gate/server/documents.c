/* Reads and writes documents of the kind DOCUMENT_SETTING (see documents.h). */
#include "gate/server/documents.h"

enum { DOCUMENTS_MEMORY = 16 * 1024 * 1024 };

int documents_read(struct gate *gate, const char *name, struct buf *out)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DOCUMENTS_MEMORY};
	struct store_command kept = {
		.kind = STORE_KEPT, .mem = &mem, .kept.kind = DOCUMENT_SETTING};

	gate_ask_now(gate->store, &kept);
	for (size_t i = 0; kept.result == 0 && i < kept.kept.document_count; i++) {
		if (str_equal(kept.kept.documents[i].name, str_from(name)))
			kept.result = buf_append_str(out, kept.kept.documents[i].value);
	}
	return kept.result;
}

int documents_write(struct gate *gate, const char *name, struct str value)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DOCUMENTS_MEMORY};
	struct store_command keep = {
		.kind = STORE_KEEP,
		.mem = &mem,
		.keep.document = {DOCUMENT_SETTING, str_from(name), value},
	};

	gate_ask_now(gate->store, &keep);
	return keep.result;
}

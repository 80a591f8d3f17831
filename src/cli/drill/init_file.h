/* The writes that `counterfoil init` saw, what the user chose for them, and the file for that. */
#ifndef CLI_DRILL_INIT_FILE_H
#define CLI_DRILL_INIT_FILE_H

#include "config/named.h"
#include "drill/command/routes.h"

struct init_write {
	const struct traced_request *request; /* the first */
	struct str route, fields;
	int count; /* 0: another route now covers it */
	size_t largest_body;
	enum marking choice;
	struct named_pattern named; /* with MARKED_NAMED */
};

struct init_writes {
	struct init_write writes[WRITTEN_ROUTES_MAX];
	size_t count;
};

void init_file_write(const struct init_writes *all, struct arena *mem, struct buf *out);

#endif

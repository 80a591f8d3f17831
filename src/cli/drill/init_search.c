/* Derives a probe from a search (see init_search.h). */
#include "cli/drill/init_search.h"

const char *init_search_read(struct str text, bool is_command, struct arena *mem,
			     struct init_search *out)
{
	*out = (struct init_search){arena_str(mem, text), is_command};
	return NULL;
}

enum search_proof init_search_run(const struct init_search *search,
				  const struct searched_writes *writes, struct arena *mem,
				  struct str *out_lines)
{
	*out_lines = STR("");
	return SEARCH_PROVED_NOTHING;
}

/* Reads Envoy's "Key=value;Key=value", one for each hop. Digests of the result are stored. */
#include "gate/caller/header_check.h"

#include "core/name_words.h"

/* Takes the text before the next unquoted separator. False: at the end, or a quote stays open. */
static bool take(struct str *rest, char separator, struct str *out)
{
	bool is_quoted = false;
	size_t len = 0;

	for (; len < rest->len && (is_quoted || rest->at[len] != separator); len++) {
		is_quoted ^= rest->at[len] == '"';
		len += is_quoted && rest->at[len] == '\\';
	}
	if (is_quoted || !rest->len)
		return false;
	*out = str_trim(str_of(rest->at, len));
	*rest = str_from_index(*rest, len + 1);
	return true;
}

/* Envoy also writes empty values, and all workloads may share a subject without a common name. */
static bool names_caller(struct str pair)
{
	if (name_is_among(pair, "URI=* DNS=*"))
		return !name_is_among(pair, "URI= DNS= URI=\"\" DNS=\"\"");
	return name_is_among(pair, "Subject=*") && str_contains(pair, STR("CN="));
}

struct str mesh_identity(struct str header, struct arena *mem)
{
	struct str rest = header, hop, pair;
	char *room = arena_alloc(mem, header.len + 1), *end = room;

	while (room && take(&rest, ',', &hop)) {
		bool is_named = false, is_spiffe = false; /* then other names may be the pod's */

		for (struct str pairs = hop; take(&pairs, ';', &pair);) {
			is_named |= names_caller(pair);
			is_spiffe |= name_is_among(pair, "URI=spiffe://*");
		}
		if (!is_named)
			return header;
		while (take(&hop, ';', &pair)) {
			if (name_is_among(pair, "By=* Hash=* Cert=* Chain=*") ||
			    (is_spiffe && name_is_among(pair, "Subject=* DNS=*")))
				continue;
			end = mempcpy(end, pair.at, pair.len);
			*end++ = ';';
		}
		end[-1] = ',';
	}
	return room && rest.len ? header : str_of(room, (size_t)(end - room));
}

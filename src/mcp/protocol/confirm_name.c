/* Hosts' files contain these names, so the digest must never change. */
#include "mcp/protocol/confirm_name.h"

#include "base/hash.h"

#include <stdio.h>

enum { DIGEST_BYTES = 4 };

void confirm_name_derive(char name[CONFIRM_NAME_SIZE], struct str text)
{
	char digest[2 * DIGEST_BYTES + 1] = "";
	struct hasher hasher = hasher_of(str_from(name));
	struct hash hash;

	hasher_add_part(&hasher, text);
	hasher_end(&hasher, &hash);
	hex_write(hash.bytes, DIGEST_BYTES, digest);
	snprintf(name, CONFIRM_NAME_SIZE, "counterfoil_confirm_%s", digest);
}

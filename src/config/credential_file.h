/* An upstream's credential.file. gate/credential/file.h rereads it while the gateway runs. */
#ifndef CONFIG_CREDENTIAL_FILE_H
#define CONFIG_CREDENTIAL_FILE_H

#include "config/settings.h"
#include "core/secret.h"

/* Starts the secret name of a file. No stored secret has a colon in its name. */
#define CREDENTIAL_FILE_PREFIX "file:"

enum { CREDENTIAL_FILE_MAX = 2 * SECRET_VALUE_MAX };

struct node;
struct reading;

/*
 * Reads the file into `room`, which the caller wipes. Blocks. Returns NULL and sets *out_value, or
 * else a constant reason that shows nothing of the content.
 */
const char *credential_file_read(const struct settings_credential *credential,
				 char room[CREDENTIAL_FILE_MAX], struct str *out_value);

/* While loading an upstream: derives credential->secret, and tries the file. 0 or FAIL_MEMORY. */
[[nodiscard]] int check_credential_file(struct reading *reading,
					struct settings_credential *credential,
					const struct node *map);

#endif

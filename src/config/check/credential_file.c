/*
 * Reads and names a credential file (see config/credential_file.h).
 *
 * Each read opens the path again, so it follows a rename or a swapped symbolic link. The name comes
 * from the absolute path without resolving links, so it survives both.
 */
#include "config/credential_file.h"

#include "base/err.h"
#include "base/text_file.h"
#include "config/settings/table.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

const char *credential_file_read(const struct settings_credential *credential,
				 char room[CREDENTIAL_FILE_MAX], struct str *out_value)
{
	int fd = open(credential->file.at, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	struct stat status;
	ssize_t len = -1;

	if (fd < 0)
		return errno == ENOENT ? "The file is missing."
				       : "The gateway cannot open the file.";
	if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
		len = read(fd, room, CREDENTIAL_FILE_MAX);
	close(fd);
	if (len < 0)
		return "It is not a readable regular file.";
	*out_value = text_file_secret(str_of(room, (size_t)len));
	if (text_file_is_utf16(*out_value))
		return "The file " TEXT_FILE_UTF16 "; " TEXT_FILE_UTF16_FIX ".";
	/* Templates, such as Vault Agent's, often leave a blank line before the value. */
	while (out_value->len && out_value->at[0] && strchr(" \t\r\n", out_value->at[0]))
		*out_value = str_from_index(*out_value, 1);
	if (out_value->len && credential->as == SETTINGS_AS_BASIC &&
	    !str_contains(*out_value, STR(":")))
		return "With `as: basic`, the secret must have the form user:password.";
	return secret_value_fault(*out_value);
}

/* NAME=value, as in a .env file. Base64 has `=` only at its end. */
static bool is_assignment(struct str value)
{
	size_t len = 0;

	if (str_starts_with(value, STR("export ")))
		return true;
	while (len < value.len && (isalnum((unsigned char)value.at[len]) || value.at[len] == '_'))
		len++;
	return len && len + 1 < value.len && value.at[len] == '=' && value.at[len + 1] != '=';
}

/* How the value seems to be more than the secret; or NULL. Another header may need either prefix.
 */
static const char *find_wrapping(const struct settings_credential *credential, struct str value)
{
	if (value.len > 1 && strchr("\"'", value.at[0]) && value.at[value.len - 1] == value.at[0])
		return "is in quotes";
	if (credential->as != SETTINGS_AS_BEARER && credential->as != SETTINGS_AS_BASIC)
		return NULL;
	if (is_assignment(value))
		return "has the form NAME=value";
	if (credential->as == SETTINGS_AS_BEARER && str_contains(value, STR(" ")))
		return "has a word such as Bearer before the token";
	return NULL;
}

int check_credential_file(struct reading *reading, struct settings_credential *credential,
			  const struct node *map)
{
	struct arena *mem = &reading->settings->mem;
	char directory[PATH_MAX], room[CREDENTIAL_FILE_MAX];
	struct str path = credential->file, value = STR("");
	const char *why, *wrapping;

	if (!path.len)
		return 0;
	if (path.at[0] != '/' && getcwd(directory, sizeof(directory)))
		path = arena_printf(mem, "%s/%s", directory[1] ? directory : "", path.at);
	credential->secret =
		arena_printf(mem, CREDENTIAL_FILE_PREFIX "%" PRIx64, (uint64_t)hash_to_int(path));
	if (!path.at || !credential->secret.at)
		return fail(FAIL_MEMORY);
	why = reading->may_look ? credential_file_read(credential, room, &value) : NULL;
	wrapping = why ? NULL : find_wrapping(credential, value);
	explicit_bzero(room, sizeof(room));
	if (wrapping)
		reading_warn(reading, node_at(map, "credential.file")->place,
			     "put only the secret itself there",
			     "credential.file is %s, whose text %s, and is sent as it is", path.at,
			     wrapping);
	if (why)
		reading_warn(
			reading, node_at(map, "credential.file")->place,
			"put the secret there, on one line, and let the gateway's user read it",
			"credential.file is %s, which is unusable: %.*s", path.at,
			(int)strlen(why) - 1, why);
	return 0;
}

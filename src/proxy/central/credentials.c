/* Reads Proxy-Authorization and the headers of `run --gateway` (see credentials.h). */
#include "proxy/central/credentials.h"

#include "base/base64.h"
#include "gate/task_headers.h"

#define FORM                                                                                       \
	"Use http://ATTEMPT:KEY@HOST:PORT as the proxy, with a new ID such as a UUID for each "    \
	"start, and an agent's API key."

enum { PAIR_MAX = 1024 };

static bool refuse(struct http_refusal *out, int status, const char *detail)
{
	*out = (struct http_refusal){status, detail};
	return false;
}

/* A key has no colon, so an attempt may. An attempt is logged, so it must hold no key. */
static bool read_pair(struct str pair, struct proxy_credentials *out, struct http_refusal *refusal)
{
	const char *colon = memrchr(pair.at, ':', pair.len);
	struct str attempt = str_of(pair.at, colon ? (size_t)(colon - pair.at) : 0);
	struct str key = str_from_index(pair, attempt.len + 1);

	if (task_id_fault(attempt) || key_is_in(attempt))
		return refuse(refusal, 407, "The proxy's user name is missing or invalid. " FORM);
	memcpy(out->attempt, attempt.at, attempt.len);
	if (key_is_whole(key))
		memcpy(out->key, key.at, key.len);
	return true;
}

bool proxy_credentials_read(struct str lines, struct proxy_credentials *out,
			    struct http_refusal *out_refusal)
{
	struct str value = http_line_value(lines, STR("Proxy-Authorization"));
	struct str client = str_cut(http_line_value(lines, STR(RUN_CLIENT_HEADER)), RUN_CLIENT_MAX);
	struct http_field task;
	uint8_t pair[PAIR_MAX];
	size_t len;

	*out = (struct proxy_credentials){0};
	if (!str_starts_with_nocase(value, STR("Basic ")) ||
	    !base64_read(str_trim(str_from_index(value, strlen("Basic "))), pair, sizeof(pair),
			 &len))
		return refuse(out_refusal, 407, "The request has no proxy credentials. " FORM);
	if (!read_pair(str_of((const char *)pair, len), out, out_refusal))
		return false;
	if (!task_id_fault(client))
		memcpy(out->client, client.at, client.len);
	if (!http_line_find(lines, STR(RUN_TASK_HEADER), &task))
		return true;
	if (task_id_fault(task.value))
		return refuse(out_refusal, 400,
			      RUN_TASK_HEADER " must be 1 to 255 bytes of printable UTF-8.");
	memcpy(out->task, task.value.at, task.value.len);
	return true;
}

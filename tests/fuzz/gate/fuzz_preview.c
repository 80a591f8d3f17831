/* Fuzzes request previews: any request gives a bounded JSON object. Input: target, headers, body.
 */
#include "base/err.h"
#include "core/path_mask.h"
#include "core/rules/mask.h"
#include "gate/caller/payload_secrets.h"
#include "gate/preview/preview.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static struct str take_until(struct str *rest, struct str end)
{
	const char *at = rest->len ? memmem(rest->at, rest->len, end.at, end.len) : NULL;
	struct str taken = str_of(rest->at, at ? (size_t)(at - rest->at) + end.len : 0);

	*rest = str_from_index(*rest, taken.len);
	return taken;
}

static void find_secrets(const struct store_request *request, struct arena *mem)
{
	struct payload payload = {.query = str_after(request->target, STR("?")),
				  .body = request->body,
				  .is_form = str_contains(request->headers, STR("urlencoded"))};
	struct payload_secrets secrets;

	payload_read(&payload, mem);
	require(payload_secrets_find(&(struct field_source){NULL, &payload}, mem, &secrets) == 0);
	require(secrets.query.len <= payload.query.len + 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct settings settings;
	struct store_request request = {.method = STR("POST"),
					.body = str_of((const char *)bytes, size)};
	struct json_value *value;
	struct json_error error;
	struct arena mem;
	struct masked_path room;
	struct buf out;

	request.target = take_until(&request.body, STR("\n"));
	request.headers = take_until(&request.body, STR("\r\n\r\n"));
	buf_init(&out, PREVIEW_MAX);
	arena_init(&mem, INT32_MAX);
	preview_request(&settings, NULL, &request, "request", &out);
	require(!out.is_spoiled);
	require(json_read(buf_str(&out), &json_limits_default, &mem, &value, &error) == 0);
	require(json_member(value, STR("truncated")));
	require(path_mask(request.target, &room).len <= request.target.len + sizeof(room));
	buf_clear(&out);
	mask_summary(request.body, request.target, false, &out);
	find_secrets(&request, &mem);
	arena_fini(&mem);
	buf_fini(&out);
	return 0;
}

/* Turns the parts of a request into its bytes. */
#include "business.h"

const struct shop shops[SHOP_COUNT] = {
	{"north", "north", 0},
	{"North", "North", 0},
	{"south", "south", 1, true},
	{"S%4FUTH", "S\\u004FUTH", 1, true},
	{"%C3%B6st", "öst", 2},
	{"%C3%96st", "Öst", 2},
	{"south.json", "vault-1", 3, true},
	{"south;v=1", "vault-2", 4, true},
	{"vault-3", "vault-3", 5, true},
	{"west", "west", 6, true},
};

void sent_change(struct sent *request, enum part part)
{
	const struct business_action *action = request->action;

	if ((part == PART_TENANT && (action->lock || action->spends_budget)) ||
	    part == (action->is_undeclared ? PART_REGION : PART_METHOD) ||
	    (part >= PART_QUERY && is_tool(action)))
		part = PART_MEMO;
	request->part[part]++;
	request->part[PART_SHOP] %= SHOP_COUNT;
}

#define FIELDS(part)                                                                               \
	(part)[PART_AMOUNT], (part)[PART_CURRENCY] ? "EGP" : "EUR", (part)[PART_ITEM],             \
		(part)[PART_VERSION], (part)[PART_PAYMENT], (part)[PART_SKU], (part)[PART_MEMO]

struct str sent_json(const struct sent *request)
{
	return text_of("{\"amount\":%d,\"currency\":\"%s\",\"item\":%d,\"version\":%d,"
		       "\"payment\":\"effect-%d\",\"lines\":[{},{\"sku\":%d}],"
		       "\"memo\":\"wording-%d\"}",
		       FIELDS(request->part));
}

/* Returns its media type. An action takes only JSON and forms. */
static const char *write_body(struct sent *request)
{
	int format = world.script->lines->option[FORMAT];

	if (format == FORMAT_JSON || (format != FORMAT_FORM && !request->action->is_undeclared)) {
		request->body = sent_json(request);
		return "application/json";
	}
	request->body = text_of("amount=%d&currency=%s&item=%d&version=%d&payment=effect-%d&"
				"sku=%d&memo=wording-%d",
				FIELDS(request->part));
	if (format != FORMAT_MULTIPART)
		return format == FORMAT_FORM ? "application/x-www-form-urlencoded" : "text/plain";
	/* Each request gives its file a new name, which only links it to the field. */
	request->body =
		text_of("--cut\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n"
			"attach://n%d\r\n--cut\r\nContent-Disposition: form-data; name=\"n%d\"; "
			"filename=\"order\"\r\n\r\n%s\r\n--cut--\r\n",
			request->number, request->number, request->body.at);
	return "multipart/form-data; boundary=cut";
}

static struct str write_content(struct sent *request)
{
	const char *type;

	if (is_tool(request->action)) {
		request->body = text_of("{\"shop\":\"%s\",\"sent\":%d,%s",
					shops[request->part[PART_SHOP]].in_json,
					request->action->is_undeclared ? 0 : request->number,
					sent_json(request).at + 1);
		return tools_request(request);
	}
	type = write_body(request);
	return text_of("Content-Type: %s\r\nContent-Length: %zu\r\n\r\n%s", type, request->body.len,
		       request->body.at);
}

static struct str optional_header(const char *name, struct str value)
{
	return value.len ? text_of("%s: %.*s\r\n", name, STR_ARG(value)) : STR("");
}

/* The trace ID, which a retry may change, tells the upstream and the operator its number. */
struct str sent_compose(struct sent *request)
{
	const int *part = request->part;

	request->method = part[PART_METHOD] ? "PATCH" : "POST";
	request->target =
		text_of("/%s/%s%s", request->action->route.name, shops[part[PART_SHOP]].in_path,
			part[PART_QUERY] ? text_of("?by=air&to=%d", part[PART_QUERY]).at : "");
	return text_of("traceparent: 00-%032d-0000000000000001-01\r\nCounterfoil-Step: %d\r\n"
		       "X-Region: r%d\r\n%s%s%s%s%s",
		       request->number, request->number, part[PART_REGION],
		       part[PART_TENANT] ? "Stripe-Account: acct_1\r\n" : "",
		       request->attempt->option[WAIT] ? "Prefer: wait=1\r\n" : "",
		       optional_header("Idempotency-Key", request->key).at,
		       optional_header("Counterfoil-Retry-Of", request->retry_of).at,
		       write_content(request).at);
}

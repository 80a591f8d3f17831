/* Requests that a task treats unlike others of their kind (see task_exception.h). */
#include "gate/version_1/task_exception.h"

#include "core/name_words.h"
#include "core/query.h"
#include "gate/caller/sigv4.h"
#include "gate/flow/request.h"
#include "gate/version_1/request_kind.h"
#include "net/server.h"

static bool has_parameter(const struct http_request *http, struct str name, struct str wanted)
{
	struct str value;

	return query_find(http->parts.query, name, &value) && str_equal(value, wanted);
}

/* These store a file under its name or ID. A second session of tus or Drive would add a file. */
static bool starts_upload(const struct exchange *exchange)
{
	const struct http_request *http = &exchange->request;

	if (has_parameter(http, STR("uploadType"), STR("resumable")))
		return str_equal(http->method, STR("PATCH")) ||
		       str_contains(http->parts.path, STR("/upload/storage/"));
	return (has_parameter(http, STR("uploads"), STR("")) && !exchange->body_text.len) ||
	       (str_contains(http->parts.path, STR("/drive")) &&
		str_ends_with(http->parts.path, STR("/createUploadSession")));
}

/* The sign-in runs again, so its session must end again. A bare "signout" may lend an item. */
static bool signs_out(struct str path)
{
	return name_has_ending(path, "logout authsignout userssignout");
}

bool task_exception_runs_again(const struct request *request)
{
	struct exchange *exchange = request->owner;
	const struct http_request *http = &exchange->request;

	if (!request->input.tasks[TASK_OF_RUN].run || request->policy.action ||
	    pattern_protects(request_kind_pattern(exchange)))
		return false;
	return starts_upload(exchange) || signs_out(http->parts.path) ||
	       (str_equal(sigv4_service(http), STR("s3")) &&
		has_parameter(http, STR("delete"), STR("")));
}

bool task_exception_is_final_edit(struct str method, struct str path)
{
	static const struct {
		const char *part, *endings;
	} paths[] = {
		{"/pulls/", "*/merge"}, /* Gitea */
		{"/api/",
		 "*/chat.delete */chat.deleteScheduledMessage */files.delete */bookmarks.remove"},
		{"/v2/payments/", "*/void */cancel */complete"}, /* PayPal, Square */
		{"/v1/billing/subscriptions/", "*/cancel"},	 /* PayPal */
		{"/v2/invoices/", "*/cancel"},			 /* Square */
		{"/v2/terminals/", "*/cancel"},			 /* Square */
		{"/emails/", "*/cancel"},			 /* Resend */
	};

	/* PayPal and Resend refuse these once the order is captured or the email is sent. */
	if (str_equal(method, STR("PATCH")))
		return str_starts_with(path, STR("/v2/checkout/orders/")) ||
		       str_starts_with(path, STR("/emails/"));
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		if (str_contains(path, str_from(paths[i].part)) &&
		    name_is_among(path, paths[i].endings))
			return true;
	}
	return false;
}

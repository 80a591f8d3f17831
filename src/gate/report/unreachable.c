/* Sorts the upstream client's failures, each of which has a fixed text (see unreachable.h). */
#include "gate/report/unreachable.h"

#include "gate/headers.h"
#include "gate/interception.h"
#include "net/client.h"

enum report_detail unreachable_cause(const struct call *call)
{
	static const struct {
		const char *words;
		enum report_detail cause;
	} causes[] = {
		{"token endpoint", DETAIL_TOKEN_ENDPOINT},
		{"proxy", DETAIL_PROXY},
		{"resolve", DETAIL_DNS},
		{"timed out", DETAIL_TIMEOUT},
		{"failed verification", DETAIL_UNVERIFIED},
		{"CA certificates", DETAIL_UNVERIFIED},
		{"certificate", DETAIL_TLS},
		{"TLS", DETAIL_TLS},
	};

	if (!call->is_unreachable)
		return DETAIL_NOT_STARTED;
	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
		if (strstr(call->reason, causes[i].words))
			return causes[i].cause;
	}
	return DETAIL_CONNECT;
}

/* Many servers ask for a certificate without needing one. nginx demands it with a 400 page. */
static bool may_need_certificate(const struct exchange *exchange, const struct call *call)
{
	struct str type = http_line_value(buf_str(&call->answer.fields), STR("Content-Type"));
	int status = call->answer.status;

	if (exchange->has_certificate)
		return true;
	if (status == 401 || status == 403)
		return !headers_value(&exchange->request, STR("Authorization")).len;
	if (status)
		return status == 496 || (status == 400 && str_starts_with(type, STR("text/html")));
	return call->is_dropped || unreachable_cause(call) == DETAIL_TLS;
}

void unreachable_report_host(const struct exchange *exchange, const struct call *call,
			     bool lacks_certificate)
{
	const struct interception *interception = interception_of(exchange);
	bool is_unverified = unreachable_cause(call) == DETAIL_UNVERIFIED;
	struct report_item item;

	if (!is_unverified && !(lacks_certificate && may_need_certificate(exchange, call)))
		return;
	item = (struct report_item){.kind = is_unverified ? REPORT_UNVERIFIED
							  : REPORT_CLIENT_CERTIFICATE};
	interception_write_host(interception, &item.place);
	run_report_add(interception->report, &item);
}

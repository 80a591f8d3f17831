/* A reload that removes accounts from the upstream or MCP server. */
#include "contract.h"

static const char excluded[] = "27. A removed account, and no other, gets 403 and sends nothing";

const char *access_setting(int flags)
{
	const char *names = "account-1";

	for (int i = 2; i < CLIENTS_MAX; i++)
		names = text_of("%s, account-%d", names, i).at;
	return flags & ACCOUNT_REMOVED ? text_of(", accounts: [%s]", names).at : "";
}

static bool is_removed(const struct submission *request, int flags)
{
	return flags & ACCOUNT_REMOVED && (request->account == 0 || request->account == NOBODY);
}

bool is_denied_access(const struct submission *request)
{
	return names(request, "may not use") && !request->is_success;
}

/* A write that was in flight at the reload may finish. */
void access_check_send(const struct submission *request)
{
	bool is_late = moment() - contract.removed > SEND_TIMEOUT_MS * MS + contract.gained &&
		       traps_active_until() <= 0;

	if (is_removed(request, request->every_file) ||
	    (is_late && is_removed(request, contract.file)))
		violate(excluded, text_of("#%d is sent", request->number));
}

void access_check_response(const struct submission *request)
{
	if (is_denied_access(request)) {
		count("access: is denied");
		if (!is_removed(request, request->some_file) || request->result ||
		    (request->status && request->status != 403))
			violate(excluded, text_of("#%d gets a wrong refusal", request->number));
	} else if (is_removed(request, request->every_file) &&
		   (!request->is_query || request->is_success)) {
		violate(excluded, text_of("#%d is not refused", request->number));
	} else if (request->result && request->result->executed < contract.removed &&
		   contract.removed < request->at && is_removed(request, ACCOUNT_REMOVED)) {
		count("access: is restored, and replays");
	}
}

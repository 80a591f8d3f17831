/* Scripts that lead to states which random ones seldom reach (see script_from_outline()). */
#include "contract.h"

#define FIRST "client http file=0|0|1|5 in_run|by_proxy|worker|worker; step "
#define NEXT  "; client http same_account=0|1|1; step * "
#define APPROVED                                                                                   \
	"approved|spent_and_approved|in_turn_and_approved|polled_and_approved|looked_up_and_"      \
	"approved"
#define IN_TURN	 "in_turn|in_turn_and_searched|in_turn_by_key|acknowledged|polled_in_turn|by_header"
#define SPENT	 "spent|spent_by_key|spent_and_queued|spent_and_locked|acknowledged|polled_in_turn"
#define REJECTED "forbidden|forbidden=2|rate_limit|expired_token|expired_token=2"
#define RETRY	 "; attempt backoff|backoff|backoff|reword|new_token|new_key|change=3"

/* clang-format off */
static const char *const outlines[] = {
	/* An approved write is declined or rejected, while its client waits or is away. */
	FIRST APPROVED
	"; attempt timeout=10 approve hesitate=0|20|40 backoff=0|90 forbidden=1|2" RETRY,
	FIRST "approved; attempt approve forbidden backoff=40|2500" RETRY,
	FIRST APPROVED "|approved_by_key"
	"; attempt timeout=10 approve hesitate=0|20 backoff=0|60|300 expired_token=1|2" RETRY,
	"client remote|mcp; step approved|in_turn_and_approved|queued"
	"; attempt timeout=1|10 approve hesitate=0|20|40 backoff=0|90 forbidden=1|2",

	/* It is cancelled while its retry waits. */
	FIRST APPROVED "; attempt timeout=10 cancel=1|1|2 hesitate=0|40|60" RETRY,
	"client http|remote|mcp; step approved; attempt cancel=1|1|2 hesitate=40",

	/* A queued write meets each outcome, and another waits behind it. */
	FIRST IN_TURN "; attempt latency=60|90"
	NEXT "item=1 pause=10 give_up=0|1"
	"; attempt timeout=0|20 backoff=0|150 cancel=0|0|0|1|2 hesitate=25 " REJECTED
	NEXT "item=2 pause=20|80",
	FIRST IN_TURN " give_up; attempt lose_request|lose_response"
	NEXT "item=1 pause=10 give_up; attempt latency=0|20"
	NEXT "item=2 pause=200",
	FIRST "acknowledged give_up; attempt expired_token=1|2"
	"; step * item=1 pause=20|20|300 differ=0|0|2",

	/* A lock is released. A probe or an operator then finds out about its write. */
	FIRST "in_turn_and_searched|spent_and_locked|acknowledged give_up"
	"; attempt lose_request|fail_before|fail_early latency=0|0|200 backoff=20"
	"; attempt timeout=5 release hesitate=20; step * item=1 pause=40",
	FIRST "in_turn|in_turn_and_searched give_up; attempt lose_request release hesitate=40"
	NEXT "item=1 pause=20",
	FIRST "locked|in_turn; attempt lose_request release backoff=50; attempt resolve"
	NEXT "item=1 pause=25; attempt latency=90",

	/* A write that was not executed returns its budget and lock, and its retry asks again. */
	FIRST SPENT " amount=2 give_up=0|0|1"
	"; attempt backoff=80 resolve " REJECTED "|lose_request|broken_job"
	NEXT "item=1 amount=0|1|3 pause=40; attempt latency=0|80",
	FIRST "spent|spent_by_key|spent_and_locked|spent_and_queued|in_turn_and_approved amount=2"
	"; attempt approve backoff=80 rate_limit|expired_token|expired_token"
	"; client http same_account; step * item=1 amount=0|1|3 pause=40|40|190",
	FIRST "locked|spent_and_locked|polled"
	"; attempt backoff=40 rate_limit|expired_token|lose_response"
	NEXT "item=1 pause=20; attempt latency=80",

	/* A job fails, outlasts give_up, or cannot be polled. */
	FIRST "polled|polled_in_turn|polled_and_approved; attempt latency=0|50 broken_job=1|2",
	FIRST "polled|polled_in_turn give_up=0|1"
	"; attempt latency=50|280 broken_job=0|1|2 bad_search=0|0|0|1|2|4"
	NEXT "item=0|1 pause=20",

	/* A lookup fails, or finds another amount or a write that was freed. */
	FIRST "looked_up|looked_up|looked_up_and_approved outside=0|1|2"
	"; attempt approve bad_search=0|0|1|2|3|4",
	FIRST "looked_up|looked_up_and_approved outside=0|0|1"
	"; attempt timeout=10 approve backoff=30; attempt free_key; step * amount=0|1 pause=30",

	/* A probe lags, fails or finds another record. */
	FIRST "searched|spent_and_locked; attempt lose_response|fail_after|fail_early"
	" latency=0|250 bad_search=0|1|2|3|4|5|6|7|8 backoff=0|310",
	FIRST "searched|spent_and_locked"
	"; attempt lose_request|lose_request|lose_response bad_search=2|4|6|6|7|7 backoff=310",
	FIRST "searched|spent_and_locked; attempt free_key"
	"; step * pause=30; attempt lose_request|fail_before",

	/* A pause begins and ends, and spares other accounts and routes. */
	"client http queue=6; step by_item|in_account|searched"
	"; attempt; attempt outage=30|400|1500 symptom=1|2|3|6 extent=0|0|1",
	"client http queue=8; step by_item|searched"
	"; attempt outage=999 symptom=1 extent=4; attempt outage=999 symptom=2 extent=4"
	"; attempt outage=0|999 symptom=1 extent=4; attempt; attempt outage=999 symptom=1 extent=4",
	"client http queue=4; step by_item; attempt outage=300 symptom=2 extent=2|3"
	"; client http queue=1 same_account=0|1; step by_item|in_account pause=200",
};
/* clang-format on */

void contract_outline(uint64_t *state, struct script *out)
{
	script_from_outline(outlines[random_below(state, COUNT_OF(outlines))], state, out);
}

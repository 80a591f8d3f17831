/*
 * Outlines lead to states that need several particular events, which random steps rarely have.
 * They say nothing about the result: the same properties judge every history.
 * script_from_outline() explains their syntax.
 */
#include "business.h"

static const struct {
	const char *text;
} outlines[] = {
	/* A request changes under its key, in each state of its operation. */
	{"client http; step post|post|send|pay query|query=0; "
	 "attempt latency|rate_limit|lose_response|forbidden; attempt change=1|2|3|4|5; "
	 "attempt change=6|7|8|9|10; attempt change=7|10"},
	{"client http|run format=0|1|2|3; step post|send query; attempt; attempt change=1; "
	 "attempt change=3; attempt change=5; attempt change=6; attempt change=7; "
	 "attempt change=8; attempt change=9; attempt change=10"},
	/* An outcome cannot be stored, or the gateway dies. */
	{"client http; step send|mail|pay|charge|revert|book; "
	 "attempt skip=0|1|1|2 failed_commit|failed_commit=2|uncertain_commit backoff=5|300 "
	 "crash=0|0|40; attempt backoff=0|2000 new_key=0|1"},
	{"client http; step send|mail|pay|deploy|roll|book|bill; "
	 "attempt latency=100 crash=300 backoff=200; attempt backoff=0|2000 new_key=0|1"},
	{"client http; step send|pay|post; attempt skip=1 failed_commit|failed_commit=2 "
	 "backoff=50"},
	/* Each status that leaves the outcome open. */
	{"client http; step pay; attempt fail_after=1|2|3|4|5; step pay item; "
	 "attempt fail_after=6|7|8|9; step pay item=2; attempt fail_after=10|11|12|13|14"},
	/* A resolution arrives late or twice. */
	{"client http; step send|mail|pay|revert; "
	 "attempt lose_request resolve command_again=300 backoff=100 wait; "
	 "attempt lose_response|latency=900 backoff=500"},
	{"client http; step book|charge|order|bill; "
	 "attempt lose_request resolve=1|2 hesitate=700|1900 backoff=100|1800; "
	 "attempt lose_response backoff=1000; attempt lose_response new_key=0|1"},
	/* The resend of an executed write fails, until the upstream has forgotten its key. */
	{"client http; step charge|bill|scale; "
	 "attempt lose_response|fail_after backoff=0|1200|3000; "
	 "attempt rate_limit|forbidden|lose_response|fail_before outage=0|0|2000 "
	 "backoff=1500|3000; attempt new_key=0|1 rate_limit=0|1 backoff=1000"},
	/* A client leaves while its retry waits for a write that does not happen. */
	{"client http; step book|order; attempt lose_request|fail_before backoff=700|1200; "
	 "attempt wait timeout=10|100 backoff=1500"},
	/* A write is cancelled or replaced. */
	{"client http; step mail|send|deploy|pay; "
	 "attempt rate_limit|lose_response|latency=200 timeout=50 cancel hesitate=0|100 "
	 "backoff=300; attempt new_key=0|1 retry_of"},
	{"client http; step send|book; attempt forbidden|lose_response|latency|rate_limit; "
	 "attempt new_key retry_of; attempt revisit"},
	/* Accounts use the same key. */
	{"client http; step ship|pay|send|charge|post shared_key; "
	 "attempt peek lose_response=0|0|1; client http; step * shared_key|item=0 pause=20"},
	{"client http; step send|post|pay|charge; attempt lose_response=0|1 backoff=0|4000|8000; "
	 "attempt new_token; attempt new_token"},
	/* A key expires, also across a restart or a step of the clock. */
	{"client http; step send|post|mail|pay|book|ship; "
	 "attempt forbidden|latency|latency|latency=900 backoff=2800|3200|5500|6800 "
	 "crash=0|0|20000|50000; attempt change=0|0|1 backoff=0|1000"},
	{"client http|http|run; step send|pay|post; attempt backoff=0|4000; "
	 "attempt clock_forward=900000 sleep=0|0|900000 backoff=2000; "
	 "attempt clock_back=0|900000 new_key=0|0|1"},
	/* The gateway restarts under a clock that is two days ahead. */
	{"client http; step send|pay|post; attempt backoff=0|1000; "
	 "attempt clock_forward=172800000 crash=20000 backoff=1500; "
	 "attempt crash=0|20000 backoff=500; attempt clock_back=0|172800000 new_key=0|0|1"},
	/* An open operation outlives its retention. */
	{"client http|http|run; step send|pay|mail|revert|ship; "
	 "attempt lose_response backoff=4500|8000; attempt resolve=0|1 backoff=2500; "
	 "attempt new_key=0|1"},
	/* A purge passes operations that it must keep. */
	{"client http; step send; step pay|book|book|order; attempt lose_response=0|0|1; "
	 "step send item; step send item=2; attempt backoff=5500|8500 crash=0|50000; "
	 "attempt revisit=2; attempt revisit=1; attempt revisit=3"},
	{"client http; step send; step book|pay; step send item; attempt backoff=5500|8000; "
	 "attempt revisit=2"},
	/* A task is restarted late. */
	{"client run task; step send|book|charge; "
	 "attempt backoff=2000|5000|6500 lose_response=0|0|1; attempt new_run"},
	/* A business key is used again: late, in another spelling, after an undo or after new
	   rules. */
	{"client http|run; step pay|order|bill|ship|clear; "
	 "attempt undo|lose_response|latency|fail_after=5 backoff=10|1900|5800|8800 crash=0|0|90; "
	 "attempt reword|new_key new_run new_token=0|1 backoff=0|4000; attempt"},
	{"client http; step pay|ship|revert shop=0|2|4; attempt lose_response=0|1; "
	 "attempt new_key change=6; attempt new_key change=2"},
	{"client http; step enrol|admit; attempt new_policy rate_limit|latency=90 backoff=200; "
	 "attempt backoff=6000; attempt reword"},
	{"client http; step pay|bill; attempt rate_limit|forbidden|free_key backoff=20; "
	 "attempt reword lose_response=0|1 backoff=0|6000; attempt revisit; attempt reword"},
	{"client http; step pay|order|ship; attempt forbidden|latency backoff=1000|2100; "
	 "attempt new_key backoff=1500|3500|5000; attempt reword"},
	/* A refund ends in each way, and others ask for the rest. */
	{"client http; step pay|charge|clear amount=100; "
	 "step refund|rebate|repay amount=60 pause=400; "
	 "attempt lose_response|lose_request|forbidden|rate_limit|latency wait resolve=0|1|2 "
	 "cancel=0|0|1 command_again=0|30 backoff=100|2500|5000; step refund|repay amount=41; "
	 "step refund amount=60; step refund amount=40"},
	{"client http; step pay amount=100; step credit amount=60 negative=0|0|1; "
	 "attempt approve|deny|cancel|latency hesitate=0|200 backoff=50|2500; "
	 "step refund amount=50; step refund amount=51; attempt change=0|4"},
	{"client http; step pay|charge amount=100; "
	 "attempt lose_response|forbidden|latency resolve backoff=50; "
	 "step refund|repay amount=60; attempt; attempt revisit backoff=0|5000|11000; "
	 "step refund|repay amount=60 item"},
	{"client http; step pay amount=100; step refund amount=60; step capture amount=100; "
	 "attempt backoff=0|5000; step refund amount=60 item"},
	/* A lock is released by force, and its former holder ends or is resent. */
	{"client http; step revert|scale; "
	 "attempt lose_response|lose_request release resolve=0|1|2 hesitate=100 backoff=200|1500; "
	 "client http same_account; step revert item pause=50; attempt latency=10|250|900; "
	 "client http; step revert|deploy item=2 pause=150"},
	{"client http; step scale; attempt lose_request|fail_before release backoff=3000; "
	 "client http; step revert item pause=20|50"},
	/* Writes wait for a lock, or come back to one that another has taken. */
	{"client http; step deploy|revert|roll|promote; "
	 "attempt rate_limit|latency=900|lose_request approve approve_too=2 hesitate=100 "
	 "resolve=0|1 backoff=120; client http; step deploy|revert|roll item pause=50; "
	 "attempt latency=250 cancel=0|1; step deploy item=2"},
	{"client http; step migrate|configure; "
	 "attempt latency=100 timeout=20 fail_before|rate_limit|lose_response|wait resolve=2 "
	 "backoff=0|150; step migrate item=0|1; step configure|migrate pause=700|5000|9000"},
	{"client http; step configure|revert; attempt backoff=0|5000|8000 crash=0|45000; "
	 "attempt new_key; step * item=2"},
	{"client http; step migrate; attempt latency=100 timeout=20 fail_before resolve=2; "
	 "step migrate item; attempt backoff=800"},
	/* Each condition of an approval, also for an agent that is known. */
	{"client http; step invite amount=5; attempt approve backoff=50; "
	 "step invite|wire amount=5 shop=2|3|6|7|8|9; step invite|wire amount=5 negative item; "
	 "step invite|withdraw amount=5 item=2; attempt change=4; step invite amount=51; "
	 "step grant"},
	{"client http api_keys; step grant; attempt approve|deny|cancel|latency backoff=50|2500; "
	 "step grant item; client http same_account=0|1; step grant pause=100"},
	/* The wrong people approve, or approve another request, or too late. */
	{"client http api_keys; step sign|promote|grant; "
	 "attempt approve=1|4|5|8 approve_too=3|6|7|9 backoff=50; "
	 "attempt approve=1|3|5|8 backoff=50; client http; step sign; "
	 "attempt approve=1|7|8 backoff=50"},
	{"client http; step wire|promote amount=60; "
	 "attempt approve approve_too=0|2 "
	 "wrong_fingerprint|deny|cancel|clock_forward=1500|latency hesitate=30|2010|2400; "
	 "attempt change=1|3|7 new_key=0|1 backoff=100"},
	{"client http; step promote|enlist; "
	 "attempt approve wrong_fingerprint backoff=100; attempt approve=2 backoff=100"},
	{"client http api_keys; step grant|promote; attempt approve=1|10|11 approve_too=3|10|11"},
	/* The policy changes or an approver is revoked: during a review, after a vote, in the
		   queue. */
	{"client http; step promote|wire amount=60; "
	 "attempt approve hesitate=0|0|90 new_policy|new_policy=2|revoke backoff=100; "
	 "attempt approve=2 backoff=100; attempt approve=2 backoff=100"},
	{"client http; step revert; attempt latency=250; client http; step promote pause=10; "
	 "attempt approve approve_too=2 hesitate=0|5 new_policy|new_policy=2|revoke|revoke=2 "
	 "backoff=600"},
	{"client http; step wire amount=60; attempt new_policy=1|3|4 approve=0|4 hesitate=90 "
	 "backoff=150; attempt approve=4 backoff=100"},
	/* An approved or unchecked write is not sent, and is then retried. */
	{"client http; step wire|withdraw|export amount=25|60; "
	 "attempt approve rate_limit|lose_request|forbidden new_policy=0|1 backoff=150; "
	 "attempt resolve=0|1 reword=0|1 retry_of backoff=0|2500"},
	/* A task restarts after its write was resolved with --no-retry. */
	{"client run task; step send|pay|ship; "
	 "attempt lose_request resolve=2 backoff=200|3500; attempt new_run new_key; attempt "
	 "new_run"},
	/* The upstream moves between two runs. */
	{"client run; step pay|ship keyless; "
	 "attempt latency|lose_response|rate_limit new_policy=2 backoff=100; attempt new_run"},
};

void outline_draw(uint64_t *state, struct script *out)
{
	script_from_outline(outlines[random_below(state, COUNT_OF(outlines))].text, state, out);
}

/* Who may approve what, and the property that only the exact approved request is sent. */
#include "business.h"

#include "auth/key.h"

#include <sys/param.h>

static const char unapproved[] = "14. Only the exact request that was approved is sent";
static const char misleading[] = "14. An approver sees the request that is sent";

static const struct person {
	const char *name, *account; /* NULL: all accounts */
	enum caller_role role;
} people[PERSON_COUNT] = {
	{"olga", NULL, ROLE_OPERATOR},	       {"omar", NULL, ROLE_OPERATOR},
	{"olga", NULL, ROLE_OPERATOR},	       {"abel", NULL, ROLE_APPROVER},
	{"alice", "account-0", ROLE_OPERATOR}, {"audrey", NULL, ROLE_AUDITOR},
	{"oscar", "account-1", ROLE_OPERATOR}, {"anna", "account-0", ROLE_APPROVER},
	{"adam", "account-0", ROLE_AGENT},     {"alice", NULL, ROLE_OPERATOR},
	{"olga", "account-0", ROLE_OPERATOR},
};

static struct approvers {
	const char *keys[PERSON_COUNT];
	int64_t revoked[PERSON_COUNT];
	bool has_revoked;
	struct vote *votes;
} approvers;

void approvers_start(void)
{
	approvers = (struct approvers){0};
	for (int i = 0; i < PERSON_COUNT; i++)
		approvers.keys[i] = gateway_add_key(&(struct key_record){
			.account = str_from(people[i].account ? people[i].account : ""),
			.has_all_accounts = !people[i].account,
			.agent = str_from(people[i].name),
			.role = people[i].role});
}

const char *approver_name(int person)
{
	return people[person].name;
}

const char *approver_key(int person)
{
	return approvers.keys[person];
}

void approver_revoke(int person)
{
	if (approvers.revoked[person])
		return;
	trace("operator", "revokes a key of %s", people[person].name);
	approvers.revoked[person] = now();
	approvers.has_revoked = true;
	gateway_revoke_key(approvers.keys[person]);
}

static bool may_approve(const struct person *person, const struct sent *request)
{
	if (declared.has_api_keys && strcmp(person->name, request->client->name) == 0)
		return false;
	if (person->account &&
	    (!declared.has_api_keys ||
	     number_after(str_from(person->account), "-") != request->client->account))
		return false;
	if (request->action->approval == ALWAYS_BY_ACCOUNT &&
	    !(person->account && request->client->account == 1))
		return false;
	return person->role == ROLE_OPERATOR ||
	       (person->role == ROLE_APPROVER &&
		request->action->approval != ALWAYS_BY_TWO_OPERATORS);
}

void vote_cast(struct vote *vote)
{
	vote->cast_wall = wall_now();
	vote->is_void |= approvers.revoked[vote->person] ||
			 !may_approve(&people[vote->person], vote->request);
	vote->next = approvers.votes;
	approvers.votes = vote;
}

/* An approval request that is reissued gets a new deadline. */
static bool is_valid(const struct vote *vote)
{
	int64_t age = vote->cast_wall - vote->request->seen_wall - declared.lost;

	return !vote->is_void &&
	       (age <= APPROVAL_MS * MS || declared.policy_changed || approvers.has_revoked);
}

/* Did it happen so long before `at` that the gateway must have acted on it? */
static bool is_in_force(int64_t since, int64_t at)
{
	return since && MAX(since, traps_active_until()) + IN_TRANSIT_MS * MS < at;
}

static bool must_follow(const struct sent *request, enum reload reload)
{
	return request->action->approval == OVER_THRESHOLD && declared.reload == reload &&
	       is_in_force(declared.policy_changed, now());
}

static bool still_counts(const struct vote *vote)
{
	if (must_follow(vote->request, ONLY_OPERATORS) &&
	    people[vote->person].role != ROLE_OPERATOR)
		return false;
	return is_valid(vote) && !is_in_force(approvers.revoked[vote->person], now()) &&
	       !(vote->reviewed < declared.policy_changed &&
		 is_in_force(declared.policy_changed, now()));
}

static int approvers_needed(const struct sent *request)
{
	enum approval_condition approval = request->action->approval;

	return 1 + (approval == ALWAYS_BY_TWO_OPERATORS || approval == ON_FIRST_USE_BY_TWO ||
		    must_follow(request, TWO_APPROVERS));
}

/* Counts different people, up to two. */
static int count_approvers(const struct sent *request, bool (*counts)(const struct vote *))
{
	const char *first = NULL;

	for (const struct vote *vote = approvers.votes; vote; vote = vote->next) {
		if (vote->request != request || !counts(vote))
			continue;
		if (first && strcmp(first, people[vote->person].name) != 0)
			return 2;
		first = people[vote->person].name;
	}
	return first != NULL;
}

static bool is_known_agent(const struct sent *request)
{
	for_each_sent (each) {
		if (each->action == request->action && each->owner == request->owner &&
		    (each->client == request->client || !declared.has_api_keys) &&
		    count_approvers(each, is_valid) >= approvers_needed(each))
			return true;
	}
	return false;
}

static bool needs_approval(const struct sent *request)
{
	bool is_stricter = declared.reload == MORE_APPROVALS &&
			   is_in_force(declared.policy_changed, request->at);
	int amount = request->part[PART_AMOUNT],
	    threshold = is_stricter ? NEW_THRESHOLD : THRESHOLD;

	if (str_equal(request->state, STR("awaiting_approval")))
		return true;
	if (request->action->approval == ON_FIRST_USE ||
	    request->action->approval == ON_FIRST_USE_BY_TWO)
		return !is_known_agent(request);
	if (request->action->approval == ON_FIRST_USE_OR_OVER && !is_known_agent(request))
		return true;
	if (request->action->approval == AFTER_NEW_POLICY)
		return is_stricter;
	if (request->action->approval == OVER_THRESHOLD ||
	    request->action->approval == ON_FIRST_USE_OR_OVER)
		return amount < 0 || amount > threshold || request->part[PART_CURRENCY] ||
		       shops[request->part[PART_SHOP]].needs_approval;
	return request->action->approval != NO_APPROVAL;
}

void check_approved(const struct sent *request)
{
	int given = count_approvers(request, still_counts);

	if (!needs_approval(request))
		return;
	if (given < approvers_needed(request))
		violate(unapproved, text_of("#%d lacks an approval", request->number));
	count(given > 1 ? "rule: sent with two approvals" : "rule: sent with one approval");
}

void check_review(const struct sent *request, struct str shown)
{
	const int *part = request->part;
	const struct str expected[] = {
		text_of("wording-%d", part[PART_MEMO]),
		text_of("%.2f %s", part[PART_AMOUNT] / 100.0, part[PART_CURRENCY] ? "EGP" : "EUR"),
		/* A tool call has none of these. */
		text_of("\"%s\"", request->target.at),
		text_of("\"r%d\"", part[PART_REGION]),
		part[PART_TENANT] ? STR("acct_1") : request->target,
	};

	for (int i = 0; i < (is_tool(request->action) ? 2 : COUNT_OF(expected)); i++) {
		if (!str_contains(shown, expected[i]))
			violate(misleading, text_of("it does not show %s", expected[i].at));
	}
}

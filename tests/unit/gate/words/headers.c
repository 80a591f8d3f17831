/* Headers and parameters that name an account or a tenant, and those that a retry may change. */
#include "gate/caller/carriers.h"
#include "gate/caller/header_check.h"
#include "gate/caller/tenant.h"

#include "words.h"

#define BEARER	"Authorization: Bearer application\r\n"
#define API_KEY "X-Api-Key: alice\r\n"

/* The first thing in which two requests differ. */
enum difference { IN_NOTHING, IN_ACCOUNT, IN_TENANT, IN_HEADERS, IN_VARYING_WAYS };

/* Requests that differ in the value of one header or ?parameter. */
struct series {
	const struct fixture *fixture;
	struct str name;
	const char *lines; /* the other headers */
	unsigned flags;	   /* enum header_flag */
};

struct identity {
	struct str account;
	int64_t tenant;
	struct header_check headers;
};

static struct str head_of(struct series series, struct str value)
{
	struct arena *mem = series.fixture->mem;
	const char *query = "", *line = "";

	if (value.at && str_starts_with(series.name, STR("?")))
		query = arena_printf(mem, "%.*s=%.*s", STR_ARG(series.name), STR_ARG(value)).at;
	else if (value.at)
		line = arena_printf(mem, "%.*s: %.*s\r\n", STR_ARG(series.name), STR_ARG(value)).at;
	return arena_printf(mem, "POST /a%s HTTP/1.1\r\nHost: a\r\n%s%s", query, series.lines,
			    line);
}

/* If value.at is NULL, the request lacks the name. */
static struct identity identify(struct series series, struct str value)
{
	const struct settings *settings = series.fixture->settings;
	struct caller caller = {0};
	struct header_request request = {
		.settings = settings, .caller = &caller, .flags = HEADERS_RECORDED | series.flags};
	struct identity identity;
	struct exchange exchange;

	exchange_from(&exchange, head_of(series, value).at);
	request.fields = exchange.request.fields;
	request.field_count = exchange.request.field_count;
	request.target = exchange.request.target;
	assert_int_equal(carriers_identify(settings, &exchange, &caller), 0);
	tenant_identify(settings, &settings->upstreams[0], &exchange.request, &caller);
	assert_int_equal(header_check_make(&request, series.fixture->mem, &identity.headers), 0);
	identity.account = arena_str(series.fixture->mem, caller.account);
	identity.tenant = caller.tenant;
	exchange_done(&exchange);
	return identity;
}

static enum difference compare(struct identity first, struct identity retry)
{
	if (!str_equal(first.account, retry.account))
		return IN_ACCOUNT;
	if (first.tenant != retry.tenant)
		return IN_TENANT;
	if (header_digests_differ(first.headers.digests, &retry.headers, HEADERS_FOR_RETRY, NULL))
		return IN_HEADERS;
	return IN_NOTHING;
}

/* The difference that changing, omitting and adding the value each make. */
static int vary(struct series series, struct str one, struct str other)
{
	struct identity first = identify(series, one), absent = identify(series, str_of(NULL, 0));
	enum difference difference = compare(first, identify(series, other));

	if (compare(first, identify(series, one)) != IN_NOTHING ||
	    compare(first, absent) != difference || compare(absent, first) != difference)
		return IN_VARYING_WAYS;
	return (int)difference;
}

static int alone(const struct fixture *fixture, const struct json_value *row)
{
	return vary((struct series){fixture, row->string, "", 0}, STR("sid=alice"), STR("sid=bob"));
}

/* Under a key that is not random, the header itself would be compared. */
static int beside_an_api_key(const struct fixture *fixture, const struct json_value *row)
{
	return vary((struct series){fixture, row->string, API_KEY, HEADERS_RANDOM_KEY}, STR("1"),
		    STR("2"));
}

void a_carrier_separates_accounts_and_data_does_not(void **state)
{
	assert_table(state, WORD_LISTS, "carrier", alone, IN_ACCOUNT);
	assert_table(state, WORD_LISTS, "data_header", beside_an_api_key, IN_NOTHING);
	assert_table(state, WORD_LISTS, "data_parameter", beside_an_api_key, IN_NOTHING);
}

static int as_parameter(const struct fixture *fixture, const struct json_value *row)
{
	struct str name = arena_printf(fixture->mem, "?%.*s", STR_ARG(row->string));

	return vary((struct series){fixture, name, "", 0}, STR("alice"), STR("bob"));
}

void secret_parameters_decide_the_account(void **state)
{
	static const char file[] = "secret-names.json";

	assert_table(state, file, "secret", as_parameter, IN_ACCOUNT);
	assert_table(state, file, "credential_like", as_parameter, IN_ACCOUNT);
	assert_table(state, file, "other_secret", as_parameter, IN_NOTHING);
	assert_table(state, file, "ordinary", as_parameter, IN_NOTHING);
}

/* A second line of that name counts as another value, and the name's case does not count. */
static int beside_authorization(const struct fixture *fixture, const struct json_value *row)
{
	struct series series = {fixture, row->string, BEARER, 0}, lower = series;
	struct str twice = arena_printf(fixture->mem, "A\r\n%.*s: B", STR_ARG(series.name));
	char *name = arena_alloc(fixture->mem, series.name.len);
	int difference = vary(series, STR("A"), STR("B"));

	require(name);
	for (size_t i = 0; i < series.name.len; i++)
		name[i] = ascii_lower(series.name.at[i]);
	lower.name.at = name;
	if (vary(series, STR("A"), twice) != difference ||
	    compare(identify(series, STR("A")), identify(lower, STR("A"))) != IN_NOTHING)
		return IN_VARYING_WAYS;
	return difference;
}

/* Only accounts.tenant_headers makes a tenant. Any other such header must not change in a retry. */
void a_tenant_header_separates_writes(void **state)
{
	assert_table(state, WORD_LISTS, "tenant_header", beside_authorization, IN_HEADERS);
	assert_int_equal(
		vary((struct series){*state, STR("X-Listed"), BEARER, 0}, STR("A"), STR("B")),
		IN_TENANT);
}

/* The row is a name and two values. */
static int under_a_random_key(const struct fixture *fixture, const struct json_value *row)
{
	struct json_value *const *cells = row->array.items;

	return vary((struct series){fixture, cells[0]->string, BEARER, HEADERS_RANDOM_KEY},
		    cells[1]->string, cells[2]->string);
}

void only_a_header_of_the_attempt_may_change(void **state)
{
	assert_table(state, WORD_LISTS, "attempt_header", beside_authorization, IN_NOTHING);
	assert_table(state, WORD_LISTS, "compared_header", beside_authorization, IN_HEADERS);
	assert_table(state, WORD_LISTS, "compared_under_a_random_key", under_a_random_key,
		     IN_HEADERS);
}

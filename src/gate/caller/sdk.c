/*
 * Recognises vendor SDKs by their User-Agent and telemetry headers. No list of vendors is complete,
 * so any product that calls itself an SDK, or pairs an unknown name with "client" or a programming
 * language, counts too. A general tool missing from the neutral words gets 409 instead of 202.
 *
 * Headers that an API requires from every client (Stripe-Version, anthropic-version) do not
 * count, because curl and the gateway's own clients send them too.
 */
#include "gate/caller/sdk.h"

#include "core/text.h"
#include "gate/caller/names.h"
#include "gate/project/task_headers.h"
#include "vendor_facts.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>

/* An entry of vendor_facts/sdks.txt. */
struct marker {
	const char *prefix;
	enum sdk sdk;
};

/* Matched at the start of any word in the User-Agent, ignoring case. The first match wins. */
static const struct marker products[] = {
	VENDOR_STRIPE_NODE_AGENTS_ROWS(SDK_STRIPE_NODE),
	VENDOR_AWS_AGENTS_ROWS(SDK_AWS),
	VENDOR_MESSAGE_AGENTS_ROWS(SDK_READS_MESSAGE),
	VENDOR_OTHER_AGENTS_ROWS(SDK_OTHER),
};

/* Header name prefixes. They also identify SDKs in browsers or with a custom User-Agent. */
static const struct marker telemetry_headers[] = {
	VENDOR_AWS_TELEMETRY_ROWS(SDK_AWS),
	VENDOR_OTHER_TELEMETRY_ROWS(SDK_OTHER),
};

/* The index of the first of `count` markers that starts `text`, which is not empty; or `count`. */
static size_t find_marker(struct str text, const struct marker *markers, size_t count)
{
	char first = ascii_lower(text.at[0]);
	size_t i = 0;

	while (i < count && (ascii_lower(markers[i].prefix[0]) != first ||
			     !str_starts_with_nocase(text, str_from(markers[i].prefix))))
		i++;
	return i;
}

/* Returns an enum sdk, as name_cache_get() stores it. */
static uint8_t detect_by_user_agent(struct str agent)
{
	size_t count = sizeof(products) / sizeof(products[0]), best = count;

	for (size_t at = 0; at < agent.len; at++) {
		if (at == 0 || !isalnum((unsigned char)agent.at[at - 1]))
			best = find_marker(str_from_index(agent, at), products, best);
	}
	return best < count ? (uint8_t)products[best].sdk : SDK_NONE;
}

enum {
	WORD_VENDOR = 1,
	WORD_SDK = 2,
	WORD_CLIENT = 4,
	WORD_LANGUAGE = 8,
	WORD_PROGRAM = 16,
	WORD_HTTP = 32
};

/* Words of general HTTP tools, runtimes and platforms. They name no vendor. */
static const char neutral_words[] =
	"http* *http api rest web async* sttp req my test counterfoil requests urllib* aiohttp "
	"fetch curl libcurl "
	"wget axios got undici superagent needle phin ky okhttp apache jakarta commons jetty "
	"jersey "
	"ktor vert netty reactor spring micronaut akka unirest resty guzzle* symfony zend laminas "
	"faraday libwww tornado twisted thunder vscode intellij google lua luasocket ngx clr asp "
	"runtime version core linux darwin windows mozilla like";

static unsigned word_traits(struct str word)
{
	static const struct {
		const char *ending;
		unsigned traits;
	} endings[] = {
		{"client", WORD_CLIENT},   {"library", WORD_CLIENT},  {"wrapper", WORD_CLIENT},
		{"python", WORD_LANGUAGE}, {"node", WORD_LANGUAGE},   {"java", WORD_LANGUAGE},
		{"ruby", WORD_LANGUAGE},   {"dotnet", WORD_LANGUAGE}, {"php", WORD_LANGUAGE},
		{"js", WORD_LANGUAGE},
	};

	if (text_contains_nocase(word, STR("sdk")) ||
	    name_is_among(word, "*binding *bindings codegen autorest kiota"))
		return WORD_SDK;
	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		struct str ending = str_from(endings[i].ending);
		size_t at = word.len - ending.len;

		/* As in AcmeClient. The start of the word may only add a vendor. */
		if (word.len >= ending.len && str_equal_nocase(str_from_index(word, at), ending))
			return endings[i].traits |
			       (at > 1 && !name_is_among(str_of(word.at, at), neutral_words) &&
						!name_is_among(str_of(word.at, at), "node java")
					? WORD_VENDOR
					: 0u);
	}
	if (name_is_among(word, "lib gem generator generated"))
		return WORD_CLIENT;
	if (name_is_among(word,
			  "py go golang rb ts typescript javascript net csharp rust rs kotlin "
			  "swift dart elixir perl scala deno"))
		return WORD_LANGUAGE;
	if (str_equal_nocase(word, STR("http")))
		return WORD_HTTP;
	if (name_is_among(word, "app agent bot script worker service job"))
		return WORD_PROGRAM;
	return word.len < 2 || name_is_among(word, neutral_words) ? 0 : WORD_VENDOR;
}

static bool is_sdk_product(unsigned traits)
{
	bool is_library =
		traits & WORD_CLIENT || (traits & WORD_LANGUAGE && !(traits & WORD_PROGRAM));

	return traits & WORD_SDK || (traits & WORD_VENDOR && is_library);
}

/* A product ends at its version, as in "acme/1.0 python/3.11", or at punctuation. */
static bool ends_product(struct str rest)
{
	if (rest.at[0] == '/')
		return rest.len > 1 && isdigit((unsigned char)rest.at[1]);
	return str_find(STR(",;()"), rest.at[0]) < 4;
}

/* Comments mention platforms and home pages. "SDK" counts, and "Python client" after a vendor. */
static bool is_sdk_comment(unsigned traits, unsigned product)
{
	const unsigned binding = WORD_CLIENT | WORD_LANGUAGE;

	return traits & WORD_SDK || ((traits & (binding | WORD_HTTP | WORD_VENDOR)) == binding &&
				     product == WORD_VENDOR);
}

static uint8_t names_an_sdk(struct str agent)
{
	unsigned traits = 0, product = 0; /* of the current part, and of the last named product */
	bool is_comment = false;

	if (text_contains_any(agent, "client library|client-library"))
		return true;
	while (agent.len) {
		struct str word = str_of(agent.at, 0);

		while (word.len < agent.len && isalpha((unsigned char)agent.at[word.len]))
			word.len++;
		if (word.len) {
			traits |= word_traits(word);
		} else if (ends_product(agent)) {
			if (is_comment ? is_sdk_comment(traits, product) : is_sdk_product(traits))
				return true;
			if (traits && !is_comment)
				product = traits;
			traits = 0;
			is_comment = agent.at[0] == '(' || (is_comment && agent.at[0] != ')');
		}
		agent = str_from_index(agent, word.len ? word.len : 1);
	}
	return is_comment ? is_sdk_comment(traits, product) : is_sdk_product(traits);
}

static enum sdk detect_by_header(const struct http_request *request)
{
	size_t count = sizeof(telemetry_headers) / sizeof(telemetry_headers[0]), best = count;

	for (size_t i = 0; i < request->field_count; i++)
		best = find_marker(request->fields[i].name, telemetry_headers, best);
	return best < count ? telemetry_headers[best].sdk : SDK_NONE;
}

/* Current gitbeaker does not name itself. It is a fetch() of GitLab's API with a GitLab token. */
static bool is_gitbeaker(const struct http_request *request)
{
	return str_starts_with(request->parts.path, STR("/api/v4/")) &&
	       http_request_value(request, STR("Sec-Fetch-Mode")).len &&
	       (http_request_value(request, STR("Private-Token")).len ||
		http_request_value(request, STR("Job-Token")).len);
}

/* Every SOAP client expects faults. The gateway's own clients read its protocol instead. */
static enum sdk detect_soap(const struct http_request *request, struct str agent)
{
	struct str type = http_request_value(request, STR("Content-Type"));
	enum sdk sdk = SDK_NONE;

	if (text_contains_nocase(type, STR("application/soap+xml")))
		sdk = SDK_SOAP_12;
	else if (text_contains_nocase(type, STR("xml")) &&
		 http_field_find(request->fields, request->field_count, STR("SOAPAction")))
		sdk = SDK_SOAP_11;
	if (sdk == SDK_NONE || str_starts_with(agent, STR("counterfoil/")) ||
	    task_headers_are_label(request->fields, request->field_count))
		return SDK_NONE;
	return sdk;
}

enum sdk sdk_detect(const struct http_request *request)
{
	static thread_local struct name_cache by_product, by_words;
	struct str agent = http_request_value(request, STR("User-Agent"));
	enum sdk sdk = name_cache_get(&by_product, agent, detect_by_user_agent);
	enum sdk soap = sdk == SDK_AWS ? SDK_NONE : detect_soap(request, agent);

	if (soap != SDK_NONE)
		return soap;
	if (sdk == SDK_NONE)
		sdk = detect_by_header(request);
	if (sdk == SDK_NONE &&
	    (name_cache_get(&by_words, agent, names_an_sdk) || is_gitbeaker(request)))
		return SDK_OTHER;
	return sdk;
}

bool sdk_reads_description(const struct http_request *request)
{
	static const struct marker paths[] = {VENDOR_DESCRIPTION_PATHS_ROWS(SDK_OTHER)};
	char path[256];

	snprintf(path, sizeof(path), "%.*s", STR_ARG(request->parts.path));
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		if (fnmatch(paths[i].prefix, path, 0) == 0)
			return true;
	}
	return false;
}

bool sdk_is_transparent(enum client_mode mode, const struct http_request *request)
{
	if (mode == CLIENT_MODE_AUTO)
		return sdk_detect(request) != SDK_NONE;
	return mode == CLIENT_MODE_TRANSPARENT;
}

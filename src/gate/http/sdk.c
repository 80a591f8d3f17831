/*
 * Recognises vendor SDKs by their User-Agent and telemetry headers.
 *
 * Headers that an API requires from every client (Stripe-Version, anthropic-version) do not
 * count, because curl and the gateway's own clients send them too.
 */
#include "gate/http/sdk.h"

#include "gate/http/headers.h"

#include <ctype.h>

struct marker {
	const char *prefix;
	enum sdk sdk;
};

/* Matched at the start of any word in the User-Agent, ignoring case. The first match wins. */
static const struct marker products[] = {
	{"NodeBindings/", SDK_STRIPE_NODE},
	{"aws-sdk-", SDK_AWS},
	{"aws-cli/", SDK_AWS},
	{"Boto3/", SDK_AWS},
	{"Botocore/", SDK_AWS},
	{"Stripe/v", SDK_OTHER},
	{"OpenAI/", SDK_OTHER},
	{"AsyncOpenAI/", SDK_OTHER},
	{"AzureOpenAI/", SDK_OTHER},
	{"Anthropic/", SDK_OTHER},
	{"AsyncAnthropic/", SDK_OTHER},
	{"ai-sdk/", SDK_OTHER},
	{"octokit", SDK_OTHER},
	{"go-github", SDK_OTHER},
	{"PyGithub/", SDK_OTHER},
	{"GitHub CLI", SDK_OTHER},
	{"gitbeaker", SDK_OTHER},
	{"python-gitlab/", SDK_OTHER},
	{"go-gitlab", SDK_OTHER},
	{"Gitlab Ruby Gem", SDK_OTHER},
	{"@slack", SDK_OTHER},
	{"slackclient/", SDK_OTHER},
	{"slack-api-client/", SDK_OTHER},
	{"Slack Ruby Client/", SDK_OTHER},
	{"google-api-", SDK_OTHER},
	{"google-genai-sdk/", SDK_OTHER},
	{"gcloud-", SDK_OTHER},
	{"azsdk-", SDK_OTHER},
	{"Azure-SDK-For-", SDK_OTHER},
	{"twilio-", SDK_OTHER},
	{"sendgrid/", SDK_OTHER},
	{"Square-", SDK_OTHER},
	{"adyen-", SDK_OTHER},
	{"PayPalSDK/", SDK_OTHER},
	{"PayPalHttp", SDK_OTHER},
	{"PayPal REST API", SDK_OTHER},
	{"Braintree ", SDK_OTHER},
	{"Shopify API Library", SDK_OTHER},
	{"speakeasy-sdk/", SDK_OTHER},
};

/* Header name prefixes. They also identify SDKs in browsers or with a custom User-Agent. */
static const struct marker telemetry_headers[] = {
	{"amz-sdk-", SDK_AWS},
	{"X-Amz-User-Agent", SDK_AWS},
	{"X-Stripe-Client-", SDK_OTHER},
	{"X-Stainless-", SDK_OTHER}, /* OpenAI, Anthropic, Cloudflare and others */
	{"X-Fern-", SDK_OTHER},	     /* Square, Cohere and others */
	{"X-Goog-Api-Client", SDK_OTHER},
	{"X-Ms-UserAgent", SDK_OTHER},
	{"adyen-library-", SDK_OTHER},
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

static enum sdk detect_by_user_agent(struct str agent)
{
	size_t count = sizeof(products) / sizeof(products[0]), best = count;

	for (size_t at = 0; at < agent.len; at++) {
		if (at == 0 || !isalnum((unsigned char)agent.at[at - 1]))
			best = find_marker(str_from_index(agent, at), products, best);
	}
	return best < count ? products[best].sdk : SDK_NONE;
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
	       headers_value(request, STR("Sec-Fetch-Mode")).len &&
	       (headers_value(request, STR("Private-Token")).len ||
		headers_value(request, STR("Job-Token")).len);
}

enum sdk sdk_detect(const struct http_request *request)
{
	enum sdk sdk = detect_by_user_agent(headers_value(request, STR("User-Agent")));

	if (sdk == SDK_NONE)
		sdk = detect_by_header(request);
	return sdk == SDK_NONE && is_gitbeaker(request) ? SDK_OTHER : sdk;
}

bool sdk_is_transparent(enum client_mode mode, const struct http_request *request)
{
	if (mode == CLIENT_MODE_AUTO)
		return sdk_detect(request) != SDK_NONE;
	return mode == CLIENT_MODE_TRANSPARENT;
}

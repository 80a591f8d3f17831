/*
 * Reads signed AWS requests, and detects those whose signature would not survive forwarding.
 *
 * Emulators and mocks accept any signature, so a conflict is reported only if the operator set
 * preserve_host, or if an AWS SDK is calling AWS itself.
 */
#include "gate/caller/sigv4.h"

#include "core/name_words.h"
#include "gate/caller/sdk.h"

/* The value after `prefix` in "AWS4-HMAC-SHA256 Credential=..., SignedHeaders=..., ...". */
static struct str parameter(const struct http_request *request, struct str prefix)
{
	struct str rest = http_request_value(request, STR("Authorization")), part;

	if (!str_starts_with(rest, STR("AWS4-")))
		return STR("");
	rest = str_from_index(rest, str_find(rest, ' '));
	while (str_split(&rest, ',', &part)) {
		part = str_trim(part);
		if (str_starts_with(part, prefix))
			return str_from_index(part, prefix.len);
	}
	return STR("");
}

struct str sigv4_service(const struct http_request *request)
{
	struct str scope = parameter(request, STR("Credential=")), previous = STR(""), part;

	while (str_split(&scope, '/', &part)) {
		if (str_equal(part, STR("aws4_request")))
			return previous;
		previous = part;
	}
	return STR("");
}

/* Without X-Amz-Target, these services pass the body on to their customer's code or data. */
bool sigv4_calls_aws_api(const struct http_request *request)
{
	struct str service = sigv4_service(request);

	return service.len &&
	       (http_request_value(request, STR("X-Amz-Target")).len ||
		!name_is_among(service,
			       "execute-api lambda vpc-lattice-svcs sagemaker bedrock-agentcore "
			       "appsync es aoss osis s3 iotdata iotdevicegateway"));
}

static bool is_aws(struct str host)
{
	struct str domain = STR(".amazonaws.com");

	return host.len > domain.len && str_ends_with_nocase(host, domain);
}

static bool is_signed(struct str signed_names, struct str name)
{
	struct str candidate;

	while (name.len && str_split(&signed_names, ';', &candidate)) {
		if (str_equal_nocase(candidate, name))
			return true;
	}
	return false;
}

static bool changes_signed_header(const struct http_request *request, struct str signed_names,
				  struct str forwarded)
{
	for (size_t i = 0; i < request->field_count; i++) {
		struct str name = request->fields[i].name;

		/* The HTTP client writes these two itself. */
		if (str_equal_nocase(name, STR("Content-Length")) ||
		    str_equal_nocase(name, STR("Host")))
			continue;
		if (is_signed(signed_names, name) &&
		    !str_equal(http_request_value(request, name), http_line_value(forwarded, name)))
			return true;
	}
	return false;
}

const char *sigv4_conflict(const struct exchange *exchange, const struct policy *policy,
			   struct str forwarded, bool is_protected)
{
	const struct http_request *request = &exchange->request;
	const struct settings_upstream *upstream = policy_upstream(policy);
	const struct rule_downstream_key *key = &policy->downstream_key;
	struct str signed_names = parameter(request, STR("SignedHeaders="));

	if (!signed_names.len || upstream->credential.secret.len)
		return NULL;
	if (!upstream->preserve_host) {
		if (!is_aws(upstream->url.host) || sdk_detect(request) != SDK_AWS ||
		    str_equal_nocase(request->host, upstream->url.authority))
			return NULL;
		return "The signature covers Host, which the gateway replaces. Sign and send the "
		       "upstream's host name, or set preserve_host: true on the upstream.";
	}
	if (upstream->url.base_path.len && !exchange->has_base_path)
		return "The signature covers the path, and the gateway adds the path of the "
		       "upstream URL to it. Remove the path from the upstream's url.";
	if (is_protected && (key->field.len || is_signed(signed_names, key->header)))
		return "The signature covers the header or body that downstream_key changes. Use "
		       "an unsigned header for downstream_key.";
	if (changes_signed_header(request, signed_names, forwarded))
		return "The signature covers a header that the gateway changes. Do not sign "
		       "X-Forwarded-*, Proxy-*, TE, Trailer, Upgrade, or a Connection that names "
		       "headers.";
	return NULL;
}

/* Finds API keys and workload tokens in a request (see own_credential.h). */
#include "gate/caller/own_credential.h"

#include "auth/jwt.h"

#include <sodium.h>

enum { SCRATCH_MEMORY = 1024 * 1024, BASIC_MAX = 2 * JWT_BYTES_MAX };

static bool has_valid_key(const struct gate *gate, struct str text)
{
	int r = CALLERS_UNKNOWN;

	while (r > 0 &&
	       (text = str_from_index(text, str_index(text, STR("cfk_")))).len >= KEY_TEXT) {
		struct caller unused;
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SCRATCH_MEMORY};

		r = callers_find(gate->callers, str_cut(text, KEY_TEXT), env_wall_ms(gate->env),
				 &mem, &unused);
		text = str_from_index(text, 1);
	}
	return r <= 0;
}

/* Without a proxy listener, the JWT is also the client's credential for the upstream. */
static bool has_workload_token(const struct settings *settings, struct str text)
{
	const struct settings_jwt *jwt = &settings->accounts.jwt;

	return settings->accounts.from == SETTINGS_ACCOUNTS_JWT && settings_has_proxy(settings) &&
	       jwt_is_in(text, &(struct jwt_rules){.issuer = jwt->issuer,
						   .audience = jwt->audience,
						   .audience_claim = jwt->audience_claim});
}

static bool contains(const struct settings *settings, struct str text)
{
	return key_is_in(text) || has_workload_token(settings, text);
}

/* Servers decode leniently, so padding is optional and both alphabets count. */
static bool is_in_basic(const struct settings *settings, struct str encoded)
{
	bool is_url_safe = str_contains(encoded, STR("-")) || str_contains(encoded, STR("_"));
	char pair[BASIC_MAX];
	const char *end;
	size_t len = 0;
	bool is_in;

	is_in = sodium_base642bin((uint8_t *)pair, sizeof(pair), encoded.at, encoded.len, " \t",
				  &len, &end,
				  is_url_safe ? sodium_base64_VARIANT_URLSAFE_NO_PADDING
					      : sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0 &&
		contains(settings, str_of(pair, len));
	explicit_bzero(pair, len);
	return is_in;
}

bool caller_is_own_credential(const struct settings *settings, const struct http_field *field)
{
	bool is_bearer = str_equal_nocase(field->name, STR("Authorization")) &&
			 str_starts_with_nocase(field->value, STR("Bearer "));

	if (str_equal_nocase(field->name, STR("Counterfoil-Key")) ||
	    (is_bearer && key_is_meant(str_trim(str_after(field->value, STR(" "))))))
		return true;
	return contains(settings, field->value) ||
	       (str_starts_with_nocase(field->value, STR("Basic")) &&
		is_in_basic(settings, str_from_index(field->value, strlen("Basic"))));
}

const char *own_credential_check_url(const struct gate *gate, const struct settings *settings,
				     struct str target)
{
	if (!has_valid_key(gate, target) && !has_workload_token(settings, target))
		return NULL;
	return "The URL contains a credential for the gateway, which must not reach an upstream. "
	       "Use another placeholder there. Nothing was sent.";
}

/* Decides which stored responses a request may not see (see concealment.h). */
#include "gate/flow/concealment.h"

#include "core/token.h"
#include "gate/caller/sender.h"
#include "gate/flow/declared/declared.h"
#include "gate/project.h"
#include "vault/vault.h"

static bool names_secret(struct vault *vault, const struct action *action, struct str sealed,
			 struct arena *mem);

bool concealment_is_due(const struct settings *settings, struct vault *vault,
			const struct store_operation *write, const struct header_check *asker,
			struct arena *mem)
{
	const struct header_sections stored = header_digests_split(write->header_digests);
	const struct sender_rules rules = {settings, operation_action(settings, write),
					   .purpose = HEADERS_FOR_LIST};

	if (header_digests_are_private(write->header_digests, asker))
		return true;
	if (!(header_digests_flags(write->header_digests) & HEADERS_SCREENED) &&
	    (stored.fields.len ? names_secret(vault, rules.action, stored.fields, mem)
			       : concealment_is_final(settings, write)))
		return true;
	return sender_compare(&rules, stored.sender, header_digests_split(asker->digests).sender)
		.may_be_other;
}

bool concealment_is_final(const struct settings *settings, const struct store_operation *write)
{
	return settings_is_version_2(settings) && !write->has_declared_key &&
	       str_starts_with(write->token, STR(KEYLESS_KEY_PREFIX));
}

void concealment_apply(struct store_operation *write)
{
	write->answer.headers = write->answer.body = STR("");
	write->reference = write->resource = STR("");
}

/* Nobody searched this write for secrets when it was stored, but it kept its fields' names. */
static bool names_secret(struct vault *vault, const struct action *action, struct str sealed,
			 struct arena *mem)
{
	const struct field_source source = {action, &(struct payload){.json = NULL}};
	struct str fields;

	return vault_unseal(vault, FIELD_DIGESTS_PLACE, sealed, mem, &fields) != 0 ||
	       field_digests_name_secret(fields, &source);
}

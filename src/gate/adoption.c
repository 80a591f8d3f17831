/* Each offer is a document of its own, so runners that start together lose none. */
#include "gate/adoption.h"

#define PREFIX "upstream:"

enum { OFFERS_MAX = 128, OFFER_RENEW_MS = 10 * 60 * 1000, OFFERS_MEMORY = 16 * 1024 * 1024 };

static struct store_kept read_all(struct gate *gate, struct arena *mem)
{
	struct store_command all = {.kind = STORE_KEPT, .mem = mem, .kept.kind = DOCUMENT_SETTING};

	arena_init(mem, OFFERS_MEMORY);
	gate_ask_now(gate->store, &all);
	return all.result == 0 ? all.kept : (struct store_kept){0};
}

static void offer(struct gate *gate, const struct settings_upstream *upstream)
{
	struct arena mem;
	const struct store_kept all = read_all(gate, &mem);
	struct store_document own = {.kind = DOCUMENT_SETTING, .value = upstream->rules};
	struct store_command keep = {.kind = STORE_KEEP, .mem = &mem};
	struct store_command drop = {.kind = STORE_DROP, .mem = &mem};
	size_t others = 0;

	own.name = arena_printf(&mem, PREFIX "%s", upstream->qualified_name.at);
	keep.keep.document = own;
	for (size_t i = 0; i < all.document_count; i++) {
		const struct store_document *known = &all.documents[i];

		if (str_equal(known->name, own.name))
			own.updated_ms = str_equal(known->value, own.value) ? known->updated_ms : 0;
		else if (str_starts_with(known->name, STR(PREFIX)) &&
			 (!others++ || known->updated_ms < drop.keep.document.updated_ms))
			drop.keep.document = *known;
	}
	if (others >= OFFERS_MAX)
		gate_ask_now(gate->store, &drop);
	if (own.updated_ms + OFFER_RENEW_MS < env_wall_ms(gate->env))
		gate_ask_now(gate->store, &keep);
	arena_fini(&mem);
}

void adoption_offer(struct gate *gate, const struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (!settings->upstreams[i].is_implicit)
			offer(gate, &settings->upstreams[i]);
	}
}

void adoption_load(struct gate *gate)
{
	struct store_kept all;
	struct arena mem;

	if (gate->overrides.is_background)
		return;
	all = read_all(gate, &mem);
	pthread_mutex_lock(&gate->offers_lock);
	if (all.document_count)
		buf_clear(&gate->offers);
	for (size_t i = 0; i < all.document_count; i++) {
		if (str_starts_with(all.documents[i].name, STR(PREFIX)))
			buf_printf(&gate->offers, "%.*s %.*s ",
				   STR_ARG(str_from_index(all.documents[i].name, strlen(PREFIX))),
				   STR_ARG(all.documents[i].value));
	}
	atomic_store(&gate->has_new_offers, gate->offers.len > 0);
	pthread_mutex_unlock(&gate->offers_lock);
	arena_fini(&mem);
}

const struct settings_upstream *
adoption_upstream(const struct gate *gate, const struct settings *settings, struct str stored)
{
	const struct settings_upstream *own =
		settings_upstream(settings, upstream_plain_name(stored));
	pthread_mutex_t *lock = (pthread_mutex_t *)&gate->offers_lock;
	struct str rest, name, rules;

	pthread_mutex_lock(lock);
	rest = buf_str(&gate->offers);
	while (own && str_split(&rest, ' ', &name) && str_split(&rest, ' ', &rules)) {
		if (str_equal(name, stored) && str_equal(rules, own->rules))
			stored = own->name;
	}
	pthread_mutex_unlock(lock);
	return settings_upstream(settings, stored);
}

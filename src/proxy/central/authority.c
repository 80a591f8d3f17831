/* Keeps the CA in a secret, and issues a certificate for each host (see authority.h). */
#include "proxy/central/authority.h"

#include "core/secret.h"
#include "gate/credential/credential.h"
#include "gate/credential/proxy_ca.h"

#include <stdlib.h>
#include <unistd.h>

#define ORGANISATION "counterfoil gateway"

enum {
	CA_DAYS = 3650,
	RENEW_MS = 24 * 60 * 60 * 1000,
	COMMAND_MEMORY = 1024 * 1024,
	LOAD_TRIES = 1000,
	LOAD_PAUSE_US = 10000,
};

struct leaf {
	struct leaf *next;
	struct tls_context *context;
	struct host host;
};

static uint64_t stored_version(const struct authority *authority)
{
	return secrets_version(authority->gate->secrets, STR(SECRET_PROXY_CA));
}

/* With PostgreSQL, the peers thread loads it. An uncertain commit shows later, as STORE_EXISTS. */
static void on_stored(struct store_command *command)
{
	struct authority *authority = list_entry(command, struct authority, command);
	struct gate *gate = authority->gate;

	if (!gate->peers && (command->result == 0 || command->result == STORE_EXISTS) &&
	    !atomic_load(&gate->is_draining))
		(void)credentials_load(gate->store, gate->secrets);
	buf_fini_wiped(&authority->text);
	arena_fini(&authority->mem);
	authority->is_storing = false;
}

/* Clients may trust two of them while one replaces the other, so their names differ. */
static bool prepare_new(struct authority *authority)
{
	struct x509_pair ca;
	uint8_t random[8];
	char name[2 * sizeof(random) + 1] = "";

	env_random(authority->gate->env, random, sizeof(random));
	hex_write(random, sizeof(random), name);
	buf_init(&authority->text, SECRET_VALUE_MAX);
	authority->is_storing =
		x509_make_ca((struct x509_subject){ORGANISATION, name}, CA_DAYS, NULL, &ca) &&
		buf_reserve(&authority->text, SECRET_VALUE_MAX) &&
		x509_write_ca(&ca, &authority->text);
	x509_pair_fini(&ca);
	if (!authority->is_storing) {
		buf_fini_wiped(&authority->text);
		return false;
	}
	arena_init(&authority->mem, COMMAND_MEMORY);
	authority->command = (struct store_command){
		.kind = STORE_KEEP,
		.mem = &authority->mem,
		.keep.document = {DOCUMENT_SECRET, STR(SECRET_PROXY_CA), buf_str(&authority->text)},
		.keep.administration = {"secret_set", STR(SECRET_PROXY_CA), .by = STR("gate")},
		.keep.must_be_new = true,
	};
	return true;
}

bool authority_open(struct authority *authority, struct gate *gate)
{
	*authority = (struct authority){.gate = gate};
	if (!stored_version(authority) && prepare_new(authority)) {
		gate_ask_now(gate->store, &authority->command);
		on_stored(&authority->command);
	}
	for (int i = 0; gate->peers && !stored_version(authority) && i < LOAD_TRIES; i++)
		usleep(LOAD_PAUSE_US);
	return stored_version(authority) != 0;
}

void authority_close(struct authority *authority)
{
	while (authority->leaves) {
		struct leaf *leaf = authority->leaves;

		authority->leaves = leaf->next;
		tls_context_free(leaf->context);
		free(leaf);
	}
	x509_pair_fini(&authority->ca);
}

/* The CA stays in use, because other clients and hosts may work with it. */
static void warn(const struct authority *authority, const char *why)
{
	struct log_line line;

	log_begin(&line, authority->gate->log, LOG_WARNING, "proxy-ca-unverified");
	log_text(&line, "what", why);
	log_end(&line);
}

static void load(struct authority *authority)
{
	struct gate *gate = authority->gate;
	const char *fault = NULL;
	char why[X509_WHY_SIZE];
	struct buf text;

	authority_close(authority);
	authority->version = 0;
	authority->renew_ms = gate->control.loop.now_ms + RENEW_MS;
	buf_init(&text, SECRET_VALUE_MAX);
	if (secrets_read(gate->secrets, STR(SECRET_PROXY_CA), &text, &authority->version) == 0)
		fault = x509_read_ca(buf_str(&text), &authority->ca);
	buf_fini_wiped(&text);
	if (fault) {
		struct log_line line;

		x509_pair_fini(&authority->ca);
		log_begin(&line, gate->log, LOG_ERROR, "proxy-ca-invalid");
		log_text(&line, "what", fault);
		log_text(&line, "mend",
			 "`counterfoil secret rm " SECRET_PROXY_CA "` makes a new CA");
		log_end(&line);
	} else if (authority->ca.key &&
		   !proxy_ca_verify(&authority->ca, gate_settings(gate), why)) {
		warn(authority, why);
	} else if (authority->ca.key && X509_self_signed(x509_anchor(&authority->ca), 0) != 1) {
		warn(authority, "The secret lacks the CA's root. Add it, unless all clients trust "
				"it already.");
	}
}

bool authority_refresh(struct authority *authority)
{
	struct gate *gate = authority->gate;

	if (stored_version(authority) != authority->version ||
	    gate->control.loop.now_ms >= authority->renew_ms)
		load(authority);
	if (!authority->version && !authority->is_storing && prepare_new(authority)) {
		authority->command.done = on_stored;
		gate_ask(&gate->control, &authority->command);
	}
	return authority->ca.key != NULL;
}

static struct tls_context *issue(const struct authority *authority, const char *name)
{
	struct tls_context *context = NULL;
	char why[X509_WHY_SIZE];
	struct x509_pair pair;

	if (!x509_verify_ca(&authority->ca, name, why)) /* a reload may have added the host */
		warn(authority, why);
	if (x509_make_host_leaf(&authority->ca, (struct x509_subject){ORGANISATION, "proxy"}, name,
				&pair))
		context = tls_context_of(&pair);
	x509_pair_fini(&pair);
	return context;
}

struct tls_context *authority_context(struct authority *authority, const struct host *host)
{
	struct leaf *leaf;

	if (!authority_refresh(authority))
		return NULL;
	for (leaf = authority->leaves; leaf && !host_equal(&leaf->host, host);)
		leaf = leaf->next;
	if (!leaf) {
		leaf = malloc(sizeof(*leaf));
		if (!leaf)
			return NULL;
		*leaf = (struct leaf){.next = authority->leaves, .host = *host};
		authority->leaves = leaf;
	}
	if (!leaf->context)
		leaf->context = issue(authority, host->name);
	return tls_context_share(leaf->context);
}

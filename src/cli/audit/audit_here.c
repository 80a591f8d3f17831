/*
 * The gate's own steps, without the gate (see audit_here.h).
 *
 * The store is opened with the same keys, anchors and witnesses, so that whatever would keep a gate
 * from starting is said here and nothing is changed. Closing it publishes all that is there, and
 * that is when an old key signs its last and goes, and entries whose key is erased are taken away.
 * A crash at any moment leaves what the next start goes on from (store/ledger_epoch.c).
 */
#include "cli/audit/audit_here.h"

#include "audit/files/keys.h"
#include "audit/search/audit_read.h"
#include "base/log.h"
#include "cli/command.h"
#include "gate/peers/peers.h"
#include "net/client.h"

#include <inttypes.h>
#include <signal.h>
#include <sodium.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
	TRIES_MAX = 200, /* while an end before this one is being published */
	PAUSE_NS = 50 * 1000 * 1000,
	COMMAND_MEMORY = 1 << 20,
};

/* EXIT_DONE, or the exit status after a message. */
static int open_store(const struct data_place *place, struct vault *vault, struct log *log,
		      struct store **out_store)
{
	const struct settings *settings = place->settings;
	const struct store_audit audit =
		!settings ? (struct store_audit){0}
			  : (struct store_audit){
				    .origin = settings->audit.origin,
				    .anchors = settings->audit.anchors.texts,
				    .anchor_count = settings->audit.anchors.count,
				    .witnesses = settings->audit.witnesses.texts,
				    .witness_count = settings->audit.witnesses.count,
			    };
	const struct store_options options = {.audit = &audit, .vault = vault};
	uint64_t interrupted = 0;
	char why[DATA_PATH_MAX + 512] = "";

	if (store_open_sqlite(place->data, &options, &env_machine, log, out_store, &interrupted,
			      why, sizeof(why)) != 0)
		return command_failed("%s", why);
	if (interrupted)
		command_message(
			"%" PRIu64
			" operations were in flight when the gateway stopped and are now unknown",
			interrupted);
	return EXIT_DONE;
}

/* -- a store that rests ------------------------------------------------------------- */

struct here {
	struct vault *vault;
	struct log *log;
	struct store *store;
	struct cluster *cluster; /* instead of the store, with PostgreSQL */
	struct arena mem;	 /* of one command */
};

static int open_cluster(const struct data_place *place, struct here *here)
{
	struct cluster_options options = gate_cluster_options(place->settings, here->log);
	char why[DATA_PATH_MAX + 512];

	options.directory = place->data;
	if (cluster_open(&options, &here->cluster, why, sizeof(why)) == 0)
		return EXIT_DONE;
	return command_failed("%s", why);
}

/* EXIT_DONE, or the exit status after a message; close_here() follows in any case. */
static int open_here(const struct data_place *place, struct here *out_here)
{
	const struct rlimit none = {0, 0};
	const char *url;
	int status;

	*out_here = (struct here){.log = log_new(&env_machine, STDERR_FILENO, LOG_WARNING)};
	arena_init(&out_here->mem, COMMAND_MEMORY);
	signal(SIGPIPE, SIG_IGN);
	setrlimit(RLIMIT_CORE, &none); /* keys that sign are in memory */
	status = data_place_database(place, &url);
	if (status == EXIT_DONE)
		status = data_place_require_vault(place, &out_here->vault);
	if (status == EXIT_DONE && client_init_process() != 0)
		status = EXIT_NOT_SO;
	if (status == EXIT_DONE)
		status = url ? open_cluster(place, out_here)
			     : open_store(place, out_here->vault, out_here->log, &out_here->store);
	return status;
}

/* Everything is published then, and erased. */
static void close_store(struct here *here)
{
	store_close(here->store);
	here->store = NULL;
	cluster_close(here->cluster);
	here->cluster = NULL;
}

static void close_here(struct here *here)
{
	close_store(here);
	vault_close(here->vault);
	log_free(here->log);
	arena_fini(&here->mem);
}

static void ask(struct here *here, struct store_command *command)
{
	if (here->cluster)
		cluster_change_epoch(here->cluster, command);
	else
		gate_ask_now(here->store, command);
}

static struct store_command change_of(struct here *here, enum store_kind kind, const char *why)
{
	return (struct store_command){
		.kind = kind,
		.mem = &here->mem,
		.operation = {.decided_by = STR("operator"), .reason = str_from(why ? why : "")},
	};
}

int audit_acknowledge_here(const struct data_place *place, const char *why, bool *out_was_held)
{
	[[gnu::cleanup(close_here)]] struct here here = {};
	struct store_command command = {
		.kind = STORE_ACKNOWLEDGE,
		.mem = &here.mem,
		.administration = {.by = STR("operator"), .why = str_from(why ? why : "")},
	};
	int status = open_here(place, &here);

	if (status != EXIT_DONE)
		return status;
	gate_ask_now(here.store, &command);
	*out_was_held = command.result == 0;
	return command.result < 0 ? command_failed("cannot write to the store") : EXIT_DONE;
}

/* -- ending one ---------------------------------------------------------------------- */

static const char *against_ending(int result)
{
	switch (result) {
	case STORE_LOST:
		return "cannot publish the end of the previous epoch; check the audit log "
		       "directory";
	case STORE_FULL:
		return "the audit log has reached its maximum number of epochs";
	case STORE_ABSENT:
		return "cannot generate the next epoch's keys";
	default:
		return "cannot write to the store; nothing has changed";
	}
}

static int rotate(struct here *here, const char *why, uint32_t *out_epoch)
{
	const struct timespec pause = {.tv_nsec = PAUSE_NS};
	struct store_command command = change_of(here, STORE_ROTATE, why);

	ask(here, &command);
	for (int i = 0; i < TRIES_MAX && command.result == STORE_LOST; i++) {
		nanosleep(&pause, NULL);
		ask(here, &command);
	}
	*out_epoch = command.epoch.log_epoch;
	return command.result ? command_failed("%s", against_ending(command.result)) : EXIT_DONE;
}

static bool is_seed_gone(const struct data_place *place, struct vault *vault, uint32_t epoch)
{
	uint8_t seed[NOTE_SEED_SIZE];
	char why[DATA_PATH_MAX + 512];
	int r = audit_seed_read(place->keys, vault, epoch, seed, why, sizeof(why));

	sodium_memzero(seed, sizeof(seed));
	return r == KEYS_ABSENT;
}

int audit_rotate_here(const struct data_place *place, const char *why, uint32_t *out_epoch,
		      bool *out_is_erased)
{
	[[gnu::cleanup(close_here)]] struct here here = {};
	int status = open_here(place, &here);

	if (status == EXIT_DONE)
		status = rotate(&here, why, out_epoch);
	close_store(&here);
	if (status == EXIT_DONE)
		*out_is_erased = is_seed_gone(place, here.vault, *out_epoch - 1);
	return status;
}

/* -- erasing one --------------------------------------------------------------------- */

static const char *against_erasing(int result)
{
	switch (result) {
	case STORE_LOST:
		return "that epoch has not ended; run counterfoil audit rotate first";
	case STORE_EXISTS:
		return "that epoch's data key is already erased";
	case STORE_ABSENT:
		return "there is no such epoch";
	default:
		return "cannot write to the store; nothing has changed";
	}
}

static bool is_data_key_gone(const struct data_place *place, struct vault *vault, uint32_t epoch)
{
	struct entry_key key;
	char why[DATA_PATH_MAX + 512];
	int r = audit_data_key_read(place->keys, vault, epoch, &key, why, sizeof(why));

	entry_key_fini(&key);
	return r == KEYS_ABSENT;
}

int audit_erase_here(const struct data_place *place, uint32_t epoch, bool prunes, const char *why,
		     bool *out_is_erased)
{
	[[gnu::cleanup(close_here)]] struct here here = {};
	struct store_command command = change_of(&here, STORE_ERASE, why);
	int status = open_here(place, &here);

	if (status != EXIT_DONE)
		return status;
	command.epoch.log_epoch = epoch;
	command.epoch.prunes = prunes;
	ask(&here, &command);
	if (command.result != 0)
		return command_failed("%s", against_erasing(command.result));
	close_store(&here);
	*out_is_erased = is_data_key_gone(place, here.vault, epoch);
	return EXIT_DONE;
}

static int offer_id(void *search, const struct audit_record *record)
{
	short_id_offer(search, json_member_str(record->value, "operation"));
	return 0;
}

int audit_expand_id(const char *data, struct vault *vault, char id[OPERATION_ID_TEXT + 1])
{
	struct short_id_search search = {.wanted = id};
	struct audit_reading reading = {
		.data = data, .vault = vault, .on_record = offer_id, .state = &search};

	if (strlen(id) != SHORT_ID_TEXT)
		return EXIT_DONE;
	if (audit_read(&reading) == 0)
		return short_id_result(&search, "operation up to the log's latest checkpoint", id);
	return command_failed("%s", reading.why[0] ? reading.why : "out of memory");
}

/*
 * counterfoil audit prove: proofs for somebody who has neither the log nor its keys.
 *
 * The entries are found first, then a checkpoint is read that covers them, and the hashes come from
 * the tiles. A gate that runs may take a tile's part away meanwhile: then all is read once more.
 */
#include "audit/search/audit_read.h"
#include "audit/search/prover.h"
#include "base/err.h"
#include "cli/audit/audit_fetch.h"
#include "cli/audit/audit_here.h"
#include "cli/audit/audit_proof.h"
#include "cli/command.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

enum { PROVE_ENTRY, PROVE_SINCE, PROVE_DATA, PROVE_OUT, PROVE_CONFIG };
enum { PROVE_PATH_MAX = 4096, PROVEN_MAX = 64, PROVE_MEMORY = 8 << 20 };

static const struct command_option prove_options[] = {
	{"--entry", "N", "prove one entry instead of all entries of an operation"},
	{"--since", "CHECKPOINT", "also prove that the log extends this checkpoint file"},
	{"--data", "DIR", "data directory (default ./counterfoil-data)"},
	{"--out", "DIR", "output directory (default .)"},
	{"--config", "FILE", "read the data directory and master_key from this configuration"},
};

struct proving {
	const char *data, *out;
	struct vault *vault;
	char operation[OPERATION_ID_TEXT + 1]; /* empty: entry `index` */
	uint64_t index;
	struct arena mem;
	struct {
		uint64_t index;
		struct str bytes;
	} found[PROVEN_MAX];
	size_t count;
	bool has_more;

	struct prover prover;
};

/* -- which ------------------------------------------------------------------------- */

static int collect(void *state, const struct audit_record *record)
{
	struct proving *proving = state;
	bool is_wanted = proving->operation[0]
				 ? str_equal(json_member_str(record->value, "operation"),
					     str_from(proving->operation))
				 : record->entry.seq == proving->index;

	if (!is_wanted)
		return 0;
	if (proving->count == PROVEN_MAX) {
		proving->has_more = true;
		return 0;
	}
	proving->found[proving->count].index = record->entry.seq;
	proving->found[proving->count].bytes = arena_str(&proving->mem, record->bytes);
	return proving->found[proving->count++].bytes.at ? 0 : fail(FAIL_MEMORY);
}

/* -- proofs ------------------------------------------------------------------------ */

static int write_proof(const struct proving *proving, const char *name, const struct buf *bytes)
{
	char path[PROVE_PATH_MAX];

	if (bytes->is_spoiled ||
	    snprintf(path, sizeof(path), "%s/%s", proving->out, name) >= (int)sizeof(path))
		return command_failed("%s is too long", name);
	if (!command_write_file(path, 0644, buf_str(bytes)))
		return EXIT_NOT_SO;
	printf("%s\n", path);
	return EXIT_DONE;
}

static int no_path(int r)
{
	return command_failed(
		"the tiles of the audit log cannot be read; see counterfoil audit verify%s%s",
		r < 0 ? ": " : "", r < 0 ? fail_text(r) : "");
}

static int prove_entry(struct proving *proving, uint64_t index, struct str bytes)
{
	char name[64];
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = PROOF_SIZE_MAX};
	int r;

	r = prover_write(&proving->prover, index, bytes, &out);
	snprintf(name, sizeof(name), "entry-%" PRIu64 ".tlog-proof", index);
	return r == 0 ? write_proof(proving, name, &out) : no_path(r);
}

static int prove_since(struct proving *proving, const struct checkpoint *since)
{
	struct tree_proof path;
	char name[64];
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = PROOF_SIZE_MAX};
	int r = prover_refresh(&proving->prover);

	if (r == 0 && (since->size == 0 || since->size > proving->prover.newest.size))
		return command_failed("that checkpoint covers %" PRIu64
				      " entries, but the log has published %" PRIu64,
				      since->size, proving->prover.newest.size);
	if (r == 0)
		r = prover_path(&proving->prover, true, since->size, &path);
	if (r != 0)
		return no_path(r);
	(void)audit_consistency_write(&path, since->size, buf_str(&proving->prover.checkpoint),
				      &out);
	snprintf(name, sizeof(name), "since-%" PRIu64 ".tlog-consistency", since->size);
	return write_proof(proving, name, &out);
}

/* -- the command ------------------------------------------------------------------- */

static int prove_all(struct proving *proving, const struct checkpoint *since)
{
	int r = EXIT_DONE;

	if (prover_open(&proving->prover, proving->data) != 0)
		r = command_failed("no readable audit log in %s/audit", proving->data);
	for (size_t i = 0; r == EXIT_DONE && i < proving->count; i++)
		r = prove_entry(proving, proving->found[i].index, proving->found[i].bytes);
	if (r == EXIT_DONE && since)
		r = prove_since(proving, since);
	prover_close(&proving->prover);
	return r;
}

static int find_and_prove(struct proving *proving, const struct checkpoint *since)
{
	struct audit_reading reading = {
		.data = proving->data,
		.vault = proving->vault,
		.query.term = str_from(proving->operation),
		.on_record = collect,
		.state = proving,
	};

	if (audit_read(&reading) != 0) {
		if (reading.why[0])
			command_message("%s", reading.why);
		return EXIT_NOT_SO;
	}
	if (!proving->count)
		return command_failed("the entry does not exist, or no checkpoint covers it yet");
	if (proving->has_more)
		command_message("only the first %d entries are proven", PROVEN_MAX);
	return prove_all(proving, since);
}

/* What is to be proven. EXIT_DONE, or after a message EXIT_USAGE. */
static int read_wanted(const struct command_call *call, struct proving *proving)
{
	const char *entry = call->options[PROVE_ENTRY];

	if (!entry == !call->operand_count)
		return command_misused(call->command, "give either an operation ID or --entry");
	if (entry)
		return str_to_u64(str_from(entry), INT64_MAX, &proving->index)
			       ? EXIT_DONE
			       : command_misused(call->command, "--entry must be a number");
	return command_read_operation(call, call->operands[0], proving->operation) ? EXIT_DONE
										   : EXIT_USAGE;
}

static bool read_since(const char *path, struct buf *bytes, struct checkpoint *out_checkpoint)
{
	struct note note;

	if (!command_read_file(path, bytes))
		return false;
	if (note_read(buf_str(bytes), &note) && checkpoint_read(note.text, out_checkpoint))
		return true;
	command_message("%s is not a checkpoint", path);
	return false;
}

static int find_in(struct proving *proving, const struct command_call *call,
		   const struct checkpoint *since)
{
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status =
		audit_find_place(call->options[PROVE_CONFIG], call->options[PROVE_DATA], &place);

	if (status == EXIT_DONE)
		status = data_place_vault(&place, &proving->vault);
	proving->data = place.data;
	if (status == EXIT_DONE)
		status = audit_expand_id(place.data, proving->vault, proving->operation);
	if (status == EXIT_DONE)
		status = find_and_prove(proving, since);
	vault_close(proving->vault);
	return status;
}

static int run_prove(const struct command_call *call)
{
	const char *since_path = call->options[PROVE_SINCE];
	struct proving proving = {
		.out = call->options[PROVE_OUT] ? call->options[PROVE_OUT] : ".",
	};
	struct checkpoint since;
	[[gnu::cleanup(buf_fini)]] struct buf since_bytes = {.max = NOTE_SIZE_MAX};
	int status = read_wanted(call, &proving);

	if (status != EXIT_DONE)
		return status;
	arena_init(&proving.mem, PROVE_MEMORY);
	if (since_path && !read_since(since_path, &since_bytes, &since))
		status = EXIT_USAGE;
	else
		status = find_in(&proving, call, since_path ? &since : NULL);
	arena_fini(&proving.mem);
	return status;
}

const struct command command_audit_prove = {
	.name = "audit prove",
	.summary = "writes inclusion proofs that can be verified with the public key",
	.usage = "OP | --entry N [--since CHECKPOINT] [--data DIR] [--out DIR] [--config FILE]",
	.text = "Writes entry-N.tlog-proof for each encrypted entry, and with --since also\n"
		"since-SIZE.tlog-consistency. Check them with counterfoil audit verify --proof.\n"
		"An epoch N above 0 needs keys/audit.N.vkey.\n",
	.options = prove_options,
	.option_count = sizeof(prove_options) / sizeof(prove_options[0]),
	.operands_max = 1,
	.run = run_prove,
};

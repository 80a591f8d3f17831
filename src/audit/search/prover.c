/* A running gateway may replace a partial tile at any time; the proof is then started again. */
#include "audit/search/prover.h"

#include "audit/format/tiles.h"

#include <limits.h>
#include <stdio.h>

enum { PROVE_AGAIN_MAX = 10 };

int prover_open(struct prover *prover, const char *data)
{
	char path[PATH_MAX];

	buf_init(&prover->checkpoint, NOTE_SIZE_MAX);
	snprintf(path, sizeof(path), "%s/audit", data);
	return log_folder_open(&prover->folder, path);
}

void prover_close(struct prover *prover)
{
	log_folder_close(&prover->folder);
	buf_fini(&prover->checkpoint);
}

int prover_refresh(struct prover *prover)
{
	struct note note;
	int r = log_read(&prover->folder.reader, "checkpoint", &prover->checkpoint);

	if (r == 0 && (!note_read(buf_str(&prover->checkpoint), &note) ||
		       !checkpoint_read(note.text, &prover->newest)))
		r = LOG_ABSENT;
	return r;
}

int prover_path(struct prover *prover, bool is_consistency, uint64_t number,
		struct tree_proof *out_proof)
{
	struct tile_nodes tiles;
	struct tree_nodes nodes = {tile_nodes_read, &tiles};
	int r = LOG_ABSENT;

	for (int i = 0; i < PROVE_AGAIN_MAX && r > 0; i++) {
		r = prover_refresh(prover);
		if (r != 0)
			break;
		tile_nodes_init(&tiles, prover->newest.size, log_folder_read_tile, &prover->folder);
		r = is_consistency
			    ? tree_prove_consistency(&nodes, number, prover->newest.size, out_proof)
			    : tree_prove_inclusion(&nodes, number, prover->newest.size, out_proof);
		tile_nodes_fini(&tiles);
	}
	return r;
}

int prover_write(struct prover *prover, uint64_t index, struct str entry, struct buf *out)
{
	struct proof proof = {.extra = entry, .index = index};
	int r = prover_path(prover, false, index, &proof.path);

	proof.checkpoint = buf_str(&prover->checkpoint);
	return r == 0 ? proof_write(&proof, out) : r;
}

/* Builds proofs from the tiles of a published log, against its newest checkpoint. */
#ifndef AUDIT_PROVER_H
#define AUDIT_PROVER_H

#include "audit/files/log_reader.h"
#include "audit/format/proof.h"

struct prover {
	struct log_folder folder;
	struct buf checkpoint;	  /* that the last proof leads to */
	struct checkpoint newest; /* points into it */
};

/* All return 0, a positive value if a file is missing or damaged, or a failure. */

/* `data` is the data directory. Needs prover_close() even if it fails. */
[[nodiscard]] int prover_open(struct prover *prover, const char *data);
void prover_close(struct prover *prover);

[[nodiscard]] int prover_refresh(struct prover *prover);

/* The path to the newest root from leaf `number`, or from the first `number` leaves. */
[[nodiscard]] int prover_path(struct prover *prover, bool is_consistency, uint64_t number,
			      struct tree_proof *out_proof);

/* Appends the tlog-proof of an entry, which contains the entry itself. */
[[nodiscard]] int prover_write(struct prover *prover, uint64_t index, struct str entry,
			       struct buf *out);

#endif

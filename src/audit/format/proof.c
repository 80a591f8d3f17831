/* Writing, reading and checking the files of proofs; every line has one spelling. */
#include "audit/format/proof.h"

#include "base/base64.h"
#include "base/err.h"
#include "core/text.h"

#include <inttypes.h>

static const struct str first_line = {"c2sp.org/tlog-proof@v1", 22};
static const struct str extra_word = {"extra ", 6}, index_word = {"index ", 6};

int proof_path_write(const struct tree_proof *path, struct str checkpoint, struct buf *out)
{
	char coded[CHECKPOINT_HASH_TEXT + 1];

	for (size_t i = 0; i < path->count; i++) {
		checkpoint_hash_write(&path->hashes[i], coded);
		(void)buf_printf(out, "%s\n", coded);
	}
	(void)buf_append_byte(out, '\n');
	return buf_append_str(out, checkpoint);
}

int proof_write(const struct proof *proof, struct buf *out)
{
	if (proof->extra.len > PROOF_EXTRA_MAX)
		return FAIL_LIMIT;
	(void)buf_printf(out, "%.*s\n", STR_ARG(first_line));
	if (proof->extra.at) {
		(void)buf_append_str(out, extra_word);
		text_append_base64(out, proof->extra);
		(void)buf_append_byte(out, '\n');
	}
	(void)buf_printf(out, "%.*s%" PRIu64 "\n", STR_ARG(index_word), proof->index);
	return proof_path_write(&proof->path, proof->checkpoint, out);
}

static bool read_extra(struct str coded, struct arena *mem, struct str *out_extra)
{
	if (coded.len / 4 * 3 > PROOF_EXTRA_MAX + 2)
		return false;
	*out_extra = base64_decode(coded, BASE64_PADDED, mem);
	return out_extra->at && out_extra->len <= PROOF_EXTRA_MAX;
}

bool proof_path_read(struct str bytes, struct tree_proof *out_path, struct str *out_checkpoint)
{
	struct str line;

	out_path->count = 0;
	while (str_split(&bytes, '\n', &line) && line.len) {
		if (out_path->count == TREE_PROOF_MAX ||
		    !checkpoint_hash_read(line, &out_path->hashes[out_path->count]))
			return false;
		out_path->count++;
	}
	*out_checkpoint = bytes;
	return bytes.len > 0;
}

bool proof_read(struct str bytes, struct arena *mem, struct proof *out_proof)
{
	struct str rest = bytes, line;

	out_proof->extra = str_of(NULL, 0);
	if (bytes.len > PROOF_SIZE_MAX || !str_split(&rest, '\n', &line) ||
	    !str_equal(line, first_line) || !str_split(&rest, '\n', &line))
		return false;
	if (str_starts_with(line, extra_word)) {
		if (!read_extra(str_from_index(line, extra_word.len), mem, &out_proof->extra) ||
		    !str_split(&rest, '\n', &line))
			return false;
	}
	return str_starts_with(line, index_word) &&
	       checkpoint_number_read(str_from_index(line, index_word.len), &out_proof->index) &&
	       proof_path_read(rest, &out_proof->path, &out_proof->checkpoint);
}

enum proof_verdict proof_checkpoint_check(struct str bytes, const struct note_verifier *verifier,
					  struct checkpoint *out_checkpoint)
{
	struct note note;
	size_t who;

	if (!note_read(bytes, &note) || !checkpoint_read(note.text, out_checkpoint))
		return PROOF_MALFORMED;
	if (!str_equal(out_checkpoint->origin, str_from(verifier->name)))
		return PROOF_UNKNOWN;
	switch (note_check(&note, verifier, 1, &who)) {
	case NOTE_GOOD:
		return PROOF_HOLDS;
	case NOTE_BAD_SIGNATURE:
		return PROOF_BAD_SIGNATURE;
	default:
		return PROOF_UNKNOWN;
	}
}

enum proof_verdict proof_check(const struct proof *proof, const struct hash *leaf,
			       const struct note_verifier *verifier)
{
	struct checkpoint checkpoint;
	enum proof_verdict verdict =
		proof_checkpoint_check(proof->checkpoint, verifier, &checkpoint);

	if (verdict != PROOF_HOLDS)
		return verdict;
	return tree_inclusion_holds(&proof->path, proof->index, checkpoint.size, leaf,
				    &checkpoint.root)
		       ? PROOF_HOLDS
		       : PROOF_FALSE;
}

const char *proof_verdict_reason(enum proof_verdict verdict)
{
	static const char *const reasons[] = {
		[PROOF_MALFORMED] = "it is damaged, or is not a proof",
		[PROOF_UNKNOWN] =
			"its checkpoint was not signed with this key; pass the verifier key "
			"that the same log had when the proof was written",
		[PROOF_BAD_SIGNATURE] = "its checkpoint was changed after it was signed",
		[PROOF_FALSE] = "its hashes do not lead to the signed checkpoint",
	};

	return reasons[verdict];
}

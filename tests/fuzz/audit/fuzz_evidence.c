/* Fuzzes evidence verification. An input is a verifier key on one line, followed by the file. */
#include "audit/search/evidence.h"
#include "base/err.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str file = str_of((const char *)bytes, size), line;
	struct note_verifier key;
	struct evidence_report report = {0};

	if (!str_split(&file, '\n', &line) || !file.len || !note_verifier_read(line, &key) ||
	    evidence_check(file, &key, &report) != PROOF_HOLDS)
		return 0;
	require(report.count > 0);
	key.public_key[0] ^= 1;
	require(evidence_check(file, &key, &report) != PROOF_HOLDS);
	return 0;
}

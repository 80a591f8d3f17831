/*
 * Read a URL-encoded form as a JSON tree, so that fields and rules apply to it.
 */
#ifndef CORE_FORM_TREE_H
#define CORE_FORM_TREE_H

#include "core/fingerprint/fingerprint.h"

enum {
	/* PHP and qs drop parameters after the 1000th, and the gateway may add one. */
	FORM_TREE_PAIRS_MAX = 999,
	FORM_TREE_DEPTH_MAX = 32,
};

enum { FORM_TREE_UNDECIDED = 100 };

/*
 * Brackets nest: a[b]=, a[0][c]=, a[]=, a[][c]=. A name may repeat where the action declares an
 * array. Values take their declared type; one that does not fit stays a string for command_read()
 * to report. `charset` is the Content-Type parameter, or empty.
 *   0                    *out_tree is an object in `mem`
 *   FINGERPRINT_REFUSED  malformed, or servers could read it differently
 *   FORM_TREE_UNDECIDED  instead, for a lenient action, unless the form is certainly invalid
 *   FINGERPRINT_CODING   another format labelled as a form, or an unsupported charset
 *   FAIL_MEMORY
 */
[[nodiscard]] int form_tree(const struct action *action, struct str body, struct str charset,
			    struct arena *mem, struct json_value **out_tree,
			    struct fingerprint_error *out_error);

#endif

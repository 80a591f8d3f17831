/*
 * What the commands that ask a running gate have in common: one question, one answer, shown.
 *
 * Each opens a client, asks once, and prints the answer as JSON (--json) or by a function of the
 * command's own. Outcomes are exit statuses; whatever went wrong has been said on stderr.
 */
#ifndef CLI_ADMIN_CALL_H
#define CLI_ADMIN_CALL_H

#include "cli/admin/admin_client.h"
#include "cli/view/op_view.h"

/* Shows the answer that `client` has to a person. */
typedef void admin_print(const struct command_call *call, struct admin_client *client);

/* Shows it by `print`, or as JSON under --json. */
void admin_show(const struct command_call *call, struct admin_client *client, admin_print *print);

/* Ask as admin_ask() does, and show the answer by `print`. */
int admin_call(const struct command_call *call, const char *method, struct str target,
	       struct str body, admin_print *print);

/*
 * POST a body that has been written, and let go of it. It goes to /api/operations/ID/`verb` for the
 * typed ID or short ID `operation`. If that is NULL, `verb` is the whole target.
 */
int admin_call_operation(const struct command_call *call, const char *operation, struct str verb,
			 struct buf *body, admin_print *print);

/* The same for the first operand. The body has `why` and a true `flag`, unless they are NULL. */
int admin_decide(const struct command_call *call, const char *verb, const char *why,
		 const char *flag, admin_print *print);

/* POST to `target` a body that has only `why`, or nothing if that is NULL. */
int admin_call_why(const struct command_call *call, struct str target, const char *why,
		   admin_print *print);

typedef void admin_visit(const struct json_value *operation, void *state);

/* Visits up to 2,000 operations, newest first. `filter` is empty, or like "&state=queued". */
int admin_visit_recent(struct admin_client *client, const char *filter, admin_visit *visit,
		       void *state);

/* Replaces a short `id` with the full one, and names that on stderr. Returns an exit status. */
int admin_expand_id(struct admin_client *client, char id[OPERATION_ID_TEXT + 1]);

/* Likewise, but silent, for what may also be a key. `out_id` stays short or unset without a match.
 */
int admin_expand_query(struct admin_client *client, const char *query,
		       char out_id[OPERATION_ID_TEXT + 1]);

/* The answer's list `name` as a table on stdout; `none` is said where it is empty. */
void admin_print_table(struct admin_client *client, const char *name,
		       const struct table_column *columns, size_t column_count, op_add_row *add_row,
		       const char *none);

/* What has been written, on stdout; lets go of it. */
void admin_print_buf(struct buf *out);

void admin_print_operation(const struct command_call *call, struct admin_client *client);

/* Prints JSON as one line that is safe for a terminal. */
int admin_print_document(const struct buf *json);

/* As admin_ask(), but client->json stays valid across later requests. */
int admin_ask_kept(struct admin_client *client, const char *method, struct str target,
		   struct str body);

#endif

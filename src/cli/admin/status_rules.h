/* The part of `counterfoil status` that names rules which protect nothing. */
#ifndef CLI_ADMIN_STATUS_RULES_H
#define CLI_ADMIN_STATUS_RULES_H

#include "cli/admin/admin_client.h"

/* Appends the lines of one item of a list. */
typedef void status_write_item(const struct json_value *item, struct arena *mem, struct buf *text);

/* Shows the list `member` of the client's last response, unless it is empty. */
void status_write_list(struct admin_client *client, const char *member, status_write_item *write,
		       struct buf *text, struct json_writer *json);

/* The client's last response must be that of /api/warnings. */
void status_write_rules(struct admin_client *client, struct buf *text, struct json_writer *json);

#endif

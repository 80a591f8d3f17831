/* The part of `counterfoil status` that names rules which protect nothing. */
#ifndef CLI_ADMIN_STATUS_RULES_H
#define CLI_ADMIN_STATUS_RULES_H

#include "cli/admin/admin_client.h"

/* The client's last response must be that of /api/warnings. */
void status_write_rules(struct admin_client *client, struct buf *text, struct json_writer *json);

#endif

/* The name of the confirmation tool, which releases up to 0.10.0 added to hosts' tool filters. */
#ifndef MCP_PROTOCOL_CONFIRM_NAME_H
#define MCP_PROTOCOL_CONFIRM_NAME_H

#include "base/str.h"

enum { CONFIRM_NAME_SIZE = sizeof("counterfoil_confirm_01234567") };

/* `name` must be empty, and `text` is the name of the server. */
void confirm_name_derive(char name[CONFIRM_NAME_SIZE], struct str text);

#endif

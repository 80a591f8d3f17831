/* The name of the tool that confirms a held call. Hosts' tool filters store it. Pure. */
#ifndef MCP_CONFIRM_NAME_H
#define MCP_CONFIRM_NAME_H

#include "base/str.h"

enum { CONFIRM_NAME_SIZE = sizeof("counterfoil_confirm_01234567") };

/* Replaces `name`, which is empty at first, with one derived from it and from `text`. */
void confirm_name_derive(char name[CONFIRM_NAME_SIZE], struct str text);

#endif

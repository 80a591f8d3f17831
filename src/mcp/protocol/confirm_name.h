/* The name of the confirmation tool, which `mcp install` adds to hosts' tool filters. */
#ifndef MCP_PROTOCOL_CONFIRM_NAME_H
#define MCP_PROTOCOL_CONFIRM_NAME_H

#include "base/str.h"

enum { CONFIRM_NAME_SIZE = sizeof("counterfoil_confirm_01234567") };

/*
 * Names the tool that confirms a held call: replaces `name`, which is empty at first, with one
 * derived from it and from `text`. Hosts' tool filters store the result.
 */
void confirm_name_derive(char name[CONFIRM_NAME_SIZE], struct str text);

#endif

/*
 * The name classifier: what the name of a tool, operation, header, parameter or field says. Pure.
 * Its words are in name_table.c, and tests/vectors/names.json has examples of every class.
 */
#ifndef CORE_NAME_H
#define CORE_NAME_H

#include "base/str.h"

/*
 * Does a path segment, JSON-RPC method or other operation name say that it only reads? Its first
 * word (after any vendor's prefix) or its last word is get, list, describe or search, and no word
 * writes. Pass the name percent-decoded. A read is not recorded, so a doubtful name gives false.
 */
bool name_is_read(struct str name);

/* The same for a tool, where `job_status` and `todo_list` are reads too. */
bool name_is_read_tool(struct str name);

/* The same for the whole value of X-Amz-Target, where `Query` and `Scan` are reads too. */
bool name_is_read_aws(struct str target);

#endif

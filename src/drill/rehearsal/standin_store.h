/*
 * What the stand-in has done: its effects, and answers made of them. One thread at a time.
 */
#ifndef DRILL_STANDIN_STORE_H
#define DRILL_STANDIN_STORE_H

#include "base/buf.h"
#include "drill/rehearsal/standin.h"
#include "http/http.h"
#include "sandbox/shelf.h"

/* The effect of a write: a new one, or the earlier one that it repeats. NULL: out of memory. */
const struct record *standin_store_write(struct shelf *effects, const struct standin_manner *manner,
					 struct str path, struct str key, struct str token,
					 struct str body);

/* Append the JSON of an effect; a job has a completed state unless it `is_running`. */
void standin_store_show(const struct record *effect, const struct standin_manner *manner,
			bool is_running, struct arena *mem, struct buf *out);

/* Append what a GET of `target` answers; returns the number of hits. */
size_t standin_store_find(const struct shelf *effects, const struct standin_manner *manner,
			  const struct http_target *target, struct str body, struct arena *mem,
			  struct buf *out);

#endif

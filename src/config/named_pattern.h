/* The part of a rule of `init --protect` that names a write and its business key. */
#ifndef CONFIG_NAMED_PATTERN_H
#define CONFIG_NAMED_PATTERN_H

#include "config/settings.h"
#include "core/request_pattern.h"

/* PATTERN [by FIELD[,FIELD…] [for DURATION]] */
struct named_pattern {
	struct str text;	   /* as it was given */
	const char *pattern;	   /* see core/request_pattern.h */
	struct rule_unique unique; /* count 0: it has no `by` */
};

/* Returns NULL, or a phrase that says what is wrong and how to fix it. Results live in `mem`. */
const char *named_pattern_read(struct str text, struct arena *mem, struct named_pattern *out);

#endif

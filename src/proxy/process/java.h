/*
 * Java's HTTP clients read no proxy or CA variable, but every JVM takes system properties from
 * JAVA_TOOL_OPTIONS. The run's properties follow the user's and override them, so the listener and
 * the run's trust store take over the user's proxy and roots.
 *
 * Two later variables override that one, so they end in the run's part too if they may conflict.
 *
 * The run's part starts with JAVA_FIRST and ends with JAVA_LAST. A JVM prints the variable, so it
 * holds no secret.
 */
#ifndef PROXY_JAVA_H
#define PROXY_JAVA_H

#include "proxy/protocol.h"

#define JAVA_VARIABLE "JAVA_TOOL_OPTIONS"
#define JAVA_FIRST    "-Dcounterfoil.run"
#define JAVA_LAST     "-Dhttps.proxyHost=127.0.0.1"

/* In the order in which a JVM applies them. */
#define JAVA_LATER_VARIABLES "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"

bool java_is_later_variable(struct str name);

/* May these options set a proxy or trust store, also through an argument file? */
bool java_may_conflict(struct str options);

/* Appends a later variable's value exactly as it was before a run added its part. */
void java_write_later_options(struct str options, struct buf *out);

/* Appends a value of the variable without the run's part. */
void java_write_users_options(struct str options, struct buf *out);

/* Appends the run's part. `trust_store` may be NULL. */
void java_write_options(const struct run_shared *shared, const char *trust_store, struct buf *out);

/* The user's value of a system property. False: it is not set. */
bool java_property(const char *name, char out[PATH_MAX]);

/* How Java reaches a host that is not named: `usual`, or `room` with the user's properties. */
const struct egress *java_egress(const struct egress *usual, const struct host *host,
				 struct egress *room);

#endif

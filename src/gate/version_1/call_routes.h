/*
 * The routes that the attempts of one tool call have written to, in the order of their first use.
 *
 * A task compares a write only with those on its own route. But a server may put a time or a random
 * name in the path, and then its retry creates the same thing on another route.
 */
#ifndef GATE_VERSION_1_CALL_ROUTES_H
#define GATE_VERSION_1_CALL_ROUTES_H

#include "base/buf.h"
#include "store/logic/version_1/rule.h"

struct exchange;

struct call_routes {
	struct buf list;
	bool is_unordered; /* some writes overlapped */
};

/* `earlier` are those of the previous attempt, or NULL. False without memory. */
bool call_routes_init(struct call_routes *routes, const struct call_routes *earlier);
void call_routes_fini(struct call_routes *routes);

/* Each of these takes an intercepted write. */

/* Is its route new, and has the attempt yet to reach an earlier creation with its method? */
struct repeat_facts call_routes_facts(const struct call_routes *routes,
				      const struct exchange *exchange);

/* Counts it as an effect. False without memory, or if there are too many routes. */
bool call_routes_add(struct call_routes *routes, const struct exchange *exchange);

/* It was added, and did not execute. */
void call_routes_discount(struct call_routes *routes, const struct exchange *exchange);

/* May the call have created something at its host? */
bool call_routes_has_effect_at(const struct call_routes *routes, const struct exchange *exchange);

#endif

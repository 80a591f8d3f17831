/*
 * A retry with a new credential, to an upstream that deduplicates by an idempotency key.
 *
 * The retry is a new operation of another account, so it passes its own rules and gets its response
 * from the upstream, never from the store. It is safe to send if it carries the key that the
 * earlier operation was sent with, while the upstream remembers that key. So it adopts a derived
 * key, and counts the key's lifetime from the earlier operation's first attempt.
 */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "core/rules/downstream_key.h"
#include "core/rules/recovery_record.h"

#include <stdio.h>

static_assert(sizeof(((struct store_key_sharing *)0)->derived) == DOWNSTREAM_KEY_TEXT + 1,
	      "it holds a derived key");

static bool share_derived(struct store_key_sharing *sharing, const struct store_operation *other);

int ledger_share_key(struct ledger *ledger, struct store_command *claim,
		     const struct store_operation *other)
{
	struct store_key_sharing *sharing = &claim->claim.key_sharing;
	const struct recovery_record theirs = recovery_record_read(other->probe);
	struct ledger_rule rule;
	int r;

	/* A marker makes it another request. One that is queued may be sent at any time. */
	if (!sharing->for_ms || str_equal(other->account, claim->operation.account) ||
	    theirs.marker.len ||
	    (other->state != STATE_RUNNING && other->state != STATE_UNKNOWN &&
	     other->state != STATE_COMPLETED) ||
	    time_add(other->sent_ms, sharing->for_ms) <= ledger->now_ms)
		return 0;
	/* Under a profile, release 0.3.0 derived each key in a header, and stored the request. */
	if (!theirs.key_source) {
		r = ledger_read_rule(ledger, id_op(&other->id), &rule);
		if (r < 0 || !sharing->is_header || !(rule.flags & RULE_REQUEST))
			return r < 0 ? r : 0;
	}
	if (theirs.key_source == RECOVERY_KEY_CLIENTS
		    ? sharing->derived[0] ||
			      !str_equal(theirs.key,
					 recovery_record_read(claim->operation.probe).key)
		    : !share_derived(sharing, other))
		return 0;
	if (!sharing->sent_ms || other->sent_ms < sharing->sent_ms)
		sharing->sent_ms = other->sent_ms;
	return 1;
}

static void set_derived(struct store_key_sharing *sharing, const struct store_operation *from)
{
	char room[DOWNSTREAM_KEY_TEXT + 1];
	struct str key = downstream_key_of(&from->id, from->probe, room);

	snprintf(sharing->derived, sizeof(sharing->derived), "%.*s", STR_ARG(key));
}

/* The first operation that the claim shares a key with decides which key that is. */
static bool share_derived(struct store_key_sharing *sharing, const struct store_operation *other)
{
	char room[DOWNSTREAM_KEY_TEXT + 1];

	if (sharing->may_adopt && !sharing->sent_ms)
		set_derived(sharing, other);
	return str_equal(str_from(sharing->derived),
			 downstream_key_of(&other->id, other->probe, room));
}

void key_sharing_begin(struct store_command *claim, const struct store_operation *own)
{
	struct store_key_sharing *sharing = &claim->claim.key_sharing;

	sharing->sent_ms = own ? INT64_MAX : 0; /* its key is decided already */
	sharing->derived[0] = '\0';
	if (own && sharing->for_ms &&
	    recovery_record_read(own->probe).key_source != RECOVERY_KEY_CLIENTS)
		set_derived(sharing, own);
}

int key_sharing_apply(const struct store_command *claim, struct store_operation *record)
{
	const struct store_key_sharing *sharing = &claim->claim.key_sharing;
	struct recovery_record recovery = recovery_record_read(record->probe);

	if (sharing->sent_ms)
		record->sent_ms = sharing->sent_ms;
	if (!sharing->derived[0])
		return 0;
	recovery.key_source = RECOVERY_KEY_DERIVED;
	recovery.key = str_from(sharing->derived);
	record->probe = recovery_record_write(&recovery, claim->mem);
	return record->probe.at ? 0 : FAIL_MEMORY;
}

/*
 * A set-associative cache of completed operations, bounded in bytes (see replay_cache.h).
 */
#include "store/replay_cache.h"

#include "store/committer.h"
#include "store/logic/rules.h"

#include <sodium.h>
#include <stdlib.h>

enum {
	SETS = 1024,
	WAYS = 8,
	BYTES_MAX = 2 * 1024 * 1024,
	ENTRY_TEXT_MAX = 32 * 1024,
};

struct cached {
	struct store_operation operation;
	int64_t stored_ms;
	size_t text_size;
	char text[];
};

struct replay_cache {
	uint8_t key[crypto_shorthash_KEYBYTES];
	size_t bytes;
	size_t victim; /* advances with each eviction */
	struct cached *slots[SETS * WAYS];
	uint8_t tags[SETS * WAYS]; /* a byte of each entry's hash, compared first */
};

/* Move the operation's strings to `out`, unless that is NULL. Returns their size with NULs. */
static size_t move_texts(struct store_operation *op, char *out)
{
	struct str *texts[] = {
		&op->account,	 &op->token,	      &op->method,	&op->path,
		&op->action,	 &op->upstream,	      &op->retry_of,	&op->probe,
		&op->reference,	 &op->resource,	      &op->reason,	&op->probe_doubt,
		&op->decided_by, &op->answer.headers, &op->answer.body, &op->job.state,
		&op->summary,	 &op->header_digests, &op->refusal,	NULL};
	size_t size = 0;

	for (struct str **text = texts; *text; text++) {
		size_t len = (*text)->len;

		if (out) {
			(*text)->at = memcpy(out + size, len ? (*text)->at : "", len);
			out[size + len] = '\0';
		}
		size += len + 1;
	}
	return size;
}

struct place {
	size_t first; /* slot of the set */
	uint8_t tag;
};

static struct place place_of(const struct replay_cache *cache, const struct store_operation *op)
{
	uint64_t hash;

	crypto_shorthash((uint8_t *)&hash, (const uint8_t *)op->token.at, op->token.len,
			 cache->key);
	return (struct place){(hash + op->fingerprint.bytes[0]) % SETS * WAYS,
			      (uint8_t)(hash >> 56)};
}

static struct cached **find(struct replay_cache *cache, struct place place,
			    const struct store_operation *op)
{
	for (size_t i = place.first; i < place.first + WAYS; i++) {
		const struct cached *entry = cache->tags[i] == place.tag ? cache->slots[i] : NULL;

		if (entry && str_equal(entry->operation.token, op->token) &&
		    str_equal(entry->operation.account, op->account))
			return &cache->slots[i];
	}
	return NULL;
}

static void evict(struct replay_cache *cache, struct cached **slot)
{
	if (*slot)
		cache->bytes -= sizeof(struct cached) + (*slot)->text_size;
	free(*slot);
	*slot = NULL;
}

static struct cached **make_room(struct replay_cache *cache, const struct store_operation *op,
				 size_t bytes)
{
	struct place place = place_of(cache, op);
	struct cached **set = &cache->slots[place.first], **slot = find(cache, place, op);

	for (size_t i = 0; !slot && i < WAYS; i++)
		slot = set[i] ? NULL : &set[i];
	if (!slot)
		slot = &set[cache->victim++ % WAYS];
	evict(cache, slot);
	while (cache->bytes + bytes > BYTES_MAX)
		evict(cache, &cache->slots[cache->victim++ % ((size_t)SETS * WAYS)]);
	cache->bytes += bytes;
	cache->tags[slot - cache->slots] = place.tag;
	return slot;
}

static bool is_claim_by_key(const struct store_command *command)
{
	if (command->caller.task.len)
		return false; /* an entry does not know its operation's task */
	return command->kind == STORE_CLAIM && !command->claim.declared &&
	       command->operation.token.len && !command->attempt.run.len;
}

/* The store leaves out the response after a conflict, and the body when memory is short. */
static bool is_plain_replay(const struct store_command *command)
{
	const struct store_operation *op = &command->operation;

	return is_claim_by_key(command) && command->result == STORE_EXISTS &&
	       op->state == STATE_COMPLETED && !op->is_asked && op->answer.status &&
	       op->answer.is_kept && op->answer.body.len == op->answer.length;
}

void replay_cache_put(struct replay_cache **cache, const struct env *env,
		      const struct store_command *answered)
{
	struct cached head, *entry;

	if (!is_plain_replay(answered))
		return;
	if (!*cache && (*cache = calloc(1, sizeof(**cache))))
		crypto_shorthash_keygen((*cache)->key);
	head = (struct cached){.operation = answered->operation,
			       .stored_ms = env_monotonic_ms(env)};
	head.text_size = move_texts(&head.operation, NULL);
	if (!*cache || head.text_size > ENTRY_TEXT_MAX)
		return;
	entry = malloc(sizeof(head) + head.text_size);
	if (!entry)
		return;
	*entry = head;
	move_texts(&entry->operation, entry->text);
	*make_room(*cache, &head.operation, sizeof(head) + head.text_size) = entry;
}

bool replay_cache_get(struct replay_cache *cache, const struct env *env,
		      struct store_command *command)
{
	struct cached **slot;
	char *text;

	if (!cache || !is_claim_by_key(command))
		return false;
	slot = find(cache, place_of(cache, &command->operation), &command->operation);
	if (!slot || !claim_repeats(command, &(*slot)->operation))
		return false;
	if (env_wall_ms(env) >= (*slot)->operation.expires_ms ||
	    env_monotonic_ms(env) - (*slot)->stored_ms > REPLAY_CACHE_AGE_MS) {
		evict(cache, slot);
		return false;
	}
	text = arena_alloc(command->mem, (*slot)->text_size);
	if (!text)
		return false;
	command->operation = (*slot)->operation;
	move_texts(&command->operation, text);
	command->approval = (struct store_approval){0}; /* nobody was asked */
	command->result = STORE_EXISTS;
	return true;
}

void replay_cache_free(struct replay_cache *cache)
{
	for (size_t i = 0; cache && i < (size_t)SETS * WAYS; i++)
		free(cache->slots[i]);
	free(cache);
}

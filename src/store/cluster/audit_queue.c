/*
 * Pending audit rows. An entry cannot be built before its index is known, so a transaction stores
 * only its texts, and shares no exclusive lock with other gateways.
 *
 * The body is a nonce and the XChaCha20-Poly1305 encryption of frames, each followed by its text.
 * Stream and number are authenticated, so a deleted or repeated row shows.
 */
#include "store/cluster/audit.h"

#include "base/err.h"

#include <endian.h>
#include <sodium.h>
#include <stdlib.h>

enum { BODY_OVERHEAD = ENTRY_NONCE_SIZE + ENTRY_TAG_SIZE };

/* Both are big-endian and have no padding. */
struct frame {
	uint64_t time_ms;
	uint32_t type, length;
};

struct binding {
	char label[8];
	uint64_t stream, number;
};

static struct binding binding_of(const struct audit_pending *row)
{
	return (struct binding){"pending", htobe64((uint64_t)row->stream),
				htobe64((uint64_t)row->number)};
}

static void start_stream(struct audit_queue *queue)
{
	env_random(&env_machine, &queue->stream, sizeof(queue->stream));
	queue->stream |= 1;
	queue->committed = 0;
}

static void begin(void *context, struct pg_writer *writer)
{
	struct shared_audit *audit = context;

	buf_clear(&audit->queue.entries);
	audit->queue.has_sent = false;
}

static bool intercept(void *context, struct pg_writer *writer, struct store_command *command)
{
	struct shared_audit *audit = context;

	if (command->kind != STORE_CLAIM || !cluster_status(audit->cluster).is_backlogged)
		return false;
	command->result = FAIL_STORE;
	return true;
}

static int append(void *context, enum entry_type type, int64_t now_ms, struct str text)
{
	const struct frame frame = {htobe64((uint64_t)now_ms), htobe32(type),
				    htobe32((uint32_t)text.len)};
	struct shared_audit *audit = context;

	buf_append(&audit->queue.entries, &frame, sizeof(frame));
	return buf_append_str(&audit->queue.entries, text) == 0 ? 0 : FAIL_STORE;
}

static int save(void *context, struct pg_writer *writer)
{
	struct shared_audit *audit = context;
	struct audit_queue *queue = &audit->queue;
	struct audit_pending row = {.stream = queue->stream, .number = queue->committed + 1};
	const struct binding binding = binding_of(&row);
	uint8_t *body;

	if (!queue->entries.len)
		return 0;
	buf_clear(&queue->body);
	body = (uint8_t *)buf_reserve(&queue->body, queue->entries.len + BODY_OVERHEAD);
	if (!body)
		return FAIL_STORE;
	env_random(&env_machine, body, ENTRY_NONCE_SIZE);
	pthread_mutex_lock(&audit->lock);
	row.epoch = audit->epoch;
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		body + ENTRY_NONCE_SIZE, NULL, (uint8_t *)queue->entries.at, queue->entries.len,
		(const uint8_t *)&binding, sizeof(binding), NULL, body, audit->data_key.secret);
	pthread_mutex_unlock(&audit->lock);
	row.body = str_of((char *)body, queue->entries.len + BODY_OVERHEAD);
	pg_send(&writer->db, "SELECT counterfoil.audit_enqueue($1, $2, $3, $4)",
		PG_VALUES(PG(row.stream), PG(row.epoch), PG(row.number), PG(row.body)));
	queue->has_sent = true;
	return 0;
}

static void end(void *context, int result)
{
	struct audit_queue *queue = &((struct shared_audit *)context)->queue;

	if (result == FAIL_UNCERTAIN) /* the number may or may not be used */
		start_stream(queue);
	else if (result == 0 && queue->has_sent)
		queue->committed++;
	queue->has_sent = false;
}

struct pg_hooks audit_queue_hooks(struct shared_audit *audit)
{
	buf_init(&audit->queue.entries, INT32_MAX);
	buf_init(&audit->queue.body, INT32_MAX);
	start_stream(&audit->queue);
	return (struct pg_hooks){.context = audit,
				 .begin = begin,
				 .intercept = intercept,
				 .append = append,
				 .save = save,
				 .end = end};
}

static bool add_frames(struct shared_audit *audit, struct str rest)
{
	struct frame frame;

	while (rest.len >= sizeof(frame)) {
		struct str text;

		memcpy(&frame, rest.at, sizeof(frame));
		text = str_of(rest.at + sizeof(frame), be32toh(frame.length));
		if (text.len > rest.len - sizeof(frame))
			return false;
		audit_draft_add(audit, (enum entry_type)be32toh(frame.type),
				(int64_t)be64toh(frame.time_ms), text);
		rest = str_from_index(rest, sizeof(frame) + text.len);
	}
	return rest.len == 0;
}

bool audit_queue_unpack(struct shared_audit *audit, const struct audit_pending *row,
			const struct entry_key *key)
{
	const struct binding binding = binding_of(row);
	const uint8_t *body = (const uint8_t *)row->body.at;
	bool is_authentic;
	uint8_t *frames;

	if (row->body.len <= BODY_OVERHEAD)
		return false;
	frames = malloc(row->body.len);
	if (!frames) {
		audit->draft.failure = fail(FAIL_MEMORY);
		return true;
	}
	is_authentic = crypto_aead_xchacha20poly1305_ietf_decrypt(
			       frames, NULL, NULL, body + ENTRY_NONCE_SIZE,
			       row->body.len - ENTRY_NONCE_SIZE, (const uint8_t *)&binding,
			       sizeof(binding), body, key->secret) == 0 &&
		       add_frames(audit, str_of((char *)frames, row->body.len - BODY_OVERHEAD));
	free(frames);
	return is_authentic;
}

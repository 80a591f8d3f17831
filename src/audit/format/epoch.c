/* The payloads of certificates and seals: a signed note inside a JSON object. */
#include "audit/format/epoch.h"

#include "audit/format/tree.h"
#include "json/json.h"

#include <stdio.h>

static const struct str certificate_line = {"counterfoil/epoch-certificate/1", 31};
static const struct str seal_line = {"counterfoil/epoch-seal/1", 24};

int epoch_note_write(enum entry_type type, const struct epoch_note *said,
		     const struct note_signer *signer, struct buf *out)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = EPOCH_NOTE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf note = {.max = EPOCH_NOTE_MAX};
	char root[CHECKPOINT_HASH_TEXT + 1], last_line[NOTE_KEY_MAX];
	bool is_seal = type == ENTRY_SEAL;
	struct json_writer json;
	int r;

	if (is_seal)
		snprintf(last_line, sizeof(last_line), "%llu", (unsigned long long)said->first_seq);
	else
		note_verifier_write(&said->next, last_line);
	checkpoint_hash_write(&said->root, root);
	r = buf_printf(&text, "%s\n%s\n%u\n%llu\n%s\n%s\n",
		       is_seal ? seal_line.at : certificate_line.at, signer->verifier.name,
		       said->epoch, (unsigned long long)said->seq, root, last_line);
	if (r == 0)
		r = note_sign(buf_str(&text), signer, &note);
	if (r != 0)
		return r;
	json_writer_init(&json, out);
	json_open_object(&json);
	json_pair(&json, is_seal ? "seal" : "certificate", buf_str(&note));
	json_close_object(&json);
	return buf_append(out, NULL, 0); /* what became of the whole */
}

/* The note in the only member of the object. */
static bool read_member(struct str payload, struct str name, struct arena *mem,
			struct note *out_note)
{
	const struct json_value *object = json_parse(payload, mem);

	return json_member(object, name) && object->object.count == 1 &&
	       note_read(json_str_at(json_member(object, name), STR("")), out_note);
}

/* All lines but the last, which is handed on. */
static bool read_lines(struct str first_line, struct str origin, struct epoch_note *said,
		       struct str *out_last)
{
	struct str rest = str_of(said->note.text.at, said->note.text.len - 1), line;
	uint64_t number;

	if (!str_split(&rest, '\n', &line) || !str_equal(line, first_line))
		return false;
	if (!str_split(&rest, '\n', &line) || !str_equal(line, origin))
		return false;
	if (!str_split(&rest, '\n', &line) || !checkpoint_number_read(line, &number) ||
	    number > UINT32_MAX)
		return false;
	said->epoch = (uint32_t)number;
	if (!str_split(&rest, '\n', &line) || !checkpoint_number_read(line, &said->seq))
		return false;
	if (!str_split(&rest, '\n', &line) || !checkpoint_hash_read(line, &said->root))
		return false;
	return str_split(&rest, '\n', out_last) && !rest.at;
}

bool epoch_certificate_read(struct str payload, struct str origin, struct arena *mem,
			    struct epoch_note *out_said)
{
	struct str last;

	/* The next key is this log's too: it has the origin's name. */
	return read_member(payload, STR("certificate"), mem, &out_said->note) &&
	       read_lines(certificate_line, origin, out_said, &last) &&
	       note_verifier_read(last, &out_said->next) &&
	       str_equal(str_from(out_said->next.name), origin);
}

bool epoch_seal_read(struct str payload, struct str origin, struct arena *mem,
		     struct epoch_note *out_said)
{
	struct str last;

	return read_member(payload, STR("seal"), mem, &out_said->note) &&
	       read_lines(seal_line, origin, out_said, &last) &&
	       checkpoint_number_read(last, &out_said->first_seq);
}

/* Replaces `text` with the start of a payload. */
static struct json_writer begin_payload(const char *event, struct buf *text)
{
	struct json_writer json;

	buf_clear(text);
	json_writer_init(&json, text);
	json_open_object(&json);
	json_put_array(&json, "events");
	json_text(&json, event);
	json_close_array(&json);
	return json;
}

void epoch_event_write(const char *event, uint32_t epoch, struct str by, struct str why,
		       struct buf *text)
{
	struct json_writer json = begin_payload(event, text);
	char subject[24];

	snprintf(subject, sizeof(subject), "epoch %u", (unsigned)epoch);
	json_put_c_text(&json, "subject", subject);
	json_pair(&json, "by", by.len ? by : STR("gate"));
	if (why.len)
		json_pair(&json, "reason", str_cut(why, EPOCH_REASON_MAX));
	json_close_object(&json);
}

void epoch_erasure_write(uint32_t epoch, const struct entry_key *key, const int64_t *range,
			 struct buf *text)
{
	struct json_writer json = begin_payload("key_erased", text);

	json_put_integer(&json, "erased_epoch", epoch);
	if (key)
		json_put_hex(&json, "commitment", key->commitment.bytes, HASH_SIZE);
	if (range) {
		json_put_integer(&json, "pruned_from", range[0]);
		json_put_integer(&json, "pruned_to", range[1]);
	}
	json_close_object(&json);
}

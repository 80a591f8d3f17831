/*
 * Masks the secrets in a path (see path_mask.h).
 *
 * A segment is judged by its shape and by the segment before it. Every request is logged, so short
 * segments and plain words are passed over without a look at any word list.
 */
#include "core/path_mask.h"

#include "core/name.h"
#include "core/name_words.h"
#include "core/query.h"
#include "core/text.h"
#include "core/token_shape.h"

enum {
	SECRET_MIN = 12,  /* characters */
	NAMED_MIN = 16,	  /* characters of a value that only the segment before it gives away */
	JUDGED_MAX = 512, /* bytes at the start of a segment */
	BEFORE = 3,	  /* segments that are remembered */
};

#define CUT "…"

/* After these comes a credential, whatever it looks like. */
static const char before_secret[] = "*hook *token *secret password key apikey api_key api-key";
/* After these, hexadecimal text is a credential too. */
static const char before_token[] = "*hooks *tokens *secrets *keys *reset reset* invit* integration";
static const char versions[] = "v1 v2 v3";
/* The IDs of these collections look like tokens. */
static const char before_id[] = "files folders drives documents spreadsheets presentations "
				"messages threads playlists users _doc";

struct masking {
	struct str path, mark;
	size_t copied; /* bytes of the path that are accounted for in `room` */
	struct masked_path *room;
	size_t len; /* of room->text */
	bool is_cut;
};

static void append(struct masking *masking, struct str text);
static void hide(void *context, struct str part);

struct str path_mask_with(struct str path, struct str mark, struct masked_path *room)
{
	struct masking masking = {.path = path, .mark = mark, .room = room};

	path_visit_secrets(path, hide, &masking);
	if (!masking.len)
		return path;
	append(&masking, str_from_index(path, masking.copied));
	return str_of(room->text, masking.len);
}

struct str path_mask(struct str path, struct masked_path *room)
{
	return path_mask_with(path, STR(PATH_MASK), room);
}

struct str path_mask_url(struct str text, struct masked_path *room)
{
	return str_find(text, '/') < text.len ? path_mask(text, room) : text;
}

bool path_hides(struct str path, struct str part)
{
	struct masked_path room;
	struct str shown = path_mask(path, &room);

	return part.len && shown.at != path.at && !str_contains(shown, part);
}

void path_mask_log(struct log_line *line, struct str path)
{
	struct masked_path room;

	if (line->log)
		log_str(line, "path", path_mask_with(path, STR(PATH_MASK_LOG), &room));
}

static void append(struct masking *masking, struct str text)
{
	struct str kept;

	if (masking->is_cut || !text.len)
		return;
	kept = str_cut(text, sizeof(masking->room->text) - strlen(CUT) - masking->len);
	memcpy(masking->room->text + masking->len, kept.at, kept.len);
	masking->len += kept.len;
	masking->is_cut = kept.len < text.len;
	if (masking->is_cut) {
		memcpy(masking->room->text + masking->len, CUT, strlen(CUT));
		masking->len += strlen(CUT);
	}
}

/* `part` lies in the path, behind everything that was hidden before. */
static void hide(void *context, struct str part)
{
	struct masking *masking = context;
	size_t start = (size_t)(part.at - masking->path.at);

	append(masking, str_of(masking->path.at + masking->copied, start - masking->copied));
	append(masking, masking->mark);
	masking->copied = start + part.len;
}

static bool consists_of(struct str text, char first, char last, const char *others)
{
	for (size_t i = 0; i < text.len; i++) {
		if ((text.at[i] < first || text.at[i] > last) &&
		    !(text.at[i] && strchr(others, text.at[i])))
			return false;
	}
	return true;
}

static bool is_slack_id(struct str text, const char *initials)
{
	return text.len > 1 && text.at[0] && strchr(initials, text.at[0]) &&
	       consists_of(text, 'A', 'Z', "0123456789");
}

/* Slack's /services/T…/B…/SECRET, and Zapier's /hooks/catch/ACCOUNT/SECRET. */
static bool ends_webhook_url(const struct str before[BEFORE])
{
	return (is_slack_id(before[0], "B") && is_slack_id(before[1], "T") &&
		(!before[2].len || str_equal(before[2], STR("services")))) ||
	       (str_equal(before[1], STR("catch")) && str_equal(before[2], STR("hooks")));
}

/* As in ;jsessionid=… and token=… */
static bool assigns_secret(struct str text)
{
	struct str part;

	while (str_split(&text, ';', &part)) {
		size_t equals = str_find(part, '=');

		if (equals && equals + 2 < part.len && name_is_credential(str_of(part.at, equals)))
			return true;
	}
	return false;
}

static bool is_secret(struct str segment, struct str previous)
{
	char room[JUDGED_MAX];
	struct str text;

	if (segment.len < SECRET_MIN || consists_of(segment, '0', '9', ""))
		return false;
	if (str_starts_with(segment, STR(PATH_MASK))) /* with a digest or an encrypted secret */
		return segment.len > strlen(PATH_MASK);
	text_decode(str_cut(segment, sizeof(room)), false, room, &text);
	if (token_shape_has_vendor_token(text) || assigns_secret(text))
		return true;
	if (text.len < NAMED_MIN || consists_of(text, 'a', 'z', "-_."))
		return false;
	if (name_is_among(previous, before_secret))
		return true;
	if (token_shape_is_secret(text))
		return !name_is_among(previous, before_id);
	return token_shape_matches(text) && !token_shape_is_prefixed_id(text) &&
	       (name_is_among(previous, before_token) || name_is_among(previous, versions));
}

void path_visit_secrets(struct str path, void (*visit)(void *context, struct str secret),
			void *context)
{
	size_t end = str_find(path, '?');
	struct str segments = str_of(path.at, end), query = str_from_index(path, end + 1);
	struct str before[BEFORE] = {0}, segment;
	struct query_pair pair;

	while (str_split(&segments, '/', &segment)) {
		if (!segment.len)
			continue;
		if (ends_webhook_url(before) || is_secret(segment, before[0]))
			visit(context, segment);
		before[2] = before[1];
		before[1] = before[0];
		before[0] = segment;
	}
	while (query.len && query_pair_next(&query, &pair)) {
		if (pair.value.len &&
		    (name_is_secret(pair.name) || is_secret(pair.value, pair.name)))
			visit(context, pair.value);
	}
}

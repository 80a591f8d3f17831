/*
 * Replaces the labels that only link parts (see multipart_links.h).
 *
 * A label is the name or Content-ID of a part that is no text field. Two different writes must stay
 * different, so only a URL that is a whole value links to one: `cid:LABEL` (RFC 2392) or
 * `SCHEME://LABEL`. A value is a part's content, or a quoted string in its JSON or markup. Files
 * are not searched. A file name is a label too, but only for `cid:`, as in APIs that send mail.
 */
#include "core/fingerprint/multipart_links.h"

#include "base/err.h"
#include "core/text.h"

#define POSITION     "linked-part-"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { LINK_MAX = 512 };

struct label {
	struct str text;
	const char *part; /* by its content; NULL: a text field or several parts have the label */
	size_t position;  /* among the linked ones, from 1; 0 if nothing links to it */
	bool is_file_name;
};

struct links {
	struct label labels[MULTIPART_LABELS_MAX];
	size_t count;
	bool has_edits, is_ambiguous;
	struct buf *out;    /* NULL until the labels have their positions */
	const char *copied; /* the end of what `out` has of its source */
};

static void note_labels(void *context, const struct multipart_part *part);
static void visit_links(void *context, const struct multipart_part *part);
static void edit_part(void *context, const struct multipart_part *part);
static void link_to(struct links *links, struct str text, bool is_encoded);
static void copy_until(struct links *links, const char *end);

int multipart_relabel(struct str content_type, struct str body, struct buf *out_type,
		      struct buf *out_body)
{
	struct fingerprint_error unused;
	struct links links = {0};
	struct media_type type;
	struct str root;

	if (media_type_read(content_type, "", &type, &unused) != 0 ||
	    media_type_kind(&type) != BODY_MULTIPART ||
	    multipart_visit(body, &type, note_labels, &links) != 0 || links.is_ambiguous)
		return MULTIPART_UNCHANGED;
	root = multipart_content_id(parameters_value(&type.parameters, STR("start")));
	link_to(&links, root, false);
	if (links.count)
		(void)multipart_visit(body, &type, visit_links, &links);
	if (!links.has_edits)
		return MULTIPART_UNCHANGED;
	for (size_t i = 0, position = 0; i < links.count; i++)
		links.labels[i].position = links.labels[i].position ? ++position : 0;

	links.out = out_type;
	links.copied = content_type.at;
	link_to(&links, root, false);
	copy_until(&links, content_type.at + content_type.len);
	links.out = out_body;
	links.copied = body.at;
	(void)multipart_visit(body, &type, edit_part, &links);
	copy_until(&links, body.at + body.len);
	return out_type->is_spoiled || out_body->is_spoiled ? FAIL_MEMORY : 0;
}

static struct label *find_label(struct links *links, struct str text, bool is_encoded)
{
	char room[LINK_MAX];

	if (!text.len || text.len > LINK_MAX ||
	    (is_encoded && !text_decode(text, false, room, &text)))
		return NULL;
	for (size_t i = 0; i < links->count; i++) {
		if (str_equal(links->labels[i].text, text))
			return &links->labels[i];
	}
	return NULL;
}

/* A client's own text must not look like a position. */
static void note_labels(void *context, const struct multipart_part *part)
{
	const struct str texts[] = {part->name, part->id, part->file_names[0]};
	struct links *links = context;

	links->has_edits |= part->bare_file_name.len > 0;
	links->is_ambiguous |= !part->is_file && str_contains(part->content, STR(POSITION));
	links->is_ambiguous |= str_contains(part->file_names[1], STR(POSITION));
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		struct label *known = find_label(links, texts[i], false);

		links->is_ambiguous |= str_contains(texts[i], STR(POSITION));
		if (known && known->part != part->content.at)
			known->part = NULL;
		else if (!known && texts[i].len && links->count == MULTIPART_LABELS_MAX)
			links->is_ambiguous = true;
		else if (!known && texts[i].len)
			links->labels[links->count++] = (struct label){
				texts[i], part->is_field ? NULL : part->content.at,
				.is_file_name = texts[i].at == part->file_names[0].at};
	}
}

static void copy_until(struct links *links, const char *end)
{
	buf_append(links->out, links->copied, (size_t)(end - links->copied));
	links->copied = end;
}

static void replace(struct links *links, struct str text, const struct label *label)
{
	if (!label || !label->position || text.at < links->copied) /* as in a replaced label */
		return;
	copy_until(links, text.at);
	buf_printf(links->out, POSITION "%zu", label->position);
	links->copied += text.len;
}

static void link_to(struct links *links, struct str text, bool is_encoded)
{
	struct label *label = find_label(links, text, is_encoded);

	if (links->out) {
		replace(links, text, label);
	} else if (label && label->part) {
		label->position = 1;
		links->has_edits = true;
	}
}

/* An HTTP URL, or a name with a dot, addresses a host or a file instead of a part. */
static void visit_value(struct links *links, struct str value)
{
	struct str scheme = str_cut(value, str_span(value, ALPHANUMERIC "+-"));
	struct str rest = str_from_index(value, scheme.len), name = str_after(rest, STR("/"));
	const struct label *label;

	if (str_starts_with_nocase(value, STR("cid:"))) {
		link_to(links, str_from_index(rest, 1), true);
		return;
	}
	if (!scheme.len || str_starts_with_nocase(scheme, STR("http")) ||
	    !(str_starts_with(rest, STR("://")) || str_starts_with(rest, STR(":\\/\\/"))))
		return;
	name = str_after(name, STR("/"));
	label = find_label(links, name, false);
	if (label && !label->is_file_name && str_span(name, ALPHANUMERIC "_-") == name.len)
		link_to(links, name, false);
}

static void visit_links(void *context, const struct multipart_part *part)
{
	struct str text = part->content;
	bool is_json = str_span(text, "[{") > 0;

	if (part->is_file)
		return;
	visit_value(context, text);
	for (size_t i = 1; i < text.len; i++) {
		struct str rest = str_cut(str_from_index(text, i + 1), LINK_MAX);
		char quote = text.at[i], before = text.at[i - 1];

		if ((quote == '"' || quote == '\'') &&
		    (before == '=' || (is_json && quote == '"' && before != '\\')) &&
		    str_find(rest, quote) < rest.len)
			visit_value(context, str_cut(rest, str_find(rest, quote)));
	}
}

static bool is_word_at(struct str text, size_t at, struct str word)
{
	struct str rest = str_from_index(text, at);

	return str_starts_with(rest, word) &&
	       !(at && str_span(str_of(rest.at - 1, 1), ALPHANUMERIC)) &&
	       !str_span(str_cut(str_from_index(rest, word.len), 1), ALPHANUMERIC);
}

/* A client may derive it from one of the part's labels, as in `k3x.dat`. */
static void edit_file_name(struct links *links, const struct multipart_part *part, struct str text)
{
	const struct label *own[] = {find_label(links, part->file_names[0], false),
				     find_label(links, part->id, false),
				     find_label(links, part->name, false)};
	struct str quote = text.at == part->bare_file_name.at ? STR("\"") : STR("");

	copy_until(links, text.at);
	buf_append_str(links->out, quote);
	for (size_t at = 0; at < text.len; at++) {
		for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
			if (own[i] && is_word_at(text, at, own[i]->text))
				replace(links, str_of(text.at + at, own[i]->text.len), own[i]);
		}
	}
	copy_until(links, text.at + text.len);
	buf_append_str(links->out, quote);
}

/* The edits must follow the order of the text, in which these may come in any order. */
static void edit_part(void *context, const struct multipart_part *part)
{
	struct str texts[] = {part->name, part->id, part->file_names[0], part->file_names[1]};

	for (;;) {
		struct str *first = NULL;

		for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
			if (texts[i].len && (!first || texts[i].at < first->at))
				first = &texts[i];
		}
		if (!first)
			break;
		if (first->at == part->name.at || first->at == part->id.at)
			link_to(context, *first, false);
		else
			edit_file_name(context, part, *first);
		first->len = 0;
	}
	visit_links(context, part);
}

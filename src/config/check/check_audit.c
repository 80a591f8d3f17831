/*
 * The audit log's settings: its name, and whom its checkpoints go to.
 *
 * An anchor or a witness is there against somebody on the way, too: without TLS it has to be on
 * this machine.
 */
#include "audit/format/note.h"
#include "audit/format/witness.h"
#include "audit/publish/remote.h"
#include "base/err.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

enum { URL_MAX = REMOTE_URL_MAX - 1 };
enum { EPOCHS_PER_KEEP = 4, ROTATE_MIN_MS = 60 * 1000 };

static void check_origin(struct reading *reading)
{
	struct str origin = reading->settings->audit.origin;

	if (node_is_refused(reading->root, "audit.origin") || !origin.len ||
	    note_name_is_good(origin))
		return;
	report_add(reading->report, check_place(reading, "audit.origin"),
		   "use a name such as counterfoil.example.com/payments",
		   "audit.origin contains a space or a +, or is longer than 255 bytes");
}

/* The URL in its one spelling takes the place of `text`. */
static int check_url(struct reading *reading, const struct node *item, const char *what,
		     struct str text, struct str *out_url)
{
	struct settings_url url;
	struct value_refusal refusal;
	int r = value_url(text, &reading->settings->mem, &url, &refusal);

	if (r < 0)
		return r;
	if (r > 0) {
		report_add(reading->report, item->place, refusal.mend, "%s %.*s %s", what,
			   STR_ARG(text), refusal.what);
		return 0;
	}
	if (url.text.len > URL_MAX)
		report_add(reading->report, item->place, "use a shorter URL",
			   "%s has a URL of more than %d bytes", what, (int)URL_MAX);
	if (!url.is_tls && !url_is_of_this_machine(&url))
		report_add(reading->report, item->place, "use an https:// URL",
			   "%s %.*s is a remote URL without TLS", what, STR_ARG(text));
	*out_url = url.text;
	return 0;
}

static int check_anchor(struct reading *reading, const struct node *item, struct str *setting)
{
	return remote_is_url(*setting) ? check_url(reading, item, "the anchor", *setting, setting)
				       : 0;
}

static int check_witness(struct reading *reading, const struct node *item, struct str *setting)
{
	struct note_verifier key;
	struct str url, key_text;
	int r;

	if (!witness_setting_read(*setting, &url, &key)) {
		report_add(reading->report, item->place,
			   "give the URL, a space and the key as name+id+base64 (algorithm 4, "
			   "Ed25519 cosignature)",
			   "the witness %.*s is not a URL followed by a witness key",
			   STR_ARG(*setting));
		return 0;
	}
	key_text = str_trim(str_from_index(*setting, url.len));
	r = check_url(reading, item, "the witness", url, &url);
	if (r != 0)
		return r;
	*setting =
		arena_printf(&reading->settings->mem, "%.*s %.*s", STR_ARG(url), STR_ARG(key_text));
	return setting->at ? 0 : FAIL_MEMORY;
}

/* Checks the list at `path`, if it has a text for each item. */
static int check_each(struct reading *reading, const char *path, struct text_list *texts,
		      int (*check)(struct reading *, const struct node *item, struct str *text))
{
	const struct node *list = node_at(reading->root, path);
	struct str *text = texts->texts;
	int r = 0;

	if (!list || list->is_refused || list->kind != NODE_LIST || list->count != texts->count)
		return 0;
	for (const struct node *item = list->first; r == 0 && item; item = item->next)
		r = check(reading, item, text++);
	return r;
}

/* Only an epoch that has ended can expire, so audit.keep needs rotation. */
static void derive_rotation(struct reading *reading)
{
	struct settings *settings = reading->settings;
	int64_t rotate_ms = settings->audit.keep_ms / EPOCHS_PER_KEEP;

	if (settings->audit.keep_ms < SETTINGS_FOREVER_MS &&
	    !node_at(reading->root, "audit.rotate"))
		settings->audit.rotate_ms = rotate_ms > ROTATE_MIN_MS ? rotate_ms : ROTATE_MIN_MS;
}

int check_audit(struct reading *reading)
{
	struct settings *settings = reading->settings;
	int r;

	check_origin(reading);
	derive_rotation(reading);
	r = check_each(reading, "audit.anchors", &settings->audit.anchors, check_anchor);
	return r == 0 ? check_each(reading, "audit.witnesses", &settings->audit.witnesses,
				   check_witness)
		      : r;
}

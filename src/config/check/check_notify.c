/* Checks the `notify` section. Its URL may be a secret, so no report quotes it. */
#include "config/settings/table.h"

#include "core/text.h"

enum { NTFY_TOPIC_MAX = 64 };

static void refuse(struct reading *reading, const char *path, const char *what, const char *fix)
{
	report_add(reading->report, check_place(reading, path), fix, "%s %s", path, what);
}

static unsigned event_named(struct str name)
{
	if (str_equal(name, STR("approvals")))
		return SETTINGS_NOTIFY_APPROVALS;
	if (str_equal(name, STR("unknown")))
		return SETTINGS_NOTIFY_UNKNOWN;
	if (str_equal(name, STR("pause")))
		return SETTINGS_NOTIFY_PAUSE;
	if (str_equal(name, STR("caps")))
		return SETTINGS_NOTIFY_CAPS;
	return str_equal(name, STR("restore")) ? SETTINGS_NOTIFY_RESTORE : 0;
}

static void select_events(struct reading *reading)
{
	struct settings *settings = reading->settings;
	const struct text_list *names = &settings->notify.event_names;

	if (!names->count)
		settings->notify.events =
			SETTINGS_NOTIFY_APPROVALS | SETTINGS_NOTIFY_PAUSE | SETTINGS_NOTIFY_CAPS;
	if (!names->count && settings->notify.format != SETTINGS_NOTIFY_WEBHOOK)
		settings->notify.events |= SETTINGS_NOTIFY_UNKNOWN | SETTINGS_NOTIFY_RESTORE;
	for (size_t i = 0; i < names->count; i++) {
		unsigned event = event_named(names->texts[i]);

		settings->notify.events |= event;
		if (!event)
			report_add(reading->report, check_place(reading, "notify.events"),
				   "use approvals, unknown, restore, pause or caps",
				   "notify.events has no event `%s`", QUOTE(names->texts[i]));
	}
}

/* The topic is the last segment of the path. */
static bool has_topic(const struct settings_url *url)
{
	struct str rest = url->base_path, topic = STR("");

	while (str_split(&rest, '/', &topic))
		;
	return str_is_word(topic, "-_") && topic.len && topic.len <= NTFY_TOPIC_MAX &&
	       url->target.at[url->base_path.len] != '/';
}

/* The receiver must be able to tell that it was this gateway. */
static void check_webhook(struct reading *reading)
{
	if (!check_gives(reading, "notify.secret_file"))
		refuse(reading, "notify.url", "requires a signing secret",
		       "add notify.secret_file, a file that contains whsec_ followed by base64, or "
		       "set notify.format to slack or ntfy");
}

static void check_chat(struct reading *reading)
{
	const struct settings *settings = reading->settings;

	if (check_gives(reading, "notify.secret_file"))
		refuse(reading, "notify.secret_file", "only signs the webhook format",
		       "remove it; an ntfy access token goes in notify.token_file");
	if (settings->notify.format == SETTINGS_NOTIFY_NTFY && settings->notify.url.text.len &&
	    !has_topic(&settings->notify.url))
		refuse(reading, "notify.url", "does not end in an ntfy topic",
		       "use https://SERVER/TOPIC, with up to 64 letters, digits, - or _ as the "
		       "topic");
	if (!check_gives(reading, "console.url"))
		reading_warn(reading, check_place(reading, "notify.format"),
			     "set console.url to the address at which people reach the console",
			     "links in notifications lead to the admin listener's own address, "
			     "which other devices may not reach");
}

void check_notify(struct reading *reading)
{
	int format = reading->settings->notify.format;
	bool has_url = check_gives(reading, "notify.url");

	select_events(reading);
	if (node_is_refused(reading->root, "notify.format"))
		return;
	if (format != SETTINGS_NOTIFY_NTFY && check_gives(reading, "notify.token_file"))
		refuse(reading, "notify.token_file", "is only for ntfy",
		       "set notify.format to ntfy, or remove notify.token_file");
	if (has_url && format == SETTINGS_NOTIFY_WEBHOOK)
		check_webhook(reading);
	else if (has_url)
		check_chat(reading);
	else if (format != SETTINGS_NOTIFY_WEBHOOK)
		refuse(reading, "notify.format", "has no effect without notify.url",
		       "add notify.url: the Slack incoming webhook, or the ntfy topic's URL");
	else if (check_gives(reading, "notify.secret_file"))
		refuse(reading, "notify.secret_file", "has no effect without notify.url",
		       "add notify.url, or remove notify.secret_file");
}

int check_notify_secrets(struct reading *reading)
{
	struct settings *settings = reading->settings;
	bool is_ntfy = settings->notify.format == SETTINGS_NOTIFY_NTFY;
	struct str file = is_ntfy ? settings->notify.token_file : settings->notify.secret_file;
	const char *path = is_ntfy ? "notify.token_file" : "notify.secret_file";
	struct rule_inbox inbox = {0};
	int r;

	if (!file.len)
		return 0;
	r = check_secret_file(reading, check_place(reading, path), file.at, &inbox);
	settings->notify.secrets = inbox.secrets;
	settings->notify.secret_count = inbox.secret_count;
	if (is_ntfy && inbox.secret_count &&
	    (inbox.secret_count > 1 || !text_is_token(inbox.secrets[0])))
		refuse(reading, path, "does not contain exactly one access token",
		       "put the token from `ntfy token add`, which starts with tk_, on a line of "
		       "its own");
	return r;
}

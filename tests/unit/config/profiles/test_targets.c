/* Shows that each built-in action has the target that release 0.5.0 stored, whatever its summary.
 */
#include "config/profiles.h"
#include "config_test.h"

/* Every other action has none. */
static const char *const targets[][2] = {
	{"github.issues.create_graphql", "/input/repositoryId"},
	{"github.comments.create_graphql", "/input/subjectId"},
	{"github.pulls.create_graphql", "/input/repositoryId"},
	{"github.reviews.create_graphql", "/input/pullRequestId"},
	{"github.reviews.submit_graphql", "/input/pullRequestReviewId"},
	{"github.review_comments.create_graphql", "/input/pullRequestReviewId"},
	{"github.review_comments.reply_graphql", "/input/pullRequestReviewThreadId"},
	{"linear.comments.create", "/input/issueId"},
	{"slack.chat.postMessage", "channel"},
	{"slack.chat.postEphemeral", "channel"},
	{"slack.chat.scheduleMessage", "channel"},
	{"square.payments.create", "since"}, /* not a field, so all payments share one target */
};

enum { TARGET_COUNT = sizeof(targets) / sizeof(targets[0]), TEXT_SIZE = 256 };

static struct str released_target(const struct action *action)
{
	for (size_t i = 0; i < TARGET_COUNT; i++) {
		if (str_equal(action->name, str_from(targets[i][0])))
			return str_from(targets[i][1]);
	}
	return STR("");
}

/* Unless `summary` is NULL, it replaces that of every action. */
static void assert_released_targets(const char *summary)
{
	struct profile profile;
	size_t count = 0;

	for (size_t i = 0; profile_at(i, &profile); i++) {
		struct settings *settings;
		char text[TEXT_SIZE];

		snprintf(text, sizeof(text),
			 "upstreams: {%.*s: {profile: %.*s, url: 'http://127.0.0.1:9001'}}",
			 STR_ARG(profile.name), STR_ARG(profile.name));
		settings = parse(text);
		for (size_t j = 0; j < settings->action_count; j++) {
			struct action action = settings->actions[j];
			struct str target;

			if (summary)
				action.summary = str_from(summary);
			target = profile_target(profile.name, &action);
			if (!str_equal(target, released_target(&action)))
				fail_msg("%.*s has the target '%.*s'", STR_ARG(action.name),
					 STR_ARG(target));
			count += target.len > 0;
		}
		settings_free(settings);
	}
	assert_int_equal(count, TARGET_COUNT);
}

static void every_action_has_its_released_target(void **state)
{
	assert_released_targets(NULL);
}

static void a_reworded_summary_changes_no_target(void **state)
{
	assert_released_targets("");
	assert_released_targets("Send {text} to {user} on {date}");
}

static void an_action_that_the_user_changed_has_no_target(void **state)
{
	struct settings *settings = parse("upstreams: {default: {profile: slack}}\n"
					  "actions: {chat.postEphemeral: {timeout: 5s}}\n");

	assert_true(str_equal(settings->actions[0].name, STR("chat.postEphemeral")));
	assert_int_equal(profile_target(STR("slack"), &settings->actions[0]).len, 0);
	settings_free(settings);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_action_has_its_released_target),
		cmocka_unit_test(a_reworded_summary_changes_no_target),
		cmocka_unit_test(an_action_that_the_user_changed_has_no_target),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

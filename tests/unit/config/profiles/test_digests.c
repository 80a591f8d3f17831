/* Shows that built-in actions keep the digests that pending operations of earlier releases have. */
#include "config_test.h"

static void an_action_that_changed_compatibly_keeps_its_digest(void **state)
{
	static const char *const released[][2] = {
		{"gitea.comments.create", "aa30121c0acd06c0"},
		{"github.comments.create", "f842588934f67f4e"},
		{"github.comments.create_graphql", "250b32449a430863"},
		{"github.issues.create_graphql", "43767d860759fda5"},
		{"github.reviews.create_graphql", "9503354cafd04937"},
		{"gitlab.issue_notes.create", "16881ff233fb5d6c"},
		{"jira.comments.create", "4eff753a3f3b6cfc"},
		{"resend.emails.send", "c7dbf4c79a6fa77b"},
		{"slack.chat.postEphemeral", "22d56b65d7de8ecf"},
	};
	struct settings *settings =
		parse("upstreams:\n"
		      "  gitea: {profile: gitea, url: 'http://127.0.0.1:9001'}\n"
		      "  github: {profile: github}\n"
		      "  gitlab: {profile: gitlab}\n"
		      "  jira: {profile: jira, url: 'http://127.0.0.1:9002'}\n"
		      "  resend: {profile: resend}\n"
		      "  slack: {profile: slack}\n");

	for (size_t i = 0; i < sizeof(released) / sizeof(released[0]); i++) {
		const struct action *action = settings_action(settings, str_from(released[i][0]));

		assert_non_null(action);
		assert_string_equal(action->profile_digest.at, released[i][1]);
	}
	settings_free(settings);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_action_that_changed_compatibly_keeps_its_digest),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

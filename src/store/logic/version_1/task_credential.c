/*
 * Tells a task's users apart. A new credential is normally the same user's new token, so it gets
 * the earlier result. It may be another user's if it names one, or a run uses several for a write.
 */
#include "store/logic/version_1/task_list.h"

#include <sys/param.h>

/* As task_head.second: there are several such writes, so the list stays split if one fails. */
enum { SECOND_CERTAIN = -1 };

bool task_is_other_credential(const struct task_walk *walk, int64_t credential)
{
	return MIN(credential, walk->task->credential) > TASK_NO_CREDENTIAL &&
	       credential != walk->task->credential;
}

bool task_has_own_list(const struct task_walk *content)
{
	return content->head.op && content->task->credential > TASK_NO_CREDENTIAL &&
	       content->task->credential != content->head.credential;
}

static int has_several_credentials(const struct task_walk *content)
{
	int64_t second = content->head.second;

	return second > 0 ? task_walk_counts(content, second) : second == SECOND_CERTAIN;
}

int task_names_other_user(struct ledger *ledger, int64_t user, int64_t op)
{
	struct proof made = {0};
	int r = user && op ? alias_read(ledger, alias_proof(PROOF_USER, NULL, op, &made)) : 0;

	return r < 0 ? r : made.op && made.value != user;
}

struct hash task_user_list(const struct hash *list, int64_t user)
{
	return alias_proof(PROOF_USER, list, user, &(struct proof){0}).name;
}

int task_walk_choose_user(struct task_walk *walk)
{
	struct hash own = task_user_list(&walk->list, walk->user);
	struct task_head head;
	int r = alias_read(walk->ledger, alias_task_head(&own, &head)), is_other_user = false;

	/* A list that is split by credential may have the user's writes from an earlier release. */
	if (r == 0 && !head.op && !walk->head.second)
		is_other_user = task_names_other_user(walk->ledger, walk->user, walk->head.op);
	if (is_other_user > 0 || head.op) {
		walk->list = own;
		walk->head = head;
	}
	return r < 0 ? r : failure_of(is_other_user);
}

int task_walk_narrow(struct task_walk *content)
{
	int has_several = has_several_credentials(content), r = 0;

	if (has_several <= 0)
		return failure_of(has_several);
	if (task_has_own_list(content))
		r = task_walk_begin(content, content->ledger, content->claim, content->of,
				    LIST_CREDENTIAL);
	content->credential = content->task->credential;
	return r;
}

int task_went_to_other_credential(const struct task_walk *content, int64_t op)
{
	struct task_mark mark;
	int r = alias_read(content->ledger, alias_task_mark(content->run, op, &mark));

	if (r < 0 || !mark.at_ms || !task_is_other_credential(content, mark.credential))
		return failure_of(r);
	return task_walk_counts(content, op);
}

/* Has the write succeeded, or may it still, for a credential that was used beside the claim's? */
static int has_used_other_credential(struct task_walk content, int64_t op)
{
	int has_used = task_went_to_other_credential(&content, content.head.op), r;

	if (has_used)
		return has_used;
	content.skipped = op; /* its own unsent attempt may have had an expired token */
	r = task_walk_on(&content);
	if (r < 0)
		return r;
	if (content.entry.run != content.run)
		return task_is_for_other_user(&content);
	return content.entry.op && task_is_other_credential(&content, content.entry.credential);
}

/* Remembers both credentials if the run's previous attempt had another, even if it failed. */
static int note_users(const struct task_walk *content, int64_t op)
{
	struct task_entry previous = {0};
	struct task_user user = {op};
	int64_t own = content->task->credential, count = task_walk_recent(content);
	int r = 0;

	for (int64_t i = 0; r == 0 && previous.run != content->run && i < count; i++)
		r = task_walk_read_last(content, i, &previous);
	if (r == 0 && previous.run != content->run) {
		struct task_mark replay;

		r = alias_read(content->ledger,
			       alias_task_mark(content->run, content->head.op, &replay));
		previous.credential = replay.credential;
	}
	if (r < 0 || !task_is_other_credential(content, previous.credential))
		return r;
	r = alias_write(content->ledger,
			alias_task_user(&content->list, previous.credential, &user));
	return r < 0 ? r
		     : alias_write(content->ledger, alias_task_user(&content->list, own, &user));
}

int task_note_credential(struct task_walk *content, int64_t op)
{
	int has_other, has_several, r;

	if (content->task->is_own_item &&
	    task_is_other_credential(content, content->head.credential))
		content->head.second = SECOND_CERTAIN;
	if (content->head.second == SECOND_CERTAIN)
		return 0;
	r = note_users(content, op);
	has_other = r < 0 ? r : has_used_other_credential(*content, op);
	if (has_other <= 0 || content->head.second == op)
		return failure_of(has_other);
	has_several = has_several_credentials(content);
	content->head.second = has_several > 0 ? SECOND_CERTAIN : op;
	return failure_of(has_several);
}

int task_is_for_other_user(const struct task_walk *content)
{
	struct task_user user = {0};
	int r = 0;

	if (content->entry.op && content->head.length > 1 &&
	    task_is_other_credential(content, content->entry.credential))
		r = alias_read(content->ledger,
			       alias_task_user(&content->list, content->task->credential, &user));
	return r < 0 ? r : user.op != 0;
}

int task_reclaim(struct task_walk *content)
{
	struct ledger *ledger = content->ledger;
	struct task_entry entry = {0};
	int is_misdirected = false, r;

	for (int64_t i = 0; !is_misdirected && i < task_walk_recent(content); i++) {
		r = task_walk_read_last(content, i, &entry);
		if (r < 0)
			return r;
		if (entry.credential == content->task->credential && entry.run != content->run)
			is_misdirected = task_went_to_other_credential(content, entry.op);
	}
	if (is_misdirected <= 0)
		return is_misdirected < 0 ? is_misdirected : STORE_ABSENT;
	content->position = 0;
	r = task_walk_save(content);
	if (r == 0)
		r = task_mark(ledger, content->run, (struct task_mark){.op = entry.op});
	if (r == 0)
		r = alias_write(ledger, alias_task_reader(&content->list, content->run,
							  &(struct task_reader){.op = entry.op}));
	if (r == 0 && !content->credential) {
		content->head.second = SECOND_CERTAIN;
		r = alias_write(ledger, alias_task_head(&content->list, &content->head));
		if (r == 0)
			r = task_walk_narrow(content);
	}
	return r;
}

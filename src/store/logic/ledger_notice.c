/*
 * Notices: what somebody outside is to be told of a question.
 *
 * A row of `notice` is written in the transaction of what it tells of, so neither is there without
 * the other, and it is due until it has been told. The first one of a question says that it was
 * asked; where that one is not there, nobody is told of the others. Rows stay until the question is
 * forgotten, so that a number is never used twice.
 */
#include "store/logic/ledger.h"

#include "base/err.h"

int ledger_begin_notices(struct ledger *ledger, const struct store_command *command)
{
	if (!command->approval.is_told)
		return 0;
	return ledger->rows->notice_insert(ledger, id_op(&command->record->id), 1, NOTICE_ASKED,
					   command->record->created_ms);
}

int ledger_add_notice(struct ledger *ledger, int64_t op, enum notice_event event, int64_t now_ms)
{
	uint32_t last;
	int r = ledger->rows->notice_last(ledger, op, &last);

	if (r == 0 && last < STORE_NOTICES_OF_ONE_MAX)
		r = ledger->rows->notice_insert(ledger, op, last + 1, event, now_ms);
	return r < 0 ? r : 0;
}

int ledger_noticed(struct ledger *ledger, struct store_command *command)
{
	return ledger->rows->notice_put(
		ledger, id_op(&command->noticed.notice.id), command->noticed.notice.number,
		command_next_ms(&command->noticed.schedule, 0, ledger->now_ms));
}

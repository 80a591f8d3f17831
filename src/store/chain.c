/* Chains of commands. */
#include "store/chain.h"

void chain_init(struct chain *chain)
{
	chain->first = NULL;
	chain->end = &chain->first;
	chain->count = 0;
}

void chain_append(struct chain *chain, struct store_command *command)
{
	command->next = NULL;
	*chain->end = command;
	chain->end = &command->next;
	chain->count++;
}

struct store_command *chain_take(struct chain *chain)
{
	struct store_command *command = chain->first;

	if (!command)
		return NULL;
	chain->first = command->next;
	if (!chain->first)
		chain->end = &chain->first;
	chain->count--;
	return command;
}

void chain_move(struct chain *to, struct chain *from)
{
	struct store_command *command;

	if (!from->first)
		return;
	if (!to->first) { /* the common case is free */
		*to = *from;
		chain_init(from);
		return;
	}
	while ((command = chain_take(from)))
		chain_append(to, command);
}

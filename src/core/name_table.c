/* The words of the name classifier. Each row is a list for name_is_among(). */
#include "core/name_words.h"

const char *const name_table[WORD_LIST_COUNT] = {
	[WORDS_READ] = "get list describe search",
	/* Of those, the ones that are never nouns. */
	[WORDS_READ_VERB] = "get describe",
	/* These write wherever they stand. `get_next_job` may take a job off a queue. */
	[WORDS_WRITE] =
		"abort accept ack acknowledge acquire activate add adjust advance allocate alter "
		"amend announce append apply approve assign attach authorize bind bump buy cancel "
		"claim clear clone close confirm consume convert copy create decline decr "
		"decrement deduct del delete deliver dequeue destroy detach disable discard "
		"dismiss dispatch donate drain drop duplicate edit empty enable enqueue enroll "
		"erase escalate evict exec execute expire extend flush follow forward generate "
		"give incr increment init initiate insert install invalidate invoke join kick kill "
		"leave lock make mark migrate mint modify move mute new next notify optin optout "
		"overwrite pay persist place pop populate prepend promote prune publish purge put "
		"reject remove rename renew replace reserve reset resolve restore resume revert "
		"revoke rm rotate sale save sell send shuffle signup spawn start stop submit "
		"subscribe suspend take terminate toggle trim truncate update upsert wipe withdraw "
		"write",
	/* These write too, unless they are the object, as in `get_post` and `list_pull_requests`.
	 */
	[WORDS_WRITE_OR_NOUN] =
		"allow archive auction ban block broadcast capture change charge clean complete "
		"deny deploy do end export fill finish flag fork grant import invite launch like "
		"link load mail mailing manage merge open patch pause pin post print provision "
		"purchase push refresh refund register reply report retry run saved schedule set "
		"share ship sign sort star swap switch sync track transfer trigger tweet upload "
		"vote wait watch",
	/* A word after one of these is an object, as in `hop_on_list`. */
	[WORDS_PARTICLE] = "to into onto from on off in out as of for with a an the my",
	[WORDS_CONJUNCTION] = "and or then",
	/* A POST to /price-list creates one. */
	[WORDS_KIND_OF_LIST] =
		"*ing *ed access black check contact custom distribution do email grocery guest "
		"pick play price safe short smart static suppression task todo white wish",
	/* Any other word before "status" may be a verb that is missing above. */
	[WORDS_HAS_STATUS] =
		"*ment *tion *sion *ing *ity instance *ence account agent api app auth backup "
		"batch branch browser build cache call case check ci cluster connector container "
		"database db delivery deploy device domain download email export file flight git "
		"health host import index invoice issue job message model network node order "
		"package payout pipeline pod pr process project query queue refund release repo "
		"repository request review run scan server service session site stack sync system "
		"task test ticket transfer upload user vm worker workflow",
};

/* Counts streams by their upstream's name, so the counts survive a reload (see stream_share.h). */
#include "gate/upstream/stream_share.h"

bool stream_share_take(struct fair_pool *pool, struct stream_share *share,
		       const struct generation *generation, size_t upstream, struct str account)
{
	size_t max = client_max_connections(generation->clients[upstream]);
	struct str name = generation->settings->upstreams[upstream].name;
	struct hasher pair = hasher_of(name);

	hasher_add_part(&pair, account);
	if (fair_join(pool, &share->of_upstream, fair_account(name)) &&
	    fair_join(pool, &share->of_account, (uint64_t)hasher_end_number(&pair))) {
		size_t used = share->of_upstream.share->tickets - 1;
		size_t held = share->of_account.share->tickets - 1;

		if (used < max / 2 || used + held < max * 3 / 4)
			return true;
	}
	stream_share_release(pool, share);
	return false;
}

void stream_share_release(struct fair_pool *pool, struct stream_share *share)
{
	fair_leave(pool, &share->of_upstream);
	fair_leave(pool, &share->of_account);
}

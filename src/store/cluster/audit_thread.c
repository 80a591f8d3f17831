/*
 * The audit thread, and the leader's lease.
 *
 * The thread that does the leader's work also renews its lease, so a stuck leader is replaced.
 * Leadership only avoids wasted work: any gateway may append, as it does when it starts, stops or
 * changes an epoch. A gateway for runs does not lead. It appends what no leader has, and so the log
 * grows without one, unsigned until somebody copies it.
 */
#include "store/cluster/audit.h"

#include "base/err.h"
#include "base/explain.h"
#include "base/lease.h"
#include "store/directory.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	POLL_MS = 100,
	RETRY_MS = 500,
	ELECTION_MS = 500,
	WORK_MS = 200,	    /* of sequencing, and of copying, in one round */
	CATCH_UP_MS = 5000, /* the same at start-up and shutdown */
	BACKLOG_MAX_MS = 60000,
	LEADER_LEASE_MAX_MS = BACKLOG_MAX_MS / 4, /* a successor must come well before that limit */
	CONFLICTS_MAX = 20,
	RUN_POLL_MS = 5000,
	UNLED_MS = 1000, /* a leader would have appended an older entry */
};

int audit_refuse(struct shared_audit *audit, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(audit->db.why, PG_WHY_SIZE, format, arguments);
	va_end(arguments);
	return FAIL_CONFIG;
}

static int read_term(void *term, const PGresult *rows)
{
	return PQntuples(rows) ? pg_decode(rows, 0, 0, NULL, (struct pg_value){PG_INT64, term}) : 0;
}

static int64_t leader_lease_ms(const struct shared_audit *audit)
{
	int64_t lease_ms = audit->cluster->options.lease_ms;

	return lease_ms < LEADER_LEASE_MAX_MS ? lease_ms : LEADER_LEASE_MAX_MS;
}

/*
 * Renew or take the lease. A step of the clock in either direction ends it.
 *
 * A gateway that cannot sign cannot anchor either, so it leads only while no other gateway wants
 * to: it stores a lease of 0, which a healthy one takes at once, and itself waits a whole lease.
 */
static int campaign(struct shared_audit *audit)
{
	const struct cluster *cluster = audit->cluster;
	int64_t now_ms = env_monotonic_ms(&env_machine), term = 0;
	int64_t lease_ms = leader_lease_ms(audit), wait_ms = audit->mirror.is_broken ? lease_ms : 0;
	int r;

	if (now_ms < audit->renew_ms || !audit->may_lead)
		return 0;
	pg_begin(&audit->db);
	pg_send_read(
		&audit->db,
		"UPDATE counterfoil.leader SET instance = $1, term = term + (instance <> $1)::int,"
		" renewed_ms = counterfoil.clock_ms(), lease_ms = $2 WHERE instance = $1"
		" OR abs(counterfoil.clock_ms() - renewed_ms) >= greatest(lease_ms, $3)"
		" RETURNING term",
		PG_VALUES(PG(cluster->instance), PG_NUM(lease_ms - wait_ms), PG(wait_ms)),
		read_term, &term);
	r = pg_commit(&audit->db);
	if (r != 0)
		return r;
	if (!term != !audit->term)
		log_note(cluster->options.log, LOG_INFO, "cluster-role", "role",
			 term ? "leader" : "follower");
	audit->term = term;
	audit->renew_ms = now_ms + (term ? lease_ms / 8 : ELECTION_MS);
	return 0;
}

static void resign(struct shared_audit *audit)
{
	pg_begin(&audit->db);
	pg_send(&audit->db, "UPDATE counterfoil.leader SET lease_ms = 0 WHERE term = $1",
		PG_VALUES(PG(audit->term)));
	(void)pg_commit(&audit->db);
}

/* Returns 1 if rows are left. */
static int sequence_for(struct shared_audit *audit, int64_t budget_ms)
{
	int64_t until_ms = env_monotonic_ms(&env_machine) + budget_ms;
	int r;

	do
		r = audit_sequence(audit);
	while (r > 0 && env_monotonic_ms(&env_machine) < until_ms);
	return r;
}

static int load_or_create(struct shared_audit *audit)
{
	int r = FAIL_BUSY;

	for (int i = 0; r == FAIL_BUSY && i < CONFLICTS_MAX; i++) {
		r = audit_load(audit, true);
		if (r == 0 && !audit->epochs) {
			r = audit_epochs_create(audit);
			r = r == 0 ? audit_load(audit, true) : r;
		}
	}
	return r;
}

/* Append what is pending, leader or not, and then carry out `change` (or NULL). */
static int catch_up(struct shared_audit *audit, struct store_command *change)
{
	int r = FAIL_BUSY;

	for (int i = 0; r == FAIL_BUSY && i < CONFLICTS_MAX; i++) {
		r = load_or_create(audit);
		if (r == 0)
			r = campaign(audit);
		if (r == 0) {
			r = sequence_for(audit, CATCH_UP_MS);
			if (r == FAIL_BUSY && audit->db.link) /* another gateway is doing it */
				r = audit_load(audit, true);
		}
		if (r >= 0)
			r = change ? audit_epochs_change(audit, change) : 0;
	}
	return r;
}

/* No leader appends what a killed run has left, so on a gateway for runs it is late only now. */
static int64_t backlog_of(const struct shared_audit *audit)
{
	return audit->cluster->options.is_for_runs
		       ? MIN(audit->backlog_ms, lease_clock_ms() - audit->opened_ms)
		       : audit->backlog_ms;
}

/* Publish the status after a round of work, and log the first failure of a series. */
static void report(struct shared_audit *audit, int r)
{
	const struct cluster_options *options = &audit->cluster->options;
	struct cluster_status status = {
		.is_leader = audit->term && !options->is_for_runs &&
			     env_monotonic_ms(&env_machine) <
				     audit->renew_ms + leader_lease_ms(audit) / 2,
		.backlog_ms = backlog_of(audit),
		.is_backlogged = backlog_of(audit) > BACKLOG_MAX_MS,
		.entries = audit->tip.frontier.size,
		.published = audit->status.published,
	};
	struct sealer_look look;

	if (r != FAIL_BUSY) {
		if (r < 0 && !audit->is_failing)
			log_note(options->log, LOG_ERROR, "audit_not_sealed", "why", audit->db.why);
		audit->is_failing = r < 0;
	}
	status.is_signing_stopped = audit->is_failing;
	if (audit->mirror.sealer) {
		sealer_look(audit->mirror.sealer, &look);
		sealer_failing(audit->mirror.sealer, &status.anchors_failing,
			       &status.witnesses_failing);
		status.published = look.sealed;
	}
	if (audit->term && audit->mirror.anchor_retry_ms)
		status.anchors_failing = options->audit.anchor_count;
	pthread_mutex_lock(&audit->lock);
	audit->status = status;
	pthread_mutex_unlock(&audit->lock);
}

struct cluster_status cluster_status(struct cluster *cluster)
{
	struct cluster_status status;

	pthread_mutex_lock(&cluster->audit->lock);
	status = cluster->audit->status;
	pthread_mutex_unlock(&cluster->audit->lock);
	return status;
}

void cluster_change_epoch(struct cluster *cluster, struct store_command *command)
{
	struct shared_audit *audit = cluster->audit;
	int r = catch_up(audit, command);

	command->result = r;
	if (r == 0)
		r = audit_load(audit, true);
	if (r == 0 && !audit->cluster->options.is_for_runs)
		r = audit_mirror_update(audit, true, WORK_MS);
	report(audit, r);
}

/* The local copy is checked first: appending to a rolled-back log could hide the rollback. */
static int check_copy(struct shared_audit *audit)
{
	int r = audit_load(audit, true);

	if (r == 0 && audit->epochs)
		r = audit_mirror_update(audit, false, 0);
	return r > 0 || r == FAIL_BUSY ? 0 : r;
}

/* On a gateway for runs. Only a leader writes to anchors and witnesses, so it leads meanwhile. */
static int copy_log(struct shared_audit *audit)
{
	const struct store_audit *settings = &audit->cluster->options.audit;
	int r = check_copy(audit);

	audit->may_lead = settings->anchor_count || settings->witness_count;
	audit->renew_ms = 0;
	if (r == 0)
		r = catch_up(audit, NULL);
	while (r == 0 && (r = audit_mirror_update(audit, true, CATCH_UP_MS)) > 0)
		r = 0;
	if (r == 0)
		audit_mirror_finish_pruning(audit);
	report(audit, r);
	if (audit->term) {
		sealer_close(audit->mirror.sealer); /* which waits for the anchors */
		audit->mirror.sealer = NULL;
		resign(audit);
	}
	audit->term = 0;
	audit->may_lead = false;
	return r;
}

void cluster_submit_epoch_change(struct cluster *cluster, struct poller_job *job)
{
	poller_submit(&cluster->audit->poller, job);
}

/* Returns 1 if there is more to do. A broken local copy does not stop the leader's work. */
static int run_round(struct shared_audit *audit)
{
	bool campaigns = env_monotonic_ms(&env_machine) >= audit->renew_ms;
	int r = audit_load(audit, audit->term || campaigns), sequenced = 0;

	if (r == 0)
		r = campaign(audit);
	if (r != 0)
		return r;
	if (audit->term)
		sequenced = sequence_for(audit, WORK_MS);
	if (sequenced < 0)
		return sequenced;
	r = audit_mirror_update(audit, false, WORK_MS);
	if (audit->term) {
		int maintained = audit_epochs_maintain(audit);

		if (maintained < 0)
			return maintained;
	}
	return r == 0 ? sequenced : r;
}

/* The leader's work, as far as the log needs it. */
static int run_unled_round(struct shared_audit *audit)
{
	int r = audit_load(audit, true);

	if (r == 0 && audit->backlog_ms >= UNLED_MS)
		r = sequence_for(audit, CATCH_UP_MS);
	return r < 0 ? r : audit_epochs_maintain(audit);
}

static int poll_audit(struct poller *poller)
{
	struct shared_audit *audit = list_entry(poller, struct shared_audit, poller);
	struct poller_job *job;
	int r;

	while ((job = poller_take(poller))) {
		if (job->command->kind == STORE_ROTATE || job->command->kind == STORE_ERASE)
			cluster_change_epoch(audit->cluster, job->command);
		else
			job->command->result = copy_log(audit);
		poller_finish(job);
	}
	if (!cluster_is_due(audit->cluster, &audit->polled_ms, RUN_POLL_MS))
		return POLL_MS;
	r = audit->cluster->options.is_for_runs ? run_unled_round(audit) : run_round(audit);
	report(audit, r);
	if (r > 0)
		return 0;
	return audit->db.link ? POLL_MS : RETRY_MS;
}

static int join_log(struct shared_audit *audit)
{
	struct str origin = audit->cluster->options.audit.origin;
	bool is_for_runs = audit->cluster->options.is_for_runs;
	int r = is_for_runs ? load_or_create(audit) : check_copy(audit);

	if (r == 0 && !is_for_runs)
		r = catch_up(audit, NULL);
	if (r != 0)
		return r;
	if (origin.len && !str_equal(origin, str_from(audit->signer.verifier.name)))
		return audit_refuse(audit,
				    "the database's log has the origin %s: audit.origin cannot "
				    "change for an existing log; restore that value",
				    audit->signer.verifier.name);
	if (is_for_runs)
		return 0;
	r = audit_mirror_update(audit, true, CATCH_UP_MS);
	return r == FAIL_BUSY ? 0 : r;
}

int shared_audit_open(struct cluster *cluster, char *why, size_t why_size)
{
	struct shared_audit *audit = calloc(1, sizeof(*audit));

	if (!audit)
		return fail(FAIL_MEMORY);
	cluster->audit = audit;
	audit->cluster = cluster;
	audit->db = cluster_connection(cluster);
	audit->may_lead = !cluster->options.is_for_runs;
	audit->opened_ms = audit->polled_ms = lease_clock_ms();
	audit->poller = (struct poller){.poll = poll_audit, .name = "audit"};
	audit->mirror.signed_ms = env_monotonic_ms(&env_machine);
	pthread_mutex_init(&audit->lock, NULL);
	sealer_slice_init(&audit->mirror.slice);
	snprintf(audit->keys_path, PATH_MAX, "%s/keys", cluster->options.directory);
	snprintf(audit->log_path, PATH_MAX, "%s/audit", cluster->options.directory);
	if (join_log(audit) < 0)
		return explain(FAIL_STORE, why, why_size, "cannot open the audit log: %s",
			       audit->db.why);
	audit->is_open = true;
	report(audit, 0);
	store_log_audit(cluster->options.log, &audit->epochs[0].verifier, audit->epoch,
			audit->tip.frontier.size);
	return 0;
}

void shared_audit_close(struct shared_audit *audit)
{
	if (!audit)
		return;
	poller_stop(&audit->poller);
	if (audit->is_open && audit->db.link && catch_up(audit, NULL) == 0) {
		if (audit->cluster->options.is_for_runs)
			(void)audit_epochs_maintain(audit); /* the next run tries again */
		else if (audit_mirror_update(audit, true, CATCH_UP_MS) == 0)
			audit_mirror_finish_pruning(audit);
	}
	sealer_close(audit->mirror.sealer);
	if (audit->term && audit->db.link)
		resign(audit);
	pg_disconnect(&audit->db);
	sealer_slice_fini(&audit->mirror.slice);
	audit_draft_fini(&audit->draft);
	buf_fini(&audit->queue.entries);
	buf_fini(&audit->queue.body);
	pthread_mutex_destroy(&audit->lock);
	free(audit->epochs);
	sodium_memzero(audit, sizeof(*audit));
	free(audit);
}

/* The record of an agent run: an MCP connection, or a command under `counterfoil run`. */
#ifndef ATTACH_RECORD_H
#define ATTACH_RECORD_H

#include "attach/control.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/env.h"
#include "core/caller.h"

struct attach_hub;
struct gate;

enum { RUN_CLIENT_MAX = 128 };

/* Once it is open, only record.c changes it. */
struct run_record {
	struct attach_hub *hub;
	struct arena mem;
	struct str id, client, version, account, agent, credential;
	struct str server; /* what the client talks to */
	struct str task;   /* or empty */
	struct str name;   /* of a remote run's document; otherwise empty, and that is the ID */
	struct buf report, replays; /* JSON; or empty */
	int64_t started_ms, ended_ms;
	/* Its owner may set these before the end. */
	int64_t write_count, replay_count, refusal_count, made_count, failure_count;
	bool has_jobs; /* likewise; see struct interception */
	bool has_document;
};

#define RUN_ID_REMOTE "r" /* ends the ID of a `run --gateway` */

/* Ids sort by time. */
void run_record_write_id(const struct env *env, int64_t started_ms, char out[RUN_ID_SIZE]);

/* On the hub's worker. Copies the facts and records the start. NULL without memory. */
struct run_record *run_record_open(struct run_record facts);

/*
 * On the hub's worker. Records the end of a proxy client's run, or without ended_ms its start,
 * unless a gateway has done so. The client chose the ID, so the account and task also identify it.
 */
void run_record_save_remote(struct run_record run);

/* Records the name of a client that had none. */
void run_record_name(struct run_record *run, struct str client);

/* Records what needs attention and what a task replayed, if changed; also after the end. */
void run_record_report(struct run_record *run, struct str json, struct str replays);

void run_record_end(struct run_record *run, int64_t ended_ms);
void run_record_free(struct run_record *run);

/* Gives a gateway without a lease the id that its records name. */
void run_record_identify_gateway(struct gate *gate, const char *data);

#endif

/* Describes an HTTP write to the tasks that it belongs to. Other requests are unaffected. */
#ifndef GATE_VERSION_1_TASK_WRITE_H
#define GATE_VERSION_1_TASK_WRITE_H

struct exchange;
struct memory_budget;
struct policy;
struct request;

/* 0, FAIL_MEMORY. */
int task_write_before_claim(struct request *request);

/* Records the delivery of a write with a key. keyless.c does that for the others. */
void task_write_before_step(struct request *request);

/* For an oversized body: sets is_large_asset if it is an upload that its task has room for. */
void task_write_admit_asset(struct memory_budget *budget, const struct policy *policy,
			    struct exchange *exchange);

/* What its task notes of a write that is only recorded, to follow deletions; or NULL. */
const struct store_task *task_write_of_recorded(struct request *request);

#endif

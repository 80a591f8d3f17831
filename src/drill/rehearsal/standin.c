/*
 * The mock upstream of a rehearsal: the sandbox's server with an API that accepts any write.
 *
 * The server runs on its own thread. One mutex guards what the cases share with it. An effect is
 * recorded before any byte of its response is sent.
 */
#include "drill/rehearsal/standin.h"

#include "drill/rehearsal/standin_store.h"
#include "sandbox/sandbox.h"

#include <stdio.h>
#include <stdlib.h>

#define JOBS_PATH "/counterfoil-rehearsal/jobs/"

struct standin {
	struct sandbox_host host;
	struct loop_post stop;
	uint16_t port;
	pthread_mutex_t mutex; /* of all below */
	struct shelf effects;
	struct standin_manner manner;
	bool drops_next, loses_next;
	int64_t delay_ms;
	int writes, jobs; /* in progress; a job runs until it is polled */
	int most_at_once;
	struct standin_searches searches;
};

static bool is_read(const struct http_request *request)
{
	return str_equal(request->method, STR("GET")) || str_equal(request->method, STR("HEAD")) ||
	       str_starts_with(request->target, STR(STANDIN_SEARCH_PATH "/"));
}

static int choose_plan(struct sandbox *sandbox, const struct http_request *request,
		       struct fault_plan *out_plan, const char **out_why)
{
	struct standin *standin = list_entry(sandbox, struct standin, host.sandbox);

	fault_plan_none(out_plan);
	if (is_read(request))
		return 0;
	pthread_mutex_lock(&standin->mutex);
	out_plan->does_work = !standin->loses_next;
	standin->writes += out_plan->does_work;
	if (standin->writes + standin->jobs > standin->most_at_once)
		standin->most_at_once = standin->writes + standin->jobs;
	out_plan->delay_ms = standin->delay_ms;
	out_plan->ending = standin->drops_next || standin->loses_next ? ENDING_DROP : ENDING_ANSWER;
	if (standin->drops_next)
		standin->searches = (struct standin_searches){0};
	standin->drops_next = standin->loses_next = false;
	pthread_mutex_unlock(&standin->mutex);
	return 0;
}

static int do_write(struct standin *standin, struct exchange *exchange, struct api_reply *reply)
{
	const struct http_request *request = &exchange->request;
	const struct http_field *key =
		http_field_find(request->fields, request->field_count, standin->manner.key_header);
	const struct http_field *token = http_field_find(request->fields, request->field_count,
							 standin->manner.token_header);
	const struct record *effect = standin_store_write(
		&standin->effects, &standin->manner, request->target, key ? key->value : STR(""),
		token ? token->value : STR(""), exchange->body_text);

	standin->writes--;
	if (!effect)
		return 507;
	standin_store_show(effect, &standin->manner, true, &exchange->mem, &reply->body);
	if (!standin->manner.job)
		return 201;
	standin->jobs++;
	buf_printf(&reply->headers, "Location: " JOBS_PATH "%llu\r\n",
		   (unsigned long long)effect->number);
	return 202;
}

static int do_read(struct standin *standin, struct exchange *exchange, struct api_reply *reply)
{
	const struct http_target *target = &exchange->request.parts;
	const struct record *effect = NULL;
	uint64_t number;

	if (str_starts_with(target->path, STR(JOBS_PATH)) &&
	    str_to_u64(str_from_index(target->path, STR(JOBS_PATH).len), UINT64_MAX, &number))
		effect = shelf_numbered(&standin->effects, number);
	if (!effect) {
		size_t count =
			standin_store_find(&standin->effects, &standin->manner, target,
					   exchange->body_text, &exchange->mem, &reply->body);

		standin->searches.all++;
		standin->searches.missed += count == 0;
		return count || !standin->manner.is_one ? 200 : 404;
	}
	standin->jobs -= standin->jobs > 0;
	standin_store_show(effect, &standin->manner, false, &exchange->mem, &reply->body);
	return 200;
}

static void work(struct sandbox *sandbox, struct exchange *exchange, const struct fault_plan *plan,
		 struct api_reply *reply)
{
	struct standin *standin = list_entry(sandbox, struct standin, host.sandbox);

	pthread_mutex_lock(&standin->mutex);
	reply->status = is_read(&exchange->request) ? do_read(standin, exchange, reply)
						    : do_write(standin, exchange, reply);
	pthread_mutex_unlock(&standin->mutex);
	buf_append_str(&reply->headers, STR("Content-Type: application/json\r\n"));
}

static void stop_serving(struct loop_post *post)
{
	sandbox_host_stop(&list_entry(post, struct standin, stop)->host);
}

static void standin_free(struct standin *standin)
{
	sandbox_host_close(&standin->host);
	shelf_fini(&standin->effects);
	pthread_mutex_destroy(&standin->mutex);
	free(standin);
}

static bool start_serving(struct standin *standin, const char **why)
{
	struct sockaddr_storage address;

	shelf_init(&standin->effects);
	pthread_mutex_init(&standin->mutex, NULL);
	address_parse(STR("127.0.0.1:0"), &address);
	if (sandbox_host_open(&standin->host, NULL, &address, why) != 0)
		return false;
	standin->port = ntohs(((struct sockaddr_in *)&address)->sin_port);
	standin->host.sandbox.body_max = STANDIN_REQUEST_MAX;
	standin->host.sandbox.plan = choose_plan;
	standin->host.sandbox.work = work;
	*why = "cannot create a thread";
	return loop_start(&standin->host.loop) == 0;
}

int standin_start(struct standin **out_standin, char why[STANDIN_WHY_MAX])
{
	struct standin *standin = calloc(1, sizeof(*standin));
	const char *reason = "out of memory";

	if (standin && start_serving(standin, &reason)) {
		*out_standin = standin;
		return 0;
	}
	snprintf(why, STANDIN_WHY_MAX, "the mock upstream did not start: %s", reason);
	if (standin)
		standin_free(standin);
	return -1;
}

void standin_stop(struct standin *standin)
{
	if (!standin)
		return;
	standin->stop.run = stop_serving;
	loop_post(&standin->host.loop, &standin->stop);
	loop_join(&standin->host.loop);
	standin_free(standin);
}

uint16_t standin_port(const struct standin *standin)
{
	return standin->port;
}

void standin_behave(struct standin *standin, const struct standin_manner *manner)
{
	pthread_mutex_lock(&standin->mutex);
	standin->manner = *manner;
	pthread_mutex_unlock(&standin->mutex);
}

void standin_drop_next(struct standin *standin, bool drops)
{
	pthread_mutex_lock(&standin->mutex);
	standin->drops_next = drops;
	pthread_mutex_unlock(&standin->mutex);
}

void standin_lose_next(struct standin *standin, bool loses)
{
	pthread_mutex_lock(&standin->mutex);
	standin->loses_next = loses;
	pthread_mutex_unlock(&standin->mutex);
}

void standin_slow(struct standin *standin, int64_t delay_ms)
{
	pthread_mutex_lock(&standin->mutex);
	standin->delay_ms = delay_ms;
	pthread_mutex_unlock(&standin->mutex);
}

int64_t standin_count(struct standin *standin)
{
	int64_t count;

	pthread_mutex_lock(&standin->mutex);
	count = (int64_t)standin->effects.next - 1;
	pthread_mutex_unlock(&standin->mutex);
	return count;
}

struct standin_searches standin_searches(struct standin *standin)
{
	struct standin_searches searches;

	pthread_mutex_lock(&standin->mutex);
	searches = standin->searches;
	pthread_mutex_unlock(&standin->mutex);
	return searches;
}

int standin_most_at_once(struct standin *standin)
{
	int most;

	pthread_mutex_lock(&standin->mutex);
	most = standin->most_at_once;
	standin->most_at_once = standin->writes;
	standin->jobs = 0; /* one whose response was dropped may never be polled */
	pthread_mutex_unlock(&standin->mutex);
	return most;
}

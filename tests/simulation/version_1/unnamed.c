/*
 * Under `run --only`, every unnamed write arrives as it does directly: once, and with its bytes.
 *
 * Only a broken connection loses a request, as it would directly. Either the upstream has refused
 * it, the gateway was killed before it had responded, or the run before the gateway had read it.
 */
#include "version_1.h"

static const char replayed[] = "11. An unnamed write is never replayed";
static const char held[] = "11. An unnamed write is never held";
static const char resent[] = "11. An unnamed write is never resent";
static const char changed[] = "11. An unnamed write arrives unchanged";

struct sent_request {
	struct sent_request *older;
	const struct write *write;
	int64_t sent;
	struct str head, body;
	const struct socket *connection;
	bool has_arrived;
	bool is_cut;  /* by a crash or a kill */
	int refusals; /* of connections, between this request and the next */
};

static bool is_unnamed(const struct write *write)
{
	return world.names_writes && !write->route->is_named;
}

void unnamed_note_request(const struct client *client, struct str body)
{
	struct sent_request *request;

	if (!is_unnamed(client->write))
		return;
	request = scratch(sizeof(*request));
	*request = (struct sent_request){world.unnamed,
					 client->write,
					 client->sent,
					 client->head,
					 body,
					 client->connection,
					 .is_cut = world.is_gateway_down};
	world.unnamed = request;
}

void unnamed_note_crash(void)
{
	for (struct sent_request *request = world.unnamed; request; request = request->older)
		request->is_cut = true;
}

void unnamed_note_kill(const struct client *client)
{
	for (struct sent_request *request = world.unnamed; request; request = request->older) {
		if (request->write->client == client &&
		    str_contains(request->connection->peer->input, request->head))
			request->is_cut = true;
	}
}

void unnamed_note_refusal(void)
{
	if (world.unnamed)
		world.unnamed->refusals++;
}

static struct sent_request *find_request(const struct write *write, int64_t sent)
{
	struct sent_request *request = world.unnamed;

	while (request && (request->write != write || request->sent != sent))
		request = request->older;
	return request;
}

static struct str without(struct str head, struct str line)
{
	return text_of("%.*s%.*s", (int)str_index(head, line), head.at,
		       STR_ARG(str_after(head, line)));
}

/* Content-Length may move. The gateway reads a tool's result, and so asks for it uncompressed. */
static bool has_same_bytes(const struct sent_request *request, struct str arrived)
{
	struct str length = text_of("Content-Length: %zu\r\n", request->body.len);

	if (!request->write->route->method)
		arrived = without(arrived, STR("Accept-Encoding: identity\r\n"));
	return str_equal(without(arrived, length),
			 text_of("%s%s", without(request->head, length).at, request->body.at));
}

void unnamed_check_arrival(const struct work *work)
{
	struct sent_request *request;

	if (!is_unnamed(work->write))
		return;
	request = find_request(work->write, number_after(work->request, "sent-at-"));
	if (!request || !has_same_bytes(request, work->request))
		violate(changed, text_of("%s arrives with other bytes", work->write->name));
	else if (request->has_arrived)
		violate(resent, text_of("one request for %s arrives twice", work->write->name));
	else
		request->has_arrived = true;
}

void unnamed_check_reply(const struct client *client, const struct reply *reply)
{
	const struct sent_request *request = find_request(client->write, client->sent);
	int refusals = 0;

	for (const struct sent_request *later = world.unnamed; request && later != request->older;
	     later = later->older)
		refusals += later->refusals;
	if (reply->effect && reply->effect->requested != client->sent)
		violate(replayed, STR("that is the result of an earlier request"));
	else if (request && !request->has_arrived && !refusals)
		violate(held, text_of("%s did not reach the upstream", client->write->name));
}

/* Includes the requests whose clients did not wait. Each refusal explains one older request. */
void unnamed_check_end(void)
{
	int refusals = 0;

	for (const struct sent_request *request = world.unnamed; request && !world.violation;
	     request = request->older) {
		refusals += request->refusals;
		if (!request->has_arrived && !request->is_cut && --refusals < 0)
			violate(held, text_of("the request for %s at %.2f ms never arrives",
					      request->write->name, (double)request->sent / MS));
	}
}

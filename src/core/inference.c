/*
 * Recognises a request for inference by its path and body together (see inference.h).
 *
 * The body is read leniently, because a prompt may hold half a surrogate pair. If a field that
 * decides is ambiguous, as a duplicate is, the request stays a write.
 */
#include "core/inference.h"

#include "core/name_words.h"
#include "vendor_facts.h"
#include "json/json.h"

/* Hosted tools, state that the server keeps, a recipient, or another operation. */
#define EFFECT_FIELDS                                                                              \
	"mcp* background conversation* thread* chat_id container environment agent* webhook* "     \
	"callback* to recipient* channel* action method _method jsonrpc"

static const struct endpoint {
	const char *endings; /* of the path; compatible servers add their own prefixes */
	const char *infix;   /* a path with this names the model; NULL: the body must name it */
	const char *inputs;  /* the body has one of these fields */
} endpoints[] = {
	/* OpenAI and Azure */
	{"*/chat/completions", "/", "messages"},
	{"*/completions */embeddings", "/deployments/", "prompt input"},
	{"*/completions */embeddings */v1/moderations", NULL, "prompt input"},
	{"*/responses */responses/input_tokens */responses/compact", NULL, "input"},
	/* Anthropic */
	{"*/v1/messages */v1/messages/count_tokens", NULL, "messages"},
	/* Gemini and Vertex AI */
	{"*:generateContent *:streamGenerateContent *:countTokens *:computeTokens", "/",
	 "contents generateContentRequest"},
	{"*:embedContent *:batchEmbedContents", "/models/", "content requests"},
	{"*/v1beta/interactions", NULL, "input"},
	{"*/interactions", "/v1beta1/projects/", "input"},
	{"*:rawPredict *:streamRawPredict", "/publishers/", "messages"},
	{"*:predict", "embedding", "instances"},
	/* Bedrock */
	{"*/converse */converse-stream */invoke */invoke-with-response-stream", "/model/",
	 "messages message prompt inputText inputImage texts images inputs singleEmbeddingParams"},
	{"*/count-tokens", "/model/", "input"},
};

static const struct endpoint *find_endpoint(struct str path)
{
	for (size_t i = 0; i < sizeof(endpoints) / sizeof(endpoints[0]); i++) {
		if (name_is_among(path, endpoints[i].endings) &&
		    (!endpoints[i].infix || str_contains(path, str_from(endpoints[i].infix))))
			return name_contains(path, "; .. /threads/ /agents/") ? NULL
									      : &endpoints[i];
	}
	return NULL;
}

bool inference_is_path(struct str path)
{
	return find_endpoint(path) != NULL;
}

/* The first field among `names` that may be other than null, false or []; or NULL. */
static const struct json_value *find_field(const struct json_value *object, const char *names)
{
	for (size_t i = 0; object && object->type == JSON_OBJECT && i < object->object.count; i++) {
		const struct json_value *value = object->object.members[i].value;
		bool is_unset = value->type == JSON_NULL || value->type == JSON_FALSE ||
				(value->type == JSON_ARRAY && !value->array.count);

		if ((!is_unset || value->is_uncertain) &&
		    name_is_among(object->object.members[i].name, names))
			return value;
	}
	return NULL;
}

/* Also true if `list` may be something other than an array or null. */
static bool any_item(const struct json_value *list, bool (*test)(const struct json_value *))
{
	if (list && (list->is_uncertain || (list->type != JSON_ARRAY && list->type != JSON_NULL)))
		return true;
	for (size_t i = 0; list && list->type == JSON_ARRAY && i < list->array.count; i++) {
		if (test(list->array.items[i]))
			return true;
	}
	return false;
}

/* A hosted sandbox is harmless only if it is new and has no network. */
static bool tool_may_act(const struct json_value *tool)
{
	const struct json_value *type = find_field(tool, "type");
	const struct json_value *sandbox = find_field(tool, "container environment");

	if (type && (type->is_uncertain ||
		     !name_is_among(json_member_str(tool, "type"), VENDOR_MODEL_TOOLS)))
		return true;
	return find_field(tool, "mcp*") || json_member_str(tool, "container").len ||
	       (sandbox && sandbox->is_uncertain) ||
	       find_field(sandbox, "container_id network_policy");
}

/* Of a request, or of an input item, which can add tools or approve the call of a hosted one. */
static bool enables_effect(const struct json_value *object)
{
	return any_item(json_member(object, STR("tools")), tool_may_act) ||
	       find_field(object, "mcp* approve");
}

static bool lacks_role(const struct json_value *message)
{
	return !json_member_str(message, "role").len;
}

/* A stored prompt, which has an ID, brings tools that the request does not show. */
static bool may_act(const struct json_value *request, const struct json_value *input)
{
	const struct json_value *extra = find_field(request, "additionalModelRequestFields");
	const struct json_value *prompt = find_field(request, "prompt");

	return find_field(request, EFFECT_FIELDS) || enables_effect(request) ||
	       (extra && (extra->is_uncertain || enables_effect(extra))) ||
	       (prompt && (prompt->is_uncertain || find_field(prompt, "id"))) ||
	       (input->type == JSON_ARRAY && any_item(input, enables_effect));
}

bool inference_is_request(struct str path, struct str body, struct arena *mem)
{
	const struct endpoint *endpoint = find_endpoint(path);
	const struct json_value *input;
	struct json_value *request;
	struct json_error unused;

	if (!endpoint || json_read(body, &json_limits_lenient, mem, &request, &unused) != 0)
		return false;
	input = find_field(request, endpoint->inputs);
	if (!input) /* a continuation or compaction needs no new input */
		input = find_field(request, "previous_response_id");
	return input && !input->is_uncertain &&
	       (endpoint->infix || json_member_str(request, "model").len) &&
	       !any_item(find_field(request, "messages"), lacks_role) && !may_act(request, input);
}

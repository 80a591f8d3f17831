/* Groups the writes, and checks each business key against them (see init_choices.h). */
#include "cli/drill/init_choices.h"

#include "base/terminal.h"
#include "cli/view/table.h"
#include "core/text.h"
#include "drill/command/shape.h"

#include <sys/param.h>

enum { LINE_SIZE = 1024, ROUTE_MAX = 64 * 1024, COLUMNS = 4 };

/* --only wins, as it does in `run`. NULL: none matches. */
static const struct init_answer *find_answer(struct init_choices *choices,
					     const struct traced_request *request)
{
	struct pattern_subject subject = {
		.method = request->method, .path = request->path, .mem = choices->mem};
	struct pattern_subject tool = {.method = STR(PATTERN_TOOL), .path = request->name};
	const struct init_answer *best = NULL;

	if (request->kind == TRACED_MUTATION || request->kind == TRACED_OPERATION)
		subject.operations = (struct operation_names){OPERATIONS_ONE, request->name};
	for (size_t i = 0; i < choices->answer_count; i++) {
		struct init_answer *answer = &choices->answers[i];

		if (pattern_fit(answer->named.pattern, &subject) != FIT_EXACT &&
		    (request->kind != TRACED_TOOL ||
		     pattern_fit(answer->named.pattern, &tool) != FIT_EXACT))
			continue;
		answer->has_matched = true;
		if (!best || answer->marking < best->marking ||
		    (answer->named.unique.count && !best->named.unique.count))
			best = answer;
	}
	return best;
}

/* Where the user's pattern has * for one segment, the route has a parameter. */
static struct str apply_glob(struct str route, struct str glob, struct arena *mem)
{
	struct str rest = route, segment, part, wider;
	struct buf out;

	buf_init(&out, ROUTE_MAX);
	while (rest.at && str_split(&glob, '/', &part) && str_split(&rest, '/', &segment)) {
		bool is_name =
			out.len && str_equal(part, STR("*")) && !str_starts_with(segment, STR("{"));

		buf_append_str(&out, is_name ? STR(SHAPE_ANY) : segment);
		buf_append_str(&out, rest.at ? STR("/") : STR(""));
	}
	wider = text_take(&out, mem);
	return rest.at || glob.at ? route : wider;
}

static bool covers(const struct init_write *known, const struct init_write *write,
		   struct arena *mem)
{
	const struct traced_request *one = known->request, *two = write->request;

	return str_equal(one->host, two->host) && one->is_https == two->is_https &&
	       str_equal(known->route, write->route) &&
	       (one->kind == TRACED_HTTP ||
		str_equal(shape_of_path(one->path, mem), shape_of_path(two->path, mem)));
}

/* NULL if there are too many. */
static struct init_write *add_write(struct init_choices *choices,
				    const struct traced_request *request,
				    const struct init_answer *answer)
{
	struct init_write write = {request, request->route, shape_fields(request, choices->mem)};
	struct init_writes *all = &choices->all;
	size_t i = 0;

	if (answer) {
		write.choice = answer->marking;
		write.named = answer->named;
	}
	if (answer && request->kind == TRACED_HTTP && !request->action.len)
		write.route = apply_glob(write.route, str_from(pattern_glob(write.named.pattern)),
					 choices->mem);
	while (i < all->count && !covers(&all->writes[i], &write, choices->mem))
		i++;
	if (i == WRITTEN_ROUTES_MAX)
		return NULL;
	if (i == all->count)
		all->writes[all->count++] = write;
	if (write.choice && (!all->writes[i].choice || write.choice < all->writes[i].choice)) {
		all->writes[i].choice = write.choice;
		all->writes[i].named = write.named;
	}
	all->writes[i].count++;
	all->writes[i].largest_body = MAX(all->writes[i].largest_body, request->body_len);
	return &all->writes[i];
}

static void print_writes(const struct init_choices *choices)
{
	static const struct table_column columns[COLUMNS] = {
		{"WRITE", 120}, {"HOST", 80}, {"SENT", 8}, {"FIELDS", 80}};
	struct table table;
	struct buf text;

	if (!table_begin(&table, columns, COLUMNS, choices->all.count, choices->mem))
		return;
	for (size_t i = 0; i < choices->all.count; i++) {
		const struct init_write *write = &choices->all.writes[i];

		table_add(&table, (struct str[]){write->route, write->request->host,
						 arena_printf(choices->mem, "%d", write->count),
						 write->fields});
	}
	buf_init(&text, SETTINGS_FILE_MAX);
	table_write(&table, &text);
	printf("\n%.*s", STR_ARG(buf_str(&text)));
	buf_fini(&text);
	fflush(stdout);
}

bool init_choices_list(struct init_choices *choices)
{
	size_t count = trace_count(choices->trace);

	choices->write_of = arena_zalloc(choices->mem, (count + 1) * sizeof(struct init_write *));
	for (size_t i = 0; choices->write_of && i < count; i++) {
		const struct traced_request *request = &choices->trace->events[i].request;
		const struct init_answer *answer;

		if (choices->trace->events[i].kind != TRACE_SENT)
			continue;
		answer = find_answer(choices, request);
		if (request->marking == MARKED_READ &&
		    !(answer && answer->marking == MARKED_NAMED &&
		      (request->kind == TRACED_TOOL || request_method_is_safe(request->method))))
			continue;
		choices->write_of[i] = add_write(choices, request, answer);
		if (!choices->write_of[i]) {
			command_message("the command writes more than %d routes; put * for the "
					"names in their paths into a pattern",
					WRITTEN_ROUTES_MAX);
			return false;
		}
	}
	if (choices->all.count)
		print_writes(choices);
	else
		command_message("the command made no write to these hosts; check --host, and give "
				"it some work");
	return choices->all.count > 0;
}

/* The digest of a request's key; 0 after a message. A part that names a parameter loses its
 * pointer. */
static int64_t read_key(struct init_write *write, const struct traced_request *request,
			struct arena *mem)
{
	struct hasher hasher = hasher_of(request->path);
	struct payload payload = request->payload;

	payload_read(&payload, mem);
	for (size_t i = 0; i < write->named.unique.count; i++) {
		struct rule_part *part = &write->named.unique.by[i];
		struct str value;

		if (part->pointer.len && payload_field(&payload, part->pointer, mem, &value) == 0) {
			hasher_add_part(&hasher, value);
		} else if (str_contains(write->route,
					arena_printf(mem, "{%.*s}", STR_ARG(part->name)))) {
			part->pointer = STR("");
		} else {
			command_message(
				"a request to %s has no field `%.*s`; choose from: %s",
				write->route.at, STR_ARG(part->name),
				write->fields.len
					? write->fields.at
					: "none; `by` reads JSON, a URL-encoded form or the URL");
			return 0;
		}
	}
	return hasher_end_number(&hasher) | 1;
}

/* False after a message. */
static bool check_key(const struct init_choices *choices, struct init_write *write)
{
	int64_t *keys = arena_alloc(choices->mem, (size_t)write->count * sizeof(*keys));
	bool has_repeat = false;

	for (size_t i = 0, count = 0;
	     keys && write->named.unique.count && i < trace_count(choices->trace); i++) {
		const struct trace_event *event = &choices->trace->events[i];
		struct arena mem;

		if (choices->write_of[i] != write || event->is_refused ||
		    event->request.payload.body.len != event->request.body_len)
			continue;
		arena_init(&mem, TRACE_PARSE_MEMORY);
		keys[count] = read_key(write, &event->request, &mem);
		arena_fini(&mem);
		if (!keys[count])
			return false;
		for (size_t j = 0; j < count; j++)
			has_repeat |= keys[j] == keys[count];
		count++;
	}
	if (has_repeat)
		command_message("warning: two requests to %s had the same key. The file will drop "
				"the second, so add a field if both were intended",
				write->route.at);
	return true;
}

/* False at the end of the input. */
static bool ask(const char *question, char out[LINE_SIZE])
{
	fprintf(stderr, "  %s ", question);
	if (!fgets(out, LINE_SIZE, stdin))
		return false;
	out[strcspn(out, "\r\n")] = '\0';
	return true;
}

static bool ask_key(const struct init_choices *choices, struct init_write *write)
{
	char line[LINE_SIZE];

	if (str_contains(write->route, STR("{")))
		fputs("  Its path is part of the key. If that is enough, give the name in its "
		      "braces.\n",
		      stderr);
	while (ask("Which fields identify it, and stay the same on a retry? (with commas; Enter "
		   "for none)",
		   line)) {
		struct str text = arena_printf(choices->mem, "POST /%s%s",
					       str_trim(str_from(line)).len ? " by " : "", line);
		const char *wrong = named_pattern_read(text, choices->mem, &write->named);

		if (wrong)
			command_message("%s", wrong);
		else if (check_key(choices, write))
			return true;
	}
	return false;
}

/* Only the user knows that "north" in /shops/north/orders is a value. */
static bool ask_names(struct init_choices *choices, struct init_write *write)
{
	char line[LINE_SIZE];

	if (write->request->action.len || !shape_may_have_name(write->route))
		return true;
	if (!ask("If its path has a name that varies, type the path with * there. (Enter for none)",
		 line))
		return false;
	write->route = apply_glob(write->route, str_trim(str_from(line)), choices->mem);
	for (struct init_write *other = write + 1; other < choices->all.writes + choices->all.count;
	     other++) {
		struct init_write widened = *other;

		widened.route = apply_glob(other->route, str_trim(str_from(line)), choices->mem);
		if (!other->choice && covers(write, &widened, choices->mem))
			other->count = 0;
	}
	return true;
}

static bool ask_choice(struct init_choices *choices, struct init_write *write)
{
	static const char letters[] = {[MARKED_NOTHING] = 's',
				       [MARKED_NAMED] = 'o',
				       [MARKED_IDEMPOTENT] = 'h',
				       [MARKED_READ] = 'r',
				       0};
	const char *letter = NULL;
	char line[LINE_SIZE];

	fputc('\n', stderr);
	terminal_print(stderr, write->route);
	fprintf(stderr, " (fields: %s)\n", write->fields.len ? write->fields.at : "none");
	while (!letter) {
		if (!ask("Must it happen only (o)nce, is a repeat (h)armless, does it only (r)ead, "
			 "or (s)kip it? [s]",
			 line))
			return false;
		letter = line[0] ? strchr(letters, ascii_lower(line[0])) : letters;
	}
	write->choice = (enum marking)(letter - letters);
	return !write->choice || (ask_names(choices, write) &&
				  (write->choice != MARKED_NAMED || ask_key(choices, write)));
}

bool init_choices_complete(struct init_choices *choices, bool may_ask)
{
	bool is_complete = true;

	for (size_t i = 0; i < choices->answer_count; i++) {
		const struct init_answer *answer = &choices->answers[i];

		if (answer->has_matched)
			continue;
		command_message("'%s' matches none of these writes; write * for an ID in a path",
				answer->named.text.at);
		if (answer->marking == MARKED_NAMED && !may_ask)
			is_complete = false;
	}
	for (size_t i = 0; i < choices->all.count; i++) {
		struct init_write *write = &choices->all.writes[i];
		bool is_open = !write->choice && write->request->marking != MARKED_IDEMPOTENT;

		if (!write->count)
			continue;
		if (!check_key(choices, write) && !(may_ask && ask_key(choices, write)))
			is_complete = may_ask = false;
		if (is_open && may_ask && !ask_choice(choices, write))
			is_complete = may_ask = false;
		if (write->choice > MARKED_NAMED && write->request->action.len) {
			command_message("%s keeps the rules of its profile", write->route.at);
			write->choice = MARKED_NOTHING;
		}
		if (!write->choice && !write->request->marking)
			command_message("%s is not named, so a retry can repeat it",
					write->route.at);
	}
	return is_complete;
}

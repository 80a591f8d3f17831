/* What a response says about the resource that a write created. Pure. */
#ifndef CORE_VERSION_1_CREATION_H
#define CORE_VERSION_1_CREATION_H

#include "core/path.h"
#include "json/json.h"

enum { CREATION_NAMES_MAX = 48 };

enum creation_role {
	CREATION_VALUE,	 /* one of its values, perhaps the ID of another resource */
	CREATION_NUMBER, /* one of two numbers, either of which may be its address */
	CREATION_OWN,	 /* its ID, name or URL */
};

/* The ways in which the last segment of a path may name a resource. */
struct creation_names {
	struct creation_name {
		struct str text;
		struct str url; /* the resource's own, which ends in it; or empty */
		enum creation_role role;
	} names[CREATION_NAMES_MAX];
	size_t count;
};

/* Adds path_resource_name(text), unless it is empty or there is no room. */
void creation_add_name(struct creation_names *names, struct str text, enum creation_role role,
		       struct arena *mem);

/* The size of a batch, also in a wrapper such as {"records": […]}. 1 for anything else. */
size_t creation_count_items(const struct json_value *response);

/* "NAME=VALUE" for that field of an item, or of a list whose items agree in it; or empty. */
struct str creation_filter(const struct json_value *items, struct str name, struct arena *mem);

/*
 * Adds the resource's IDs and numbers, and then its other strings, because any of them may be its
 * name. It looks inside wrappers such as {"data": …}, but not at other resources that it refers to.
 */
void creation_add_names(struct creation_names *names, const struct json_value *response,
			struct arena *mem);

/* Does it hand out a token, session or secret? One that `request_body` contains is only an echo. */
bool creation_has_credential(const struct json_value *response, struct str request_body);

/* The same for a response that is not JSON: a form, XML, or anything that contains a JWT. */
bool creation_text_has_credential(struct str response, struct str request_body);

#endif

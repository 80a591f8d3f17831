/* Finds what makes a file unsafe to load unread. Pure: it expands no variable and opens no file. */
#ifndef CONFIG_HARMLESS_H
#define CONFIG_HARMLESS_H

#include "config/yaml/yaml.h"

enum { HARM_SIZE = 192 };

struct harm {
	char what[HARM_SIZE]; /* the first, as in "it sets `audit.anchors`"; empty: it has none */
	struct place place;
	bool is_local; /* it names files or commands, which another directory would replace */
};

struct harm harm_find(const struct node *root);

#endif

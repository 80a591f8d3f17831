/*
 * Sections with nothing in them, typically because every line is commented out.
 */
#ifndef CONFIG_EMPTY_SECTIONS_H
#define CONFIG_EMPTY_SECTIONS_H

#include "config/yaml/yaml.h"

/*
 * Remove empty sections, so that their defaults apply. Inside a named entry, such as an action,
 * they become {} instead: an empty `approval:` must be reported as incomplete, not ignored.
 */
void empty_sections_resolve(struct node *root);

#endif

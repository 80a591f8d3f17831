/* Notes the files that a load reads or names, so that a reload that would change nothing is saved.
 */
#ifndef CONFIG_NAMED_FILES_H
#define CONFIG_NAMED_FILES_H

#include "config/settings.h"
#include "config/yaml/variables.h"

/* Call it before the file is used, so that no edit is missed. `surroundings` may be NULL. */
void named_files_add(struct surroundings *surroundings, struct str path);

/* Gives the settings the lists of files and variables. 0, FAIL_MEMORY. */
[[nodiscard]] int named_files_keep(const struct surroundings *surroundings,
				   struct settings *settings);

#endif

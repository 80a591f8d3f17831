/* Creates a new file, and never overwrites one (see init_output.h). */
#include "cli/init/init_output.h"

#include "base/hash.h"
#include "cli/local_gateway.h"
#include "config/settings.h"

#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int init_output_check(const struct command *command, const char *file)
{
	char path[PATH_MAX];
	struct stat unused;

	snprintf(path, sizeof(path), "%s", file);
	if (lstat(file, &unused) == 0)
		return command_misused(
			command, "%s already exists; move it, or name another file with --output",
			file);
	if (errno != ENOENT || access(dirname(path), W_OK) != 0)
		return command_misused(command,
				       "cannot write %s: %s; name another file with --output", file,
				       strerror(errno));
	return EXIT_DONE;
}

/* The name is in the file, so its copies share the records. So does a file that replaces it. */
struct str init_output_name_data(const char *file, struct str first, struct arena *mem)
{
	char given[PATH_MAX], folder[PATH_MAX];
	struct hasher hasher;

	snprintf(given, sizeof(given), "%s", file);
	hasher = hasher_of(str_from(realpath(dirname(given), folder)));
	hasher_add_part(&hasher, str_from(strrchr(file, '/') ? strrchr(file, '/') + 1 : file));
	hasher_add_part(&hasher, first);
	return arena_printf(mem, LOCAL_PROJECTS "%016llx",
			    (unsigned long long)hasher_end_number(&hasher));
}

/* A file that fails its check is written all the same, because another run would write again. */
static int save(const char *file, const struct buf *text)
{
	FILE *out = fopen(file, "wxe");
	bool is_written = out && fwrite(text->at, 1, text->len, out) == text->len;
	const struct settings_override named = {.is_background = true, .trust.origin = FILE_NAMED};
	struct settings *settings = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	int r;

	if ((out && fclose(out) != 0) || !is_written) {
		command_message("cannot write %s: %s", file, strerror(errno));
		if (out)
			unlink(file);
		return EXIT_NOT_SO;
	}
	r = settings_parse(buf_str(text), file, &named, &settings, &report);
	settings_report_print(&report, stderr);
	settings_free(settings);
	if (r != 0)
		command_message("wrote %s; correct the lines above before you use it", file);
	return r == 0 ? EXIT_DONE : EXIT_NOT_SO;
}

int init_output_save(const char *file, const struct buf *text)
{
	char former[PATH_MAX];
	int status;

	snprintf(former, sizeof(former), "%s", found_file() ? found_file() : "");
	status = save(file, text);
	if (former[0] && found_file() && strcmp(former, found_file()) != 0)
		command_message("warning: %s no longer applies here, so its writes can be made "
				"again; to keep it, move the new actions there",
				former);
	return status;
}

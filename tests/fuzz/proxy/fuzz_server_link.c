/*
 * Fuzzing the list of runs in COUNTERFOIL_HOOK.
 *
 * Linking changes only the variables that hold a secret, and never removes one.
 */
#include "base/err.h"
#include "proxy/server_link.h"

#include <stdlib.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	char data[] = "/tmp/fuzz-server-link-XXXXXX", hex[2 * sizeof(data)] = "", home[] = "HOME=/";
	char *variables[] = {NULL, home, NULL};
	struct arena mem;
	struct str hook;
	int fd;

	require(mkdtemp(data));
	hex_write((const uint8_t *)data, strlen(data), hex);
	arena_init(&mem, INT32_MAX);
	hook = arena_printf(&mem, "COUNTERFOIL_HOOK=%.*s data=%s", (int)size,
			    size ? (const char *)bytes : "", hex);
	variables[0] = (char *)(uintptr_t)hook.at;
	server_link_create(data, 7);
	server_link_environment(variables, data, 7, &mem);
	require(variables[0] && variables[1] == home && !variables[2]);
	fd = server_link_open(data, 7);
	require(fd >= 0);
	require(variables[0] == hook.at || server_link_has_run(fd) ||
		server_link_take_elsewhere(fd));
	close(fd);
	server_link_delete_all(data);
	require(rmdir(data) == 0);
	arena_fini(&mem);
	return 0;
}

/* Fuzzing what `run --gateway` reads at each poll. No host can add a field to COUNTERFOIL_HOOK. */
#include "base/err.h"
#include "proxy/process/remote.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static struct run_shared run;
	struct str text = str_of((const char *)bytes, size);
	struct remote remote = {0};
	size_t size_before;

	run.target_count = 0;
	require(!remote_set_url(&remote, text) || !strpbrk(remote.url, "@ \r\n"));
	require(remote_read_setup(text, &remote, &run) || remote.ca.len);
	size_before = run.target_count + remote.ca.len;
	require(!remote.has_answered || !remote_read_setup(text, &remote, &run));
	require(run.target_count + remote.ca.len == size_before);
	for (size_t i = 0; i < run.target_count; i++)
		require(!strpbrk(run.targets[i].host.name, " ,;\r\n"));
	buf_fini(&remote.ca);
	return 0;
}

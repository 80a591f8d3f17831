/* A place that cannot be stored lasts as long as the process (see place.h). */
#include "gate/server/place.h"

#include "base/file_io.h"
#include "base/file_owner.h"

#include <fcntl.h>
#include <unistd.h>

int64_t place_of(const struct gate *gate, bool is_new)
{
	char path[PATH_MAX];
	int64_t place = 0;
	int fd;

	snprintf(path, sizeof(path), "%s/place", gate_settings(gate)->data.at);
	fd = file_owner_open(AT_FDCWD, path,
			     (is_new ? O_WRONLY | O_CREAT : O_RDONLY) | O_NOFOLLOW | O_CLOEXEC,
			     0600);
	if (is_new)
		env_random(gate->env, &place, sizeof(place));
	if (fd < 0)
		return place;
	if (is_new)
		(void)file_write_all(fd, str_of((const char *)&place, sizeof(place)));
	else if (read(fd, &place, sizeof(place)) != sizeof(place))
		place = 0;
	close(fd);
	return place;
}

/* Simulated sockets have numbers beyond any limit, and a crash would leak real placeholders. */
#include "machine.h"

#include "net/client_channel.h"
#include "net/files.h"

__typeof__(files_admit) __wrap_files_admit;
bool __wrap_files_admit(int fd)
{
	return true;
}

__typeof__(dialer_reserve) __wrap_dialer_reserve;
bool __wrap_dialer_reserve(struct dialer *dialer, size_t connection_count, size_t opening_count)
{
	return true;
}

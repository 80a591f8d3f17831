/* Decides who may use the proxy listener, and for which hosts. */
#ifndef PROXY_CENTRAL_ADMISSION_H
#define PROXY_CENTRAL_ADMISSION_H

#include "config/hosts.h"
#include "proxy/central/credentials.h"
#include "proxy/central/slots.h"

struct central;

/* An authenticated client. It has no pointers, so any thread may take a copy. */
struct central_agent {
	struct proxy_credentials given;	      /* with the key's task, if that has one */
	char key_id[CENTRAL_CREDENTIAL_SIZE]; /* for a JWT, an ID that its renewal keeps */
	char account[JWT_NAME_MAX + 1], name[JWT_NAME_MAX + 1];
	int64_t expires_ms; /* of a JWT; 0 for an API key */
};
static_assert((int)KEY_NAME_MAX <= JWT_NAME_MAX, "no account's name is cut short");

struct central_refusal {
	int status;
	char headers[160];
	char body[2 * HOST_TEXT_SIZE + 256];
};

/* Fills it in, and returns false. */
bool central_refuse(struct central_refusal *out, int status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* As the whole response on a socket that has had none. Any thread; it does not block. */
void central_send_refusal(int fd, const struct central_refusal *refusal);
[[nodiscard]] bool central_send_established(int fd);

/* Takes a request's header lines and its client's address. False: see `out_refusal`. */
[[nodiscard]] bool central_authenticate(struct central *central, struct str lines, const char *peer,
					struct central_agent *out,
					struct central_refusal *out_refusal);

/* For a host that is not intercepted. Likewise. */
bool central_may_tunnel(const struct central *central, const struct host *host,
			struct central_refusal *out_refusal);

#endif

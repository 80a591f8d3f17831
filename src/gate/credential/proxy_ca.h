/* Whether clients would accept what the proxy listener's CA issues. Any thread. */
#ifndef GATE_PROXY_CA_H
#define GATE_PROXY_CA_H

#include "config/hosts.h"
#include "net/x509.h"

/* x509_verify_ca() for each intercepted host. False: `why` names the first that fails. */
[[nodiscard]] bool proxy_ca_verify(const struct x509_pair *ca, const struct settings *settings,
				   char why[X509_WHY_SIZE]);

#endif

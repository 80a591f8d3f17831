/* Tries a CA with the hosts of a configuration (see proxy_ca.h). */
#include "gate/credential/proxy_ca.h"

bool proxy_ca_verify(const struct x509_pair *ca, const struct settings *settings,
		     char why[X509_WHY_SIZE])
{
	bool is_valid = true, has_host = false;

	for (size_t i = 0; is_valid && i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		struct host hosts[UPSTREAM_HOSTS_PER_ENTRY] = {host_of_url(&upstream->url)};

		has_host |= upstream_has_hosts(upstream);
		if (upstream_has_hosts(upstream) && !upstream->hosts.count)
			is_valid = x509_verify_ca(ca, hosts->name, why);
		for (size_t entry = 0; is_valid && upstream_hosts_at(upstream, entry, hosts);
		     entry++)
			is_valid = x509_verify_ca(ca, hosts->name, why);
	}
	return has_host ? is_valid : x509_verify_ca(ca, NULL, why);
}

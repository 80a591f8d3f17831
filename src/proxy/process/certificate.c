/* Issues the run's certificates (see certificate.h). */
#include "proxy/process/certificate.h"

#include "net/x509.h"

#include <arpa/inet.h>

enum { NAMES_MAX = RUN_TARGETS_MAX * (HOST_TEXT_SIZE + 64) };

/* The mask that selects exactly this address; NULL for a DNS name. */
static const char *address_mask(const char *name)
{
	struct in_addr unused;

	if (strchr(name, ':'))
		return "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff";
	return inet_pton(AF_INET, name, &unused) == 1 ? "255.255.255.255" : NULL;
}

static bool is_named_earlier(const struct run_target *targets, size_t index)
{
	for (size_t i = 0; i < index; i++) {
		if (strcmp(targets[i].host.name, targets[index].host.name) == 0)
			return true;
	}
	return false;
}

/* A kind of name that the constraints do not mention would be unrestricted. */
static void write_names(const struct run_shared *shared, struct buf *names, struct buf *constraints)
{
	bool has_name = false, has_address = false;

	buf_append_str(constraints, STR("critical"));
	for (size_t i = 0; i < shared->target_count; i++) {
		const char *name = shared->targets[i].host.name, *mask = address_mask(name);

		if (is_named_earlier(shared->targets, i))
			continue;
		buf_printf(names, "%s%s:%s", i ? "," : "", mask ? "IP" : "DNS", name);
		if (mask)
			buf_printf(constraints, ",permitted;IP:%s/%s", name, mask);
		else
			buf_printf(constraints, ",permitted;DNS:%s", name);
		has_address |= mask != NULL;
		has_name |= !mask;
	}
	if (!has_name)
		buf_append_str(constraints, STR(",permitted;DNS:invalid"));
	if (!has_address)
		buf_append_str(constraints, STR(",excluded;IP:0.0.0.0/0.0.0.0,excluded;IP:::/::"));
	buf_append_byte(names, '\0');
	buf_append_byte(constraints, '\0');
}

static bool export_identity(X509 *leaf, EVP_PKEY *key, struct run_identity *out)
{
	int certificate_len = i2d_X509(leaf, NULL), key_len = i2d_PrivateKey(key, NULL);
	unsigned char *certificate_at = out->certificate, *key_at = out->key;

	if (certificate_len <= 0 || certificate_len > RUN_CERTIFICATE_SIZE || key_len <= 0 ||
	    key_len > RUN_KEY_SIZE)
		return false;
	out->certificate_len = (size_t)certificate_len;
	out->key_len = (size_t)key_len;
	return i2d_X509(leaf, &certificate_at) > 0 && i2d_PrivateKey(key, &key_at) > 0;
}

bool certificate_issue(struct run_shared *shared, struct buf *out_pem)
{
	const struct x509_subject subject = {"counterfoil run", shared->id};
	struct x509_pair ca = {0}, leaf = {0};
	[[gnu::cleanup(buf_fini)]] struct buf names = {.max = NAMES_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf constraints = {.max = NAMES_MAX};
	bool is_done;

	write_names(shared, &names, &constraints);
	is_done = !names.is_spoiled && !constraints.is_spoiled &&
		  x509_make_ca(subject, X509_LEAF_DAYS, constraints.at, &ca) &&
		  x509_make_leaf(&ca, subject, names.at, &leaf) &&
		  export_identity(leaf.certificate, leaf.key, &shared->identity) &&
		  x509_write_certificate(ca.certificate, out_pem);
	x509_pair_fini(&leaf);
	x509_pair_fini(&ca);
	return is_done;
}

/*
 * Issues the run's certificates (see certificate.h).
 *
 * Strict verifiers need key identifiers, key usages and critical constraints (RFC 5280). The leaf
 * has no common name, which some of them would check against the name constraints.
 */
#include "proxy/process/certificate.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

enum {
	DAY_S = 24 * 60 * 60,
	VALID_DAYS = 390, /* some clients reject more than 398 */
	SERIAL_BITS = 127,
	NAMES_MAX = RUN_TARGETS_MAX * (HOST_TEXT_SIZE + 64),
};

struct extension {
	int nid;
	const char *value;
};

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

static bool add_name(X509 *certificate, const char *field, const char *value)
{
	return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_ASC,
					  (const unsigned char *)value, -1, -1, 0);
}

/* An unsigned certificate; NULL on failure. */
static X509 *draft(EVP_PKEY *key, const char *field, const char *name)
{
	X509 *certificate = X509_new();
	BIGNUM *serial = BN_new();
	bool is_made = certificate && serial &&
		       BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
		       BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) &&
		       X509_set_version(certificate, X509_VERSION_3) &&
		       X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY_S) &&
		       X509_gmtime_adj(X509_getm_notAfter(certificate), (long)VALID_DAYS * DAY_S) &&
		       X509_set_pubkey(certificate, key) &&
		       add_name(certificate, "O", "counterfoil run") &&
		       add_name(certificate, field, name);

	BN_free(serial);
	if (is_made)
		return certificate;
	X509_free(certificate);
	return NULL;
}

/* `extensions` end with a zero one. */
static bool sign(X509 *certificate, const struct extension *extensions, X509 *issuer,
		 EVP_PKEY *issuer_key)
{
	bool is_done = X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
	X509V3_CTX context;

	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	for (; is_done && extensions->nid; extensions++) {
		X509_EXTENSION *extension =
			X509V3_EXT_conf_nid(NULL, &context, extensions->nid, extensions->value);

		is_done = extension && X509_add_ext(certificate, extension, -1);
		X509_EXTENSION_free(extension);
	}
	return is_done && X509_sign(certificate, issuer_key, EVP_sha256()) > 0;
}

static bool sign_both(const char *names, const char *constraints, X509 *ca, EVP_PKEY *ca_key,
		      X509 *leaf)
{
	const struct extension of_ca[] = {
		{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
		{NID_key_usage, "critical,keyCertSign,cRLSign"},
		{NID_subject_key_identifier, "hash"},
		{NID_name_constraints, constraints},
		{0},
	};
	const struct extension of_leaf[] = {
		{NID_basic_constraints, "critical,CA:FALSE"},
		{NID_key_usage, "critical,digitalSignature"},
		{NID_ext_key_usage, "serverAuth"},
		{NID_subject_key_identifier, "hash"},
		{NID_authority_key_identifier, "keyid:always"},
		{NID_subject_alt_name, names},
		{0},
	};

	return sign(ca, of_ca, ca, ca_key) && sign(leaf, of_leaf, ca, ca_key);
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

static bool export_pem(X509 *certificate, struct buf *out)
{
	BIO *memory = BIO_new(BIO_s_mem());
	char *bytes;
	long len = memory && PEM_write_bio_X509(memory, certificate)
			   ? BIO_get_mem_data(memory, &bytes)
			   : 0;
	bool is_done = len > 0 && buf_append(out, bytes, (size_t)len) == 0;

	BIO_free(memory);
	return is_done;
}

bool certificate_issue(struct run_shared *shared, struct buf *out_pem)
{
	EVP_PKEY *ca_key = EVP_EC_gen("P-256"), *key = EVP_EC_gen("P-256");
	X509 *ca = ca_key ? draft(ca_key, "CN", shared->id) : NULL;
	X509 *leaf = key ? draft(key, "OU", shared->id) : NULL;
	struct buf names, constraints;
	bool is_done;

	buf_init(&names, NAMES_MAX);
	buf_init(&constraints, NAMES_MAX);
	write_names(shared, &names, &constraints);
	is_done = ca && leaf && !names.is_spoiled && !constraints.is_spoiled &&
		  sign_both(names.at, constraints.at, ca, ca_key, leaf) &&
		  export_identity(leaf, key, &shared->identity) && export_pem(ca, out_pem);
	buf_fini(&names);
	buf_fini(&constraints);
	X509_free(leaf);
	X509_free(ca);
	EVP_PKEY_free(key);
	EVP_PKEY_free(ca_key);
	return is_done;
}

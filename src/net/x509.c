/*
 * Makes and reads the certificates for intercepting TLS (see x509.h).
 *
 * Strict verifiers need key identifiers, key usages and critical constraints (RFC 5280). The leaf
 * has no common name, which some of them would check against the name constraints.
 */
#include "net/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sodium.h>

enum { DAY_S = 24 * 60 * 60, SERIAL_BITS = 127, DER_MAX = 12 * 1024 };

struct extension {
	int nid;
	const char *value;
};

static bool add_name(X509 *certificate, const char *field, const char *value)
{
	return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_ASC,
					  (const unsigned char *)value, -1, -1, 0);
}

/* An unsigned certificate; NULL on failure. */
static X509 *draft(EVP_PKEY *key, const char *field, struct x509_subject subject, long days)
{
	X509 *certificate = X509_new();
	BIGNUM *serial = BN_new();
	bool is_made = key && certificate && serial &&
		       BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
		       BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) &&
		       X509_set_version(certificate, X509_VERSION_3) &&
		       X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY_S) &&
		       X509_gmtime_adj(X509_getm_notAfter(certificate), days * DAY_S) &&
		       X509_set_pubkey(certificate, key) &&
		       add_name(certificate, "O", subject.organisation) &&
		       add_name(certificate, field, subject.name);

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

bool x509_make_ca(struct x509_subject subject, long days, const char *constraints,
		  struct x509_pair *out)
{
	const struct extension extensions[] = {
		{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
		{NID_key_usage, "critical,keyCertSign,cRLSign"},
		{NID_subject_key_identifier, "hash"},
		{constraints ? NID_name_constraints : 0, constraints},
		{0},
	};

	out->key = EVP_EC_gen("P-256");
	out->certificate = draft(out->key, "CN", subject, days);
	return out->certificate && sign(out->certificate, extensions, out->certificate, out->key);
}

bool x509_make_leaf(const struct x509_pair *ca, struct x509_subject subject, const char *names,
		    struct x509_pair *out)
{
	const struct extension extensions[] = {
		{NID_basic_constraints, "critical,CA:FALSE"},
		{NID_key_usage, "critical,digitalSignature"},
		{NID_ext_key_usage, "serverAuth"},
		{NID_subject_key_identifier, "hash"},
		{NID_authority_key_identifier, "keyid:always"},
		{NID_subject_alt_name, names},
		{0},
	};

	out->key = EVP_EC_gen("P-256");
	out->certificate = draft(out->key, "OU", subject, X509_LEAF_DAYS);
	return out->certificate && sign(out->certificate, extensions, ca->certificate, ca->key);
}

void x509_pair_fini(struct x509_pair *pair)
{
	X509_free(pair->certificate);
	EVP_PKEY_free(pair->key);
	*pair = (struct x509_pair){0};
	ERR_clear_error();
}

bool x509_write_certificate(X509 *certificate, struct buf *out)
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

bool x509_write_ca(const struct x509_pair *ca, struct buf *out)
{
	BIO *memory = BIO_new(BIO_s_secmem());
	bool is_written = memory && PEM_write_bio_X509(memory, ca->certificate) &&
			  PEM_write_bio_PrivateKey(memory, ca->key, NULL, NULL, 0, NULL, NULL);
	char *bytes;
	long len = is_written ? BIO_get_mem_data(memory, &bytes) : 0;

	for (long i = 0; i < len; i++) {
		if (bytes[i] != '\n')
			buf_append_byte(out, bytes[i]);
	}
	BIO_free(memory);
	return is_written && !out->is_spoiled;
}

/* Decodes the first PEM block whose opening line ends like this. Returns its length, or 0. */
static long decode_block(struct str text, struct str ending, unsigned char der[DER_MAX])
{
	const char *at = text.len ? memmem(text.at, text.len, ending.at, ending.len) : NULL;
	size_t len = 0;

	if (!at)
		return 0;
	text = str_from_index(text, (size_t)(at - text.at) + ending.len);
	return sodium_base642bin(der, DER_MAX, text.at, str_find(text, '-'), " ", &len, NULL,
				 sodium_base64_VARIANT_ORIGINAL) == 0
		       ? (long)len
		       : 0;
}

static const char *ca_fault(const struct x509_pair *ca)
{
	struct x509_pair trial = {0};
	bool can_sign;

	if (!ca->certificate || !ca->key)
		return "The CA must be a certificate and its unencrypted private key in PEM, "
		       "without line breaks.";
	if (X509_check_private_key(ca->certificate, ca->key) != 1)
		return "The private key does not match the CA's certificate.";
	if (X509_check_ca(ca->certificate) != 1 || X509_self_signed(ca->certificate, 1) != 1)
		return "The CA's certificate must be self-signed, with CA:TRUE.";
	if (X509_cmp_current_time(X509_get0_notAfter(ca->certificate)) <= 0)
		return "The CA's certificate has expired.";
	can_sign =
		x509_make_leaf(ca, (struct x509_subject){"trial", "trial"}, "DNS:invalid", &trial);
	x509_pair_fini(&trial);
	return can_sign ? NULL : "The CA needs an RSA or ECDSA key, and a subject key identifier.";
}

const char *x509_read_ca(struct str text, struct x509_pair *out)
{
	unsigned char der[DER_MAX];
	const unsigned char *at = der;

	out->certificate = d2i_X509(NULL, &at, decode_block(text, STR(" CERTIFICATE-----"), der));
	at = der;
	out->key = d2i_AutoPrivateKey(NULL, &at, decode_block(text, STR(" PRIVATE KEY-----"), der));
	sodium_memzero(der, sizeof(der));
	return ca_fault(out);
}

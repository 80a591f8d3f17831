/* Reads and writes Java's trust stores (see java_roots.h). */
#include "proxy/process/java_roots.h"

#include "proxy/process/java.h"
#include "proxy/process/roots.h"

#include <endian.h>
#include <fcntl.h>
#include <libgen.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <stdlib.h>
#include <unistd.h>

#define JKS_MAGIC "\xfe\xed\xfe\xed\0\0\0\2" /* with the version */

enum { DER_SEQUENCE = 0x30, DER_BIT_STRING = 0x03, JKS_CERTIFICATE = 2 };

/* Cuts off a DER element with this tag, and returns its contents; or empty. */
static struct str cut_element(struct str *bytes, char tag)
{
	const unsigned char *start = (const unsigned char *)bytes->at, *at = start;
	int number, class;
	long len = 0;

	if (!bytes->len || bytes->at[0] != tag ||
	    ASN1_get_object(&at, &len, &number, &class, (long)bytes->len) & 0x80)
		return STR("");
	*bytes = str_from_index(*bytes, (size_t)(at - start + len));
	return str_of((const char *)at, (size_t)len);
}

/* Both formats hold plain DER. Decoding each certificate would delay every run by 0.1 s. */
static void find_certificates(struct str file, BIO *out)
{
	while (file.len) {
		struct str rest = file, parts = cut_element(&rest, DER_SEQUENCE);
		bool has_contents = cut_element(&parts, DER_SEQUENCE).len > 0;
		bool is_certificate = has_contents && cut_element(&parts, DER_SEQUENCE).len &&
				      cut_element(&parts, DER_BIT_STRING).len && !parts.len;

		if (is_certificate)
			PEM_write_bio(out, PEM_STRING_X509, "", (const unsigned char *)file.at,
				      (long)(file.len - rest.len));
		file = is_certificate ? rest : str_from_index(file, 1);
	}
}

/* Before Java 11.0.12, keytool encrypted with RC2. */
static void decrypt_certificates(struct str file, const char *password, BIO *out)
{
	const unsigned char *at = (const unsigned char *)file.at;
	PKCS12 *store = d2i_PKCS12(NULL, &at, (long)file.len);
	OSSL_PROVIDER *legacy = store ? OSSL_PROVIDER_try_load(NULL, "legacy", 1) : NULL;
	STACK_OF(X509) *certificates = NULL;

	if (store && PKCS12_parse(store, password, NULL, NULL, &certificates)) {
		for (int i = 0; i < sk_X509_num(certificates); i++)
			PEM_write_bio_X509(out, sk_X509_value(certificates, i));
	}
	sk_X509_pop_free(certificates, X509_free);
	if (legacy)
		OSSL_PROVIDER_unload(legacy);
	PKCS12_free(store);
}

void java_roots_read(struct str file, const char *password, struct buf *out)
{
	BIO *pem = BIO_new(BIO_s_mem());
	char *text = NULL;
	long len;

	if (!pem)
		return;
	find_certificates(file, pem);
	if (file.len && !BIO_pending(pem))
		decrypt_certificates(file, password, pem);
	len = BIO_get_mem_data(pem, &text);
	if (len > 0)
		buf_append(out, text, (size_t)len);
	BIO_free(pem);
	ERR_clear_error();
}

/* False: there is no such file. */
static bool add_store(const char *path, struct buf *out)
{
	char password[PATH_MAX];
	[[gnu::cleanup(buf_fini)]] struct buf file = {.max = ROOTS_MAX};
	bool exists;

	exists = roots_read_file(AT_FDCWD, path, &file);
	java_property(JAVA_PASSWORD_PROPERTY, password);
	java_roots_read(buf_str(&file), password, out);
	return exists;
}

bool java_roots_add_users(struct buf *out)
{
	char path[PATH_MAX];

	return java_property("javax.net.ssl.trustStore", path) && add_store(path, out);
}

/* Users import their company's CA there. False: the directory has no JDK's `java`. */
static bool add_jdk(struct str directory, const char *java, struct buf *out)
{
	static const char *const stores[] = {"lib/security/jssecacerts", "lib/security/cacerts",
					     "jre/lib/security/cacerts"};
	char path[PATH_MAX], program[PATH_MAX];
	const char *home;

	snprintf(path, sizeof(path), "%.*s/%s", STR_ARG(directory), java);
	if (!directory.len || access(path, X_OK) != 0 || !realpath(path, program))
		return false;
	home = dirname(dirname(program));
	for (size_t i = 0; i < sizeof(stores) / sizeof(stores[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", home, stores[i]);
		if (add_store(path, out))
			return true;
	}
	return false;
}

bool java_roots_add(struct buf *out)
{
	struct str path = str_from(getenv("PATH")), directory;

	if (java_roots_add_users(out)) {
		if (out->len && getenv("COUNTERFOIL_RUN")) /* for the outer run's CA */
			roots_add_users(out);
		return out->len > 0;
	}
	add_jdk(str_from(getenv("JAVA_HOME")), "bin/java", out);
	while (str_split(&path, ':', &directory) && !add_jdk(directory, "java", out))
		continue;
	roots_add_usual(out);
	return true;
}

static void put_u32(struct buf *out, size_t number)
{
	const uint32_t big_endian = htobe32((uint32_t)number);

	buf_append(out, &big_endian, sizeof(big_endian));
}

/* An entry has a tag, an alias, a time, the certificate's type and its DER. Returns how many. */
static size_t write_entries(struct str pem, struct buf *out)
{
	BIO *input = pem.len ? BIO_new_mem_buf(pem.at, (int)pem.len) : NULL;
	char *label, *header;
	unsigned char *der;
	size_t count = 0;
	long len;

	while (input && PEM_read_bio(input, &label, &header, &der, &len)) {
		if (strcmp(label, PEM_STRING_X509) == 0) {
			put_u32(out, JKS_CERTIFICATE);
			buf_printf(out, "%c%c%08zx", 0, 8, count++);
			buf_append_str(out, STR("\0\0\0\0\0\0\0\0\0\5X.509"));
			put_u32(out, (size_t)len);
			buf_append(out, der, (size_t)len);
		}
		OPENSSL_free(label);
		OPENSSL_free(header);
		OPENSSL_free(der);
	}
	BIO_free(input);
	ERR_clear_error();
	return count;
}

/* The file ends with the SHA-1 of its password in UTF-16, a fixed phrase and its contents. */
void java_roots_write(struct str pem, struct buf *out)
{
	unsigned char digest[SHA_DIGEST_LENGTH] = {0};
	[[gnu::cleanup(buf_fini)]] struct buf entries = {.max = ROOTS_MAX};
	size_t prefix_len;

	for (const char *letter = JAVA_PASSWORD; *letter; letter++)
		buf_printf(out, "%c%c", 0, *letter);
	buf_append_str(out, STR("Mighty Aphrodite"));
	prefix_len = out->len;
	buf_append_str(out, STR(JKS_MAGIC));
	put_u32(out, write_entries(pem, &entries));
	buf_append_str(out, buf_str(&entries));
	out->is_spoiled |= entries.is_spoiled ||
			   !EVP_Digest(out->at, out->len, digest, NULL, EVP_sha1(), NULL);
	buf_append(out, digest, sizeof(digest));
	buf_consume(out, prefix_len);
}

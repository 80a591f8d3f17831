/*
 * The system's openssl.cnf is written for the system's OpenSSL. The copy in a static program may
 * not know its options and cannot load its providers, and would then refuse every connection. So a
 * static program reads only the file in OPENSSL_CONF, and only if TLS works with it.
 */
#include "cli/openssl_config.h"

#include "cli/command.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/auxv.h>

static bool is_usable(const char *file)
{
	OSSL_LIB_CTX *trial = OSSL_LIB_CTX_new();
	SSL_CTX *tls = NULL;
	bool is_working;

	if (trial && OSSL_LIB_CTX_load_config(trial, file))
		tls = SSL_CTX_new_ex(trial, NULL, TLS_method());
	is_working = tls != NULL;
	SSL_CTX_free(tls);
	OSSL_LIB_CTX_free(trial);
	return is_working;
}

void openssl_config_choose(void)
{
	const char *file = getenv("OPENSSL_CONF");

	if (getauxval(AT_BASE)) /* the address of the dynamic loader */
		return;
	OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
	if (file && *file && !(is_usable(file) && OSSL_LIB_CTX_load_config(NULL, file)))
		command_message("ignoring OPENSSL_CONF: the built-in OpenSSL cannot use %s", file);
	ERR_clear_error();
}

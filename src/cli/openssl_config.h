/* Decides which configuration file OpenSSL reads. */
#ifndef CLI_OPENSSL_CONFIG_H
#define CLI_OPENSSL_CONFIG_H

/* Call it before anything else uses OpenSSL. It may print a warning. */
void openssl_config_choose(void);

#endif

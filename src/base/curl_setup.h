/* The libcurl options that every outgoing HTTP request starts from. */
#ifndef BASE_CURL_SETUP_H
#define BASE_CURL_SETUP_H

#include <curl/curl.h>
#include <stdint.h>

/* File names and the proxy are unset when NULL or empty. */
struct curl_setup {
	const char *url;
	int64_t connect_timeout_ms; /* 0: libcurl's default */
	int64_t timeout_ms;	    /* of the whole request; 0: none */
	const char *proxy;
	bool uses_proxy_environment; /* no_proxy applies, and http(s)_proxy if `proxy` is NULL */
	const char *ca_file;	     /* PEM roots that replace the system's */
	const char *certificate;     /* PEM client certificate */
	const char *key;	     /* its private key; unset: in `certificate` */
	bool is_insecure;	     /* do not verify the server's certificate */
};

/* Configure `easy`; libcurl copies the strings. False: out of memory, do not use the handle. */
[[nodiscard]] bool curl_setup_apply(CURL *easy, const struct curl_setup *setup);

#endif

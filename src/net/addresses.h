/* A list of IP addresses to connect to instead of resolving a name, written as `IP[,IP…]`. */
#ifndef NET_ADDRESSES_H
#define NET_ADDRESSES_H

#include "base/str.h"

#include <curl/curl.h>
#include <netinet/in.h>

enum { ADDRESSES_MAX = 8, ADDRESSES_TEXT_SIZE = ADDRESSES_MAX * INET6_ADDRSTRLEN };

struct addresses {
	struct in6_addr items[ADDRESSES_MAX]; /* IPv4 addresses are mapped */
	size_t count;
};

/* False: it is invalid. An empty text is an empty list. A valid one fits ADDRESSES_TEXT_SIZE. */
[[nodiscard]] bool addresses_read(struct str text, struct addresses *out);

/* 0 for NULL or an empty list. */
uint64_t addresses_digest(const char *text);

/* How a list compares with the system's answer for a name. */
enum addresses_match {
	ADDRESSES_RESOLVED,   /* they share an address */
	ADDRESSES_PUBLIC,     /* all are public, so the list may be another DNS answer */
	ADDRESSES_UNRESOLVED, /* the list is not public, and the system has no answer */
	ADDRESSES_FOREIGN,
};

struct addrinfo;

/* `resolved` may be NULL. */
enum addresses_match addresses_compare(const struct addresses *addresses,
				       const struct addrinfo *resolved);

/*
 * Makes a handle that only connects go to a valid list, without a proxy. Free the result with
 * curl_slist_free_all() after the handle. NULL: out of memory.
 */
struct curl_slist *addresses_apply(CURL *easy, const char *text, uint16_t port);

#endif

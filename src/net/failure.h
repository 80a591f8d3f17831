/* Why an outgoing call failed. Decisions read this, and never the text that goes with it. */
#ifndef NET_FAILURE_H
#define NET_FAILURE_H

enum net_failure {
	NET_OTHER, /* or it did not fail */
	NET_DNS,
	NET_PROXY,
	NET_TIMEOUT,
	NET_TLS,
	NET_UNVERIFIED, /* the server's certificate, or there are no CA certificates */
	NET_NO_TOKEN,	/* it was held for an access token, and got none */
	NET_NO_SECRET,	/* it needs `secret set`, and its text ends with that command */
	NET_HEAD_TOO_LARGE,
};

#endif

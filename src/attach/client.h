/* A command's end of the control socket. Blocking, and for single-threaded callers. */
#ifndef ATTACH_CLIENT_H
#define ATTACH_CLIENT_H

#include "attach/control.h"

/* In a drill: its temporary data directory, which replaces that of every run and wrapper. */
#define ATTACH_DRILL_VARIABLE "COUNTERFOIL_DRILL"

struct attach_client {
	const char *data; /* an existing directory */
	bool may_start;	  /* a background gateway, with hello.config or else its last one */
	struct attach_hello hello;
	const int *pipes; /* for a session */
	/* Optional. Prepares `pipes` for a gateway of this protocol. False: see errno. */
	bool (*adapt)(struct attach_client *attach, int protocol);
	/* Optional. Whether protocol 1 might give it the proxy of an open run with these hosts. */
	bool (*may_share_proxy)(const struct attach_client *attach, struct str hosts);
	/* Optional. Gets a line for the user if an older gateway stays. */
	void (*notify)(const char *text);
	/* Optional. Gets a line for the user while the gateway migrates its store. */
	void (*show_progress)(const char *text);
	/* Optional. Gets reply.warnings, only the first time that it attaches. */
	void (*warn)(struct str lines);
	bool remembers_lax_file;		  /* see settings_relax_protection() */
	const char *options[ATTACH_PROTOCOL + 1]; /* by the protocol that they need; or NULL */

	struct attach_reply reply;
	int fd; /* after ATTACH_OK: the connection, which the caller closes */
};

/* Refuses gateways older than `protocol`, as unable to apply `option`, such as "--guard". */
static inline void attach_require(struct attach_client *attach, int protocol, const char *option)
{
	attach->options[protocol] = option;
}

/*
 * Sends the hello to the directory's gateway, and returns reply.status. With `may_start`, an idle
 * background gateway is replaced if it is older than this program or has other settings.
 */
enum attach_status attach_connect(struct attach_client *attach);

/*
 * Stops the directory's background gateway once nothing uses it, and waits until it has closed the
 * store. Returns reply.status, which is ATTACH_OK also if none was running.
 */
enum attach_status attach_stop(struct attach_client *attach);

/* Whether `counterfoil serve` is running on this data directory. */
bool attach_has_serve(const char *data);

/* Whether a gateway has the store in this directory open. */
bool attach_is_store_locked(int directory);

/*
 * Reads the config and upstream of the directory's last background gateway. True if it ran at this
 * very path: a directory that was moved aside or restored on trial must not start by accident.
 */
bool attach_background_config(const char *data, struct attach_hello *out);

#endif

/* The servers in hosts' files, and the tools that they list, for `counterfoil mcp init`. */
#ifndef CLI_MCP_INIT_SERVERS_H
#define CLI_MCP_INIT_SERVERS_H

#include "cli/mcp/host_entries.h"
#include "cli/mcp/host_marks.h"
#include "cli/mcp_init/reach.h"
#include "config/profiles.h"
#include "json/span.h"

struct found_tool {
	struct str name, definition;
	struct str title; /* SERVER/TOOL */
	bool may_write;
	bool may_repeat; /* it may write, and has no idempotentHint */
	/* What the user chose. */
	const struct tool_rule *rule; /* that gives its key; NULL: it gets no action */
	bool needs_approval;
	struct found_tool *next;
};

struct found_remote {
	int64_t mark;
	struct found_remote *next;
};

/* One way to start a server. */
struct found_launch {
	struct str record;    /* see mcp/process/launch.h; it has secrets */
	struct str command;   /* as it is shown */
	struct str variables; /* the names in its entry's `env`, each between two = */
	bool runs_bridge;     /* mcp-remote, which may ask for a sign-in */
	bool is_unpicked;     /* a remote entry, which starts only if the user asks for it */
	struct found_remote *remotes; /* the unconverted entries that start like this */
	struct found_launch *next;
};

/* A host's file that has entries. */
struct found_file {
	struct str path;
	struct str config; /* the first that a wrapper in it uses; or empty */
	struct found_file *next;
};

/* A profile for a server's own requests; see profile_offer.h. */
struct found_offer {
	const struct found_launch *launch; /* that it was found for; NULL: there is no offer */
	struct profile profile;
	struct str host;  /* empty: the profile's own, if it has one */
	enum reach reach; /* listing.c sets it */
	bool is_chosen;
};

/* All entries with one name. */
struct found_server {
	struct str name, entry_name;   /* in the gateway's file, and in the host's */
	const struct found_file *file; /* of an entry; preferably one with a config */
	struct str config;	       /* of its own wrapper; or empty */
	struct str approved;	       /* its wrappers' --approve patterns, a line for each */
	bool is_incomplete;	       /* an entry's tools are unknown */
	bool has_unreached;	       /* a remote entry of it was not picked, or failed */
	bool has_profile;	       /* its wrapper or its file already gives it one */
	struct found_offer offer;
	struct found_launch *launches;
	struct found_tool *tools;
	struct found_server *next;
};

struct found {
	struct editor editor; /* owns all of it */
	struct found_file *files;
	struct found_server *servers;
	struct found_note *notes; /* that wait to be printed */
	unsigned file_count;
	bool are_files_named;
	bool has_file_in_use; /* a wrapper already has a config */
	bool uses_user_store; /* a wrapper without a file has stored its writes there */
	bool is_brief;	      /* only the entries with a problem are shown */
	bool has_failed;      /* a file could not be read */
};

/* entries.c: prints a file's entries, and adds them. `owner` is a struct found. */
void found_add_file(void *owner, const char *host, const char *path);

/* entries.c: how many of the server's launches are, or are not, still unpicked. */
unsigned found_count_launches(const struct found_server *server, bool is_unpicked);

/* entries.c: lets the server's remote entries start. */
void found_pick(struct found_server *server);

/* listing.c: starts each server, adds its tools, and names those that fail. */
void found_list_tools(struct found *found);

/*
 * notes.c: a caveat about a tool or a server. A pipe gets it at once. A terminal gets it from
 * found_print_notes(), once for all names with the same text around them. It keeps the strings.
 */
void found_note(struct found *found, const char *before, struct str name, struct str after);
void found_print_notes(struct found *found);

/* notes.c: lists the first `max` lines of `names`, as in "mail/send, reply and 9 more". */
const char *found_names(struct str names, size_t max, struct arena *mem);

#endif

/*
 * The variables and options that make up a local MCP server's identity. They explain a refusal, and
 * decide nothing. A wrapper sends them when it attaches.
 */
#ifndef CORE_ATTACH_SOURCES_H
#define CORE_ATTACH_SOURCES_H

#include <stdint.h>

enum { ATTACH_SOURCES_MAX = 96, ATTACH_SOURCE_NAME_SIZE = 63 };

enum attach_source_kind : uint8_t { SOURCE_DESTINATION, SOURCE_SECRET, SOURCE_ENTRY };

struct attach_sources {
	uint64_t count;
	struct attach_source {
		uint64_t digest;
		enum attach_source_kind kind;
		char name[ATTACH_SOURCE_NAME_SIZE];
	} items[ATTACH_SOURCES_MAX];
};

#endif

/*
 * Logs the first call of chosen functions in the unmodified program, on x86-64.
 *
 * Preload a copy of the library. COPY.list has the program's path, and then one "ADDRESS NAME" for
 * each function. Every process of that program appends the names that it calls to COPY.log.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { BREAKPOINTS_MAX = 2048, LINE_SIZE = 128, INT3 = 0xcc, PAGE = 4096 };

static struct breakpoint {
	unsigned char *code, original;
	char line[LINE_SIZE];
} breakpoints[BREAKPOINTS_MAX];
static size_t count;
static char log_path[PATH_MAX];

static void on_trap(int number, siginfo_t *facts, void *context)
{
	greg_t *next = &((ucontext_t *)context)->uc_mcontext.gregs[REG_RIP];
	int fd = open(log_path, O_WRONLY | O_APPEND | O_CLOEXEC);
	const struct breakpoint *hit = breakpoints;

	--*next;
	while (hit < breakpoints + count && (greg_t)hit->code != *next)
		hit++;
	if (hit == breakpoints + count || write(fd, hit->line, strlen(hit->line)) < 0)
		abort();
	close(fd);
	*hit->code = hit->original;
}

/* The program is the first object. */
static int find_base(struct dl_phdr_info *object, size_t size, void *out_base)
{
	memcpy(out_base, &object->dlpi_addr, sizeof(void *));
	return 1;
}

static void set_all(FILE *list)
{
	unsigned char *base = NULL;

	dl_iterate_phdr(find_base, &base);
	sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = on_trap, .sa_flags = SA_SIGINFO},
		  NULL);
	for (struct breakpoint *it = breakpoints; fgets(it->line, LINE_SIZE, list); it++) {
		it->code = base + strtoul(it->line, NULL, 16);
		if (++count == BREAKPOINTS_MAX ||
		    mprotect(it->code - (uintptr_t)it->code % PAGE, PAGE,
			     PROT_READ | PROT_WRITE | PROT_EXEC) != 0)
			abort();
		it->original = *it->code;
		*it->code = INT3;
	}
}

__attribute__((constructor)) static void start(void)
{
	char path[PATH_MAX], program[PATH_MAX] = "";
	Dl_info self;
	FILE *list;

	if (!dladdr(&count, &self) || readlink("/proc/self/exe", program, sizeof(program) - 1) < 0)
		abort();
	snprintf(log_path, sizeof(log_path), "%s.log", self.dli_fname);
	snprintf(path, sizeof(path), "%s.list", self.dli_fname);
	list = fopen(path, "re");
	if (!list || !fgets(path, sizeof(path), list))
		abort();
	path[strcspn(path, "\n")] = 0;
	if (strcmp(path, program) == 0)
		set_all(list);
	fclose(list);
}

/* Finds the system's CA certificates at run time, because each distribution has its own place. */
#ifndef BASE_CA_ROOTS_H
#define BASE_CA_ROOTS_H

#define CA_ROOTS_MISSING "no system CA certificates were found; install the ca-certificates package"

/* Constant strings. Both are NULL if the system has no certificates. */
struct ca_roots {
	const char *file;      /* a PEM bundle; or NULL */
	const char *directory; /* certificates named by their hashes; or NULL */
};

/* Any thread. It looks again at every call, so a bundle that is installed later is found. */
struct ca_roots ca_roots_find(void);

#endif

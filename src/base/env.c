/* Clock and randomness of the machine, and how a time is written. */
#include "base/env.h"

#include "base/lease.h"

#include <sodium.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { RANDOM_POOL = 2048 };

static int64_t machine_wall_ms(const struct env *env)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int64_t machine_monotonic_us(const struct env *env)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static int64_t machine_uptime_ms(const struct env *env)
{
	return lease_clock_ms();
}

/*
 * Each thread expands a seed from the kernel into a pool, with ChaCha20. Every write takes several
 * nonces, so a system call for each would show, and so would that many of the kernel's bytes. What
 * has been given out is wiped from the pool.
 */
static void machine_random(const struct env *env, void *out, size_t len)
{
	static thread_local uint8_t pool[RANDOM_POOL];
	static thread_local size_t left;

	if (len > sizeof(pool)) {
		randombytes_buf(out, len);
		return;
	}
	if (len > left) {
		uint8_t seed[randombytes_SEEDBYTES];

		randombytes_buf(seed, sizeof(seed));
		randombytes_buf_deterministic(pool, sizeof(pool), seed);
		sodium_memzero(seed, sizeof(seed));
		left = sizeof(pool);
	}
	left -= len;
	memcpy(out, pool + left, len);
	sodium_memzero(pool + left, len);
}

const struct env env_machine = {
	.wall_ms = machine_wall_ms,
	.monotonic_us = machine_monotonic_us,
	.random = machine_random,
	.uptime_ms = machine_uptime_ms,
};

static char *digits(char *out, unsigned number, int count)
{
	for (int i = count - 1; i >= 0; i--) {
		out[i] = (char)('0' + number % 10);
		number /= 10;
	}
	return out + count;
}

/* Each request writes several: strftime() and its locale would be felt. */
const char *time_format(int64_t wall_ms, char out[25])
{
	const int64_t first = -62167219200000, last = 253402300799999; /* the years 0 and 9999 */
	int64_t ms = wall_ms < first ? first : wall_ms > last ? last : wall_ms;
	int64_t seconds = ms / 1000 - (ms % 1000 < 0);
	time_t when = (time_t)seconds;
	unsigned millis = (unsigned)(ms - seconds * 1000) % 1000;
	struct tm parts;
	char *at;

	gmtime_r(&when, &parts);
	at = digits(out, (unsigned)(parts.tm_year + 1900) % 10000, 4);
	*at++ = '-';
	at = digits(at, (unsigned)parts.tm_mon + 1, 2);
	*at++ = '-';
	at = digits(at, (unsigned)parts.tm_mday, 2);
	*at++ = 'T';
	at = digits(at, (unsigned)parts.tm_hour, 2);
	*at++ = ':';
	at = digits(at, (unsigned)parts.tm_min, 2);
	*at++ = ':';
	at = digits(at, (unsigned)parts.tm_sec, 2);
	*at++ = '.';
	at = digits(at, millis, 3);
	memcpy(at, "Z", 2);
	return out;
}

bool env_is_host(void)
{
	const ino_t first = 0xEFFFFFFC; /* PROC_PID_INIT_INO in Linux */
	struct stat space;

	return stat("/proc/self/ns/pid", &space) == 0 && space.st_ino == first;
}

struct timespec time_in_us(clockid_t clock, int64_t us)
{
	struct timespec now;
	int64_t ns;

	clock_gettime(clock, &now);
	ns = now.tv_nsec + us % 1000000 * 1000;
	return (struct timespec){now.tv_sec + us / 1000000 + ns / 1000000000, ns % 1000000000};
}

void cond_init_monotonic(pthread_cond_t *condition)
{
	pthread_condattr_t attributes;

	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(condition, &attributes);
	pthread_condattr_destroy(&attributes);
}

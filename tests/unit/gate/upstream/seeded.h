/*
 * The sequence of Python's random.Random(seed), which is MT19937. A seed therefore gives the same
 * case here and in a black-box test, where a failure can be repeated against a running gateway.
 */
#ifndef SEEDED_H
#define SEEDED_H

#include <stdint.h>

enum { SEEDED_WORDS = 624, SEEDED_MIDDLE = 397 };

struct seeded {
	uint32_t words[SEEDED_WORDS];
	unsigned next;
};

static inline void seeded_init(struct seeded *rng, uint32_t seed)
{
	uint32_t *words = rng->words;

	words[0] = 19650218;
	for (uint32_t i = 1; i < SEEDED_WORDS; i++)
		words[i] = 1812433253U * (words[i - 1] ^ words[i - 1] >> 30) + i;
	for (uint32_t step = 0, i = 1; step < 2 * SEEDED_WORDS - 1; step++) {
		uint32_t mixed = words[i - 1] ^ words[i - 1] >> 30;

		words[i] = step < SEEDED_WORDS ? (words[i] ^ mixed * 1664525U) + seed
					       : (words[i] ^ mixed * 1566083941U) - i;
		if (++i == SEEDED_WORDS) {
			words[0] = words[i - 1];
			i = 1;
		}
	}
	words[0] = 0x80000000U;
	rng->next = 0;
}

static inline uint32_t seeded_word(struct seeded *rng)
{
	unsigned i = rng->next;
	uint32_t word;

	rng->next = (i + 1) % SEEDED_WORDS;
	word = (rng->words[i] & 0x80000000U) | (rng->words[rng->next] & 0x7fffffffU);
	word = rng->words[(i + SEEDED_MIDDLE) % SEEDED_WORDS] ^ word >> 1 ^
	       (word & 1) * 0x9908b0dfU;
	rng->words[i] = word;
	word ^= word >> 11;
	word ^= word << 7 & 0x9d2c5680U;
	word ^= word << 15 & 0xefc60000U;
	return word ^ word >> 18;
}

/* randrange(limit), which choice() and randint() use too. `limit` is not 0. */
static inline uint32_t seeded_below(struct seeded *rng, uint32_t limit)
{
	uint32_t value = limit;

	while (value >= limit)
		value = seeded_word(rng) >> __builtin_clz(limit);
	return value;
}

#endif

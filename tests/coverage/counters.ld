/* Gives gcov's counters pages of their own, for counters.c. Only GNU ld reads INSERT. */
SECTIONS {
	.counters (NOLOAD) : ALIGN(65536) {
		HIDDEN(counters_begin = .);
		*(.bss.__gcov0.*)
		. = ALIGN(65536);
		HIDDEN(counters_end = .);
	}
	HIDDEN(counters_build_id = ADDR(.note.gnu.build-id) + 16);
} INSERT AFTER .bss;

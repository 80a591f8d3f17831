/*
 * A text file as a string constant:
 *
 *	static const char *const script = EMBED_BEGIN
 *	#embed "demo.sh"
 *		EMBED_END;
 *
 * Debian's ccache does not notice a change of an embedded file in its direct mode. It leaves that
 * mode for any source that mentions __TIME__, as this header does.
 */
#ifndef BASE_EMBED_H
#define BASE_EMBED_H

/* clang-format off */
#define EMBED_BEGIN (const char *)(const unsigned char[]){
#define EMBED_END , 0}
/* clang-format on */

#endif

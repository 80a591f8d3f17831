/* Incremental decoding with zlib (see inflater.h). */
#include "http/inflater.h"

#include <stdlib.h>

#define ZLIB_CONST
#include <zlib.h>

enum { GZIP_OR_ZLIB = MAX_WBITS + 32 };

struct inflater {
	z_stream stream;
};

bool inflater_reads(struct str coding)
{
	return str_equal_nocase(coding, STR("gzip")) || str_equal_nocase(coding, STR("x-gzip")) ||
	       str_equal_nocase(coding, STR("deflate"));
}

struct inflater *inflater_new(void)
{
	struct inflater *inflater = calloc(1, sizeof(*inflater));

	if (inflater && inflateInit2(&inflater->stream, GZIP_OR_ZLIB) == Z_OK)
		return inflater;
	free(inflater);
	return NULL;
}

enum inflater_result inflater_run(struct inflater *inflater, struct str *input, char *out,
				  size_t *len)
{
	z_stream *stream = &inflater->stream;
	int r;

	stream->next_in = (const unsigned char *)input->at;
	stream->avail_in = (uInt)input->len;
	stream->next_out = (unsigned char *)out;
	stream->avail_out = (uInt)*len;
	r = inflate(stream, Z_NO_FLUSH);
	*input = str_from_index(*input, input->len - stream->avail_in);
	*len -= stream->avail_out;
	if (r == Z_STREAM_END) {
		inflateReset(stream);
		return input->len ? INFLATER_HAS_MORE : INFLATER_ENDED;
	}
	if (r != Z_OK && r != Z_BUF_ERROR)
		return INFLATER_FAILED;
	return input->len || !stream->avail_out ? INFLATER_HAS_MORE : INFLATER_NEEDS_INPUT;
}

void inflater_free(struct inflater *inflater)
{
	if (inflater)
		inflateEnd(&inflater->stream);
	free(inflater);
}

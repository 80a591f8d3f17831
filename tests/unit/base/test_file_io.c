/* Whole files go through, and a limit or an error is told apart from their end. */
#include "base/err.h"
#include "base/file_io.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

enum { FILE_SIZE = 40000 };

static void expect_read(size_t max, int result, size_t len)
{
	static char bytes[FILE_SIZE];
	int fd = memfd_create("file", MFD_CLOEXEC);
	struct buf out;

	for (size_t i = 0; i < FILE_SIZE; i++)
		bytes[i] = (char)(i % 127);
	assert_true(file_write_all(fd, str_of(bytes, FILE_SIZE)));
	assert_int_equal(lseek(fd, 0, SEEK_SET), 0);
	buf_init(&out, max);
	assert_int_equal(file_read_all(fd, &out), result);
	assert_true(str_equal(buf_str(&out), str_of(bytes, len)));
	buf_fini(&out);
	close(fd);
}

static void a_file_is_read_up_to_the_limit(void **state)
{
	(void)state;
	expect_read(FILE_SIZE + 1, 0, FILE_SIZE);
	expect_read(FILE_SIZE, 0, FILE_SIZE);
	expect_read(FILE_SIZE - 1, FAIL_LIMIT, FILE_SIZE - 1);
	expect_read(16384, FAIL_LIMIT, 16384);
}

static void an_error_keeps_its_number(void **state)
{
	struct buf out;

	(void)state;
	buf_init(&out, 1);
	assert_int_equal(file_read_all(-1, &out), FAIL_IO);
	assert_int_equal(errno, EBADF);
	assert_false(file_write_all(-1, STR("x")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_is_read_up_to_the_limit),
		cmocka_unit_test(an_error_keeps_its_number),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

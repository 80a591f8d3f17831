"""Shows on a small real program what tools/coverage counts, and which lines it reports as lost."""
import os
import pathlib
import subprocess
import tempfile
import unittest

TOOL = pathlib.Path(__file__).resolve().parents[2] / 'tools' / 'coverage'
PROJECT = """project('small', 'c', default_options: ['c_std=c11'])
executable('small', 'src/main.c', 'src/moved.c', c_args: '-D_GNU_SOURCE')
"""
PRICE = """int price(char kind)
{
    if (kind == 'a')
        return 1;
    if (kind == 'b')
        return 1;
    if (kind == 'c')
        return 3;
    return 4;
}
"""
MAIN = """#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
int price(char kind);
int main(int count, char **words)
{
    if (fork() == 0) {
        if (getuid() == 0 && setuid(65534) != 0)
            _exit(1);
        for (char *kind = words[1]; *kind; kind++)
            price(*kind);
        raise(SIGKILL);
    }
    wait(NULL);
    execl("/bin/true", "true", NULL);
    return 1;
}
"""
IF_A = "    if (kind == 'a')\n        return 1;\n"


class Coverage(unittest.TestCase):
    """The baseline covers price() for a, b and c, in a killed child of another user."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write('meson.build', PROJECT)
        self.write('tests/coverage/races.txt', '')
        self.build(MAIN + PRICE, '')
        self.measure('abc')
        self.assertEqual(self.tool('record', 'build', 'one').returncode, 0)

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def tool(self, *arguments):
        return subprocess.run([TOOL, *arguments], cwd=self.root, capture_output=True, text=True,
                              env={'PATH': os.environ['PATH'], 'CCACHE_DISABLE': '1'})

    def build(self, main, moved):
        self.write('src/main.c', main)
        self.write('src/moved.c', moved)
        built = self.tool('build', 'build')
        self.assertEqual(built.returncode, 0, built.stdout + built.stderr)

    def measure(self, kinds, part='one'):
        ran = self.tool('run', 'build', part, 'env', '-i', 'build/small', kinds)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def lost(self, *parts):
        compared = self.tool('compare', 'build', 'one', *parts)
        lines = [line for line in compared.stdout.splitlines() if line.startswith('src/')]
        self.assertEqual((compared.returncode, compared.stderr), (int(bool(lines)), ''))
        return lines

    def test_moved_line_is_lost_until_some_part_reaches_it(self):
        self.build(MAIN, PRICE.replace('    ', '\t'))
        self.assertIn("PARTS='one two'", self.tool('compare', 'build', 'one', 'two').stderr)
        self.measure('a')
        self.assertEqual(self.lost(), ["src/moved.c:5: price: if (kind == 'b')",
                                       'src/moved.c:6: price: return 1;',
                                       "src/moved.c:7: price: if (kind == 'c')",
                                       'src/moved.c:8: price: return 3;'])
        self.measure('b')
        self.measure('c', 'two')
        self.assertEqual(self.lost('two'), [])

    def test_only_surviving_lines_that_were_covered_count(self):
        """One `return 1` is deleted, `return 5` is new, and `return 4` never ran."""
        self.build(MAIN + PRICE.replace(IF_A, "    if (kind == 'e')\n        return 5;\n"), '')
        self.measure('bc')
        self.assertEqual(self.lost(), [])

    def test_listed_races_are_not_lost(self):
        self.build(MAIN, PRICE)
        self.measure('ab')
        self.write('tests/coverage/races.txt', '# A comment.\nprice: return 3;\nmain\n')
        self.assertEqual(self.lost(), ["src/moved.c:7: price: if (kind == 'c')"])
        self.write('tests/coverage/races.txt', 'price\n')
        self.assertEqual(self.lost(), [])

    def test_failed_command_fails_its_part(self):
        self.assertEqual(self.tool('run', 'build', 'one', 'false').returncode, 1)
        self.assertEqual(self.lost(), [])


if __name__ == '__main__':
    unittest.main()

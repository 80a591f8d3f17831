"""Checks the static program's recipes against the source, because only a release builds them."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Recipes(unittest.TestCase):
    def test_libunistring_has_every_module_in_use(self):
        # Shows that the recipe both compiles and installs each module whose header the source includes.
        used = {module for file in (ROOT / 'src').rglob('*.[ch]')
                for module in re.findall(r'#include <uni(\w+)\.h>', file.read_text())} - {'std'}
        recipe = (ROOT / 'packaging/release/libraries').read_text()
        compiled, installed = (set(names.split(',')) for names in re.findall(r'lib/uni\{([\w,]+)\}', recipe))
        self.assertIn('str', used)
        self.assertEqual(used - (compiled & installed), set())


if __name__ == '__main__':
    unittest.main()

# Optimizing test code takes far longer than running it, and there are some 200 programs to link.
# The library under test keeps the build's own flags.
# gold needs half of mold's CPU time, but prints a warning for each of many sanitizer symbols.
linkers = (is_sanitized ? [] : ['-fuse-ld=gold']) + ['-fuse-ld=mold']
quick_build = declare_dependency(
  compile_args: ['-O0', '-U_FORTIFY_SOURCE'],
  link_args: cc.first_supported_link_argument(linkers))
cmocka = declare_dependency(dependencies: [dependency('cmocka', version: '>=1.1.5'), quick_build])
subdir('tools')
subdir('store')
subdir('unit')
subdir('fuzz')
subdir('fault')
subdir('simulation')

# Preloaded before a gate by the black-box tests; a sanitizer's own interception is not to be
# mixed with it, and those builds go without.
if meson.is_cross_build()
  # A static program preloads nothing, so its objects are linked again with each library's source.
  # fault.c wraps musl's malloc() in place of the per-thread cache, so that any allocation can fail.
  wrap_compile_args = []
  wrap_link_args = []
  foreach name : ['malloc', 'calloc', 'realloc']
    wrap_compile_args += [f'-D@name@=__wrap_@name@', f'-D__libc_@name@=__real_@name@']
    wrap_link_args += f'-Wl,--wrap=@name@'
  endforeach
  main_object = counterfoil.extract_all_objects(recursive: false)
  alias_target('fault-programs',
    executable('counterfoil-fault', 'fault.c', objects: main_object, dependencies: cli_dep,
      c_args: wrap_compile_args, link_args: wrap_link_args, build_by_default: false),
    executable('counterfoil-inspectable', 'inspectable.c', objects: main_object,
      dependencies: cli_dep, link_args: musl_link_args, build_by_default: false))
elif not is_sanitized
  shared_module('fault', 'fault.c', name_prefix: '')
  shared_module('inspectable', 'inspectable.c', name_prefix: '')
  shared_module('one_root', 'one_root.c', name_prefix: '',
    c_args: '-DBUNDLE="@0@"'.format(meson.current_source_dir() / 'one_root.pem'),
    dependencies: [dependency('threads'), dependency('dl')])
endif

# A statically linked sanitizer runtime, which is clang's default, passes its calls on to this.
if not meson.is_cross_build()
  shared_module('clock', 'clock.c', name_prefix: '', override_options: ['b_sanitize=none'],
    dependencies: [dependency('threads'), dependency('dl')])
endif

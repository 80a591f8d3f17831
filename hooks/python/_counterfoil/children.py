"""Gives child processes the hooks and the run's proxy, whatever the program does to their environment."""
from __future__ import annotations

import os
import posix  # test tools replace the functions of `os`
import sys

from .hosts import DESCRIPTION, runs
from .patching import put
from .variables import (ALL_PROXIES, AT_START, NO_PROXIES, PROXIES, SAVED, SWITCHES, assigned, entries, inherited,
                        is_overridden, is_runs_file, restore_variables, users, users_options, users_path)

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

DIRECTORY: str = sys._getframe(1).f_globals['DIRECTORY']  # of sitecustomize.py; this module has no __file__
NODE_HOOK = DIRECTORY + '/node_modules/hook.cjs'
PERMISSION = {'--permission', '--experimental-permission'}
JAVA, JAVA_FIRST, JAVA_LAST = 'JAVA_TOOL_OPTIONS', '-Dcounterfoil.run', '-Dhttps.proxyHost=127.0.0.1'  # see java.h
MANAGED = {'COUNTERFOIL_HOOK', 'PYTHONPATH', 'NODE_OPTIONS', JAVA, *PROXIES, *ALL_PROXIES, *NO_PROXIES, *SWITCHES}
ENV_OF_FORK_EXEC = 5


def child_environment(given: Any, command: Any = ()) -> dict[str, str]:
    """An MCP server, for example, is started with only a few variables."""
    env = {os.fsdecode(name): os.fsdecode(value) for name, value in given.items()}
    add_hooks(env, command)
    if env.setdefault('COUNTERFOIL_HOOK', DESCRIPTION) == DESCRIPTION and runs[0].is_listening():
        add_proxy(env)
    return env


def add_hooks(env: dict[str, str], command: Any) -> None:
    env['PYTHONPATH'] = ':'.join(filter(None, (DIRECTORY, users_path(env.get('PYTHONPATH', '')))))
    options, require = users_options(env.get('NODE_OPTIONS', '')), '--require ' + NODE_HOOK
    words = ' '.join(map(os.fsdecode, command)).replace("'", '').replace('"', '').split()
    # Node.js does not start unless it can read the hook, which its permission model may forbid.
    if PERMISSION.intersection(options.split()):
        paths = [NODE_HOOK] + [run.updates for run in runs if run.updates]
        require = ''.join('--allow-fs-read=%s ' % path for path in paths) + require
    elif PERMISSION.intersection(words) and not any(
            '--allow-fs-read=' + path in words for path in ('*', '/', NODE_HOOK)):
        return
    if posix.access(NODE_HOOK, os.R_OK):
        env['NODE_OPTIONS'] = ' '.join(filter(None, (require, options)))


def runs_files() -> dict[str, str]:
    return {os.fsdecode(name): os.fsdecode(value) for name, value in AT_START.items()
            if b'/counterfoil-run-' in value and is_runs_file(os.fsdecode(value))}


def listeners_variables(env: dict[str, str], names: tuple[str, ...], is_copy: bool) -> list[str]:
    """The listener forwards to the user's proxy, so it serves a child that has that one, or none like its user.

    Beside another proxy, a copy of `os.environ` gets the variables that the program has not overridden.
    """
    own = {*map(users.get, names), *map(inherited, ALL_PROXIES)} - {None, ''}
    given = {env[name] for name in names if name in env} or {env[name] for name in ALL_PROXIES if env.get(name)}
    if given <= own | {runs[0].url} if given else not own:
        return [name for name in names if name in users]
    return [name for name in names if given and is_copy and not is_overridden(name, env.get(name))]


def add_proxy(env: dict[str, str]) -> None:
    """With all the variables that a child needs to use it. One that has only roots of its own could not."""
    files = runs_files()
    roots = [env[name] for name in files if env.get(name)]
    proxies = [name for pair in (PROXIES[:2], PROXIES[2:]) for name in listeners_variables(env, pair, bool(roots))]
    if not proxies or roots and not any(map(is_runs_file, roots)):
        return
    for name in proxies:
        saved = users[name] if env.get(name) == inherited(name) else env.get(name)
        if saved:
            env[SAVED + name] = saved
        env[name] = inherited(name)
    for name, path in files.items():
        if env.get(name) == path and inherited(SAVED + name):
            env[SAVED + name] = inherited(SAVED + name)
        env.setdefault(name, path)
    for name in SWITCHES.keys() & users.keys():
        env.setdefault(name, inherited(name))
    java = inherited(JAVA).partition(JAVA_FIRST)[2].partition(JAVA_LAST)[0]
    if java and JAVA_FIRST not in env.get(JAVA, ''):
        env[JAVA] = (JAVA_FIRST + java + JAVA_LAST + ' ' + env.get(JAVA, '')).strip()
    add_no_proxy(env)


def add_no_proxy(env: dict[str, str]) -> None:
    """The run's entries, and those that the program has added to its user's."""
    known = [entry for name in NO_PROXIES for entry in entries(users.get(name, ''))]
    added = [entry for name in NO_PROXIES for entry in entries(env.get(name, '')) if entry not in known]
    has_own_proxy = any(env.get(name, runs[0].url) != runs[0].url for name in PROXIES)  # it also gets loopback
    for name in NO_PROXIES:
        kept = [entry for entry in entries(inherited(name)) if name in users and (entry in known or not has_own_proxy)]
        env.setdefault(SAVED + name, env.get(name, ''))
        env[name] = '*' if '*' in added else ','.join(dict.fromkeys(kept + added))


def update_real_environment(name: str, value: str | None) -> None:
    """os.system(), os.execv() and libraries in C pass it on."""
    if name not in MANAGED and not (name.isascii() and is_runs_file(inherited(name))):
        return
    assigned[name] = value
    names = MANAGED.union(runs_files())
    given: dict[str, str | None] = {**os.environ, **assigned}
    env = child_environment({each: given[each] for each in names if given.get(each) is not None})
    for each in names.union(env, (SAVED + each for each in PROXIES + NO_PROXIES)):
        if each in env:
            posix.putenv(each, env[each])
        else:
            posix.unsetenv(each)


def patch_os(_: Any) -> None:
    assign, delete, execute = os.putenv, os.unsetenv, os.execve

    def putenv(name: Any, value: Any) -> None:
        assign(name, value)
        update_real_environment(os.fsdecode(name), os.fsdecode(value))

    def unsetenv(name: Any) -> None:
        delete(name)
        update_real_environment(os.fsdecode(name), None)

    def spawner(original: Any) -> Any:
        def spawn(path: Any, argv: Any, env: Any, **named: Any) -> Any:
            restore_variables()
            return original(path, argv, child_environment(env, argv) if hasattr(env, 'items') else env, **named)
        return spawn

    put(os, 'putenv', putenv)
    put(os, 'unsetenv', unsetenv)
    for name in ('execve', 'posix_spawn', 'posix_spawnp'):
        if hasattr(os, name):
            put(os, name, spawner(getattr(os, name)))
    if execute in os.supports_fd:
        os.supports_fd.add(os.execve)


def patch_fork_exec(module: Any) -> None:
    """joblib calls it without `subprocess`, which in turn may have copied it before the hook loaded."""
    name = 'fork_exec' if hasattr(module, 'fork_exec') else '_fork_exec'
    original = getattr(module, name)

    def fork_exec(*given: Any) -> Any:
        restore_variables()
        arguments, pairs = list(given), given[ENV_OF_FORK_EXEC]
        if isinstance(pairs, (list, tuple)):
            env = child_environment(dict(pair.partition(b'=')[::2] for pair in pairs), given[0] or ())
            arguments[ENV_OF_FORK_EXEC] = [os.fsencode('='.join(each)) for each in env.items()]
        return original(*arguments)

    if not hasattr(original, '__wrapped__'):
        put(module, name, fork_exec)

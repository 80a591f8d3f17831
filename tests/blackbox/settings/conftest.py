from run.conftest import one_system_root  # noqa: F401

"""The start-up hook of `counterfoil run` for Python. src/proxy/process/hooks.h describes what it reads."""

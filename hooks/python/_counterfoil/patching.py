"""Replaces functions of other modules."""
from __future__ import annotations

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable


def put(owner: Any, name: str, function: Any) -> None:
    """Replaces a function. `inspect` and `pickle` take the new one for the old."""
    is_class = isinstance(owner, type)
    function.__wrapped__, function.__name__ = getattr(owner, name), name
    function.__module__ = owner.__module__ if is_class else owner.__name__
    function.__qualname__ = owner.__name__ + '.' + name if is_class else name
    setattr(owner, name, function)


def before(owner: Any, name: str, action: Callable[..., object]) -> None:
    original = getattr(owner, name)

    def patched(*arguments: Any, **named: Any) -> Any:
        action(*arguments, **named)
        return original(*arguments, **named)

    put(owner, name, patched)

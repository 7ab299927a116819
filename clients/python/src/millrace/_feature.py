"""Options of commands that older servers, and clusters at a lower feature level, reject."""

import math
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

import redis

from ._errors import is_unsupported

MISSING_FOR = 60.0  # seconds for which a server that has rejected an option is assumed to lack it

T = TypeVar("T")


class Feature:
    def __init__(self, is_rejection: Callable[[BaseException], bool] = is_unsupported) -> None:
        self._is_rejection = is_rejection
        self._rejected_at = -math.inf

    async def use(self, preferred: Callable[[], Awaitable[T]], fallback: Callable[[], Awaitable[T]]) -> T:
        """Calls preferred, or fallback if the server rejects the option, or has done so recently."""
        if time.monotonic() >= self._rejected_at + MISSING_FOR:
            try:
                return await preferred()
            except redis.ResponseError as error:
                if not self._is_rejection(error):
                    raise
                self._rejected_at = time.monotonic()
        return await fallback()

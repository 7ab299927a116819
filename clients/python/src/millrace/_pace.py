"""Spaces the lookups of the waits for scheduled jobs that cannot block."""

import time

SPACING = 0.006
SHORTEST = 0.5
LONGEST = 8.0  # so that a cancellation is noticed within 10 s
LATE = 2.0  # a job that is later than this is probably not due yet by the server's clock


class Pace:
    """It has no lock, which a fork could leave held. A race only makes two lookups coincide."""

    def __init__(self) -> None:
        self._latest = 0.0

    def pause(self, due: float) -> float:
        """Returns the pause before the next lookup of a job. due is a Unix time."""
        now = time.monotonic()
        pause = min(max(self._latest + SPACING - now, SHORTEST), LONGEST)
        left = due - time.time()
        if -LATE < left < pause:
            return max(left, -left / 2) + 0.01
        self._latest = now + pause
        return pause

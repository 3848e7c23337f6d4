# SPDX-License-Identifier: Apache-2.0
"""Why an authority has given no account or certificate, and how long it may take."""

import email.utils
import enum
import time

from common import Failure

REQUEST_TIMEOUT_S = 30
ORDER_TIMEOUT_S = 180
RETRY_AFTER_MAX_S = 7 * 86400


class Cause(enum.Enum):
    VALIDATION = enum.auto()  # the authority has tried the challenge in vain
    BUSY = enum.auto()  # the authority as a whole
    NO_ACCOUNT = enum.auto()
    OTHER = enum.auto()


class Refusal(Failure):
    def __init__(self, why: str, cause: Cause = Cause.OTHER, retry_after_s: float = 0, has_order: bool = False) -> None:
        super().__init__(why)
        self.cause, self.retry_after_s, self.has_order = cause, retry_after_s, has_order


def read_retry_after(value: str) -> float:
    """The header has seconds or a date."""
    try:
        seconds = int(value) if value.strip().isdigit() else email.utils.parsedate_to_datetime(value).timestamp() - time.time()
    except (TypeError, ValueError):
        return 0
    return max(0, min(seconds, RETRY_AFTER_MAX_S))

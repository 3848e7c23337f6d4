# SPDX-License-Identifier: Apache-2.0
"""When the certificate of a host may be ordered again. The limits are those of Let's Encrypt (https://letsencrypt.org/docs/rate-limits/)."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from common import replace_file
from refusal import Cause, Refusal

MINUTE_S, HOUR_S, DAY_S = 60, 3600, 86400

# The first pause and the longest. Only failed validations have a tight limit: 5 an hour for a name.
VALIDATION_PAUSES_S = 5 * MINUTE_S, DAY_S
ERROR_PAUSES_S = 2, 10 * MINUTE_S
PROBE_PAUSES_S = 1, MINUTE_S
ORDERS_MAX, ORDERS_WINDOW_S = 300, 3 * HOUR_S


def doubled(pauses_s: tuple[int, int], n_times: int) -> float:
    return min(pauses_s[0] << min(n_times, 20), pauses_s[1])


@dataclass
class Attempt:
    """For a host that needs a certificate. The numbers count failures."""

    n_validations: int = 0
    n_errors: int = 0
    n_probes: int = 0  # since the last order
    next_s: float = 0
    why: str = "it is being ordered"

    def count_failure(self, refusal: Refusal, left_s: float) -> float:
        """Return the pause. `left_s` is how long the host's certificate is still valid; 0 or less without one."""
        if refusal.cause is Cause.VALIDATION:
            pause_s = doubled(VALIDATION_PAUSES_S, self.n_validations)
            self.n_validations += 1
        else:
            pause_s = doubled(ERROR_PAUSES_S, self.n_errors)
            self.n_errors += 1
        if left_s <= 0:
            return max(pause_s, refusal.retry_after_s)
        longest_s = max(left_s / 2, ERROR_PAUSES_S[0])
        return max(min(pause_s, longest_s), refusal.retry_after_s if refusal.retry_after_s < left_s else longest_s)


@dataclass
class Pauses:
    settings: str  # with other settings, the pauses end, and the account is registered anew
    is_registered: bool = False
    not_before_s: float = 0  # for all hosts
    why: str = Attempt.why  # of that pause
    order_times: list[float] = field(default_factory=list)
    attempts: dict[str, Attempt] = field(default_factory=dict)

    @classmethod
    def load(cls, path: Path) -> "Pauses":
        try:
            saved = json.loads(path.read_bytes())
            saved["attempts"] = {host: Attempt(**one) for host, one in saved["attempts"].items()}
            return cls(**saved)
        except (FileNotFoundError, ValueError, KeyError, TypeError):
            return cls("")

    def save(self, path: Path) -> None:
        text = json.dumps(asdict(self)).encode()
        if not path.exists() or path.read_bytes() != text:
            replace_file(path, text)

    def next_s(self, host: str) -> float:
        return max(self.attempts[host].next_s, self.not_before_s)

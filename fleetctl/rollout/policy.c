/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/policy.h"

#include <errno.h>

RolloutPolicy rollout_policy(const Options *options) {
        return (RolloutPolicy){
                .order = ROLLOUT_BY_DEPENDENCIES,
                .on_failure = options->no_revert ? FAILURE_STOPS_SERVICE : FAILURE_REVERTS,
                .runs = RUNS_GATE,
                .is_update = true,
                .no_block = options->no_block,
                .parallel = options->parallel,
                .healthy_for = options->healthy_for,
                .block_attempts = options->block_attempts,
                .by = options->by,
        };
}

int rollout_check_flags(const Options *options, Diag *diag) {
        if (options->parallel.value > 0)
                return 0;
        return diag_set(diag, -EINVAL, "--parallel must be at least 1");
}

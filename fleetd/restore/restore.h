/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleetd and fleet-pki agree on about a restore (docs/backups.md). */

/* The exit status of `fleet-pki succession`; any other one is a failure. */
typedef enum SuccessionStatus {
        SUCCESSION_EXIT_NONE = 0,    /* no machine has a store of a higher epoch */
        SUCCESSION_EXIT_SILENT = 10, /* none that answers, and one that is no member does not */
        SUCCESSION_EXIT_CLOSED = 11, /* one has, and the store of this machine is closed now */
        SUCCESSION_EXIT_UNSURE = 12, /* one may have: the store of this machine does not answer */
} SuccessionStatus;

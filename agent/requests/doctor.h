/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's part in a doctor run of the cluster: whenever checkup/ask is written, the daemon
 * writes a report about itself (docs/internals/records.md). Without a doctor run, it writes none. A
 * daemon that is kept out of the cluster also answers if it holds a lease. */

#include <stdint.h>

#include "lib/base/macro.h"
#include "lib/model/record/record.h"
#include "lib/registry/registry.h"

typedef struct Doctor Doctor;

/* Why the network between machines needs attention. A daemon without one has no watch for it. */
typedef enum DoctorNetworkCause {
        DOCTOR_NETWORK_FOUND,  /* the store had one when the watch of checkup/ask began */
        DOCTOR_NETWORK_SURVEY, /* there is one, and its tunnels are to be tested */
        DOCTOR_NETWORK_RUN,    /* a doctor run tests the tunnels, if there are any */
} DoctorNetworkCause;

/* How a doctor run gets the daemon's answer. */
typedef struct DoctorSource {
        /* Fill in every field except `asked`, `memory`, `wall_ms` and `store_version`. The caller frees
         * `unplaced`; other strings are borrowed until the next turn of the loop. Returns the lease to
         * answer on; 0 = none, so no answer is sent, and nothing is freed. */
        int64_t (*fill)(ReportRecord *ret_report, void *userdata);
        /* Fill the empty list, for a doctor run that wants memory. Returns 0 or -ENOMEM. */
        int (*measure)(Usages *ret_usages, void *userdata);
        /* Called if checkup/ask only tells this machine to read its reboot request (reboot.h). */
        void (*on_notify)(void *userdata);
        /* `revision` is that of the record which has caused the call. May be NULL. */
        void (*on_network)(DoctorNetworkCause cause, int64_t revision, void *userdata);
        void *userdata;
} DoctorSource;

/* Watch checkup/ask and answer each new doctor run; earlier ones are not answered. `registry` is
 * borrowed; `machine` and `source` are copied. Returns 0 or -ENOMEM. */
[[nodiscard]] int doctor_new(Doctor **ret_doctor, Registry *registry, const char *machine,
                             const DoctorSource *source);

/* Stop answering. */
void doctor_stop(Doctor *doctor);

/* Free it once it is stopped, and after the store has closed. Takes NULL; returns NULL. */
Doctor *doctor_free(Doctor *doctor);
DEFINE_CLEANUP(Doctor, doctor_free)

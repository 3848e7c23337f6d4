/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a job. Its JSON is described in docs/records.md. Encoder and decoder behave as those
 * of record.h. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/diag.h"

/* job/<unit>: the last run of a job, a unit that is to run once per request (agent/job.c). Not on a
 * lease. Written by the agent of the machine that runs it, before the start and after its end;
 * deleted with the unit. For a persistent timer (agent/timer.c), it names
 * the machine that may let it fire, and never ends. */
typedef struct JobRecord {
        const char *machine; /* ID of the machine that began the run */
        const char *boot_id; /* of its boot, as in MachineRecord; or NULL */
        uint64_t generation; /* of the request that it carries out */
        uint64_t
                last_us; /* wall time of the failure, or 0; timers: when the last run began that has ended */
        bool has_ended;     /* it ended well, so the request is done */
        bool has_timed_out; /* it has failed by its own time limit, so it is not repeated */
} JobRecord;

/* Is the run of generation `run` that of a request? One that only brings content (`keeps` is not 0)
 * has the run of the request that it keeps. */
static inline bool job_run_is_of(uint64_t run, uint64_t generation, uint64_t keeps) {
        return run == generation || (keeps > 0 && run >= keeps);
}

/* Free the members and zero them; to JSON; from JSON. As described in record.h. */
void job_record_done(JobRecord *record);
int job_record_encode(const JobRecord *record, char **ret_json);
int job_record_decode(const char *json, size_t n_bytes, JobRecord *ret_record, Diag *diag);

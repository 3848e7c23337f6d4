/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files of health checks, which fleetd, fleet-health and fleet-await share. NAME is that of the
 * service.
 *
 *   <link_directory>/NAME.d/90-fleet-health.conf
 *                                       fleetd: the drop-in, which also describes the check
 *   <link_directory>/fleet-check-NAME   fleet-health: the service that runs a command
 *   <runtime>/checks/address            fleetd: the machine's address
 *   <runtime>/checks/running            fleet-health: exists while it runs; results count only then
 *   <runtime>/checks/NAME               fleet-health: the result; fleetd removes it before a start,
 *                                       and resets it to CHECK_STARTING to ask for a new probe
 *   <runtime>/checks/domain/NAME        fleetd: exists if the check asks for the unit's domain
 *   <runtime>/checks/passed/NAME        fleet-health: the invocation that has passed; with
 *                                       fleet-await, only until the unit is active. Followed by
 *                                       check_ended_suffix if the main process has ended instead
 *   <runtime>/checks/spared/NAME        fleetd: the invocation that ran before it had the drop-in.
 *                                       Its check does not count as failing before it has passed
 *   <runtime>/checks/pause/NAME         fleet-health: the time (env_now_us()) before which the unit
 *                                       must not start, and how long one command may wait for that
 *   <runtime>/checks/output/NAME        fleet-health: a FIFO for the output of the check's command
 *   <runtime>/checks/frozen/NAME        fleet-transfer: the time until which a backup has frozen it
 */

#include <limits.h>

#include "lib/base/env.h"
#include "lib/unit/options/health-check.h"

/* The parts of those paths. */
static const char check_drop_in_name[] = "90-fleet-health.conf";
static const char check_companion_prefix[] = "fleet-check-";
static const char check_address_name[] = "address";
static const char check_running_name[] = "running";
static const char check_domain_folder[] = "domain/";
static const char check_passed_folder[] = "passed/";
static const char check_ended_suffix[] = " ended";
static const char check_spared_folder[] = "spared/";
static const char check_pause_folder[] = "pause/";
static const char check_output_folder[] = "output/";
static const char check_frozen_folder[] = "frozen/";

enum { CHECK_TEXT_BYTES = 400 }; /* size of a result's text, with its NUL */
/* Longest pause before a restart: it bounds how late a unit notices that an outage is over. */
constexpr uint64_t CHECK_PAUSE_MAX_US = 30 * US_PER_S;

/* How long one ExecCondition= may pause under this TimeoutStartSec=, with room for a slow machine. */
static inline uint64_t check_pause_step_us(uint64_t timeout_us) {
        return timeout_us / 2;
}

/* `<directory>/<prefix><name>`, in `room`; empty if that is too long. */
const char *check_path(const char *directory, const char *prefix, const char *name,
                       char room[PATH_MAX]);

/* A check as fleet-health needs it. */
typedef struct CheckSpec {
        HealthCheck check;
        char *container; /* owned; command prefix to exec in the container; NULL for a service */
        char *obstacle;  /* owned; see health_check_find_obstacle(); or NULL */
        /* The service has no fleet-await in ExecStartPost=. So systemd reports it as active at once,
         * while fleetd and fleet-health treat it as starting until check_has_passed(). */
        bool is_active_early;
        bool is_awaited_by_podman; /* Notify=healthy: it is probed while podman holds up its start */
} CheckSpec;

/* Append the drop-in for the service `name`, whose file has this text; nothing if it has no check.
 * Returns 0, -ENOMEM, or -EINVAL with the reason. */
[[nodiscard]] int check_print_drop_in(const char *name, const char *text, Buf *out, Diag *diag);

/* Read the check from the service's drop-in. Returns 0, -ENOENT if the service has none, -EBADMSG,
 * or an error of file_read(). Call check_spec_done() in any case. */
[[nodiscard]] int check_spec_read(const char *link_directory, const char *name,
                                  CheckSpec *ret_spec);

/* Free and zero. */
void check_spec_done(CheckSpec *spec);

/* Has the check passed since systemd last started the service? Only for CheckSpec.is_active_early,
 * and HEALTH_CHECK_PODMAN. */
bool check_has_passed(const char *directory, const char *link_directory, const char *name);

/* Mark the service's current run, if it has one, as spared; and ask whether it is. */
void check_spare(const char *directory, const char *link_directory, const char *name);
bool check_is_spared(const char *directory, const char *link_directory, const char *name);

/* The verdict on a unit's probes so far. The numbers are in files that outlive an upgrade. */
typedef enum CheckVerdict {
        CHECK_STARTING, /* the unit's present version has not passed yet */
        CHECK_PASSING,
        CHECK_FAILING,
        CHECK_HOPELESS, /* it is failing, and several restarts in a row have not helped */
} CheckVerdict;

/* The content of a result file. */
typedef struct CheckResult {
        CheckVerdict verdict;
        uint32_t n_restarts;         /* restarts that fleet-health has requested */
        char text[CHECK_TEXT_BYTES]; /* how it failed last; one line of UTF-8; empty if it passes */
} CheckResult;

/* Read a unit's result. Returns 0, or with a zeroed result -ENOENT, -EBADMSG or file_read()'s error. */
[[nodiscard]] int check_result_read(const char *directory, const char *name,
                                    CheckResult *ret_result);

/* Write a unit's result file. Returns as file_write(). */
[[nodiscard]] int check_result_write(const char *directory, const char *name,
                                     const CheckResult *result);

/* Turn arbitrary bytes into a result's text: each run of blanks and control characters becomes one
 * blank, invalid UTF-8 becomes "?", and what does not fit is cut off. */
void check_clean_text(const char *bytes, size_t n_bytes, char ret_text[CHECK_TEXT_BYTES]);

/* Note that the service is frozen until this time (env_now_us()); and get that time, or 0. */
void check_excuse(const char *directory, const char *name, uint64_t until_us);
uint64_t check_excused_until_us(const char *directory, const char *name);

/* Append CheckSpec.container for the generated service of a container. `flags` are for `podman exec`,
 * each after a blank. Errors as buf_append(). */
[[nodiscard]] int check_print_container(const UnitFile *service, const char *flags, Buf *out);

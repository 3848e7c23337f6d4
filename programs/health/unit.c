/* SPDX-License-Identifier: Apache-2.0 */

/* One unit with a check. Its phase follows systemd's signals, and it is probed in two phases:
 *
 *   STARTING   often, until the first pass, which lets fleet-await or fleetd end the start
 *   UP         at its interval; the results are counted (tally.h)
 *
 * No start waits for a container's own check. Such a unit is UP before its first pass, and is probed
 * often until then. It counts as failing if that takes longer than HealthCheck.grace_ms.
 *
 * After a reload, a change of the check, or when fleetd resets the result, earlier passes do not count:
 * a probe begins at once, and probes are as frequent as in a start until one passes. A timer that fires
 * late shows that this process did not run; that time does not count against the unit. */

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/unit/active-state.h"
#include "programs/health/private.h"

enum { TEXTS_PER_MINUTE = 6 }; /* each new text is a write to the store, and output may vary */
constexpr uint64_t LATE_US = 250 * US_PER_MS;
/* While systemd is late, or a command is being killed. */
constexpr uint64_t RETRY_US = 100 * US_PER_MS;
constexpr uint64_t STARTING_MIN_US = 25 * US_PER_MS; /* between probes of a starting unit */
constexpr uint64_t STARTING_MAX_US = US_PER_S;
/* A container is probed often for this long beyond its grace. */
constexpr uint64_t EAGER_US = 300 * US_PER_S;
/* Keep a unit that is down for this long: it may be restarting. */
constexpr uint64_t LINGER_US = 5 * US_PER_S;

static uint64_t now_of(const Checked *unit) {
        return loop_now_us(unit->checker->loop);
}

static void wake_at(Checked *unit, uint64_t us) {
        unit->due_us = us > now_of(unit) ? us : now_of(unit);
        timer_set_at(unit->checker->loop, &unit->timer, unit->due_us);
}

static bool is_probed(const Checked *unit) {
        return unit->phase == UNIT_STARTING || unit->phase == UNIT_UP;
}

static bool is_probing(const Checked *unit) {
        const ProbeStep step = unit->probe.step;

        return step != PROBE_IDLE && step != PROBE_DRAINING && step != PROBE_KILLING;
}

static bool is_podmans(const Checked *unit) {
        return unit->spec.check.kind == HEALTH_CHECK_PODMAN;
}

static bool runs_command(const Checked *unit) {
        return unit->spec.check.kind == HEALTH_CHECK_EXEC || is_podmans(unit);
}

static bool has_passed(const Checked *unit) {
        return check_has_passed(unit->checker->directory, unit->checker->link_directory,
                                unit->name);
}

static bool awaits_first_pass(const Checked *unit) {
        return is_podmans(unit) && !has_passed(unit);
}

static bool is_past_grace(const Checked *unit, uint64_t more_us) {
        return now_of(unit) - unit->start_us >=
               (uint64_t)unit->spec.check.grace_ms * US_PER_MS + more_us;
}

/* Files */

static void put_file(const Checked *unit, const char *folder, const char *text) {
        char path[PATH_MAX];
        int r = file_write(check_path(unit->checker->directory, folder, unit->name, path), text,
                           strlen(text), 0644);

        if (r < 0)
                log_unit(LOG_WARNING, unit->name, "Cannot write %s: %s", path, strerror(-r));
}

static void remove_file(const Checked *unit, const char *folder) {
        char path[PATH_MAX];

        (void)unlink(check_path(unit->checker->directory, folder, unit->name, path));
}

static void set_text(Checked *unit, const char *text) {
        free(unit->text);
        unit->text = text && *text ? strdup(text) : NULL;
}

/* Writes the result if it differs from the file, so a failed write is repeated after the next probe. */
static void publish(Checked *unit) {
        CheckResult result = { .verdict = unit->tally.verdict, .n_restarts = unit->n_restarts },
                    old;
        const int r = check_result_read(unit->checker->directory, unit->name, &old);
        unsigned n_dropped;

        if (result.verdict != CHECK_PASSING)
                (void)snprintf(result.text, sizeof(result.text), "%s", unit->text ?: "");
        /* No rate limit while starting: fleetd reports that text only once, if the start fails. */
        if (r == 0 && old.verdict == result.verdict && old.n_restarts == result.n_restarts &&
            (streq(old.text, result.text) ||
             (result.verdict != CHECK_STARTING &&
              !rate_limit_pass(&unit->texts, TEXTS_PER_MINUTE, now_of(unit), &n_dropped))))
                return;

        if (tally_is_failing(&unit->tally) && old.verdict < CHECK_FAILING)
                log_unit(LOG_WARNING, unit->name, "Its health check fails: %s", result.text);
        else if (result.verdict == CHECK_PASSING && old.verdict >= CHECK_FAILING)
                log_unit(LOG_INFO, unit->name, "Its health check passes again");
        (void)check_result_write(unit->checker->directory, unit->name, &result);
}

/* Loads the result file, which an earlier run of this program may have written. If fleetd has removed
 * the file, the unit was started on request, and its history is discarded. */
static void recall(Checked *unit) {
        CheckResult result;

        if (check_result_read(unit->checker->directory, unit->name, &result) < 0)
                unit->tally = (Tally){ .is_reloading = unit->tally.is_reloading };
        unit->tally.verdict = result.verdict;
        if (result.verdict == CHECK_HOPELESS && unit->tally.n_restarts < TALLY_HOPELESS)
                unit->tally.n_restarts = TALLY_HOPELESS;
        unit->tally.passed_us = unit->tally.since_us = now_of(unit);
        unit->n_restarts = result.n_restarts;
        set_text(unit, result.text);
}

/* Restarts */

static int on_restarting(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        Checked *unit = userdata;

        unit->slot = sd_bus_slot_unref(unit->slot);
        if (error) {
                log_unit(LOG_INFO, unit->name, "Not restarting it now: %s", error->message);
                return 0;
        }

        log_unit(LOG_NOTICE, unit->name, "Restarting it, because its health check keeps failing");
        tally_restart(&unit->tally, now_of(unit));
        unit->n_restarts++;
        publish(unit);
        /* Send SIGCONT, or ExecStop= would wait in vain for a process that is stopped. */
        (void)sd_bus_call_method_async(unit->checker->bus, NULL, systemd_service, systemd_path,
                                       systemd_manager_interface, "KillUnit", NULL, NULL, "ssi",
                                       unit->name, "all", SIGCONT);
        return 0;
}

/* TryRestartUnit leaves a stopped unit alone, and the mode "fail" lets a queued stop job win. */
static void restart(Checked *unit) {
        if (!unit->slot)
                (void)probe_call(unit, &unit->slot, "TryRestartUnit", unit->name, "fail",
                                 on_restarting);
}

static void pause_start(Checked *unit) {
        const uint64_t pause_us = tally_fall(&unit->tally, now_of(unit));
        char text[48];

        if (pause_us == 0)
                return;
        (void)snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64, now_of(unit) + pause_us,
                       check_pause_step_us(unit->start_timeout_us));
        put_file(unit, check_pause_folder, text);
        if (!unit->text)
                set_text(unit, "the unit keeps ending, and is started again after a pause");
}

/* Probes */

/* Has fleetd asked for a new probe? */
static bool is_reset(const Checked *unit) {
        CheckResult result;

        return unit->phase == UNIT_UP && unit->tally.verdict != CHECK_STARTING &&
               check_result_read(unit->checker->directory, unit->name, &result) == 0 &&
               result.verdict == CHECK_STARTING;
}

static void begin_anew(Checked *unit) {
        tally_renew(&unit->tally, now_of(unit));
        unit->start_us = now_of(unit);
        set_text(unit, NULL);
}

static uint64_t next_probe_us(const Checked *unit) {
        const uint64_t interval_us = (uint64_t)unit->spec.check.interval_ms * US_PER_MS;
        uint64_t us = STARTING_MIN_US + (now_of(unit) - unit->start_us) / 4;
        bool is_settled = unit->tally.verdict == CHECK_PASSING ||
                          (unit->phase == UNIT_UP && tally_is_failing(&unit->tally));

        if (awaits_first_pass(unit))
                is_settled = is_past_grace(unit, EAGER_US);
        if (is_settled)
                return unit->began_us + interval_us;
        if (runs_command(unit))
                us *= 2;
        if (us > STARTING_MAX_US)
                us = STARTING_MAX_US;
        return now_of(unit) + (us < interval_us ? us : interval_us);
}

static void count_failure(Checked *unit, ProbeOutcome outcome) {
        if (!awaits_first_pass(unit))
                tally_fail(&unit->tally, &unit->spec.check, outcome == PROBE_TIMED_OUT,
                           now_of(unit));
        else if (unit->spec.check.grace_ms > 0 && is_past_grace(unit, 0) &&
                 !check_is_spared(unit->checker->directory, unit->checker->link_directory,
                                  unit->name))
                tally_give_up(&unit->tally, now_of(unit));
}

/* For a unit with CheckSpec.is_active_early, systemd does not enforce TimeoutStartSec= on the check. So
 * failed probes are ignored until that timeout, and count afterwards. */
static void follow_early_start(Checked *unit, ProbeOutcome outcome) {
        if (outcome == PROBE_PASSED && !has_passed(unit))
                put_file(unit, check_passed_folder, unit->invocation);
        if (outcome == PROBE_PASSED || now_of(unit) - unit->start_us >= unit->start_timeout_us)
                unit->phase = UNIT_UP;
        else if (unit->phase == UNIT_STARTING)
                unit->tally.passed_us = now_of(unit);
}

/* Tells fleet-await that the main process has ended, unless that would overwrite an unread pass. */
static void tell_of_end(Checked *unit) {
        char text[sizeof(unit->invocation) + sizeof(check_ended_suffix)];

        if (!unit->has_main_ended || unit->outlives_main || unit->phase != UNIT_STARTING ||
            unit->spec.is_active_early || is_podmans(unit) || !*unit->invocation ||
            has_passed(unit))
                return;
        (void)snprintf(text, sizeof(text), "%s%s", unit->invocation, check_ended_suffix);
        put_file(unit, check_passed_folder, text);
}

/* May a backup have kept the unit from answering the probe that has just ended? */
static bool was_frozen(const Checked *unit, uint64_t now_us) {
        const uint64_t until_us = check_excused_until_us(unit->checker->directory, unit->name);

        return until_us > 0 &&
               now_us < until_us + (uint64_t)unit->spec.check.timeout_ms * US_PER_MS;
}

static void on_outcome(Checked *unit, ProbeOutcome outcome, const char *text) {
        const uint64_t now_us = now_of(unit);
        const CheckVerdict former = unit->tally.verdict;

        if (is_reset(unit)) {
                begin_anew(unit);
                wake_at(unit, 0);
                return;
        }
        /* podman has yet to create the container. */
        if (outcome == PROBE_VOID && is_podmans(unit) && unit->phase == UNIT_STARTING) {
                wake_at(unit, next_probe_us(unit));
                return;
        }
        if (outcome == PROBE_PASSED)
                tally_pass(&unit->tally, now_us);
        else if (outcome == PROBE_VOID) {
                if (!streq_optional(unit->text, text))
                        log_unit(LOG_WARNING, unit->name, "Cannot check it: %s", text);
                unit->tally.passed_us = now_us;
                if (unit->phase == UNIT_UP && !tally_is_failing(&unit->tally))
                        unit->tally.verdict = CHECK_STARTING;
        } else if (was_frozen(unit, now_us))
                unit->tally.passed_us = now_us;
        else if (unit->phase == UNIT_UP)
                count_failure(unit, outcome);
        set_text(unit, outcome == PROBE_PASSED ? NULL : text);

        if (unit->spec.is_active_early)
                follow_early_start(unit, outcome);
        else if (outcome == PROBE_PASSED && awaits_first_pass(unit))
                put_file(unit, check_passed_folder, unit->invocation);
        /* Write the result before the pass, so that fleetd finds it by the time the unit is active. */
        publish(unit);
        if (outcome == PROBE_PASSED && unit->phase == UNIT_STARTING)
                put_file(unit, check_passed_folder, unit->invocation);
        /* A version that has never passed, or was just reloaded, gets one more interval before a
         * restart. In that time fleetd can reload the former version. */
        if (outcome != PROBE_VOID && unit->phase == UNIT_UP && former != CHECK_STARTING &&
            now_us - unit->start_us >= STARTING_MAX_US &&
            tally_wants_restart(&unit->tally, &unit->spec.check, now_us))
                restart(unit);
        if (unit->has_modes)
                unit->invocation[0] = '\0';
        wake_at(unit, next_probe_us(unit));
}

static void probe_cancel(Checked *unit) {
        if (unit->probe.step == PROBE_RUNNING)
                command_kill(unit);
        else if (unit->probe.step != PROBE_KILLING)
                probe_close(&unit->probe, PROBE_IDLE);
}

static void probe_begin(Checked *unit) {
        const HealthCheck *check = &unit->spec.check;

        unit->began_us = now_of(unit);
        wake_at(unit, unit->phase == UNIT_UP && !is_podmans(unit)
                              ? tally_deadline_us(&unit->tally, check, unit->began_us)
                              : unit->began_us + (uint64_t)check->timeout_ms * US_PER_MS);
        if (runs_command(unit))
                command_begin(unit);
        else
                network_begin(unit);
}

static void probe_expire(Checked *unit) {
        const uint64_t waited_ms = (unit->due_us - unit->began_us) / US_PER_MS;

        if (unit->probe.step != PROBE_RUNNING)
                network_expire(unit, waited_ms);
        else if (!command_expire(unit, waited_ms)) {
                unit->began_us += RETRY_US;
                unit->tally.passed_us += RETRY_US;
                wake_at(unit, unit->due_us + RETRY_US);
        }
}

/* What systemd knows of the invocation */

static void take_invocation(Checked *unit, sd_bus_message *reply) {
        sd_id128_t id = { 0 };
        const void *bytes = NULL;
        size_t n_bytes = 0;

        if (systemd_find_property(reply, "InvocationID", "ay") > 0 &&
            sd_bus_message_read_array(reply, 'y', &bytes, &n_bytes) > 0 && n_bytes == sizeof(id))
                memcpy(&id, bytes, n_bytes);
        (void)sd_id128_to_string(id, unit->invocation);
}

void checked_read_main(Checked *unit, sd_bus_message *properties) {
        uint32_t pid = 0;
        int32_t code = 0;
        const SystemdProperty wanted[] = { { "MainPID", "u", &pid },
                                           { "ExecMainCode", "i", &code } };

        if (systemd_read_properties(properties, wanted, ELEMENTSOF(wanted)) < 0)
                return;
        unit->main_pid = (pid_t)pid;
        /* A service of Type=forking may run without a main process that systemd knows. */
        unit->has_main_ended = pid == 0 && code != 0;
        tell_of_end(unit);
}

static int on_properties(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        Checked *unit = userdata;
        const char *exit_type = "";
        const SystemdProperty wanted[] = { { "ExitType", "s", &exit_type },
                                           { "TimeoutStartUSec", "t", &unit->start_timeout_us } };
        Diag diag = { 0 };
        bool is_read;

        unit->slot = sd_bus_slot_unref(unit->slot);
        /* Read them even if the unit has ended already: pause_start() needs the start timeout. */
        is_read = !sd_bus_message_is_method_error(reply, NULL) &&
                  systemd_read_properties(reply, wanted, ELEMENTSOF(wanted)) == 0;
        if (!is_probed(unit))
                return 0;
        if (!is_read) {
                wake_at(unit, now_of(unit) + STARTING_MAX_US);
                return 0;
        }

        unit->outlives_main = streq(exit_type, "cgroup");
        if (sd_bus_message_rewind(reply, true) >= 0)
                checked_read_main(unit, reply);
        unit->container_pid = 0;
        unit->began_us = now_of(unit);
        if (!unit->has_modes)
                unit->tally.passed_us = now_of(unit);
        if (runs_command(unit) && command_prepare(unit, reply, &diag) < 0) {
                probe_report(unit, PROBE_VOID, "%s", diag.message);
                return 0;
        }
        take_invocation(unit, reply);
        tell_of_end(unit);
        wake_at(unit, 0);
        return 0;
}

static void ask_properties(Checked *unit) {
        _cleanup_(freep) char *path = NULL;

        unit->slot = sd_bus_slot_unref(unit->slot);
        if (sd_bus_path_encode(systemd_unit_path, unit->name, &path) < 0 ||
            sd_bus_call_method_async(unit->checker->bus, &unit->slot, systemd_service, path,
                                     "org.freedesktop.DBus.Properties", "GetAll", on_properties,
                                     unit, "s", "") < 0)
                wake_at(unit, now_of(unit) + STARTING_MAX_US);
}

/* The object */

static void checked_free(Checked *unit) {
        probe_cancel(unit);
        hash_map_remove(&unit->checker->units, &unit->node);
        timer_clear(&unit->timer);
        (void)sd_bus_slot_unref(unit->probe.slot);
        (void)sd_bus_slot_unref(unit->slot);
        check_spec_done(&unit->spec);
        free(unit->text);
        free(unit);
}

/* Reads the check from the unit's drop-in again. Returns false if the unit no longer has one. */
static bool renew_spec(Checked *unit) {
        CheckSpec spec;
        const int r = check_spec_read(unit->checker->link_directory, unit->name, &spec);

        if (r < 0) {
                check_spec_done(&spec);
                return r != -ENOENT;
        }
        /* The companion's file contains the timeout, so make on_properties() write it again. */
        if (spec.check.timeout_ms != unit->spec.check.timeout_ms ||
            spec.check.kind != unit->spec.check.kind)
                unit->invocation[0] = '\0';
        check_spec_done(&unit->spec);
        unit->spec = spec;
        return true;
}

static void on_timer(LoopTimer *timer) {
        Checked *unit = container_of(timer, Checked, timer);
        const bool is_late = now_of(unit) > unit->due_us + LATE_US;

        if (is_late)
                unit->tally.passed_us += now_of(unit) - unit->due_us;
        if (is_probing(unit) && !is_late) {
                probe_expire(unit);
                return;
        }

        probe_cancel(unit);
        if (!renew_spec(unit)) {
                remove_file(unit, "");
                checked_free(unit);
        } else if (!is_probed(unit)) {
                remove_file(unit, check_pause_folder);
                checked_free(unit);
        } else if (!*unit->invocation)
                ask_properties(unit);
        else if (unit->probe.step == PROBE_KILLING)
                wake_at(unit, now_of(unit) + RETRY_US);
        else
                probe_begin(unit);
}

Checked *checked_find(const Checker *checker, const char *name) {
        return container_of_optional(hash_map_get(&checker->units, name), Checked, node);
}

/* Returns NULL if the service has no check. */
static Checked *checked_new(Checker *checker, const char *name) {
        _cleanup_(check_spec_done) CheckSpec spec = { 0 };
        Checked *unit;

        if (check_spec_read(checker->link_directory, name, &spec) < 0)
                return NULL;
        unit = hash_map_put_new(&checker->units, name, offsetof(Checked, name));
        if (!unit) {
                log_unit(LOG_ERR, name, "Cannot check it: %s", strerror(ENOMEM));
                /* Exit, so that systemd restarts this program, which then finds the unit again. */
                loop_exit(checker->loop, EXIT_FAILURE);
                return NULL;
        }

        unit->checker = checker;
        unit->spec = spec;
        spec = (CheckSpec){ 0 };
        unit->timer.fn = on_timer;
        unit->probe.done = on_outcome;
        unit->probe.fd = -1;
        recall(unit);
        return unit;
}

/* Phases */

static UnitPhase phase_of(const char *active, const char *sub) {
        if (active_state_is_up(active))
                return UNIT_UP;
        if (STREQ_ANY(active, "inactive", "failed"))
                return UNIT_DOWN;
        if (begins_with(sub, "auto-restart"))
                return UNIT_FALLEN;
        if (streq(sub, "condition"))
                return UNIT_PAUSED;
        return streq(sub, "start-post") ? UNIT_STARTING : UNIT_CHANGING;
}

/* For CheckSpec.is_active_early: the unit is UNIT_STARTING from when it is active until it passes. */
static UnitPhase early_phase_of(const Checked *unit, UnitPhase phase) {
        if (phase != UNIT_UP)
                return phase == UNIT_STARTING ? UNIT_CHANGING : phase;
        if (is_probed(unit))
                return unit->phase;
        return has_passed(unit) ? UNIT_UP : UNIT_STARTING;
}

static void begin_invocation(Checked *unit) {
        recall(unit);
        if ((unit->phase == UNIT_STARTING || awaits_first_pass(unit)) &&
            unit->tally.verdict == CHECK_PASSING)
                unit->tally.verdict = CHECK_STARTING;
        unit->start_us = now_of(unit);
        publish(unit);
        ask_properties(unit);
}

static void end_invocation(Checked *unit) {
        probe_cancel(unit);
        unit->invocation[0] = '\0';
        unit->has_modes = false;
        if (unit->tally.verdict == CHECK_PASSING)
                unit->tally.verdict = CHECK_STARTING;
}

/* A failing unit keeps its verdict until a probe passes, unless fleetd has reset its result. */
static void probe_again(Checked *unit) {
        if (unit->tally.verdict == CHECK_PASSING || is_reset(unit))
                begin_anew(unit);
        unit->start_us = now_of(unit);
        probe_cancel(unit);
        wake_at(unit, 0);
}

static void follow_reload(Checked *unit, const char *active) {
        const bool is_reloading = active_state_is_up(active) && !streq(active, "active");

        if (tally_set_reloading(&unit->tally, is_reloading, now_of(unit)) &&
            streq(active, "active")) {
                probe_again(unit);
                publish(unit);
        }
}

void checked_on_result(Checked *unit) {
        const HealthCheck former = unit->spec.check, *check = &unit->spec.check;

        if (unit->phase == UNIT_UP &&
            (!renew_spec(unit) || is_reset(unit) || check->interval_ms != former.interval_ms ||
             check->timeout_ms != former.timeout_ms || check->n_failures != former.n_failures))
                probe_again(unit);
}

void checked_on_states(Checker *checker, const char *name, const char *active, const char *sub) {
        UnitPhase phase = phase_of(active, sub);
        const bool is_in_start = streq(sub, "start");
        Checked *unit = checked_find(checker, name);
        UnitPhase former;

        if (!unit && phase != UNIT_DOWN && (phase != UNIT_CHANGING || is_in_start))
                unit = checked_new(checker, name);
        if (!unit)
                return;
        follow_reload(unit, active);
        if (!is_probed(unit) && (phase == UNIT_STARTING || phase == UNIT_UP || is_in_start))
                (void)renew_spec(unit);
        if (is_in_start && unit->spec.is_awaited_by_podman)
                phase = UNIT_STARTING;
        if (unit->spec.is_active_early)
                phase = early_phase_of(unit, phase);
        if (unit->phase == phase)
                return;

        former = unit->phase;
        unit->phase = phase;
        if (former == UNIT_STARTING && !is_podmans(unit))
                remove_file(unit, check_passed_folder);
        /* A pause applies to one start only, and not to a later start or restart by hand. */
        if (former == UNIT_PAUSED)
                remove_file(unit, check_pause_folder);
        if (former == UNIT_STARTING && phase == UNIT_UP)
                return;

        timer_clear(&unit->timer);
        end_invocation(unit);
        if (is_probed(unit))
                begin_invocation(unit);
        else if (phase == UNIT_DOWN)
                wake_at(unit, now_of(unit) + LINGER_US);
        else if (phase == UNIT_FALLEN && unit->spec.check.restarts) {
                pause_start(unit);
                publish(unit);
        }
}

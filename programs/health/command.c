/* SPDX-License-Identifier: Apache-2.0 */

/* A probe by a command. systemd runs the command in a separate service (companion.h), and reports how
 * it ended. The output comes through a FIFO, so that a command cannot fill /run.
 *
 *   StartUnit ──> RUNNING ── the job ends ──> IDLE
 *                    └─ it times out ──> KILLING ── the job ends ──> IDLE
 *
 * systemd runs a unit only once at a time, so commands cannot pile up. It forgets the companion after
 * each run, so a new file needs no reload. */

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/system/file.h"
#include "lib/unit/unit-name.h"
#include "programs/health/companion.h"
#include "programs/health/private.h"

enum {
        COMPANION_NAME_BYTES = sizeof(check_companion_prefix) + UNIT_NAME_MAX_BYTES,
};

static const char *companion_of(const Checked *unit, char room[COMPANION_NAME_BYTES]) {
        (void)snprintf(room, COMPANION_NAME_BYTES, "%s%s", check_companion_prefix, unit->name);
        return room;
}

static const char *output_of(const Checked *unit, char room[PATH_MAX]) {
        return check_path(unit->checker->directory, check_output_folder, unit->name, room);
}

/* The companion's file */

static int add_drop_ins(UnitFile *settings, sd_bus_message *properties, Diag *diag) {
        const char *text;
        int r;

        if (systemd_find_property(properties, "DropInPaths", "as") <= 0 ||
            sd_bus_message_enter_container(properties, 'a', "s") <= 0)
                return diag_set(diag, -EBADMSG, "systemd does not list the unit's drop-ins");
        while ((r = sd_bus_message_read_basic(properties, 's', &text)) > 0)
                if ((r = companion_add_settings(settings, text, diag)) < 0)
                        break;
        return r;
}

int command_prepare(Checked *unit, sd_bus_message *properties, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make((size_t)4 * UNIT_FILE_MAX_BYTES);
        _cleanup_(unit_file_freep) UnitFile *settings = NULL;
        char output[PATH_MAX], path[PATH_MAX];
        Companion companion = { .name = unit->name,
                                .spec = &unit->spec,
                                .user = "",
                                .slice = "",
                                .output = output_of(unit, output),
                                .main_pid = unit->spec.container ? 0 : unit->main_pid,
                                .mapped_mode = companion_mapped_mode };
        const char *fragment = "";
        const SystemdProperty wanted[] = { { "FragmentPath", "s", &fragment },
                                           { "User", "s", &companion.user },
                                           { "Slice", "s", &companion.slice } };
        int r = sd_bus_message_rewind(properties, true);

        if (r >= 0)
                r = systemd_read_properties(properties, wanted, ELEMENTSOF(wanted));
        if (r == 0)
                r = unit_file_new(&settings);
        if (r == 0)
                r = companion_add_settings(settings, fragment, diag);
        if (r == 0)
                r = add_drop_ins(settings, properties, diag);
        companion.settings = settings;
        if (r == 0)
                r = companion_print(&companion, &text, &unit->has_modes);
        (void)check_path(unit->checker->link_directory, check_companion_prefix, unit->name, path);
        if (r == 0)
                r = file_write(path, text.data, text.n_bytes, 0644);
        if (r < 0 && !*diag->message)
                diag_set(diag, r, "cannot write %s: %s", path, strerror(-r));
        return r;
}

/* A run */

static void end(Checked *unit, ProbeStep next, ProbeOutcome outcome, const char *what) {
        Probe *probe = &unit->probe;
        char output[CHECK_TEXT_BYTES];

        if (probe->fd >= 0)
                (void)probe_read(probe);
        probe_quote(unit, 0, outcome == PROBE_PASSED ? 0 : probe->n_bytes, output);
        probe_close(probe, next);
        probe_report(unit, outcome, "%s%s%s", what, *output ? ": " : "", output);
}

static int on_job_named(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        Checked *unit = userdata;
        Probe *probe = &unit->probe;
        const char *path = "";

        probe->slot = sd_bus_slot_unref(probe->slot);
        if (!error && sd_bus_message_read_basic(reply, 'o', &path) > 0 && strrchr(path, '/'))
                probe->job = (uint32_t)strtoul(strrchr(path, '/') + 1, NULL, 10);
        else if (probe->step == PROBE_RUNNING)
                end(unit, PROBE_IDLE, PROBE_VOID,
                    error && error->message ? error->message : "systemd does not run the command");
        else
                probe->step = PROBE_IDLE;
        return 0;
}

static int ask_for_job(Checked *unit, const char *method, const char *mode) {
        char name[COMPANION_NAME_BYTES];

        unit->probe.job = 0;
        return probe_call(unit, &unit->probe.slot, method, companion_of(unit, name), mode,
                          on_job_named);
}

static void on_output(LoopIo *io) {
        (void)probe_read(container_of(io, Probe, io));
}

/* The FIFO is also opened for writing, so that reading it never gives end of file. */
static int open_output(Checked *unit) {
        Probe *probe = &unit->probe;
        char path[PATH_MAX];

        if (mkfifo(output_of(unit, path), 0600) < 0 && errno != EEXIST)
                return -errno;
        probe->fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
        if (probe->fd < 0)
                return -errno;
        probe->io.fn = on_output;
        return loop_io_watch(unit->checker->loop, &probe->io, probe->fd, LOOP_READ);
}

void command_begin(Checked *unit) {
        Probe *probe = &unit->probe;
        int r;

        probe_close(probe, PROBE_RUNNING);
        probe->pid = 0;
        probe->exit_code = probe->exit_status = 0;
        r = open_output(unit);
        if (r == 0)
                r = ask_for_job(unit, "StartUnit", "fail");
        if (r < 0)
                end(unit, PROBE_IDLE, PROBE_VOID, strerror(-r));
}

void command_on_properties(Checked *unit, sd_bus_message *signal) {
        Probe *probe = &unit->probe;
        int32_t code = 0, status = 0;
        uint32_t pid = 0;
        const SystemdProperty wanted[] = { { "ExecMainPID", "u", &pid },
                                           { "ExecMainCode", "i", &code },
                                           { "ExecMainStatus", "i", &status } };

        if (probe->job == 0 || systemd_read_properties(signal, wanted, ELEMENTSOF(wanted)) < 0 ||
            pid == 0)
                return;
        if (probe->pid != (pid_t)pid)
                probe->forked_us = loop_now_us(unit->checker->loop);
        probe->pid = (pid_t)pid;
        probe->exit_code = code;
        probe->exit_status = status;
}

void command_on_job(Checked *unit, uint32_t id, const char *result) {
        Probe *probe = &unit->probe;
        char what[96];

        if (id != probe->job)
                return;
        probe->job = 0;
        if (probe->step != PROBE_RUNNING) {
                probe->step = PROBE_IDLE;
                return;
        }

        if (probe->exit_code == CLD_EXITED)
                (void)snprintf(what, sizeof(what), "the command exited with status %d%s",
                               probe->exit_status,
                               probe->exit_status == 203 ? " (its program cannot be executed)"
                                                         : "");
        else if (probe->exit_code != 0)
                (void)snprintf(what, sizeof(what), "the command was killed by signal %d%s",
                               probe->exit_status,
                               probe->exit_status == SIGSYS
                                       ? " (SystemCallFilter= forbids a call that it makes)"
                                       : "");
        else
                (void)snprintf(what, sizeof(what), "systemd did not run the command (%.20s)",
                               result);
        if (probe->exit_code == CLD_EXITED && probe->exit_status == 0)
                end(unit, PROBE_IDLE, PROBE_PASSED, what);
        else if (unit->spec.check.kind == HEALTH_CHECK_PODMAN && probe->exit_code == CLD_EXITED &&
                 probe->exit_status == CONTAINER_EXIT_UNKNOWN)
                end(unit, PROBE_IDLE, PROBE_VOID, "podman cannot run the command");
        else
                end(unit, PROBE_IDLE,
                    probe->exit_code != 0 && streq(result, "failed") ? PROBE_FAILED : PROBE_VOID,
                    what);
}

/* For a container, kills the command itself: killing podman would leave the command running, whereas
 * podman exits and cleans up when the command ends. Returns the probe's next step. */
static ProbeStep kill_command(Checked *unit) {
        char name[COMPANION_NAME_BYTES];

        if (unit->spec.container && process_kill_escaped(companion_of(unit, name)))
                return PROBE_KILLING;
        return ask_for_job(unit, "StopUnit", "replace") == 0 ? PROBE_KILLING : PROBE_IDLE;
}

void command_kill(Checked *unit) {
        probe_close(&unit->probe, kill_command(unit));
}

bool command_expire(Checked *unit, uint64_t waited_ms) {
        const Probe *probe = &unit->probe;
        const uint64_t ran_us = loop_now_us(unit->checker->loop) - probe->forked_us;
        const char state = process_state(probe->pid);
        char what[64];

        if (state == '\0' || state == 'Z' || ran_us < waited_ms * US_PER_MS / 2)
                return false;
        (void)snprintf(what, sizeof(what), "the command did not end within %.1f s",
                       (double)waited_ms / 1000);
        end(unit, kill_command(unit), PROBE_TIMED_OUT, what);
        return true;
}

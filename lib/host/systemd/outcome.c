/* SPDX-License-Identifier: Apache-2.0 */

/* A oneshot service that is stopped and exits with 0 is "inactive", like one that has finished, and
 * systemd keeps nothing that tells them apart. But it runs ExecStartPost= only if the service finished.
 * So fleet writes a marker file before each start, and a drop-in removes it in ExecStartPost=:
 *
 *   <link_directory>/<name>.d/50-fleet-finish.conf   the drop-in
 *   <link_directory>/<name>.d/fleet-unfinished       the marker; systemd reads only *.conf
 *
 * A job may be unable to write anywhere, so this is the one command of fleet's that has the prefix "+".
 * Nothing that the job's user can change may affect it: see programs/finish and can_add_command().
 *
 * Another drop-in has systemd skip the service while a second marker exists (host_skip_starts()).
 * A service with RemainAfterExit=yes must become active, for BindsTo= and Requisite=. So while it has
 * that marker, the drop-in replaces its commands instead. A load of any content restores them.
 *
 * The signal of a failure does not say whether the time limit caused it. The unit's properties do, and
 * systemd keeps those of a failed unit. */

#include <stdio.h>

#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

static const char drop_in_name[] = "50-fleet-finish.conf";
static const char marker_name[] = "fleet-unfinished";
static const char skip_drop_in_name[] = "50-fleet-skip.conf";
static const char skip_marker_name[] = "fleet-has-just-run";

/* Skipping starts (host_skip_starts()) */

/* The prefix "-" covers a sandbox that cannot be set up, or that lacks the program. */
static const char no_commands[] =
        "# Written by fleet: this version has failed, and the units that need it start anyway.\n"
        "[Service]\nEnvironmentFile=\nExecCondition=\nExecStartPre=\nExecStartPost=\nExecStopPost=\n"
        "ExecStart=\nExecStart=-/bin/true\n";

static void format_condition(const HostSystemd *host, char ret_text[2 * PATH_MAX]) {
        (void)snprintf(
                ret_text, (size_t)2 * PATH_MAX,
                "# Written by fleet: the units that require this one do not repeat its run.\n"
                "[Unit]\nConditionPathExists=!%s/%%n.d/%s\n",
                host->link_directory, skip_marker_name);
}

static void skip_bind(const HostSystemd *host, const char *name, bool is_job, bool remains) {
        char text[2 * PATH_MAX];

        format_condition(host, text);
        /* A rollback loads a job while the units that require it are starting. */
        if (!is_job)
                (void)drop_in_remove(host->link_directory, name, skip_marker_name);
        (void)drop_in_set(host->link_directory, name, skip_drop_in_name,
                          is_job || remains ? text : NULL);
}

/* If the unit is a oneshot with RemainAfterExit=yes, has its next start check whether systemd must
 * reload, and returns true. */
static bool mark_if_remaining(HostSystemd *host, const char *name) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        HostEntry *entry = host_entry_find(&host->base, name);

        if (!entry || unit_directory_parse(&host->directory, name, &file) != 0 ||
            !unit_is_remaining_oneshot(file))
                return false;
        container_of(entry, SystemdUnit, base)->changed_at = ++host->n_changes;
        return true;
}

/* Replaces or restores its commands. Returns 0, also for other units, or a negative errno. */
static int skip_commands(HostSystemd *host, const char *name, bool skips) {
        char condition[2 * PATH_MAX];

        if (!mark_if_remaining(host, name))
                return 0;
        /* Another unit may pull it in before fleet starts it, and must then run its commands. */
        if (!skips) {
                host->stages[SYSTEMD_STAGE_RELOAD].is_wanted = true;
                loop_defer(host->base.loop, &host->flush);
        }
        format_condition(host, condition);
        return drop_in_write(host->link_directory, name, skip_drop_in_name,
                             skips ? no_commands : condition);
}

void systemd_outcome_skip(Host *base, const char *name, bool skips) {
        HostSystemd *host = systemd_of(base);
        const char *directory = host->link_directory;

        if (skips == drop_in_exists(directory, name, skip_marker_name))
                return;
        if (!skips) {
                if (skip_commands(host, name, false) < 0)
                        (void)drop_in_remove(directory, name, skip_drop_in_name);
                (void)drop_in_remove(directory, name, skip_marker_name);
        } else if (drop_in_exists(directory, name, skip_drop_in_name) &&
                   drop_in_write(directory, name, skip_marker_name, "") == 0)
                (void)skip_commands(host, name, true);
}

/* The marker of an unfinished run */

/* Is it safe to add the privileged ExecStartPost=? Not with these mounts, which also apply to a "+"
 * command: the job's user could replace the program through a writable source, or a link at the
 * destination. Nor with truncate:, since starting the command would empty the job's output. */
static bool can_add_command(const UnitFile *file) {
        if (unit_file_has_any(file, "Service", "BindPaths", "BindReadOnlyPaths",
                              "ExtensionDirectories", "ExtensionImages", "MountImages",
                              "RootDirectory", "RootImage", NULL))
                return false;
        return !sandbox_truncates_output(file);
}

void systemd_outcome_bind(const HostSystemd *host, const char *name, const UnitFile *file) {
        const bool is_oneshot = file && unit_runs_once(file) && !unit_name_is_template(name);
        char text[2 * PATH_MAX];

        if (!host->link_directory)
                return;
        skip_bind(host, name, is_oneshot,
                  file && unit_is_remaining_oneshot(file) && !unit_name_is_template(name));
        if (!is_oneshot || !can_add_command(file)) {
                if (drop_in_remove(host->link_directory, name, drop_in_name) > 0)
                        (void)drop_in_remove(host->link_directory, name, marker_name);
                return;
        }

        (void)snprintf(text, sizeof(text),
                       "# Written by fleet: tells a finished run from one that was stopped.\n"
                       "[Service]\nExecStartPost=-+" FLEET_FINISH " \"%s/%%n.d/%s\"\n",
                       host->link_directory, marker_name);
        (void)drop_in_write(host->link_directory, name, drop_in_name, text);
}

void systemd_outcome_adopt(HostSystemd *host, const char *name) {
        /* An earlier daemon may have ended between skip_commands() and the reload. */
        if (drop_in_exists(host->link_directory, name, skip_drop_in_name))
                (void)mark_if_remaining(host, name);
}

void systemd_outcome_begin(HostSystemd *host, const char *name) {
        HostEntry *entry = host_entry_find(&host->base, name);

        if (entry)
                container_of(entry, SystemdUnit, base)->is_marker_new = false;
        if (drop_in_exists(host->link_directory, name, drop_in_name))
                (void)drop_in_write(host->link_directory, name, marker_name, "");
}

void systemd_outcome_await(Host *base, const char *name) {
        systemd_outcome_begin(systemd_of(base), name);
}

/* Removes the marker here too, since ExecStartPost= does not run if a condition skips the start. */
void systemd_outcome_finish(const HostSystemd *host, const char *name) {
        (void)drop_in_remove(host->link_directory, name, marker_name);
}

/* A run can fail after it has removed the marker, as in ExecStopPost=, so the marker is written again.
 * By the time this signal is read, the next run may have passed; its own signals then undo that. */
static void marker_follow(const HostSystemd *host, SystemdUnit *unit, const char *sub) {
        const HostUnit *former = &unit->base.unit;
        const char *directory = host->link_directory;

        if (!sub || streq(sub, former->sub))
                return;
        if (unit->is_marker_new && streq(former->sub, "start-post") && !former->was_interrupted) {
                unit->is_marker_new = false;
                systemd_outcome_finish(host, former->name);
        }
        if ((begins_with(sub, "failed") || begins_with(sub, "auto-restart")) &&
            drop_in_exists(directory, former->name, drop_in_name) &&
            !drop_in_exists(directory, former->name, marker_name))
                unit->is_marker_new = drop_in_write(directory, former->name, marker_name, "") == 0;
}

/* The cause of a failure */

static int on_failed_unit(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        HostSystemd *host = userdata;
        const char *name = "", *active = "", *sub = "", *result = "";
        uint64_t limit_us = UINT64_MAX, began_us = 0, ended_us = 0;
        const SystemdProperty wanted[] = {
                { "Id", "s", &name },
                { "ActiveState", "s", &active },
                { "SubState", "s", &sub },
                { "Result", "s", &result },
                { "TimeoutStartUSec", "t", &limit_us },
                /* Count from the check of the conditions, just before systemd sets its timer. Counted
                 * from the later InactiveExitTimestamp, a run could seem shorter than its limit. */
                { "ConditionTimestampMonotonic", "t", &began_us },
                { "InactiveEnterTimestampMonotonic", "t", &ended_us },
        };
        HostEntry *entry;
        SystemdBefore before;

        if (systemd_reply_is_void(host))
                return 0;
        /* Without this answer the unit's state cannot be trusted: reconnect, as refresh.c does. */
        if (systemd_read_properties(reply, wanted, ELEMENTSOF(wanted)) < 0) {
                systemd_disconnect(host);
                return 0;
        }

        entry = host_entry_find(&host->base, name);
        if (!entry)
                return 0;
        before = systemd_before(&entry->unit);
        host_entry_set_states(&host->base, entry, NULL, intern_word(&host->intern, active),
                              intern_word(&host->intern, sub));
        systemd_facts_read(host, entry, &before, reply, reply);
        /* A stop that takes too long also has the result "timeout", so check the run's duration. */
        entry->unit.has_timed_out = streq(result, "timeout") && !entry->unit.was_interrupted &&
                                    ended_us > began_us && ended_us - began_us >= limit_us;
        return 0;
}

/* A oneshot service has no time limit by default. */
static bool has_time_limit(const HostSystemd *host, const char *name) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return host_read(&host->base, name, &file) == 0 && unit_runs_once(file) &&
               unit_file_get_last(file, "Service", "TimeoutStartSec");
}

static int ask_cause(HostSystemd *host, HostEntry *entry) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_unit_call(host, &call, entry->unit.name, "", NULL);

        if (r >= 0)
                r = sd_bus_call_async(host->bus, NULL, call, on_failed_unit, host, 0);
        /* Queue a refresh behind the call: the host does not become ready until that is answered. */
        if (r >= 0)
                systemd_refresh_unit(host, container_of(entry, SystemdUnit, base));
        return r;
}

void systemd_set_states(HostSystemd *host, HostEntry *entry, const char *load, const char *active,
                        const char *sub) {
        const char *name = entry->unit.name;
        const bool is_new = active && !streq(active, entry->unit.active);
        const bool has_ended = is_new && streq(active, "inactive");
        SystemdUnit *unit = container_of(entry, SystemdUnit, base);

        marker_follow(host, unit, sub);
        if (has_ended && !unit->is_marker_new &&
            drop_in_exists(host->link_directory, name, marker_name))
                entry->unit.was_interrupted = true;
        if (is_new && streq(active, "failed") && has_time_limit(host, name) &&
            ask_cause(host, entry) >= 0)
                active = sub = NULL;
        systemd_checks_show_states(host, &entry->unit, &active, &sub);
        host_entry_set_states(&host->base, entry, load ? intern_word(&host->intern, load) : NULL,
                              active ? intern_word(&host->intern, active) : NULL,
                              sub ? intern_word(&host->intern, sub) : NULL);
        if (host->file_holds.n_nodes > 0)
                loop_defer(host->base.loop, &host->flush); /* for next-files.c */
        /* The marker also tells of a run that nobody has seen. */
        if (has_ended && drop_in_exists(host->link_directory, name, drop_in_name))
                entry->unit.has_finished = !drop_in_exists(host->link_directory, name, marker_name);
}

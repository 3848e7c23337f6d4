/* SPDX-License-Identifier: Apache-2.0 */

/* What the fake manager's calls do. A table gives the handler for each member; each handler answers
 * the call. */

#include <check.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "tests/unit/host/fake-private.h"

static int read_names(sd_bus_message *call, int (*fn)(FakeSystemd *systemd, const char *name),
                      FakeSystemd *systemd) {
        const char *name;
        int r, result = 0;

        ck_assert_int_gt(sd_bus_message_enter_container(call, 'a', "s"), 0);
        while ((r = sd_bus_message_read_basic(call, 's', &name)) > 0)
                if (result == 0)
                        result = fn(systemd, name);
        ck_assert_int_ge(r, 0);
        return result;
}

static FakeUnit *read_unit(FakeSystemd *systemd, sd_bus_message *call) {
        const char *name;

        ck_assert_int_gt(sd_bus_message_read_basic(call, 's', &name), 0);
        return fake_unit_get(systemd, name);
}

/* Unit files */

static int link_check(FakeSystemd *, const char *path) {
        _cleanup_(freep) char *text = fake_file_read(path);

        return !text || fake_text_says(text, "RefuseLink=yes") ? -EINVAL : 0;
}

static int link_one(FakeSystemd *systemd, const char *path) {
        FakeUnit *unit = fake_unit_get(systemd, strrchr(path, '/') + 1);

        free(unit->link);
        unit->link = strdup(path);
        unit->has_real_link = fake_unit_is_in(unit, ".");
        return 0;
}

static void do_link(FakeSystemd *systemd, sd_bus_message *call) {
        int is_runtime, is_forced;

        if (read_names(call, link_check, systemd) < 0) {
                fake_answer_error(systemd, call, "org.freedesktop.DBus.Error.InvalidArgs", "%s",
                                  systemd->refusal ? systemd->refusal : "a file cannot be linked");
                return;
        }
        ck_assert_int_ge(sd_bus_message_rewind(call, true), 0);
        ck_assert_int_eq(read_names(call, link_one, systemd), 0);
        ck_assert_int_ge(sd_bus_message_exit_container(call), 0);
        ck_assert_int_gt(sd_bus_message_read(call, "bb", &is_runtime, &is_forced), 0);
        ck_assert(is_runtime && is_forced);
        fake_answer(systemd, call, "a(sss)", 0);
}

static int enable_one(FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_get(systemd, name);
        _cleanup_(freep) char *text = unit->link ? fake_file_read(unit->link) : NULL;

        if (!text || fake_text_says(text, "RefuseEnable=yes"))
                return -EINVAL;
        unit->is_enabled = true;
        return 0;
}

static void do_enable(FakeSystemd *systemd, sd_bus_message *call) {
        if (read_names(call, enable_one, systemd) < 0)
                fake_answer_error(systemd, call, "org.freedesktop.DBus.Error.InvalidArgs",
                                  "a unit cannot be enabled");
        else
                fake_answer(systemd, call, "ba(sss)", true, 0);
}

static int disable_one(FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_get(systemd, name);

        if (!unit->link)
                return -ENOENT;
        free(unit->link);
        unit->link = NULL;
        unit->is_enabled = false;
        return 0;
}

static void do_disable(FakeSystemd *systemd, sd_bus_message *call) {
        if (read_names(call, disable_one, systemd) < 0)
                fake_answer_error(systemd, call, "org.freedesktop.DBus.Error.FileNotFound",
                                  "a unit file does not exist");
        else
                fake_answer(systemd, call, "a(sss)", 0);
}

void fake_manager_read_files(FakeSystemd *systemd) {
        for (HashNode *node = hash_map_first(&systemd->units); node;
             node = hash_map_next(&systemd->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (unit->is_known)
                        fake_unit_read(unit);
        }
        systemd->has_read = true;
}

static void tell_reload(FakeSystemd *systemd) {
        if (systemd->bus)
                fake_sent(sd_bus_emit_signal(systemd->bus, fake_manager_path,
                                             fake_manager_interface, "Reloading", "b", false));
}

void fake_systemd_reload(FakeSystemd *systemd) {
        bool has_read = systemd->has_read;

        fake_manager_read_files(systemd);
        systemd->has_read = has_read;
        tell_reload(systemd);
}

static void do_reload(FakeSystemd *systemd, sd_bus_message *call) {
        if (systemd->reload_error) {
                fake_answer_error(systemd, call, systemd->reload_error, "Refusing: %u free",
                                  ++systemd->n_refused);
                return;
        }
        if (!systemd->has_read)
                fake_manager_read_files(systemd);
        systemd->has_read = false;
        tell_reload(systemd);
        fake_answer(systemd, call, "");
}

/* Units */

static void do_list(FakeSystemd *systemd, sd_bus_message *call) {
        sd_bus_message *reply;
        const char *name;

        ck_assert_int_ge(sd_bus_message_new_method_return(call, &reply), 0);
        ck_assert_int_ge(sd_bus_message_open_container(reply, 'a', "(ssssssouso)"), 0);
        ck_assert_int_gt(sd_bus_message_enter_container(call, 'a', "s"), 0);
        while (sd_bus_message_read_basic(call, 's', &name) > 0) {
                _cleanup_(freep) char *path = fake_unit_path(name);
                FakeUnit *unit = fake_unit_get(systemd, name);

                fake_unit_load(unit);
                ck_assert_int_ge(sd_bus_message_append(reply, "(ssssssouso)", name, name,
                                                       unit->load, unit->active, unit->sub, "",
                                                       path, 0, "", "/"),
                                 0);
        }
        ck_assert_int_ge(sd_bus_message_close_container(reply), 0);
        fake_answer_with(systemd, call, reply);
}

static void do_get_unit(FakeSystemd *systemd, sd_bus_message *call) {
        FakeUnit *unit = read_unit(systemd, call);
        _cleanup_(freep) char *path = fake_unit_path(unit->name);

        if (unit->is_known)
                fake_answer(systemd, call, "o", path);
        else
                fake_answer_error(systemd, call, fake_no_such_unit, "Unit %s not loaded.",
                                  unit->name);
}

static void start_or_restart(FakeSystemd *systemd, sd_bus_message *call, FakeJob kind) {
        FakeUnit *unit = read_unit(systemd, call);

        fake_unit_load(unit);
        if (streq(unit->load, "not-found"))
                fake_answer_error(systemd, call, fake_no_such_unit, "Unit %s not found.",
                                  unit->name);
        else if (streq(unit->load, "bad-setting"))
                fake_answer_error(systemd, call, "org.freedesktop.systemd1.BadUnitSetting",
                                  "Unit %s has a bad unit file setting.", unit->name);
        else
                fake_job_begin(unit, call, kind);
}

static void do_start(FakeSystemd *systemd, sd_bus_message *call) {
        start_or_restart(systemd, call, FAKE_JOB_START);
}

static void do_restart(FakeSystemd *systemd, sd_bus_message *call) {
        start_or_restart(systemd, call, FAKE_JOB_RESTART);
}

/* As systemd before 242. The functional tests cover its answer. */
static void do_enqueue(FakeSystemd *systemd, sd_bus_message *call) {
        fake_answer_error(systemd, call, SD_BUS_ERROR_UNKNOWN_METHOD, "Unknown method %s.",
                          "EnqueueUnitJob");
}

static void do_stop(FakeSystemd *systemd, sd_bus_message *call) {
        FakeUnit *unit = read_unit(systemd, call);

        if (unit->is_known)
                fake_job_begin(unit, call, FAKE_JOB_STOP);
        else
                fake_answer_error(systemd, call, fake_no_such_unit, "Unit %s not loaded.",
                                  unit->name);
}

static void do_reset_failed(FakeSystemd *systemd, sd_bus_message *call) {
        FakeUnit *unit = read_unit(systemd, call);

        if (!unit->is_known) {
                fake_answer_error(systemd, call, fake_no_such_unit, "Unit %s not loaded.",
                                  unit->name);
                return;
        }
        unit->n_limited = 0;
        if (streq(unit->active, "failed"))
                fake_unit_set_state(unit, "inactive", "dead");
        fake_answer(systemd, call, "");
}

/* The caller, and properties */

/* In the part of a message bus. */
static void do_hello(FakeSystemd *systemd, sd_bus_message *call) {
        fake_answer(systemd, call, "s", ":1.1");
}

static void do_subscribe(FakeSystemd *systemd, sd_bus_message *call) {
        fake_answer(systemd, call, "");
}

static const char own_unit[] = "/org/freedesktop/systemd1/unit/fleet_2eservice";
static const char own_job[] = "/org/freedesktop/systemd1/job/7";

static void do_get_by_pid(FakeSystemd *systemd, sd_bus_message *call) {
        uint32_t pid;

        ck_assert_int_gt(sd_bus_message_read(call, "u", &pid), 0);
        ck_assert_int_eq((int)pid, (int)getpid());
        if (systemd->own_job)
                fake_answer(systemd, call, "o", own_unit);
        else
                fake_answer_error(systemd, call, fake_no_such_unit, "no unit of yours");
}

static void do_get_job(FakeSystemd *systemd, sd_bus_message *call, const char *property) {
        bool has_job = *systemd->own_job != '\0';

        if (streq(property, "Job")) {
                fake_answer(systemd, call, "v", "(uo)", has_job ? 7 : 0, has_job ? own_job : "/");
                return;
        }
        ck_assert_str_eq(sd_bus_message_get_path(call), own_job);
        fake_answer(systemd, call, "v", "s", systemd->own_job);
}

/* Does systemd have other content loaded than the file? */
static bool needs_reload(const FakeUnit *unit) {
        _cleanup_(freep) char *text = unit->link ? fake_file_read(unit->link) : NULL;

        return !streq_optional(text, unit->text);
}

/* Returns the number that the unit's file sets, or `otherwise`. */
static unsigned number_of(const FakeUnit *unit, const char *setting, unsigned otherwise) {
        const char *line = unit->text ? strstr(unit->text, setting) : NULL;

        return line ? (unsigned)strtoul(line + strlen(setting), NULL, 10) : otherwise;
}

/* One unit of the machine's own, and those that the file's lines with this key name, one each. */
static void do_get_related(const FakeUnit *unit, sd_bus_message *call, const char *key) {
        _cleanup_(freep) char *prefix = text_format("\n%s=", key);
        sd_bus_message *reply;

        ck_assert_int_ge(sd_bus_message_new_method_return(call, &reply), 0);
        ck_assert_int_ge(sd_bus_message_open_container(reply, 'v', "as"), 0);
        ck_assert_int_ge(sd_bus_message_open_container(reply, 'a', "s"), 0);
        ck_assert_int_ge(sd_bus_message_append(reply, "s", "sysinit.target"), 0);
        for (const char *line = unit->text ?: ""; (line = strstr(line, prefix));) {
                _cleanup_(freep) char *name = NULL;

                line += strlen(prefix);
                name = strndup(line, strcspn(line, "\n"));
                ck_assert_int_ge(sd_bus_message_append(reply, "s", name), 0);
        }
        ck_assert_int_ge(sd_bus_message_close_container(reply), 0);
        ck_assert_int_ge(sd_bus_message_close_container(reply), 0);
        fake_answer_with(unit->systemd, call, reply);
}

bool fake_manager_answer_relation(FakeSystemd *systemd, sd_bus_message *call) {
        _cleanup_(freep) char *name = NULL;
        const char *key = "";
        FakeUnit *unit;

        if (streq(sd_bus_message_get_member(call), "Get"))
                ck_assert_int_gt(sd_bus_message_read(call, "ss", NULL, &key), 0);
        ck_assert_int_ge(sd_bus_message_rewind(call, true), 0);
        if (!STREQ_ANY(key, "Requires", "Requisite", "BindsTo", "PartOf", "After", "Before",
                       "Upholds"))
                return false;

        ck_assert_int_gt(sd_bus_path_decode(sd_bus_message_get_path(call),
                                            "/org/freedesktop/systemd1/unit", &name),
                         0);
        unit = fake_unit_get(systemd, name);
        fake_unit_load(unit);
        do_get_related(unit, call, key);
        fake_units_collect(systemd);
        return true;
}

static void do_get_of_unit(FakeUnit *unit, sd_bus_message *call, const char *property) {
        FakeSystemd *systemd = unit->systemd;

        if (streq(property, "LoadState"))
                fake_answer(systemd, call, "v", "s", unit->load);
        else if (streq(property, "LoadError"))
                fake_answer(systemd, call, "v", "(ss)", "org.freedesktop.systemd1.BadUnitSetting",
                            "the file makes no sense");
        else if (streq(property, "NeedDaemonReload"))
                fake_answer(systemd, call, "v", "b", needs_reload(unit));
        else if (streq(property, "Result"))
                fake_answer(systemd, call, "v", "s", unit->result);
        else if (streq(property, "ExecMainCode"))
                fake_answer(systemd, call, "v", "i", number_of(unit, "MainCode=", CLD_EXITED));
        else if (streq(property, "ExecMainStatus"))
                fake_answer(systemd, call, "v", "i", number_of(unit, "MainStatus=", 203));
        else
                fake_answer_error(systemd, call, SD_BUS_ERROR_UNKNOWN_PROPERTY, "no %s", property);
}

static void do_get(FakeSystemd *systemd, sd_bus_message *call) {
        _cleanup_(freep) char *name = NULL;
        const char *interface, *property;
        FakeUnit *unit;

        ck_assert_int_gt(sd_bus_message_read(call, "ss", &interface, &property), 0);
        if (streq(property, "Job") || streq(property, "JobType")) {
                do_get_job(systemd, call, property);
                return;
        }
        if (streq(property, "SystemState")) {
                fake_answer(systemd, call, "v", "s", "running");
                return;
        }
        if (streq(property, "UserspaceTimestampMonotonic")) {
                fake_answer(systemd, call, "v", "t", FAKE_STARTUP_US);
                return;
        }
        ck_assert_int_gt(sd_bus_path_decode(sd_bus_message_get_path(call),
                                            "/org/freedesktop/systemd1/unit", &name),
                         0);
        unit = fake_unit_get(systemd, name);
        fake_unit_load(unit);
        if (streq(property, "Result") && strstr(name, ".service"))
                ck_assert_str_eq(interface, "org.freedesktop.systemd1.Service");
        do_get_of_unit(unit, call, property);
}

/* What does systemd say of a unit that it loaded from a link of fleet? It says so even after the link
 * was removed, until the next reload. */
static FakeOwn linked_unit(const FakeUnit *unit, char path[PATH_MAX]) {
        bool is_enabled = fake_text_says(unit->text, "[Install]");

        (void)snprintf(path, PATH_MAX, "%s/systemd/user/%s", getenv("XDG_RUNTIME_DIR"), unit->name);
        return (FakeOwn){
                .active = unit->active,
                .path = unit->text ? path : "",
                .file_state = !unit->text  ? ""
                              : is_enabled ? "enabled-runtime"
                                           : "linked-runtime",
        };
}

static void do_get_all(FakeSystemd *systemd, sd_bus_message *call) {
        _cleanup_(freep) char *name = NULL;
        char path[PATH_MAX];
        FakeUnit *unit;
        FakeOwn own;

        ck_assert_int_gt(sd_bus_path_decode(sd_bus_message_get_path(call),
                                            "/org/freedesktop/systemd1/unit", &name),
                         0);
        unit = fake_unit_get(systemd, name);
        fake_unit_load(unit);
        own = unit->own.path ? unit->own : linked_unit(unit, path);
        fake_answer(systemd, call, "a{sv}", 8, "Names", "as", 1, name, "LoadState", "s", unit->load,
                    "ActiveState", "s", unit->active, "SubState", "s", unit->sub,
                    "InactiveExitTimestampMonotonic", "t", FAKE_UNIT_SINCE_US, "FragmentPath", "s",
                    own.path, "SourcePath", "s", own.source ? own.source : "", "UnitFileState", "s",
                    own.file_state);
}

static void do_get_processes(FakeSystemd *systemd, sd_bus_message *call) {
        const char *name;
        FakeUnit *unit;
        unsigned n_late;

        ck_assert_int_gt(sd_bus_message_read(call, "s", &name), 0);
        unit = fake_unit_get(systemd, name);
        if (unit->own.path) {
                fake_answer(systemd, call, "a(sus)", unit->own.group ? 1 : 0, unit->own.group, 1,
                            "/bin/sleep");
                return;
        }
        n_late = number_of(unit, "Late=", 0);
        if (n_late > 1 && unit->n_looks == 0) { /* it has not even changed its name */
                unit->n_looks++;
                fake_answer(systemd, call, "a(sus)", 1, "/system.slice", 42,
                            "/lib/systemd/systemd --system");
                return;
        }
        fake_answer(systemd, call, "a(sus)", 2, "/system.slice", 41, "\"(sd-pam)\"",
                    "/system.slice", 42, unit->n_looks++ < n_late ? "\"(sleep)\"" : "/bin/sleep 1");
}

/* Barriers. This manager orders no jobs, so they have no effect, and none is ever listed. */

static void do_list_barriers(FakeSystemd *systemd, sd_bus_message *call) {
        fake_answer(systemd, call, "a(ssssssouso)", 0);
}

static void do_start_barrier(FakeSystemd *systemd, sd_bus_message *call) {
        const char *name;

        ck_assert_int_gt(sd_bus_message_read(call, "s", &name), 0);
        ck_assert(begins_with(name, "fleet-barrier-"));
        if (!sd_bus_message_get_expect_reply(call))
                return;
        fake_answer(systemd, call, "o", "/org/freedesktop/systemd1/job/0");
        fake_sent(sd_bus_emit_signal(systemd->bus, fake_manager_path, fake_manager_interface,
                                     "JobRemoved", "uoss", 0, "/org/freedesktop/systemd1/job/0",
                                     name, "done"));
}

static void do_kill_barrier(FakeSystemd *, sd_bus_message *call) {
        const char *name;

        ck_assert_int_gt(sd_bus_message_read(call, "s", &name), 0);
        ck_assert(begins_with(name, "fleet-barrier-"));
}

static void do_ping(FakeSystemd *systemd, sd_bus_message *call) {
        ck_assert(sd_bus_message_is_method_call(call, "org.freedesktop.DBus.Peer", NULL));
        if (sd_bus_message_get_expect_reply(call))
                fake_answer(systemd, call, "");
}

static const struct {
        const char *member;
        void (*fn)(FakeSystemd *systemd, sd_bus_message *call);
} members[] = {
        { "Hello", do_hello },
        { "Ping", do_ping },
        { "AddMatch", do_subscribe },
        { "Subscribe", do_subscribe },
        { "GetUnit", do_get_unit },
        { "GetUnitByPID", do_get_by_pid },
        { "GetUnitProcesses", do_get_processes },
        { "LinkUnitFiles", do_link },
        { "EnableUnitFiles", do_enable },
        { "DisableUnitFiles", do_disable },
        { "ListUnitsByNames", do_list },
        { "ListUnitsByPatterns", do_list_barriers },
        { "StartTransientUnit", do_start_barrier },
        { "KillUnit", do_kill_barrier },
        { "StartUnit", do_start },
        { "RestartUnit", do_restart },
        { "EnqueueUnitJob", do_enqueue },
        { "StopUnit", do_stop },
        { "ResetFailedUnit", do_reset_failed },
        { "Reload", do_reload },
        { "Get", do_get },
        { "GetAll", do_get_all },
};

void fake_manager_carry_out(FakeSystemd *systemd, sd_bus_message *call) {
        const char *member = sd_bus_message_get_member(call);

        for (size_t i = 0; i < ELEMENTSOF(members); i++)
                if (streq(members[i].member, member)) {
                        members[i].fn(systemd, call);
                        fake_units_collect(systemd);
                        return;
                }
        ck_abort_msg("unexpected call of %s", member);
}

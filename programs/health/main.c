/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-health DIRECTORY: runs the health checks of this machine's units. DIRECTORY is the service
 * manager's runtime directory, /run. With a unit as the second argument, see after.c; with
 * --container, container.c.
 *
 * It needs neither fleetd nor the store. systemd says which services run, their drop-ins say what to
 * check, and the results go to files (lib/host/files/check.h). Those files hold all lasting state, so
 * the process simply exits on any signal or any trouble with systemd, which starts it again. */

#include <malloc.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "machine/notify.h"
#include "programs/health/private.h"

/* systemd's signals */

static Checked *find_by_companion(const Checker *checker, const char *name) {
        return begins_with(name, check_companion_prefix)
                       ? checked_find(checker, name + strlen(check_companion_prefix))
                       : NULL;
}

static void on_service_changed(Checker *checker, const char *name, sd_bus_message *signal) {
        Checked *unit = find_by_companion(checker, name);

        if (unit) {
                command_on_properties(unit, signal);
                return;
        }
        unit = checked_find(checker, name);
        if (unit)
                checked_read_main(unit, signal);
}

static void on_properties_changed(Checker *checker, sd_bus_message *signal) {
        const char *interface, *active = NULL, *sub = NULL;
        const SystemdProperty wanted[] = { { "ActiveState", "s", &active },
                                           { "SubState", "s", &sub } };
        _cleanup_(freep) char *name = NULL;

        if (sd_bus_path_decode(sd_bus_message_get_path(signal), systemd_unit_path, &name) <= 0 ||
            !streq_optional(strrchr(name, '.'), ".service") ||
            sd_bus_message_read_basic(signal, 's', &interface) <= 0)
                return;
        if (streq(interface, "org.freedesktop.systemd1.Service"))
                on_service_changed(checker, name, signal);
        else if (streq(interface, systemd_unit_interface) &&
                 systemd_read_properties(signal, wanted, ELEMENTSOF(wanted)) == 0 && active && sub)
                checked_on_states(checker, name, active, sub);
}

static int on_message(sd_bus_message *message, void *userdata, sd_bus_error *) {
        const char *name, *result;
        Checked *unit;
        uint32_t id;

        if (sd_bus_message_is_signal(message, NULL, "PropertiesChanged"))
                on_properties_changed(userdata, message);
        else if (sd_bus_message_is_signal(message, systemd_manager_interface, "JobRemoved") &&
                 sd_bus_message_read(message, "uoss", &id, NULL, &name, &result) >= 0 &&
                 (unit = find_by_companion(userdata, name)))
                command_on_job(unit, id, result);
        return 0;
}

/* fleetd's requests */

static void on_result(DirectoryWatch *watch, const char *name) {
        Checker *checker = container_of(watch, Checker, results);
        Checked *unit = name ? checked_find(checker, name) : NULL;

        if (unit)
                checked_on_result(unit);
        else if (!name)
                FOREACH_IN_MAP (Checked, each, &checker->units, node)
                        checked_on_result(each);
}

/* Startup */

static int on_listed(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        const char *name, *active, *sub;
        Checker *checker = userdata;
        char path[PATH_MAX];
        int r = sd_bus_message_enter_container(reply, 'a', "(ssssssouso)");

        while (r > 0 && (r = sd_bus_message_read(reply, "(ssssssouso)", &name, NULL, NULL, &active,
                                                 &sub, NULL, NULL, NULL, NULL, NULL)) > 0)
                checked_on_states(checker, name, active, sub);
        if (r == 0)
                r = file_write(check_path(checker->directory, "", check_running_name, path), "", 0,
                               0644);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot begin to check: %s", strerror(-r));
                loop_exit(checker->loop, EXIT_FAILURE);
        }
        return 0;
}

int checker_connect(const char *runtime, sd_bus **ret_bus) {
        _cleanup_(freep) char *address = text_format("unix:path=%s/systemd/private", runtime);
        int r = address ? sd_bus_new(ret_bus) : -ENOMEM;

        if (r >= 0)
                r = sd_bus_set_address(*ret_bus, address);
        /* Calls never time out, since a busy systemd answers eventually. */
        if (r >= 0)
                r = sd_bus_set_method_call_timeout(*ret_bus, UINT64_MAX);
        return r < 0 ? r : sd_bus_start(*ret_bus);
}

static int connect_systemd(Checker *checker, const char *runtime) {
        int r = checker_connect(runtime, &checker->bus);

        if (r >= 0)
                r = sd_bus_add_filter(checker->bus, NULL, on_message, checker);
        if (r >= 0)
                r = sd_bus_call_method_async(checker->bus, NULL, systemd_service, systemd_path,
                                             systemd_manager_interface, "Subscribe", NULL, NULL,
                                             "");
        if (r >= 0)
                r = sd_bus_call_method_async(checker->bus, NULL, systemd_service, systemd_path,
                                             systemd_manager_interface, "ListUnitsByPatterns",
                                             on_listed, checker, "asas", 0, 1, "*.service");
        return r;
}

/* Only a user's manager sets MANAGERPID (systemd.exec(5)). */
static int make_folders(Checker *checker, const char *runtime) {
        const char *const folders[] = { "", check_passed_folder, check_pause_folder,
                                        check_output_folder };
        char path[PATH_MAX];

        checker->runtime = text_format("%s/fleet", runtime);
        checker->directory = text_format("%s/fleet/checks", runtime);
        checker->link_directory = text_format("%s/systemd/%s", runtime,
                                              getenv("MANAGERPID") ? "user" : "system");
        if (!checker->runtime || !checker->directory || !checker->link_directory)
                return -ENOMEM;
        for (size_t i = 0; i < ELEMENTSOF(folders); i++)
                if (mkdir(check_path(checker->directory, folders[i], "", path), 0755) < 0 &&
                    errno != EEXIST)
                        return -errno;
        return 0;
}

/* This happens, for example, when systemd re-executes itself. systemd then restarts this program. */
static void on_lost(BusGlue *glue, int error) {
        log_line(LOG_INFO, "Lost the connection to systemd: %s", strerror(-error));
        loop_exit(container_of(glue, Checker, glue)->loop, EXIT_SUCCESS);
}

int main(int argc, char *argv[]) {
        static Checker checker;
        static Notify notify;
        int r;

        if (argc > 3 && STREQ_ANY(argv[1], "--container", "--awaited-container"))
                return container_run(argv[2], argv + 3, !streq(argv[1], "--container"));
        if (argc != 2 && argc != 3) {
                (void)fprintf(stderr, "usage: %s DIRECTORY [UNIT]\n", argv[0]);
                return EXIT_FAILURE;
        }

        (void)mallopt(M_TOP_PAD, 0);
        (void)mallopt(M_TRIM_THRESHOLD, 0);
        r = make_folders(&checker, argv[1]);
        if (r >= 0 && argc == 3)
                return after_run(&checker, argv[1], argv[2]);
        if (r >= 0)
                r = loop_new(&checker.loop, env_system());
        /* Without the watch, a request of fleetd is noticed only at the next regular probe. */
        if (r >= 0 &&
            directory_watch_start(&checker.results, checker.loop, checker.directory, on_result) < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot watch %s, so updates take longer; raise fs.inotify.max_user_instances",
                        checker.directory);
        if (r >= 0)
                r = connect_systemd(&checker, argv[1]);
        if (r >= 0)
                r = bus_glue_attach(&checker.glue, checker.loop, checker.bus, on_lost);
        if (r >= 0) {
                notify_start(&notify, checker.loop);
                notify_ready(&notify);
                r = loop_run(checker.loop);
        }
        if (r < 0)
                log_line(LOG_ERR, "Cannot check the units: %s", strerror(-r));
        return r == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

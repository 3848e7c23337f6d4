/* SPDX-License-Identifier: Apache-2.0 */

/* Has systemd check a unit's local data before each start. A drop-in pulls in two services, which run
 * fleet-data (programs/data):
 *
 *   fleet-data@NAME        ends once the data is there; the unit's start job waits for that
 *   fleet-data-note@NAME   notes the folders that the unit creates and fills
 *
 * The check needs neither fleetd nor the store, and also precedes Restart=, timers and sockets. It is
 * no command of the unit itself: that would run after systemd has created StateDirectory=, and as root
 * with variables and mounts that the unit's user may control.
 *
 * ExecStartPre= commands may mount a disk. So a last one runs fleet-data-disk@NAME, which checks again
 * and restarts the unit if the data is not there. The first check then keeps it waiting.
 *
 * fleetd writes the templates, since the drop-ins outlast a downgrade. An older package lacks the
 * program, which gives the exit status 203. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/generated.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

#define CHECK_PREFIX "fleet-data@"
#define NOTE_PREFIX  "fleet-data-note@"
#define MOUNT_PREFIX "fleet-data-disk@"

#define TEMPLATE_HEAD                                                           \
        "# Written by fleet: looks after the data of a unit (fleet.unit(5)).\n" \
        "[Unit]\n"                                                              \
        "DefaultDependencies=no\n"                                              \
        "IgnoreOnIsolate=yes\n"                                                 \
        "CollectMode=inactive-or-failed\n"                                      \
        "StartLimitIntervalSec=0\n"

#define CHECK_TEMPLATE                                        \
        TEMPLATE_HEAD                                         \
        "Description=fleet: checks the data of %%i.service\n" \
        "After=local-fs.target\n"                             \
        "PartOf=%%i.service\n"                                \
        "[Service]\n"                                         \
        "Type=oneshot\n"                                      \
        "ExecStart=" FLEET_DATA " check %s\n"                 \
        "SuccessExitStatus=203\n"

#define NOTE_TEMPLATE                                        \
        TEMPLATE_HEAD                                        \
        "Description=fleet: notes the data of %%i.service\n" \
        "After=" CHECK_PREFIX "%%i.service\n"                \
        "PartOf=%%i.service\n"                               \
        "StopWhenUnneeded=yes\n"                             \
        "[Service]\n"                                        \
        "RemainAfterExit=yes\n"                              \
        "TimeoutStopSec=10\n"                                \
        "ExecStart=-" FLEET_DATA " started %s\n"             \
        "ExecStop=-" FLEET_DATA " stopped %s\n"

#define MOUNT_TEMPLATE                                             \
        TEMPLATE_HEAD                                              \
        "Description=fleet: checks what %%i.service has mounted\n" \
        "[Service]\n"                                              \
        "Type=oneshot\n"                                           \
        "ExecStart=-" FLEET_DATA " prepared %s\n"

static const char drop_in_name[] = "50-fleet-data.conf";
static const char drop_in_text[] = "# Written by fleet: the unit has local data (fleet.unit(5)).\n"
                                   "[Unit]\n"
                                   "Requires=" CHECK_PREFIX "%n\n"
                                   "Wants=" NOTE_PREFIX "%n\n"
                                   "After=" CHECK_PREFIX "%n " NOTE_PREFIX "%n\n";

struct SystemdData {
        HostSystemd *host; /* back pointer */
        DirectoryWatch watch;
        HashMap messages; /* Message.node */
};

/* The content of a file with a message for people. */
typedef struct Message {
        HashNode node; /* first; by the file's name */
        char text[];
} Message;

/* Following the messages */

static void read_message(HostSystemd *host, const char *file) {
        const char *suffix = strrchr(file, '.');
        _cleanup_(freep) char *text = NULL;
        HashNode *former = hash_map_get(&host->data->messages, file);
        char path[PATH_MAX], name[NAME_MAX + 1];
        Message *message = NULL;
        HostEntry *entry;
        size_t n_bytes;

        if (!STREQ_ANY(suffix, data_file_missing, data_file_boot))
                return;
        if (former)
                hash_map_remove(&host->data->messages, former);
        if (file_read(data_file_path(host->data_directory, file, "", path), HOST_WHY_MAX_BYTES,
                      &text, &n_bytes) == 0)
                message = hash_map_put_new(&host->data->messages, file,
                                           sizeof(*message) + n_bytes + 1);
        if (message)
                memcpy(message->text, text, n_bytes + 1);
        free(former);

        (void)snprintf(name, sizeof(name), "%.*s", (int)(suffix - file), file);
        entry = host_entry_find(&host->base, name);
        if (entry && *entry->unit.load)
                host_entry_changed(&host->base, entry);
}

static void on_change(DirectoryWatch *watch, const char *file);

/* Without the watch, starts still wait for their data; only the reason is not reported. */
static void watch_messages(HostSystemd *host) {
        _cleanup_(directory_closep) DIR *stream = NULL;
        const struct dirent *item;
        int r;

        (void)mkdir(host->data_directory, 0700);
        r = directory_watch_start(&host->data->watch, host->base.loop, host->data_directory,
                                  on_change);
        if (r < 0)
                log_line(LOG_WARNING, "Cannot watch %s: %s; missing data is not reported",
                         host->data_directory, strerror(-r));
        hash_map_free_all(&host->data->messages);
        stream = opendir(host->data_directory);
        while (stream && (item = readdir(stream)))
                read_message(host, item->d_name);
}

static void on_change(DirectoryWatch *watch, const char *file) {
        HostSystemd *host = container_of(watch, SystemdData, watch)->host;

        if (file)
                read_message(host, file);
        else
                watch_messages(host);
}

int systemd_data_follow(HostSystemd *host) {
        if (host->data || !host->data_directory)
                return 0;
        host->data = calloc(1, sizeof(*host->data));
        if (!host->data)
                return -ENOMEM;
        host->data->host = host;
        watch_messages(host);
        return 0;
}

const char *systemd_data_message(const Host *base, const char *name, const char *suffix) {
        const SystemdData *data = systemd_of(base)->data;
        char file[PATH_MAX];
        HashNode *node;

        if (!data || data->messages.n_nodes == 0 || path_format(file, "%s%s", name, suffix) < 0)
                return NULL;
        node = hash_map_get(&data->messages, file);
        return node ? container_of(node, Message, node)->text : NULL;
}

void systemd_data_clear(HostSystemd *host) {
        if (!host->data)
                return;
        directory_watch_stop(&host->data->watch);
        hash_map_free_all(&host->data->messages);
        free(TAKE(host->data));
}

/* The services */

__attribute__((format(printf, 3, 4))) static int write_template(const HostSystemd *host,
                                                                const char *prefix,
                                                                const char *format, ...) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        va_list args;

        va_start(args, format);
        text = text_vformat(format, args);
        va_end(args);
        if (!text)
                return -ENOMEM;
        (void)mkdir(host->link_directory, 0755);
        (void)path_format(path, "%s/%s.service", host->link_directory, prefix);
        return file_has_text(path, text) ? 0 : file_write(path, text, strlen(text), 0644);
}

static int write_templates(const HostSystemd *host) {
        _cleanup_(freep) char *arguments = text_format(
                "%%i.service \"%s\" \"%s\" \"%s\" \"%s\" %%S", host->directory.path,
                host->quadlet_directory ?: "", host->data_directory, state_path(STATE_DATA).text);

        if (!arguments)
                return -ENOMEM;
        return write_template(host, CHECK_PREFIX, CHECK_TEMPLATE, arguments)
                       ?: write_template(host, MOUNT_PREFIX, MOUNT_TEMPLATE, arguments) ?: write_template(host, NOTE_PREFIX, NOTE_TEMPLATE, arguments, arguments);
}

/* Nobody waits for the job. The mode "fail" never cancels the jobs of a shutdown. */
static void run_service(HostSystemd *host, const char *prefix, const char *name,
                        const char *suffix) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        char service[PATH_MAX];

        if (host->bus && path_format(service, "%s%s%s", prefix, name, suffix) == 0 &&
            systemd_manager_call(host, &call, "RestartUnit", "ss", service, "fail") >= 0)
                (void)sd_bus_send(host->bus, call, NULL);
}

static bool is_bound(const HostSystemd *host, const char *name) {
        return host->data && drop_in_exists(host->link_directory, name, drop_in_name);
}

void systemd_data_note(HostSystemd *host, const char *name) {
        if (is_bound(host, name))
                run_service(host, NOTE_PREFIX, name, "");
}

const char *systemd_data_checker(const HostSystemd *host, const char *name, char room[PATH_MAX]) {
        return is_bound(host, name) && path_format(room, CHECK_PREFIX "%s", name) == 0 ? room
                                                                                       : NULL;
}

/* The drop-in */

static bool can_be_checked(const HostSystemd *host, const char *name) {
        return host->data_directory && host->link_directory && !unit_name_is_template(name) &&
               streq_optional(strrchr(name, '.'), ".service") &&
               strlen(NOTE_PREFIX) + strlen(name) <= UNIT_NAME_MAX_BYTES;
}

/* Does the content name local data? The cluster may also know from earlier content that it is local.
 * Returns 1, 0 or -ENOMEM. With 1, `ret_prefix` is as from data_second_check_prefix(). */
static int needs_check(const HostSystemd *host, const char *name, const char *text,
                       const char **ret_prefix) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 }, volumes = { 0 };
        _cleanup_(freep) char *source = strdup(text);
        DataExpectation expected;
        int r;

        if (!source)
                return -ENOMEM;
        (void)generated_unseal(source);
        r = unit_file_parse(source, strlen(source), &file, NULL);
        r = r ?: unit_data_list(file, name, &names)
              ?: generated_list(text, generated_volume, &volumes);
        if (r < 0 || names.n_items + volumes.n_items == 0)
                return r == -ENOMEM ? r : 0;
        if (requirements_new(&requirements, file, name) < 0)
                return -ENOMEM;
        (void)data_expectation_read(host->data_directory, name, &expected);
        *ret_prefix = host->use_user_manager ? NULL : data_second_check_prefix(file);
        if (expected.id != 0 || requirements->global)
                return expected.id != 0;
        return unit_data_is_local(file) || (volumes.n_items > 0 && !unit_data_is_waived(file));
}

int systemd_data_admit(const HostSystemd *host, const UnitFile *file, Diag *why) {
        if (!host->use_user_manager || !file || !backup_calendar(file))
                return 0;
        return diag_set(
                why, HOST_E_LOAD,
                "Backup= needs the system's service manager, and this machine has systemd_user=true");
}

static bool has_backups(const HostSystemd *host, const char *name) {
        char path[PATH_MAX];

        return host->data &&
               access(data_file_path(host->data_directory, name, data_file_backup, path), F_OK) ==
                       0;
}

/* fleet-transfer reads the option itself, so a false match costs only a run of it. */
static void plan_backups(const HostSystemd *host, const char *name, const char *text) {
        const bool is_wanted = text && strstr(text, "Backup=");

        if (!is_wanted && !has_backups(host, name))
                return;
        (void)data_file_set(host->data_directory, name, data_file_backup, is_wanted ? "" : NULL);
        data_wake_transfers(host->data_directory);
}

static int write_drop_in(const HostSystemd *host, const char *name, const char *prefix) {
        _cleanup_(freep) char *text = NULL;

        if (!prefix)
                return drop_in_set(host->link_directory, name, drop_in_name, drop_in_text);
        text = text_format("%s[Service]\nExecStartPre=-%ssystemctl restart " MOUNT_PREFIX "%%n\n",
                           drop_in_text, prefix);
        return text ? drop_in_set(host->link_directory, name, drop_in_name, text) : -ENOMEM;
}

int systemd_data_bind(HostSystemd *host, const char *name, const char *text) {
        const char *prefix = NULL;
        int r = text && can_be_checked(host, name) ? needs_check(host, name, text, &prefix) : 0;

        if (r < 0)
                return r;
        if (r == 0) {
                plan_backups(host, name, NULL);
                return host->data ? drop_in_set(host->link_directory, name, drop_in_name, NULL) : 0;
        }
        r = systemd_data_follow(host) ?: write_templates(host);
        plan_backups(host, name, text);
        return r ?: write_drop_in(host, name, prefix);
}

int systemd_data_expect(Host *base, const char *name, DataExpectation expected) {
        HostSystemd *host = systemd_of(base);
        const HostUnit *unit = host_entry_unit(base, name);
        DataExpectation former;
        int r;

        if ((expected.id == 0 && !host->data) || !can_be_checked(host, name))
                return 0;
        (void)data_expectation_read(host->data_directory, name, &former);
        r = systemd_data_follow(host)
                    ?: data_expectation_write(host->data_directory, name, expected);
        if (r < 0 || expected.id == former.id)
                return r;

        (void)data_file_set(host->data_directory, name, data_file_boot, NULL);
        if (expected.id == 0)
                (void)data_file_set(host->data_directory, name, data_file_mounts, NULL);
        if (has_backups(host, name))
                data_wake_transfers(host->data_directory);
        /* As at an upgrade: the unit has started without a check, so take its folders as they are. */
        if (expected.id != 0 && unit &&
            (expected.use == DATA_UNUSED || streq(unit->active, "active")))
                systemd_data_note(host, name);
        return 0;
}

/* Units that an older daemon has loaded */

static int adopt_unit(HostSystemd *host, const char *name) {
        _cleanup_(freep) char *text = NULL;
        int r;

        if (is_bound(host, name))
                return write_templates(host);
        r = unit_directory_read(&host->directory, name, &text, NULL);
        r = r ?: systemd_data_bind(host, name, text);
        return r == 0 && is_bound(host, name) ? unit_directory_set_stale(&host->directory, true)
                                              : r;
}

int systemd_data_adopt(HostSystemd *host) {
        if (!host->data_directory)
                return 0;
        if (state_has(STATE_TRANSFERS))
                data_wake_transfers(host->data_directory);
        if (access(host->data_directory, F_OK) == 0 && systemd_data_follow(host) < 0)
                return -ENOMEM;
        FOREACH_IN_MAP (const HostUnit, unit, &host->base.units, node) {
                const int r = adopt_unit(host, unit->name);

                if (r < 0)
                        log_unit(LOG_WARNING, unit->name,
                                 "Cannot set up the check of the data of %s: %s", unit->name,
                                 strerror(-r));
        }
        return 0;
}

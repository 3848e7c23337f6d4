/* SPDX-License-Identifier: Apache-2.0 */

/* On the target of a move, before anything stops: pulls the units' images, and looks for what would
 * keep them from starting. Nobody can overrule a refusal, so only what is certain counts. If a unit
 * fails for another reason, it is moved back (arrival.c). */

#include <fcntl.h>
#include <grp.h>
#include <netinet/in.h>
#include <pwd.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/value.h"
#include "programs/quadlet/task.h"
#include "programs/transfer/job.h"

#define PROBE_PATH WORK_DIRECTORY "/probe.service"

/* 127.70.76.84: a program that has a port here has it on every address. */
enum { UNUSED_LOOPBACK = 0x7f464c54 };

/* Users */

static const char *owner_name(const UnitFile *file, const char *option,
                              char room[UNIT_VALUE_BYTES]) {
        const char *name = unit_value_join(unit_file_get_last(file, "Service", option), room);

        return name && name[strspn(name, "0123456789")] && !strchr(name, '%') ? name : NULL;
}

static int check_owners(const UnitFile *file, Diag *diag) {
        char user_room[UNIT_VALUE_BYTES], group_room[UNIT_VALUE_BYTES];
        const char *user = owner_name(file, "User", user_room);
        const char *group = owner_name(file, "Group", group_room);

        if (unit_file_is_true(file, "Service", "DynamicUser"))
                return 0;
        if (user && !getpwnam(user))
                return diag_set(diag, -ESRCH, "the user %s does not exist; create it", user);
        if (group && !getgrnam(group))
                return diag_set(diag, -ESRCH, "the group %s does not exist; create it", group);
        return 0;
}

/* Programs */

static bool systemd_finds(const char *program) {
        const Path text = path_of("[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=%s\n",
                                  program);

        need(file_write(PROBE_PATH, text.text, strlen(text.text), 0644));
        return run_words(NULL, NULL, "systemd-analyze", "verify", PROBE_PATH, NULL) == 0;
}

/* Could the program arrive with the data, or with the unit's attached files? */
static bool may_arrive(const Job *job, const char *program) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (begins_with(program, place->item.name))
                        return true;
        return strpbrk(program, "%$\"'\\") || begins_with(program, "/run/") ||
               file_read_link(AT_FDCWD, program, (char[PATH_MAX]){ 0 });
}

/* Only the first command counts, since it may install the others. */
static int check_program(const Job *job, const UnitFile *file, Diag *diag) {
        static const char *const options[] = { "ExecCondition", "ExecStartPre", "ExecStart" };
        const char *command = NULL;
        Path program;

        for (size_t i = 0; i < ELEMENTSOF(options); i++)
                FOREACH_OPTION_IN_FORCE (option, file, "Service", options[i])
                        command = command ?: option->value;
        if (!command ||
            unit_file_has_any(file, "Service", "RootDirectory", "RootImage", "BindPaths",
                              "BindReadOnlyPaths", "MountImages", "ExtensionImages",
                              "ExtensionDirectories", "ExecSearchPath", NULL))
                return 0;
        command += strspn(command, "@:+!");
        program = path_of("%.*s", (int)strcspn(command, " \t"), command);
        /* The last question tells whether systemd-analyze works here at all. */
        if (*command == '-' || may_arrive(job, program.text) || systemd_finds(program.text) ||
            !systemd_finds("/bin/sh"))
                return 0;
        return diag_set(diag, -ENOENT, "the program %s is missing; install it", program.text);
}

/* Ports */

static bool is_port_taken(unsigned port) {
        const struct sockaddr_in address = { AF_INET,
                                             htons((uint16_t)port),
                                             { htonl(UNUSED_LOOPBACK) } };
        _cleanup_(fd_closep) const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0)
                return false;
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
        return bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 &&
               errno == EADDRINUSE;
}

static bool needs_tcp_port(const Ports *ports, unsigned port) {
        const Path text = path_of("[Socket]\nListenStream=0.0.0.0:%u\n", port);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(ports_done) Ports taken = { 0 };

        need(unit_file_parse(text.text, strlen(text.text), &file, NULL)
                     ?: ports_read(&taken, file, "taken.socket"));
        return ports_clash(ports, &taken, NULL);
}

static int check_ports(const Unit *unit, Diag *diag) {
        _cleanup_(ports_done) Ports ports = { 0 };

        /* Its start may stop whatever has the port. */
        if (unit_file_get(unit->options, "Unit", "Conflicts") ||
            unit_file_get(unit->options, "X-Fleet", "Replaces"))
                return 0;
        need(ports_read(&ports, unit->options, unit->name));
        FOREACH_IN_ARRAY (const PortRange, range, ports.ranges, ports.n_ranges)
                for (unsigned port = range->first; port <= range->last; port++)
                        if (is_port_taken(port) && needs_tcp_port(&ports, port))
                                return diag_set(diag, -EADDRINUSE,
                                                "port %u is in use; see there: ss -ltnp", port);
        return 0;
}

/* Images */

static void add_source(Buf *sources, const Unit *unit) {
        need(buf_append(sources, unit->name, strlen(unit->name) + 1)
                     ?: unit_file_print(unit->options, sources) ?: buf_append(sources, "", 1));
}

static int read_sources(const Unit *unit, Buf *sources, Diag *diag) {
        _cleanup_(unit_done) Unit image = { 0 };
        _cleanup_(freep) char *name = NULL;
        int r;

        add_source(sources, unit);
        need(quadlet_get(unit->options, "Container", "Image", &name));
        if (!name || quadlet_kind(name) != QUADLET_IMAGE || strchr(name, '%'))
                return 0;
        r = unit_fetch(name, &image, diag);
        if (r == 0)
                add_source(sources, &image);
        return r;
}

static int pull(Job *job, const Task *task, const Source *source, Diag *diag) {
        _cleanup_(run_done) Run inspect = { .tick = job_tick, .userdata = job }, fetch = inspect;
        const UnitFile *own = task->sources->file;
        const char *image, *error;
        int r;

        need(pull_command(task, source, true, &inspect.words)
                     ?: pull_command(task, source, false, &fetch.words));
        if (inspect.words.n_items == 0 || run_program(&inspect, &(Diag){ 0 }) == 0)
                return 0;
        image = inspect.words.items[inspect.words.n_items - 1];
        if (fetch.words.n_items == 0) {
                if (unit_file_get(own, "Service", "ExecStartPre") ||
                    unit_file_get(own, "Container", "PodmanArgs") ||
                    !quadlet_says(own, "Container", "Pull", "never"))
                        return 0;
                return diag_set(diag, -ENOENT, "the image %s is missing; load it", image);
        }
        r = run_program(&fetch, diag);
        if (r != -ECHILD)
                return r;
        /* A machine gets a unit's secrets and files only with the unit. */
        if (secret_has_login(own) || unit_file_get(source->file, "X-Fleet", "File")) {
                job_note(job, "The image %s could not be pulled before the stop", image);
                return 0;
        }
        error = text_trim(strstr(fetch.errors, "\nError: ") ?: fetch.errors);
        return diag_set(diag, r, "cannot pull %s: %.*s", image, (int)strcspn(error, "\n"), error);
}

static int pull_images(Job *job, const Unit *unit, Diag *diag) {
        _cleanup_(buf_done) Buf sources = buf_make(OUTPUT_MAX_BYTES);
        _cleanup_(task_done)
                Task task = { .name = unit->name, .files_directory = WORK_DIRECTORY "/files" };
        int r = read_sources(unit, &sources, diag)
                        ?: task_parse(&task, sources.data, sources.n_bytes, diag);

        for (size_t i = 0; r == 0 && i < task.n_sources; i++)
                r = pull(job, &task, &task.sources[i], diag);
        return r;
}

/* Units */

/* Does its start run another unit, which might install what it lacks? */
static bool has_preparation(const Unit *unit) {
        _cleanup_(strlist_done) StrList pulled = { 0 };

        need(unit_read_named(unit->options, DIRECTIVE_PULLS, unit->name, &pulled));
        for (size_t i = 0; i < pulled.n_items; i++)
                if (!streq_optional(strrchr(pulled.items[i], '.'), ".target"))
                        return true;
        return false;
}

static int check_unit(Job *job, const Unit *unit, Diag *diag) {
        int r = check_ports(unit, diag);

        if (r < 0)
                return r;
        if (quadlet_kind(unit->name) == QUADLET_NONE)
                r = check_owners(unit->options, diag) ?: check_program(job, unit->options, diag);
        else
                r = pull_images(job, unit, diag);
        return (r == -ENOENT || r == -ESRCH) && has_preparation(unit) ? 0 : r;
}

int startable_check(Job *job, Diag *diag) {
        for (size_t i = 0; i < job->record.starts.n_items; i++) {
                _cleanup_(unit_done) Unit unit = { 0 };
                int r = unit_fetch(job->record.starts.items[i], &unit, diag);

                if (r != 0)
                        return r;
                r = check_unit(job, &unit, diag);
                if (r < 0)
                        return diag_wrap(diag, r, "%s could not start", unit.name);
        }
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/site.h"

#include <check.h>
#include <dirent.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"

enum { JOIN_MS = 1000, POLL_MS = 500, UPDATES_MAX = 100, COMMAND_LIMIT_MS = 3600 * 1000 };

uint64_t site_now_us(const Site *site) {
        return site->sim.rig.env.now_us;
}

void site_trace(const Site *site, const char *format, ...) {
        va_list args;

        if (!site->is_traced)
                return;
        (void)printf("%10.3f s  ", (double)site_now_us(site) / US_PER_S);
        va_start(args, format);
        (void)vprintf(format, args);
        va_end(args);
        (void)putchar('\n');
}

/* Processes */

const Process *site_process(const Site *site, Copy copy) {
        return &site->processes[copy.service][copy.replica][copy.machine];
}

const char *site_secret(const Site *site, Copy copy) {
        return sim_secret(fake_machine_unit_secret(
                site->sim.machines[copy.machine].fake,
                site_unit(site, copy.service, copy.replica, "service").text));
}

bool site_is_alive(const Site *site, Copy copy) {
        const ServiceKind kind = site->services[copy.service].kind;
        const Process *process = site_process(site, copy);
        const bool is_run = kind == SERVICE_TIMER || kind == SERVICE_JOB;

        return process->program > 0 && !site->is_cut[copy.machine] &&
               process->event == (is_run ? FAKE_BEGAN : FAKE_READY);
}

void site_cut(Site *site, size_t machine, bool is_cut) {
        site->is_cut[machine] = is_cut;
        if (site->sim.machines[machine].agent)
                sim_cut(&site->sim, machine, is_cut);
}

const char *const site_event_words[] = {
        [FAKE_BEGAN] = "begins",
        [FAKE_READY] = "is active",
        [FAKE_FINISHED] = "exits with 0",
        [FAKE_FAILED] = "fails",
        [FAKE_STOPPED] = "is stopped",
        [FAKE_LOST] = "is lost",
        [FAKE_CUT] = "cuts the machine off",
};

static void on_process(const char *name, FakeEvent event, unsigned program, void *userdata) {
        SimMachine *machine = userdata;
        Site *site = container_of(machine->sim, Site, sim);
        const Copy copy = { (size_t)(name[0] - 'a'), name[1] == '@' ? (size_t)(name[2] - '1') : 0,
                            (size_t)(machine - site->sim.machines) };
        Process *process, before;

        site_trace(site, "  machine %zu: %s (program %u) %s", copy.machine, name, program,
                   site_event_words[event]);
        if (program == 0 || copy.service >= SITE_SERVICES_MAX || strstr(name, "-pod"))
                return;

        process = &site->processes[copy.service][copy.replica][copy.machine];
        before = *process;
        if (event == FAKE_BEGAN)
                *process = (Process){ .program = program, .began_us = site_now_us(site) };
        if (event == FAKE_READY)
                process->ready_us = site_now_us(site);
        if (event == FAKE_CUT) {
                site_cut(site, copy.machine, true);
        } else {
                process->event = event;
                process->event_us = site_now_us(site);
        }
        if (site->on_event)
                site->on_event(site, copy, event, &before);
}

void site_trigger(Site *site, size_t service, size_t replica) {
        const UnitName name = site_unit(site, service, replica,
                                        site->services[service].kind == SERVICE_SOCKET ? "socket"
                                                                                       : "timer");

        for (size_t i = 1; i < SITE_MACHINES; i++)
                (void)fake_machine_trigger(site->sim.machines[i].fake, name.text);
}

void site_crash(Site *site, Copy copy) {
        const UnitName name = site_unit(site, copy.service, copy.replica, "service");

        fake_machine_unit_exit(site->sim.machines[copy.machine].fake, name.text, false);
}

/* The folder */

bool service_is_template(const Service *service) {
        return service->kind != SERVICE_SINGLE && service->kind != SERVICE_GLOBAL &&
               service->kind != SERVICE_JOB;
}

UnitName site_unit(const Site *site, size_t service, size_t replica, const char *suffix) {
        const char letter = (char)('a' + service);
        UnitName name;

        if (!suffix)
                suffix = site->services[service].kind == SERVICE_POD ? "pod" : "service";
        if (service_is_template(&site->services[service]))
                (void)snprintf(name.text, sizeof(name.text), "%c@%c.%s", letter,
                               (char)('1' + replica), suffix);
        else
                (void)snprintf(name.text, sizeof(name.text), "%c.%s", letter, suffix);
        return name;
}

void site_append_units(const Site *site, size_t service, const char *prefix, Buf *line) {
        const Service *of = &site->services[service];

        for (size_t i = 0; i < (service_is_template(of) ? of->n_instances : 1); i++)
                ck_assert_int_eq(
                        buf_printf(line, " %s%s", prefix, site_unit(site, service, i, NULL).text),
                        0);
}

FILE *site_open_file(const Site *site, const char *name) {
        char path[sizeof(site->folder) + sizeof(UnitName)];
        FILE *file;

        (void)snprintf(path, sizeof(path), "%s/%s", site->folder, name);
        file = fopen(path, "we");
        ck_assert_ptr_nonnull(file);
        return file;
}

void site_write_file(const Site *site, const char *name, const char *text) {
        FILE *file = site_open_file(site, name);

        (void)fputs(text, file);
        ck_assert_int_eq(fclose(file), 0);
}

static FILE *open_unit(const Site *site, size_t service, const char *suffix) {
        UnitName name;

        (void)snprintf(name.text, sizeof(name.text), "%c%s.%s", (char)('a' + service),
                       service_is_template(&site->services[service]) ? "@" : "", suffix);
        return site_open_file(site, name.text);
}

/* The socket, the timer or the container. */
static void write_companion(const Site *site, size_t i) {
        const Service *service = &site->services[i];
        FILE *file;

        if (service->kind == SERVICE_SOCKET) {
                file = open_unit(site, i, "socket");
                (void)fprintf(file, "[Socket]\nListenStream=80%zu%%i\n", i);
        } else if (service->kind == SERVICE_TIMER) {
                file = open_unit(site, i, "timer");
                (void)fprintf(file, "[Timer]\nOnCalendar=daily\n");
        } else if (service->kind == SERVICE_POD) {
                file = open_unit(site, i, "container");
                (void)fprintf(file, "[Container]\nImage=example.org/app:1\nPod=%c@%%i.pod\n",
                              (char)('a' + i));
        } else {
                return;
        }
        (void)fprintf(file, "[X-Fleet]\nMachineMetadata=role=worker\nInstances=%u\n",
                      service->n_instances);
        ck_assert_int_eq(fclose(file), 0);
}

static void write_service(const Site *site, size_t i) {
        const Service *service = &site->services[i];
        const ServiceKind kind = service->kind;
        const bool is_activated = kind == SERVICE_SOCKET || kind == SERVICE_TIMER;
        FILE *file = open_unit(site, i, kind == SERVICE_POD ? "pod" : "service");

        if (service->is_after_a)
                (void)fprintf(file, "[Unit]\nAfter=a.service\n");
        if (kind == SERVICE_POD)
                (void)fprintf(file, "[Pod]\nPodmanArgs=--label=program=%u\n", service->program);
        else
                (void)fprintf(file, "[Service]\nExecStart=/bin/program %u\n", service->program);
        if (kind == SERVICE_TIMER || kind == SERVICE_JOB)
                (void)fprintf(file, "Type=oneshot\n");
        (void)fprintf(file, "[X-Fake]\nProgram=%u\n[X-Fleet]\nMachineMetadata=role=worker\n",
                      service->program);

        /* Every other socket or timer follows its service by the engine's own rule. */
        if (kind == SERVICE_GLOBAL)
                (void)fprintf(file, "Global=true\n");
        else if (is_activated && i % 2 == 1)
                (void)fprintf(file, "MachineOf=%c@%%i.%s\n", (char)('a' + i),
                              kind == SERVICE_SOCKET ? "socket" : "timer");
        else if (!is_activated && service_is_template(service))
                (void)fprintf(file, "Instances=%u\n", service->n_instances);
        if (service->has_secret)
                (void)fprintf(file, "Secret=key\n");
        if (service->port > 0)
                (void)fprintf(file, "Port=%u\nMachineID=%s\n", service->port,
                              site->sim.machines[1].id);
        if (service->n_parallel > 0)
                (void)fprintf(file, "UpdateParallel=%u\n", service->n_parallel);
        if (service->timeout_s > 0)
                (void)fprintf(file, "UpdateTimeout=%us\n", service->timeout_s);
        ck_assert_int_eq(fclose(file), 0);
        write_companion(site, i);
}

static void empty_folder(const Site *site) {
        DIR *folder = opendir(site->folder);

        ck_assert_ptr_nonnull(folder);
        for (const struct dirent *entry; (entry = readdir(folder));)
                if (entry->d_name[0] != '.')
                        ck_assert_int_eq(unlinkat(dirfd(folder), entry->d_name, 0), 0);
        (void)closedir(folder);
}

void site_write_folder(const Site *site) {
        empty_folder(site);
        site_write_file(site, "fleet.set", "site\n");
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++)
                if (site->services[i].program > 0)
                        write_service(site, i);
}

/* fleetctl */

void site_start(Site *site, Ctl *ctl, const char *label, const char *line) {
        ctl->sim = &site->sim;
        ctl->label = site->is_traced ? label : NULL;
        if (ctl->latency_us == 0)
                ctl->latency_us = US_PER_MS;
        ctl_start(ctl, line);
}

void site_run(Site *site, const char *format, ...) {
        char line[1024];
        Ctl ctl = { 0 };
        va_list args;

        va_start(args, format);
        (void)vsnprintf(line, sizeof(line), format, args);
        va_end(args);
        site_start(site, &ctl, "*", line);
        ck_assert_msg(ctl_wait(&ctl, COMMAND_LIMIT_MS) && ctl.exit_code == 0,
                      "fleetctl %s: %.2000s", line, ctl.output.data ?: "");
        ctl_done(&ctl);
}

/* The leader's children, as in fleetd/jobs/updates.c */

static void on_child_exit(Ctl *ctl) {
        SiteChild *child = container_of(ctl, SiteChild, ctl);
        Site *site = container_of(ctl->sim, Site, sim);
        const SimMachine *machine = &site->sim.machines[ctl->machine];

        if (site->on_child)
                site->on_child(site, child, true);
        if (!machine->is_closing)
                engine_takeover_failed(machine->engine, child->number, child->term,
                                       "fleetctl has ended");
}

/* Ends those for this update, or with 0 for all. */
static void end_children(SimMachine *machine, uint32_t number) {
        Site *site = container_of(machine->sim, Site, sim);

        FOREACH_IN_ARRAY (SiteChild, child, site->children, SITE_CHILDREN_MAX)
                if (&site->sim.machines[child->ctl.machine] == machine &&
                    (number == 0 || child->number == number))
                        ctl_done(&child->ctl);
}

static void on_stop(SimMachine *machine) {
        end_children(machine, 0);
}

static void on_takeover(SimMachine *machine, uint32_t number, uint64_t term) {
        Site *site = container_of(machine->sim, Site, sim);
        SiteChild *child = site->children;
        char line[64];

        end_children(machine, number);
        while (ctl_is_running(&child->ctl))
                ck_assert(++child < site->children + SITE_CHILDREN_MAX);
        ctl_done(&child->ctl);
        *child = (SiteChild){ { .machine = (size_t)(machine - site->sim.machines),
                                .on_exit = on_child_exit },
                              number,
                              term };
        if (site->on_child)
                site->on_child(site, child, false);
        (void)snprintf(line, sizeof(line), "resume-update %" PRIu32 " %" PRIu64, number, term);
        site_start(site, &child->ctl, "leader:", line);
}

bool site_update_has(const Site *site, uint32_t number, const char *text) {
        char key[64];
        StoreBytes value;

        (void)snprintf(key, sizeof(key), "/fleet/update/%" PRIu32, number);
        return memory_store_read(site->sim.rig.memory, key, &value) &&
               memmem(value.data, value.n_bytes, text, strlen(text));
}

static bool has_active_update(const Site *site) {
        for (uint32_t number = 1; number <= UPDATES_MAX; number++)
                if (site_update_has(site, number, "\"state\":\"running\"") ||
                    site_update_has(site, number, "\"state\":\"pausing\""))
                        return true;
        return false;
}

bool site_await_updates(Site *site) {
        for (unsigned waited_ms = 0; waited_ms < COMMAND_LIMIT_MS; waited_ms += POLL_MS) {
                if (!has_active_update(site))
                        return true;
                rig_run_ms(&site->sim.rig, POLL_MS);
        }
        return false;
}

void site_init_some(Site *site, size_t n_machines, uint64_t seed, bool is_traced) {
        *site = (Site){ .is_traced = is_traced };
        sim_init(&site->sim, seed, 0, false);
        site->sim.on_takeover = on_takeover;
        site->sim.on_stop = on_stop;
        for (size_t i = 0; i < n_machines; i++) {
                SimMachine *machine = &site->sim.machines[sim_add_machine(&site->sim)];

                machine->metadata = i == 0 ? "role=control,podman=5.4.2"
                                           : "role=worker,podman=5.4.2";
                fake_machine_set_programs(machine->fake, site->programs, SITE_PROGRAMS_MAX);
                fake_machine_set_process_observer(machine->fake, on_process, machine);
        }
        /* The first to start leads. */
        for (size_t i = 0; i < n_machines; i++)
                sim_start(&site->sim, (seed + i) % n_machines);
        rig_run_ms(&site->sim.rig, JOIN_MS);

        (void)snprintf(site->folder, sizeof(site->folder), "%s/folder", site->sim.directory);
        ck_assert_int_eq(mkdir(site->folder, 0700), 0);
}

void site_init(Site *site, uint64_t seed, bool is_traced) {
        site_init_some(site, SITE_MACHINES, seed, is_traced);
}

void site_done(Site *site) {
        site->on_event = NULL;
        site->on_child = NULL;
        empty_folder(site);
        ck_assert_int_eq(rmdir(site->folder), 0);
        sim_done(&site->sim);
}

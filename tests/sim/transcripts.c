/* SPDX-License-Identifier: Apache-2.0 */

/* transcripts [--write] FILE (tests/unit/expected.h): plays scenes with whole clusters, and writes down
 * every write to the store, who made it and when, every start and end of a unit, what users hear, and
 * the log. A line more is a write more on every cluster.
 *
 * A scene ends with a quiet minute, in which nothing may be written, and which shows how many
 * requests each machine makes at rest; and with what the API shows then.
 */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/buf.h"
#include "lib/base/log.h"
#include "tests/sim/transcripts.h"
#include "tests/unit/expected.h"
#include "tests/unit/fault.h"

/* Writing down */

static void note(const Scene *scene, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void note(const Scene *scene, const char *format, ...) {
        char text[1024];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(text, sizeof(text), format, arguments);
        va_end(arguments);
        ck_assert_int_eq(buf_append_string(scene->out, text), 0);
}

static size_t count_hex(const char *text, size_t n_bytes) {
        size_t n = 0;

        while (n < n_bytes && strchr("0123456789abcdef", text[n]) && text[n] != '\0')
                n++;
        return n;
}

/* Appends a key or a value: machine IDs as m0, m1 ..., other long numbers by their beginning, and
 * generations as their distance from the revision at the last action. */
static void write_text(const Scene *scene, StoreBytes bytes) {
        static const char *const counted[] = { "generation\":", "restart\":" };
        const char *text = bytes.data;

        for (size_t i = 0; i < bytes.n_bytes;) {
                size_t n = count_hex(text + i, bytes.n_bytes - i);
                bool is_counted = false;

                for (size_t k = 0; k < ELEMENTSOF(counted); k++)
                        is_counted |= i >= strlen(counted[k]) &&
                                      memcmp(text + i - strlen(counted[k]), counted[k],
                                             strlen(counted[k])) == 0;
                if (n == 32 && text[i] == text[i + 31])
                        note(scene, "m%c", text[i]);
                else if (n >= 32)
                        note(scene, "%.4s", text + i);
                else if (is_counted && n > 0)
                        note(scene, "%+" PRId64, strtol(text + i, NULL, 10) - scene->revision);
                else {
                        n = n > 0 ? n : 1;
                        ck_assert_int_eq(buf_append(scene->out, text + i, n), 0);
                }
                i += n;
        }
}

static void begin_line(const Scene *scene, const char *who) {
        uint64_t passed_us = scene->sim.rig.env.now_us - scene->since_us;
        unsigned tenths = (unsigned)(passed_us / (US_PER_S / 10));

        note(scene, "%4u.%u s  %-5s ", tenths / 10, tenths % 10, who);
}

static void on_write(unsigned from, const StoreKv *kv, bool is_deletion, void *userdata) {
        static const char prefix[] = "/fleet/";
        Scene *scene = userdata;
        const Sim *sim = &scene->sim;
        char who[8] = "store";

        for (size_t i = 0; i < sim->n_machines; i++)
                if (sim->machines[i].agent && sim->rig.stores[sim->machines[i].client] &&
                    store_memory_number(sim->rig.stores[sim->machines[i].client]) == from)
                        (void)snprintf(who, sizeof(who), "m%zu", i);
        begin_line(scene, who);
        note(scene, "%s ", is_deletion ? "removes" : "writes");
        write_text(scene, (StoreBytes){ (const char *)kv->key.data + strlen(prefix),
                                        kv->key.n_bytes - strlen(prefix) });
        if (!is_deletion && memcmp((const char *)kv->key.data + strlen(prefix), "file/", 5) != 0) {
                note(scene, " ");
                write_text(scene, kv->value);
        }
        note(scene, "\n");
        scene->n_writes++;
}

static void on_unit(const char *name, bool is_active, void *userdata) {
        const SimMachine *machine = userdata;
        const Scene *scene = container_of(machine->sim, Scene, sim);
        char who[16];

        (void)snprintf(who, sizeof(who), "m%d", (int)(machine - machine->sim->machines));
        begin_line(scene, who);
        note(scene, "%s %s\n", name, is_active ? "is active" : "has ended");
}

static const Scene *logging; /* the scene that is being played */

static void on_log(int priority, const LogSubject *subject, const char *text) {
        char line[LOG_LINE_BYTES];

        begin_line(logging, "log");
        write_text(logging,
                   (StoreBytes){ line, log_format(line, sizeof(line), priority, subject, text) });
}

void transcript_say(Scene *scene, const char *what) {
        scene->since_us = scene->sim.rig.env.now_us;
        scene->revision = rig_revision(&scene->sim.rig);
        note(scene, "%s\n", what);
}

void transcript_pass_s(Scene *scene, unsigned seconds) {
        rig_run_ms(&scene->sim.rig, (uint64_t)seconds * 1000);
}

static void on_answer(int status, const Buf *body, void *userdata) {
        const Scene *scene = userdata;
        const char *line = status > 0 && body->data ? body->data : "";

        if (status != 200) {
                begin_line(scene, "user");
                note(scene, "gets the status %d\n", status);
        }
        while (*line) {
                size_t n = strcspn(line, "\n");

                begin_line(scene, "user");
                write_text(scene, (StoreBytes){ line, n });
                note(scene, "\n");
                line += n + (line[n] == '\n');
        }
}

void transcript_ask(Scene *scene, const char *method, const char *path, const char *body) {
        size_t i = 0;

        while (i < scene->sim.n_machines && !scene->sim.machines[i].agent)
                i++;
        ck_assert_uint_lt(i, scene->sim.n_machines);
        exchange_send(&scene->sim.machines[i].server, method, path, body, on_answer, scene);
}

static void observe(Scene *scene) {
        for (size_t i = 0; i < scene->sim.n_machines; i++)
                fake_machine_set_observer(scene->sim.machines[i].fake, on_unit,
                                          &scene->sim.machines[i]);
}

void transcript_tell_numbers(const Scene *scene, size_t i) {
        const SimMachine *machine = &scene->sim.machines[i];
        AgentStats agent = agent_stats(machine->agent);
        EngineStats engine = engine_stats(machine->engine);

        note(scene,
             "          m%zu    units %" PRIu64 ", busy %" PRIu64 ", actions %" PRIu64
             ", failures %" PRIu64 ", reports %" PRIu64 ", late %" PRIu64 ", holds %" PRIu64
             ", expired %" PRIu64 "\n",
             i, agent.n_units, agent.n_busy, agent.n_actions, agent.n_failures, agent.n_reports,
             agent_count_late(machine->agent), agent.n_locks, agent.n_expired);
        note(scene,
             "          m%zu    elections %" PRIu64 ", commits %" PRIu64 " (%" PRIu64
             " failed), rows %" PRIu64 " written, %" PRIu64 " removed, %" PRIu64
             " explained; machines %" PRIu64 ", %" PRIu64 " lost; holds %" PRIu64 ", %" PRIu64
             " removed; units %" PRIu64 ", %" PRIu64 " unplaced\n",
             i, engine.n_elections, engine.n_commits, engine.n_commits_failed, engine.n_scheduled,
             engine.n_unscheduled, engine.n_explained, engine.n_machines, engine.n_machines_lost,
             engine.n_locks, engine.n_locks_removed, engine.n_units, engine.n_unplaced);
}

static uint64_t count_requests(const Sim *sim, size_t i) {
        return sim->machines[i].agent
                       ? store_stats(sim->rig.stores[sim->machines[i].client]).n_requests
                       : 0;
}

/* Checks that nothing is written in a quiet minute, and writes down how many requests are made. */
static void play_quiet_minute(Scene *scene) {
        const Sim *sim = &scene->sim;
        uint64_t n_before[SIM_MACHINES_MAX] = { 0 };
        unsigned n_writes;

        transcript_pass_s(scene, 600);
        n_writes = scene->n_writes;
        for (size_t i = 0; i < sim->n_machines; i++)
                n_before[i] = count_requests(sim, i);
        transcript_say(scene, "in a quiet minute");
        transcript_pass_s(scene, 60);
        ck_assert_uint_eq(scene->n_writes, n_writes);
        for (size_t i = 0; i < sim->n_machines; i++)
                if (sim->machines[i].agent) {
                        note(scene, "          m%zu    makes %" PRIu64 " requests\n", i,
                             count_requests(sim, i) - n_before[i]);
                        transcript_tell_numbers(scene, i);
                }
}

/* Writes down what users see. */
static void play_reads(Scene *scene) {
        static const char *const paths[] = { "/fleet/v1/machines", "/fleet/v1/state",
                                             "/fleet/v1/units", "/fleet/v1/evictions" };

        for (size_t i = 0; i < ELEMENTSOF(paths); i++) {
                transcript_say(scene, paths[i]);
                transcript_ask(scene, "GET", paths[i], NULL);
                transcript_pass_s(scene, 1);
        }
}

static void play_all(Buf *out) {
        for (size_t i = 0; i < n_transcript_scenes; i++) {
                Scene scene = { .out = out };

                note(&scene, "%s%s\n\n", i > 0 ? "\n" : "", transcript_scenes[i].title);
                sim_init(&scene.sim, 1, transcript_scenes[i].n_machines, false);
                rig_run_ms(&scene.sim.rig, 5000);
                observe(&scene);
                scene.since_us = scene.sim.rig.env.now_us;
                memory_store_set_observer(scene.sim.rig.memory, on_write, &scene);
                logging = &scene;
                log_set_sink(on_log);
                log_set_max_priority(LOG_NOTICE);
                transcript_scenes[i].play(&scene);
                play_quiet_minute(&scene);
                play_reads(&scene);
                log_set_max_priority(LOG_CRIT);
                log_set_sink(NULL);
                memory_store_set_observer(scene.sim.rig.memory, NULL, NULL);
                sim_done(&scene.sim);
        }
}

int main(int argc, char **argv) {
        return expected_main(argc, argv, "transcripts", play_all);
}

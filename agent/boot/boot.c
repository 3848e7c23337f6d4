/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: booting from the schedule on disk (docs/reference/boot.md). writer.h keeps it up to date.
 *
 *   WAITING --no store in time--> READING --the file is valid--> RUNNING
 *    |  ^                            |                              |
 *    |  +----------------------------|------the store answers-------+
 *    +--the machine is a member--> OVER
 *
 * While RUNNING, the units take their assignments from the file, and the usual steps bring them up,
 * reading from Agent.recall instead of the store. The agent does nothing about units that choose.h
 * leaves out. So when the store returns, the agent behaves as if it had been cut off.
 *
 * If the daemon finds the lease of an earlier run, the machine has not just booted, and its units
 * are running. If the earlier run had no lease, the daemon goes through these phases again. It
 * starts no unit twice, because each start leaves a symbolic link with its generation and boot in
 * the folder of requests.
 */

#include "agent/boot/boot.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/boot/choose.h"
#include "agent/boot/writer.h"
#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/store/space.h"
#include "lib/unit/unit-name.h"

constexpr uint64_t BOOT_RETRY_US = US_PER_S;
/* Longest time that a shutdown waits for the leader. */
constexpr uint64_t BOOT_LEADER_US = 2 * US_PER_S;

static const char start_prefix[] = "+"; /* of the names of links that record a start */

typedef enum BootPhase {
        BOOT_WAITING,
        BOOT_READING,
        BOOT_RUNNING,
        BOOT_OVER,
} BootPhase;

typedef struct Boot {
        Writer writer;
        void (*assign)(AgentUnit *unit, const Record *record);
        void (*on_copy)(AgentCopyEvent event, const char *extra, void *userdata);
        uint64_t wait_us;
        BootPhase phase;
        LoopTimer timer; /* runs during WAITING, and while a shutdown waits for the leader */
        uint64_t leader_until_us; /* end of the wait for the leader; 0 = not begun */
        AgentDiskTask task;
        char *text; /* owned: the file, while RUNNING */
        Copy copy;  /* `text`, parsed */
} Boot;

DEFINE_AGENT_STATE(boot_slot, Boot *, boot_feature)
DEFINE_UNIT_STATE(verdict_of, uint8_t /* BootVerdict */, boot_feature)

static Boot *boot_of(const Agent *agent) {
        return *boot_slot(agent);
}

static void notify(const Boot *boot, AgentCopyEvent event, const char *extra) {
        if (boot->on_copy)
                boot->on_copy(event, extra, boot->writer.agent->userdata);
}

static void set_phase(Boot *boot, BootPhase phase) {
        if (boot->phase == BOOT_READING)
                boot->writer.disk->cancel(boot->writer.disk);
        timer_clear(&boot->timer);
        copy_done(&boot->copy);
        free(TAKE(boot->text));
        boot->writer.agent->recall = NULL;
        boot->phase = phase;
}

static void wait_for_store(Boot *boot, uint64_t us) {
        set_phase(boot, BOOT_WAITING);
        timer_set_in(boot->writer.agent->loop, &boot->timer, us);
}

static const char *store_trouble(const Agent *agent) {
        const Store *store = registry_store(agent->registry);

        return store_is_connected(store) && store_space(store).is_full ? "is full"
                                                                       : "cannot be reached";
}

/* RUNNING */

static const char *start_note(const AgentUnit *unit, char room[NOTE_LINK_BYTES]) {
        (void)snprintf(room, NOTE_LINK_BYTES, "%" PRIu64 " %s", unit->assignment.generation,
                       unit->agent->boot_id ?: "");
        return room;
}

static bool was_started(const AgentUnit *unit) {
        char room[NOTE_LINK_BYTES], noted[NOTE_LINK_BYTES];

        return agent_link_read(unit, start_prefix, noted) && streq(noted, start_note(unit, room));
}

static int recall(const Agent *agent, RecordKind kind, const char *key, Record *ret_record) {
        const CopyEntry *entry = copy_find(&boot_of(agent)->copy, record_format(kind)->word, key);

        if (!entry || (kind == RECORD_SECRET && strlen(entry->value) == entry->n_bytes) ||
            (kind == RECORD_UNIT && entry->n_bytes >= UNIT_HASH_BYTES))
                return -ENOENT;

        *ret_record = (Record){ .key = { .kind = kind, .unit = key },
                                .is_deleted = kind == RECORD_UNIT && entry->n_bytes == 0,
                                .text = entry->value,
                                .n_text_bytes = entry->n_bytes };
        if (kind == RECORD_UNIT)
                memcpy(ret_record->unit.file, entry->value, entry->n_bytes + 1);
        if (kind == RECORD_SECRET)
                ret_record->secret = (SecretRecord){ entry->value,
                                                     entry->value + strlen(entry->value) + 1 };
        if (kind == RECORD_SPAN &&
            span_record_decode(entry->value, entry->n_bytes, &ret_record->span, NULL) < 0)
                return -ENOENT;
        return 0;
}

/* Does this machine have newer information about the unit than the schedule on disk? The store may have
 * answered for a moment, or the file may have missed a change before the daemon was restarted. */
static bool is_superseded(const AgentUnit *unit, const ScheduleRecord *assignment) {
        const HostUnit *host_unit = agent_host_unit(unit);

        if (host_unit && agent_is_running(host_unit->active) && *host_unit->hash &&
            !streq(host_unit->hash, assignment->file))
                return true;
        if (unit->assignment_state == AGENT_ASSIGNMENT_NONE)
                return unit->agent->was_synced;
        return unit->assignment_state == AGENT_ASSIGNMENT_BAD || unit->assignment.exclusive_s > 0 ||
               !streq(unit->assignment.file, assignment->file) ||
               agent_assignment_starts(&unit->assignment) != agent_assignment_starts(assignment);
}

/* Returns whether the unit is brought up. */
static bool take_unit(const Boot *boot, AgentUnit *unit, const BootUnit *chosen) {
        const int64_t revision = (int64_t)chosen->revision - registry_base(unit->agent->registry);

        if (is_superseded(unit, &chosen->assignment)) {
                log_unit(LOG_NOTICE, unit->name,
                         "%s waits for the store: it has changed since the schedule on disk",
                         unit->name);
                return false;
        }
        if (unit->assignment_state == AGENT_ASSIGNMENT_NONE) {
                boot->assign(unit,
                             &(Record){ .mod_revision = revision, .schedule = chosen->assignment });
                /* The store may come back with other revisions, for example after a restore. */
                unit->put_revision = 0;
        }
        *verdict_of(unit) = chosen->verdict;
        if (chosen->verdict != BOOT_USE) {
                log_unit(LOG_NOTICE, unit->name, "%s %s%s%s", unit->name,
                         boot_verdict_to_string(chosen->verdict), chosen->needed ? ", " : "",
                         chosen->needed ?: "");
                return false;
        }

        unit->origin = AGENT_ORIGIN_DISK;
        /* Do not wait for the unit's previous machine: without the store, its state is unknown. */
        unit->move = AGENT_MOVE_OVER;
        if (unit->done_generation == 0 && was_started(unit)) {
                unit->reached = unit->assignment.desired;
                unit->done_generation = unit->assignment.generation;
        }
        return true;
}

static int take_units(Boot *boot, const BootChoice *choice, uint64_t age_s) {
        Agent *agent = boot->writer.agent;
        const CopyEntry *extra = copy_find(&boot->copy, "extra", "");
        size_t n_used = 0;

        for (size_t i = 0; i < choice->n_units; i++)
                if (!agent_unit(agent, choice->units[i].name))
                        return -ENOMEM;

        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                unit->origin = AGENT_ORIGIN_NONE;
        FOREACH_IN_ARRAY (const BootUnit, chosen, choice->units, choice->n_units)
                n_used += take_unit(boot, agent_unit(agent, chosen->name), chosen);
        log_line(
                LOG_WARNING,
                "The store %s: starting %zu of %zu units from the schedule on disk, which was current %" PRIu64
                " h %" PRIu64
                " min ago. Units that were stopped or moved since then run until the store is back",
                store_trouble(agent), n_used, choice->n_units, age_s / 3600, age_s / 60 % 60);

        boot->phase = BOOT_RUNNING;
        agent->recall = recall;
        agent_mark_all(agent);
        notify(boot, AGENT_COPY_USED, extra ? extra->value : "");
        return 0;
}

/* Returns 0, or a negative errno that why_ignored() explains. */
static int use_copy(Boot *boot, const char *text, size_t n_bytes) {
        const Writer *writer = &boot->writer;
        const CopyOwner owner = writer_owner(writer);
        _cleanup_(boot_choice_done) BootChoice choice = { 0 };
        uint64_t age_s;
        int r;

        boot->text = malloc(n_bytes + 1);
        if (!boot->text)
                return -ENOMEM;
        if (n_bytes > 0)
                memcpy(boot->text, text, n_bytes);
        r = copy_parse(&boot->copy, boot->text, n_bytes);
        if (r < 0)
                return r;
        if (!copy_is_of(&boot->copy, &owner))
                return -EXDEV;
        age_s = copy_age_s(&boot->copy, env_wall_us(loop_env(writer->agent->loop)) / US_PER_S);
        if (writer->max_age_us > 0 && age_s > writer->max_age_us / US_PER_S)
                return -ETIME;
        r = boot_choose(&boot->copy, &choice);
        return r ?: take_units(boot, &choice, age_s);
}

/* READING */

static const char *why_ignored(int error) {
        switch (error) {
        case -ENOENT:
                return "there is none";
        case -EBADMSG:
        case -ENOBUFS:
                return "it is damaged";
        case -EXDEV:
                return "it is from another cluster or machine";
        case -ETIME:
                return "its last contact with the store is older than schedule_max_age, or the clock is wrong";
        default:
                return strerror(-error);
        }
}

static int task_run(const AgentDiskTask *, AgentDisk *disk, Buf *answer) {
        return disk->read(disk, answer);
}

static void task_done(AgentDiskTask *task, int status, const char *answer, size_t n_bytes) {
        Boot *boot = container_of(task, Boot, task);
        int r;

        boot->phase = BOOT_WAITING;
        r = status ?: use_copy(boot, answer, n_bytes);
        if (r == -ENOMEM) {
                wait_for_store(boot, BOOT_RETRY_US);
        } else if (r < 0) {
                log_line(LOG_WARNING,
                         "The store %s, and no unit starts from the schedule on disk: %s",
                         store_trouble(boot->writer.agent), why_ignored(r));
                set_phase(boot, BOOT_OVER);
                notify(boot, AGENT_COPY_IGNORED, "");
        }
}

/* WAITING */

/* Begins to read the schedule on disk when the wait for the store is over. If a connected store has
 * already listed the schedule, the disk is not used: the machine either joins in a moment, or is
 * kept out on purpose. The exception is a full store, which grants no lease. */
static void check_store(Boot *boot) {
        const Agent *agent = boot->writer.agent;
        const Store *store = registry_store(agent->registry);

        if (timer_is_set(&boot->timer) || !host_is_ready(agent->host) ||
            (agent->was_synced && store_is_connected(store) && !store_space(store).is_full))
                return;
        boot->task = (AgentDiskTask){ task_run, task_done, COPY_MAX_BYTES };
        if (boot->writer.disk->begin(boot->writer.disk, &boot->task) < 0)
                wait_for_store(boot, BOOT_RETRY_US);
        else
                boot->phase = BOOT_READING;
}

/* For agent.c and the daemon */

int agent_set_boot_rules(Agent *agent, const AgentBootRules *rules) {
        Boot *boot = boot_of(agent);
        char *cluster = boot ? strdup(rules->cluster) : NULL;

        if (!cluster)
                return boot ? -ENOMEM : 0;
        if (!streq_optional(boot->writer.cluster, cluster))
                writer_outdate(&boot->writer);
        free(boot->writer.cluster);
        boot->writer.cluster = cluster;
        boot->writer.max_age_us = rules->max_age_us;
        boot->wait_us = rules->wait_us;
        return 0;
}

int agent_boot_new(Agent *agent, const AgentOptions *options,
                   void (*assign)(AgentUnit *unit, const Record *record)) {
        Boot *boot;

        if (!options->disk)
                return 0;
        boot = *boot_slot(agent) = malloc(sizeof(*boot));
        if (!boot)
                return -ENOMEM;
        *boot = (Boot){ .writer = { agent, options->disk, options->pack_extra },
                        .assign = assign,
                        .on_copy = options->on_copy,
                        .phase = BOOT_OVER,
                        .timer.fn = agent_wake };
        return agent_set_boot_rules(agent, &options->boot);
}

void agent_boot_start(Agent *agent) {
        if (boot_of(agent) && agent->earlier_lease == 0)
                wait_for_store(boot_of(agent), boot_of(agent)->wait_us);
}

void agent_boot_end(Agent *agent) {
        Boot *boot = boot_of(agent);

        if (boot && boot->phase == BOOT_RUNNING)
                log_line(LOG_NOTICE, "The store is back: its schedule replaces the one on disk");
        if (boot && (boot->phase == BOOT_READING || boot->phase == BOOT_RUNNING))
                wait_for_store(boot, boot->wait_us);
}

bool agent_runs_from_copy(const Agent *agent) {
        return agent->recall;
}

void agent_copy_outdated(Agent *agent) {
        if (boot_of(agent))
                writer_outdate(&boot_of(agent)->writer);
}

void agent_delete_copy(Agent *agent) {
        Boot *boot = boot_of(agent);

        if (!boot || boot->writer.is_deleted || agent->is_closing)
                return;
        log_line(LOG_NOTICE, "Deleting the schedule on disk: this machine %s",
                 agent->stay == AGENT_STAYS ? "was removed from the cluster"
                                            : "leaves the cluster");
        set_phase(boot, BOOT_OVER);
        writer_delete(&boot->writer);
        notify(boot, AGENT_COPY_DELETED, "");
}

/* During a shutdown systemd stops the units in parallel with fleetd, so they may be gone before the
 * leader reacts to this machine's leaving, by removing each assignment or marking it as leaving. */
bool agent_boot_awaits_leader(Agent *agent) {
        Boot *boot = boot_of(agent);

        if (!boot || boot->writer.is_deleted || boot->phase != BOOT_OVER)
                return false;
        if (boot->leader_until_us == 0) {
                boot->leader_until_us = loop_now_us(agent->loop) + BOOT_LEADER_US;
                timer_set_at(agent->loop, &boot->timer, boot->leader_until_us);
        }
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
                    !unit->assignment.is_leaving)
                        return timer_is_set(&boot->timer);
        return false;
}

void agent_boot_close(Agent *agent) {
        if (!boot_of(agent))
                return;
        set_phase(boot_of(agent), BOOT_OVER);
        writer_close(&boot_of(agent)->writer);
}

void agent_boot_free(Agent *agent) {
        if (boot_of(agent))
                writer_done(&boot_of(agent)->writer);
        free(TAKE(*boot_slot(agent)));
}

/* Hooks */

static void boot_turn(Agent *agent) {
        Boot *boot = boot_of(agent);

        if (!boot)
                return;
        if (boot->phase != BOOT_OVER && agent->was_synced && agent->was_member)
                set_phase(boot, BOOT_OVER);
        if (boot->phase == BOOT_WAITING)
                check_store(boot);
        /* Delete the file when the machine leaves for good, but keep it over a shutdown. */
        if (agent->stay == AGENT_EMPTIES && !agent->is_shutdown)
                agent_delete_copy(agent);
        if (boot->phase == BOOT_OVER)
                writer_turn(&boot->writer);
}

static void boot_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        *verdict_of(unit) = BOOT_USE;
        agent_copy_outdated(unit->agent);
}

/* While running from disk, skip units not taken from it, except templates (never assigned). */
static bool boot_update(AgentUnit *unit) {
        return !unit->agent->recall || unit->origin == AGENT_ORIGIN_DISK ||
               unit_name_is_template(unit->name);
}

/* Stopping a unit without an assignment ends its handover, so it can be dropped from the file. */
static int boot_begin(AgentOp *op) {
        if (op->step == AGENT_STEP_STOP && op->unit->assignment_state == AGENT_ASSIGNMENT_NONE)
                agent_copy_outdated(op->unit->agent);
        return 0;
}

static bool boot_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        char room[NOTE_LINK_BYTES];

        if (step == AGENT_STEP_FORGET)
                agent_copy_outdated(unit->agent);
        if (unit->agent->recall && agent_step_starts(step) && outcome != AGENT_UNSETTLED)
                agent_link_write(unit, start_prefix, start_note(unit, room));
        return false;
}

/* Rewrite the schedule on disk: the unit may have passed its WaitFor=, or the files that it names may
 * have changed. */
static void boot_request_done(AgentUnit *unit) {
        agent_copy_outdated(unit->agent);
}

static void boot_report(const AgentUnit *unit, StateRecord *state) {
        if (unit->agent->recall)
                state->waits = boot_verdict_to_string(*verdict_of(unit));
}

/* Do not free a unit that was unloaded for a shutdown: the writer still needs its assignment. */
static unsigned boot_uses(const AgentUnit *unit) {
        return boot_of(unit->agent) && unit->assignment_state != AGENT_ASSIGNMENT_NONE
                       ? AGENT_USES_OBJECT
                       : 0;
}

const AgentFeature boot_feature = {
        .phase = AGENT_PHASE_GATE,
        .unit_bytes = sizeof(uint8_t),
        .agent_bytes = sizeof(Boot *),
        .on_assignment = boot_on_assignment,
        .turn = boot_turn,
        .update = boot_update,
        .begin = boot_begin,
        .ended = boot_ended,
        .request_done = boot_request_done,
        .report = boot_report,
        .uses = boot_uses,
};

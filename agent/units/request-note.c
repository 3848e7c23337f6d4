/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a local note on each unit's request, for the next fleetd process, which may find no state
 * of the unit in the store.
 *
 * The note is the target of a symbolic link ("17 950", "12 804 differs", "17 950 loaded"), because a
 * link uses no data block in /run.
 *
 * "loaded" means that a request to only load the unit is done. The state in the store says so too, but
 * expires with the lease. Without the note, the next fleetd would stop a service that a socket, a path
 * or another unit has started. So would this one when a move is taken back.
 *
 * A second link, whose name begins with a dot, has the generation of the last restart that has stopped
 * the unit. Any later start completes that restart, so the next fleetd does not repeat a slow one.
 *
 * A third names the request whose stop is in progress. If no daemon has seen that stop end, it is
 * repeated, so that the host can tell an exit status such as 143 from a failure. */

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"

static const char restart_prefix[] = ".";
static const char stopping_prefix[] = ".stopping=";

static const char *const marks[] = {
        [NOTE_PLAIN] = "",
        [NOTE_DIFFERS] = " differs",
        [NOTE_LOADED] = " loaded",
        [NOTE_RAN] = " ran",
};

DEFINE_UNIT_STATE(note_of, RequestNote, note_feature)

RequestNote agent_note(const AgentUnit *unit) {
        return *note_of(unit);
}

static bool link_path(const AgentUnit *unit, const char *prefix, char ret_path[PATH_MAX]) {
        const char *folder = unit->agent->requests_path;

        return folder && path_format(ret_path, "%s/%s%s", folder, prefix, unit->name) == 0;
}

bool agent_link_read(const AgentUnit *unit, const char *prefix, char ret_target[NOTE_LINK_BYTES]) {
        char path[PATH_MAX];

        memset(ret_target, 0, NOTE_LINK_BYTES);
        return link_path(unit, prefix, path) && readlink(path, ret_target, NOTE_LINK_BYTES - 1) > 0;
}

void agent_link_write(const AgentUnit *unit, const char *prefix, const char *target) {
        char path[PATH_MAX];

        if (!link_path(unit, prefix, path))
                return;
        (void)unlink(path);
        if (!target)
                return;
        (void)mkdir(unit->agent->requests_path, 0700);
        if (symlink(target, path) < 0)
                log_unit(LOG_DEBUG, unit->name, "Cannot create %s", path);
}

bool agent_link_has_generation(const AgentUnit *unit, const char *prefix, uint64_t generation) {
        char target[NOTE_LINK_BYTES];

        return agent_link_read(unit, prefix, target) && strtoull(target, NULL, 10) == generation;
}

void agent_link_write_generation(const AgentUnit *unit, const char *prefix, uint64_t generation) {
        char target[NOTE_LINK_BYTES];

        (void)snprintf(target, sizeof(target), "%" PRIu64, generation);
        agent_link_write(unit, prefix, generation > 0 ? target : NULL);
}

bool agent_note_has_loaded(const AgentUnit *unit, const ScheduleRecord *assignment) {
        const RequestNote *note = note_of(unit);

        return note->mark == NOTE_LOADED && assignment->desired == JOB_STATE_LOADED &&
               agent_request(assignment) <= note->request &&
               note->request <= assignment->generation;
}

static void note_read(const AgentUnit *unit, RequestNote *note) {
        char target[NOTE_LINK_BYTES], *rest;

        if (!agent_link_read(unit, "", target))
                return;
        note->request = strtoull(target, &rest, 10);
        note->written = strtoull(rest, &rest, 10);
        for (NoteMark mark = 0; mark < ELEMENTSOF(marks); mark++)
                if (streq(rest, marks[mark]))
                        note->mark = mark;
}

void agent_note_recall(AgentUnit *unit) {
        RequestNote *note = note_of(unit);

        if (note->request == 0)
                note_read(unit, note);
        if (agent_assignment(unit) && unit->done_generation == 0 &&
            agent_note_has_loaded(unit, &unit->assignment) && agent_unit_is_running(unit)) {
                unit->reached = JOB_STATE_LOADED;
                agent_set_done(unit, note->request, NULL);
        }
}

static void note_set_written_s(const AgentUnit *unit, uint64_t written_s) {
        const struct timespec times[] = { { .tv_nsec = UTIME_OMIT }, { (time_t)written_s } };
        char path[PATH_MAX];

        if (link_path(unit, "", path))
                (void)utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW);
}

void agent_note_write(AgentUnit *unit, RequestNote note) {
        const RequestNote former = *note_of(unit);
        char target[NOTE_LINK_BYTES];
        uint64_t kept_s;

        if (former.request == note.request && former.written == note.written &&
            former.mark == note.mark)
                return;
        if ((former.mark == NOTE_DIFFERS) != (note.mark == NOTE_DIFFERS))
                agent_mark_state(unit);
        *note_of(unit) = note;
        (void)snprintf(target, sizeof(target), "%" PRIu64 " %" PRIu64 "%s", note.request,
                       note.written, marks[note.mark]);
        kept_s = note.mark == NOTE_DIFFERS ? agent_note_written_s(unit) : 0;
        agent_link_write(unit, "", note.request == 0 ? NULL : target);
        if (kept_s > 0)
                note_set_written_s(unit, kept_s);
}

void agent_note_content(AgentUnit *unit, uint64_t request, uint64_t written) {
        const bool is_done = unit->done_generation == request && !unit->why;
        const RequestNote *note = note_of(unit);
        NoteMark mark = NOTE_PLAIN;

        if (is_done && unit->assignment.desired == JOB_STATE_LOADED)
                mark = NOTE_LOADED;
        else if ((is_done && unit->job_kind == AGENT_JOB_SINGLE) ||
                 (note->mark == NOTE_RAN && note->request == request))
                mark = NOTE_RAN;
        agent_note_write(unit, (RequestNote){ request, written, mark });
}

bool agent_note_predates_restore(AgentUnit *unit) {
        const uint64_t base = (uint64_t)registry_epoch_base(unit->agent->registry);

        if (base == 0)
                return false;
        agent_note_recall(unit);
        return note_of(unit)->request != 0 && note_of(unit)->written < base;
}

void agent_note_adopt_epoch(AgentUnit *unit) {
        RequestNote note = *note_of(unit);

        note.written = (uint64_t)registry_epoch_base(unit->agent->registry);
        agent_note_write(unit, note);
}

uint64_t agent_note_written_s(const AgentUnit *unit) {
        char path[PATH_MAX];
        struct stat st;

        return link_path(unit, "", path) && lstat(path, &st) == 0 ? (uint64_t)st.st_mtime : 0;
}

static void note_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        if (!unit->op || unit->op->step != AGENT_STEP_RESTART || *host_unit->active == '\0' ||
            agent_progress(host_unit->active) > 0)
                return;
        agent_link_write_generation(unit, restart_prefix, unit->op->restart);
}

static void note_adopt(AgentUnit *unit) {
        if (unit->assignment.restart > unit->restarted &&
            agent_link_has_generation(unit, restart_prefix, unit->assignment.restart))
                unit->restarted = unit->assignment.restart;
}

static void note_describe(const AgentUnit *unit, AgentSituation *situation) {
        RequestNote note = *note_of(unit);

        if (situation->file == AGENT_FILE_NEW || !situation->assignment ||
            agent_unit_has_content(unit))
                return;
        if (note.request == 0)
                note_read(unit, &note);
        if (note.request == agent_request(&unit->assignment))
                situation->file = AGENT_FILE_BEGUN;
}

static bool is_to_stay_down(const AgentUnit *unit) {
        return agent_assignment(unit) && !agent_assignment_starts(&unit->assignment);
}

static AgentStep note_filter(AgentUnit *unit, AgentStep step) {
        if (step != AGENT_STEP_DONE || !is_to_stay_down(unit) ||
            !streq(agent_unit_active(unit), "failed") ||
            !agent_link_has_generation(unit, stopping_prefix, agent_request(&unit->assignment)))
                return step;
        host_adopt_stop(unit->agent->host, unit->name);
        return AGENT_STEP_STOP;
}

static int note_begin(AgentOp *op) {
        if (op->step == AGENT_STEP_STOP && is_to_stay_down(op->unit) &&
            agent_unit_is_running(op->unit))
                agent_link_write_generation(op->unit, stopping_prefix,
                                            agent_request(&op->unit->assignment));
        return 0;
}

static bool note_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        if (outcome != AGENT_UNSETTLED &&
            (step == AGENT_STEP_STOP || step == AGENT_STEP_DONE || step == AGENT_STEP_FORGET))
                agent_link_write(unit, stopping_prefix, NULL);
        if (step == AGENT_STEP_FORGET)
                agent_link_write(unit, restart_prefix, NULL);
        return false;
}

const AgentFeature note_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(RequestNote),
        .on_host_unit = note_on_host_unit,
        .adopt = note_adopt,
        .describe = note_describe,
        .filter = note_filter,
        .begin = note_begin,
        .ended = note_ended,
};

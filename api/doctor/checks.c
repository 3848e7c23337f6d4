/* SPDX-License-Identifier: Apache-2.0 */

/* Runs all checks on what a doctor run has read. Those for the leader, the units and the records are in
 * this file. Pure: it depends on the view alone. */

#include "api/doctor/checks.h"
#include "lib/base/text.h"
#include "lib/model/health.h"

/* The leader */

static void check_leader(Findings *findings, const DoctorView *view) {
        findings_begin(findings, "leader");
        if (!view->leader) {
                findings_tag(findings, (Finding){ .kind = FINDING_STORE, .id = "leader" });
                findings_add(
                        findings, NULL,
                        "look at journalctl -u fleet on the machines; at least one must not have disable_engine set",
                        "no machine leads: nothing is scheduled");
        } else if (!doctor_is_present(view, view->leader))
                findings_add(findings, view->leader,
                             "wait for agent_ttl; look at journalctl -u fleet",
                             "the leader's machine is not there");
        else if (view->asked != 0 && !view->is_quick &&
                 doctor_machine(view, view->leader)->n_answers == 0)
                findings_add(
                        findings, view->leader, NULL,
                        "the leader did not answer; if its machine is down, nothing is scheduled until agent_ttl has passed");
        findings_end(findings, "%s%s%s",
                     view->leader ? findings_name(view, view->leader).text : "none",
                     view->standby ? "; the standby is " : "",
                     view->standby ? findings_name(view, view->standby).text : "");
}

const char *check_remedy_unmoved(const DoctorView *view) {
        if (view->unasked || (view->store_outcome == 0 && view->status.is_full))
                return "fix the store first: the leader cannot write to it";
        return "wait for agent_ttl, then look at journalctl -u fleet on the leader's machine";
}

/* Records */

/* Returns `remedy`, followed by the command that deletes the record `word` + `key` from this
 * cluster's store. The caller frees the result. */
static char *with_deletion(Findings *findings, const char *remedy, const char *word,
                           const char *key) {
        const DoctorView *view = findings->view;
        /* A key that fleet does not use already has the prefix, and may contain any character. */
        const char *prefix = begins_with(key, view->prefix) ? "" : view->prefix;
        char *text;

        if (strchr(key, '\''))
                text = text_format("%s. To delete it, use etcdctl del", remedy);
        else
                text = text_format(
                        "%s. To delete it, on %s%s, run: %s del '%s%s%s'", remedy,
                        findings_name(view, view->machine ?: "").text,
                        view->etcdctl
                                ? ""
                                : ", once store_listen=127.0.0.1:2379 is in fleet.conf and fleet is restarted",
                        view->etcdctl ?: "etcdctl", prefix, word, key);
        if (!text)
                findings->error = -ENOMEM;
        return text;
}

static void check_stray(Findings *findings, const DoctorStray *stray) {
        static const struct {
                const char *prefix, *remedy;
                bool deletes;
        } remedies[] = {
                { "unit/", "submit the unit again (fleetctl start --replace), or destroy it" },
                { "versions/",
                  "delete it: the unit loses its history, its set and, after an hour or two, its File= contents, so change and apply it again",
                  true },
                { "kept/",
                  "delete it; a version with this content cannot be rolled back to, and a File= with it must be applied again",
                  true },
                { "endpoint/", "delete it; if the unit runs there, restart it", true },
                { "awaited/",
                  "run 'fleetd follow ADDRESS' there; if it is lost, fleetctl remove it" },
                { "hold/", "when the unit runs on no machine, delete it", true },
                { "held/", "run 'systemctl restart fleet' on that machine; if it stays, delete it",
                  true },
                { "", "fleet leaves it alone or repairs it by itself; if it stays, delete it",
                  true },
        };
        _cleanup_(freep) char *deletion = NULL;
        const char *remedy;
        size_t i = 0;

        while (!begins_with(stray->key, remedies[i].prefix))
                i++;
        if (stray->kind == STRAY_OLD_COPY)
                remedy = NULL;
        else if (stray->kind == STRAY_STUCK)
                remedy =
                        "stop it on that machine, and fleet removes it. If it has RefuseManualStop=, run there: systemd-run --property=Conflicts=UNIT true";
        else if (stray->kind == STRAY_LACKING)
                remedy =
                        "to keep it, give its unit file to fleetctl start, or apply its folder, since the store lacks the file (if it has local data, with that machine in MachineID=); to end it, systemctl stop it on that machine";
        else if (remedies[i].deletes)
                remedy = deletion = with_deletion(findings, remedies[i].remedy, "", stray->key);
        else
                remedy = remedies[i].remedy;
        findings_add(findings, stray->key, remedy, "%s", stray->why);
}

/* Reports locks without the matching held/ record: no agent has written those. Locks of lost machines
 * are left out, since the leader removes them. */
static void check_locks(Findings *findings, const DoctorView *view) {
        FOREACH_IN_MAP (const DoctorLock, lock, &view->locks, node)
                if (lock->machine && !lock->is_held && doctor_is_present(view, lock->machine)) {
                        _cleanup_(freep) char *remedy = with_deletion(
                                findings, "if that machine does not run it, delete its lock",
                                "hold/", lock->unit);

                        findings_add(
                                findings, lock->unit, remedy,
                                "it is locked for machine %s, which does not know that: it cannot start anywhere else",
                                findings_name(view, lock->machine).text);
                }
}

static void check_endpoints(Findings *findings, const DoctorView *view) {
        FOREACH_IN_ARRAY (const DoctorAssignment, assignment, view->assignments,
                          view->n_assignments)
                if (assignment->state.endpoint != 0 && !assignment->has_endpoint)
                        findings_add(
                                findings, assignment->unit->name, "restart the unit",
                                "machine %s has announced it, but its record under endpoint/ is gone: it is not in DNS",
                                assignment->machine->name.text);
}

static void check_records(Findings *findings, const DoctorView *view) {
        size_t n_unused = 0;

        findings_begin(findings, "records");
        FOREACH_IN_ARRAY (const DoctorStray, stray, view->strays, view->n_strays)
                check_stray(findings, stray);
        check_locks(findings, view);
        check_endpoints(findings, view);
        findings->n_more += view->n_more_strays;
        FOREACH_IN_MAP (const DoctorFile, file, &view->files, node)
                n_unused += !file->is_used;
        findings_end(findings, "%zu unit%s, %zu assignment%s, %zu content%s (%zu of them unused)",
                     PLURAL(view->units.n_nodes), PLURAL(view->n_assignments),
                     PLURAL(view->files.n_nodes), n_unused);
}

/* Units */

static bool file_is_there(const DoctorView *view, const char *hash) {
        DoctorFile *file = *hash ? doctor_file(view, hash) : NULL;

        if (file)
                file->is_used = true;
        return file || !*hash;
}

static const char *remedy_for_absent(const DoctorView *view, const DoctorUnit *unit) {
        const DoctorMachine *machine = doctor_machine(view, unit->placement.machine);

        if (unit->placement.why)
                return "let the unit fit on another machine, or bring that one back unless it was removed";
        if (machine && machine->is_retained)
                return "bring that machine back; if it is really down: fleetctl evict";
        return check_remedy_unmoved(view);
}

static void check_place(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        const char *id = unit->placement.machine, *why = unit->placement.why;

        if (!unit->has_placement) {
                if (unit->n_assignments == 0)
                        findings_add(findings, unit->name,
                                     "look at journalctl -u fleet on the leader's machine",
                                     "it is scheduled nowhere, and no leader has said why");
        } else if (!id)
                findings_add(findings, unit->name,
                             "change its requirements, or add a machine that meets them",
                             "no machine fits: %s", why ? why : "-");
        else if (!doctor_is_present(view, id))
                findings_add(findings, unit->name, remedy_for_absent(view, unit),
                             "it is on machine %s, which is not there%s%s",
                             findings_name(view, id).text, why ? ": " : "", why ? why : "");
        else if (!unit->has_assignment_there)
                findings_add(findings, unit->name,
                             "wait a minute: the leader repairs it; else look at its log",
                             "its placement names machine %s, whose schedule does not have it",
                             findings_name(view, id).text);
        if (unit->placement.generation != 0 && unit->placement.generation < unit->record.generation)
                findings_add(findings, unit->name, NULL,
                             "the leader has not processed the last request yet");
}

/* Reports a global unit whose new content has reached only some machines. */
static void check_rollout(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        const UnitRollout *rollout = unit->record.rollout;

        if (file_is_there(view, rollout->former))
                findings_add(
                        findings, unit->name, NULL,
                        "machines up to %s have its new content, the others still the former one: fleetctl start --replace continues",
                        findings_name(view, rollout->upto).text);
        else
                findings_add(findings, unit->name,
                             "give all machines the new one: fleetctl start --replace",
                             "its former content %.8s is missing in the store", rollout->former);
}

static void check_attached(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        const DoctorFile *file = doctor_file(view, unit->record.file);
        const char *lacks = file ? file->lacks : NULL;

        if (lacks)
                findings_add(
                        findings, unit->name,
                        "change that file (a comment will do), then fleetctl apply, or start --replace",
                        "the content of its File=%s is missing or damaged in the store: no other machine can load the unit",
                        lacks);
        if (file && file->lacks_secret)
                findings_add(
                        findings, unit->name, "set it again: fleetctl secret set NAME",
                        "its version of the secret %s is missing or damaged in the store: no machine can load the unit again",
                        file->lacks_secret);
}

static void check_podman(Findings *findings, const DoctorUnit *unit, const DoctorFile *file,
                         const DoctorMachine *machine, const char *verb) {
        const char *version = metadata_get(&machine->record.metadata, "podman");
        char text[PODMAN_NEED_TEXT_BYTES];

        if (file && podman_is_too_old(&file->podman, unit->name, version))
                findings_add(findings, unit->name, NULL,
                             "it %s machine %s, whose podman is too old: %s", verb,
                             machine->name.text, podman_need_format(&file->podman, version, text));
}

/* Reports the machines that a global unit skips because their podman is too old. The leader gives a
 * reason only if the unit fits on no machine at all. */
static void check_left_out(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        const DoctorFile *file = doctor_file(view, unit->record.file);

        if (unit->n_assignments == 0 || !file || !file->requirements || !file->requirements->global)
                return;
        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next) {
                const RecordKey key = { RECORD_SCHEDULE, machine->id, unit->name };

                if (!metadata_unmet_key(&machine->record.metadata, file->requirements) &&
                    !doctor_assignment(view, &key))
                        check_podman(findings, unit, file, machine, "does not run on");
        }
}

static void check_unit(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        if (!unit->is_known || unit->is_bad)
                return;
        if (!file_is_there(view, unit->record.file))
                findings_add(findings, unit->name,
                             "submit it again: fleetctl apply, or start --replace",
                             "its content %.8s is missing in the store", unit->record.file);
        check_attached(findings, view, unit);
        if (unit->record.rollout)
                check_rollout(findings, view, unit);
        if (unit->record.desired != JOB_STATE_INACTIVE)
                check_place(findings, view, unit);
}

static Expectation expectation_of(const DoctorView *view, const DoctorAssignment *assignment) {
        const DoctorFile *file = doctor_file(view, assignment->record.file);

        if (assignment->record.desired != JOB_STATE_LAUNCHED)
                return EXPECT_NOTHING;
        /* The store has no record of the runs of a global job. */
        if (!assignment->unit->has_placement && file && file->is_job)
                return EXPECT_FINISH;
        return job_run_is_of(assignment->unit->ended, assignment->record.generation,
                             assignment->record.keeps)
                       ? EXPECT_FINISH
                       : EXPECT_START;
}

/* The agent has carried out the last request: is the unit still in the requested state? */
static void check_settled(Findings *findings, const DoctorView *view,
                          const DoctorAssignment *assignment) {
        const StateRecord *state = &assignment->state;
        const char *name = assignment->unit->name, *machine = assignment->machine->name.text;
        Expectation expectation = expectation_of(view, assignment);
        Health health = health_judge(state, expectation).health;
        const char *fell = state->fell ?: "", *colon = *fell ? ": " : "";

        if (strcmp(state->hash, assignment->record.file) != 0)
                findings_add(findings, name, "look at journalctl -u fleet there",
                             "on machine %s it has the wrong content", machine);
        else if (health == HEALTH_FAILED && expectation == EXPECT_NOTHING)
                findings_add(
                        findings, name,
                        "fleetctl status and fleetctl journal say why; a run that succeeds clears it, and so does fleetctl unload",
                        "its last run has failed on machine %s%s%s", machine, colon, fell);
        else if (health == HEALTH_FAILED)
                findings_add(
                        findings, name,
                        "fleetctl status and fleetctl journal say why; fleetctl start starts it again",
                        "it has failed on machine %s after it was started%s%s", machine, colon,
                        fell);
        else if (health == HEALTH_ENDED)
                findings_add(
                        findings, name, NULL,
                        "it is meant to run and does not on machine %s: it ended by itself, or somebody stopped it there%s",
                        machine,
                        state->is_stopped || state->facts.run_ms > 0
                                ? ""
                                : ", or a condition skipped it");
        else if (health == HEALTH_RESTARTING)
                findings_add(
                        findings, name, "fleetctl status and fleetctl journal say why",
                        "it does not keep running on machine %s: systemd keeps restarting it%s%s",
                        machine, *fell ? "; " : "", fell);
        else if (state->fell)
                findings_add(findings, name, NULL, "on machine %s, since it was last asked for: %s",
                             machine, state->fell);
}

/* For example, a restart after a failed health check, of a process that ignores SIGTERM. */
static bool is_stopping_after_failure(const DoctorAssignment *assignment) {
        const StateRecord *state = &assignment->state;

        return streq_optional(state->active, "deactivating") &&
               (state->why || (state->fell && state->generation == assignment->record.generation));
}

static const char *remedy_of_failure(const DoctorAssignment *assignment) {
        if (assignment->record.desired != JOB_STATE_LAUNCHED)
                return "fix the cause, then repeat the command";
        if (health_is_starting_after_failure(&assignment->state))
                return "wait, since systemd is starting it now. If that fails too, fix the cause, then fleetctl start it again";
        return "fix the cause, then fleetctl start it again";
}

static void check_assignment(Findings *findings, const DoctorView *view,
                             const DoctorAssignment *assignment) {
        const StateRecord *state = &assignment->state;
        const char *name = assignment->unit->name, *machine = assignment->machine->name.text;

        if (assignment->is_bad || !assignment->machine->is_present)
                return;
        check_podman(findings, assignment->unit, doctor_file(view, assignment->record.file),
                     assignment->machine, "stays on");
        if (state->data_warning)
                findings_add(findings, name, NULL, "on machine %s %s", machine,
                             state->data_warning);
        if (!assignment->has_state)
                findings_add(
                        findings, name, "wait a moment, then look at journalctl -u fleet there",
                        "machine %s, to which it is scheduled, reports nothing of it", machine);
        else if (state->is_data_missing && state->why)
                findings_add(findings, name,
                             "bring the data back on that machine; the unit then starts by itself",
                             "on machine %s it %s", machine, state->why);
        else if (is_stopping_after_failure(assignment))
                findings_add(
                        findings, name,
                        "systemd waits for it for up to TimeoutStopSec=; to end it now, run systemctl kill --signal=KILL for its service on that machine",
                        "on machine %s it is still stopping: %s", machine,
                        state->why ?: state->fell);
        else if (state->why)
                findings_add(findings, name, remedy_of_failure(assignment), "on machine %s: %s%s%s",
                             machine, state->why, state->fell ? "; " : "", state->fell ?: "");
        else if (state->is_differing)
                check_differing(findings, assignment);
        else if (state->wait_cause == WAIT_CAUSE_BLOCKED)
                findings_add(
                        findings, name,
                        "start or repair that unit, or take it out of WaitFor=; this one then starts by itself",
                        "on machine %s it %s", machine, state->waits);
        else if (wait_cause_is_of_units(state->wait_cause))
                findings_add(findings, name, NULL, "on machine %s it %s", machine, state->waits);
        else if (state->waits && state->is_unready && !state->is_provisional)
                findings_add(findings, name,
                             "it is not announced until then; if that lasts, see fleetctl journal",
                             "on machine %s it %s", machine, state->waits);
        else if (state->waits)
                findings_add(findings, name, NULL, "machine %s waits: %s", machine, state->waits);
        else if (state->generation != assignment->record.generation)
                findings_add(findings, name, NULL,
                             "machine %s is still working on the last request", machine);
        else
                check_settled(findings, view, assignment);
}

static void check_units(Findings *findings, const DoctorView *view, HashNode *const *units) {
        size_t n_wanted = 0;

        findings_begin(findings, "units");
        for (size_t i = 0; i < view->units.n_nodes; i++) {
                DoctorUnit *unit = container_of(units[i], DoctorUnit, node);

                n_wanted += unit->record.desired != JOB_STATE_INACTIVE;
                check_unit(findings, view, unit);
                check_left_out(findings, view, unit);
        }
        for (size_t i = 0; i < view->n_assignments; i++) {
                (void)file_is_there(view, view->assignments[i].record.file);
                check_assignment(findings, view, &view->assignments[i]);
        }
        check_updates(findings, view, units);
        check_data_moves(findings, view);
        check_entry_links(findings, view);
        check_diverged_data(findings, view);
        findings_end(findings, "%zu unit%s, %zu of them to be loaded or launched",
                     PLURAL(view->units.n_nodes), n_wanted);
}

/* A quick run (doctor --quick) */

static void check_unplaced(Findings *findings, const ReportRecord *report) {
        static const char remedy[] =
                "fleetctl why says what it lacks; change its requirements, or add a machine that meets them";

        for (size_t i = 0; i < report->unplaced.n_items; i++) {
                const char *text = report->unplaced.items[i];
                _cleanup_(freep) char *name = strndup(text, strcspn(text, " "));

                findings_add(findings, name, remedy, "no machine fits:%s",
                             text + strcspn(text, " "));
        }
        if (report->n_unplaced > report->unplaced.n_items) {
                findings->n_more += report->n_unplaced - report->unplaced.n_items;
                findings->n_problems = report->n_unplaced;
        }
}

static void check_by_leader(Findings *findings, const DoctorView *view) {
        const DoctorAnswer *answer = view->first_answer;

        while (answer && !streq_optional(answer->machine->id, view->leader))
                answer = answer->next;
        findings_begin(findings, "units");
        if (!answer && view->asked != 0)
                findings_add(
                        findings, view->leader,
                        "look there: systemctl status fleet, journalctl -u fleet",
                        "the leader did not answer within %d s: its fleetd hangs, or has lost the store",
                        (int)(doctor_view_patience_us(view) / US_PER_S));
        else if (answer && !answer->report.has_view)
                findings_add(findings, view->leader,
                             "wait; nothing is placed until it has finished",
                             "the leader is still reading the units");
        if (answer && answer->report.has_view) {
                check_unplaced(findings, &answer->report);
                findings_end(findings, "%zu unit%s, as the leader has placed them",
                             PLURAL(answer->report.n_known));
        } else
                findings_end(findings, "not checked");

        findings_begin(findings, "left-out");
        findings_add(findings, NULL, NULL, "fleetctl doctor without --quick checks these, too");
        findings_end(
                findings,
                "whether units run and daemons answer; clocks, access, the network, backups, records, ports");
}

int doctor_check_failed(const DoctorView *view, int status, DoctorOutcome *outcome) {
        Findings findings = { .outcome = outcome };

        findings_begin(&findings, "store");
        findings_add(&findings, NULL, check_remedy_store(view),
                     "the records could not be read to the end: %s; try again, or with --quick",
                     registry_outcome_to_string(status));
        findings_end(&findings, "nothing else was checked");
        return findings.error ?: text_copy(view->machine, &outcome->machine);
}

int doctor_check(DoctorView *view, DoctorOutcome *outcome) {
        _cleanup_(freep) HashNode **machines = NULL;
        _cleanup_(freep) HashNode **answers = NULL;
        _cleanup_(freep) HashNode **units = NULL;
        Findings findings = { .outcome = outcome,
                              .view = view,
                              .lists_alerts = view->lists_alerts };

        if (findings_name_machines(view) < 0 || hash_map_sorted(&view->machines, &machines) < 0 ||
            hash_map_sorted(&view->answers, &answers) < 0 ||
            hash_map_sorted(&view->units, &units) < 0)
                return -ENOMEM;
        for (size_t i = view->machines.n_nodes; i-- > 0;) {
                container_of(machines[i], DoctorMachine, node)->next = view->first_machine;
                view->first_machine = container_of(machines[i], DoctorMachine, node);
        }
        for (size_t i = view->answers.n_nodes; i-- > 0;) {
                container_of(answers[i], DoctorAnswer, node)->next = view->first_answer;
                view->first_answer = container_of(answers[i], DoctorAnswer, node);
        }
        outcome->machine = view->machine ? strdup(view->machine) : NULL;

        check_store(&findings, view);
        check_members(&findings, view);
        check_leader(&findings, view);
        check_machines(&findings, view);
        if (view->is_quick) {
                check_versions(&findings, view);
                check_by_leader(&findings, view);
                return findings.error;
        }
        check_clocks(&findings, view);
        check_versions(&findings, view);
        check_access(&findings, view);
        check_network(&findings, view);
        check_backups(&findings, view);
        check_data_backups(&findings, view);
        check_units(&findings, view, units);
        if (view->lists_alerts)
                check_services(&findings, view);
        else
                check_records(&findings, view);
        return findings.error;
}

static const char *remedy_for_store(bool is_closed, bool is_replicated) {
        if (is_closed)
                return "if the reason names a command, run that, or repeat it if it was interrupted. Otherwise have this machine use the store that has the records now, and run 'systemctl restart fleet' here; or, to stay with the old one, run 'fleetd store open' for it before any machine uses the new one";
        if (is_replicated)
                return "check the way to the store's members, and systemctl status fleet-etcd on each: more than half of them must run, and one that runs without answering needs 'systemctl restart fleet-etcd'. If too many are lost for good, see \"A lost quorum\" in fleet's recovery.md; if their data is, run 'fleetd restore --replicated'";
        return "look at etcd, or at the machine that serves the store, and at the way to it from here; this machine joins by itself once it gets there. If the store has a new address, or was restored elsewhere, run 'fleetd follow ADDRESS' here. If it is lost for good, fleet's recovery.md says how to restore it from a backup. Ask another machine's API how the rest of the cluster is";
}

int doctor_check_alone(const char *machine, const ReportRecord *report, bool is_closed,
                       ApiObstacle obstacle, bool lists_alerts, DoctorOutcome *outcome) {
        const char *out_of_reach = is_closed ? "closed" : "out of reach";
        const MachineName name = machine_name(machine ?: "", report->hostname, false);
        Findings findings = { .outcome = outcome,
                              .own_name = name.text,
                              .lists_alerts = lists_alerts };

        outcome->machine = machine ? strdup(machine) : NULL;
        findings_begin(&findings, "store");
        findings_tag(&findings, (Finding){ .kind = FINDING_NO_STORE, .id = "" });
        findings_add(&findings, machine,
                     obstacle.remedy ?: remedy_for_store(is_closed, obstacle.is_replicated),
                     "this machine %s: %s. Its %zu unit%s %s running, unless Exclusive",
                     obstacle.remedy || is_closed ? "is not in the cluster"
                                                  : "gets no answer from the store",
                     report->why ? report->why : "it cannot reach etcd", PLURAL(report->n_units),
                     report->n_units == 1 ? "keeps" : "keep");
        findings_end(&findings, "%s", obstacle.remedy ? "within reach" : out_of_reach);
        findings_begin(&findings, "machines");
        if (report->is_host_lost)
                findings_add(&findings, machine, "systemctl is-system-running, journalctl -u fleet",
                             "systemd does not answer fleetd on this machine");
        if (report->resolver_fault)
                findings_add(&findings, machine, check_remedy_resolver, "%s",
                             report->resolver_fault);
        findings_end(&findings, "only this one was checked");
        return findings.error;
}

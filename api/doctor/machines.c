/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the machines that a doctor run has found, and what their daemons have answered. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/model/cluster-ttl.h"

/* Machines and their daemons */

/* Are all of its keys revoked, as by fleetctl remove? */
static bool is_removed(const DoctorView *view, const char *id) {
        return strlist_has(&view->revoked, id) && !strlist_has(&view->admitted, id);
}

static void tag_loss(Findings *findings, const DoctorView *view, const char *id,
                     const char *hostname) {
        findings_tag(
                findings,
                (Finding){
                        .kind = FINDING_MACHINE,
                        .name = hostname,
                        .is_planned = doctor_is_maintained(doctor_machine(view, id)),
                        .remedy =
                                "start the machine, or repair its network. If it is gone for good, fleetctl remove it" });
}

static const Event *find_loss(const DoctorView *view, const char *id) {
        FOREACH_IN_ARRAY (const Event, loss, view->losses, view->n_losses)
                if (streq(loss->machine, id))
                        return loss;
        return NULL;
}

static void check_absent(Findings *findings, const DoctorView *view, const DoctorMachine *machine) {
        const Event *loss = find_loss(view, machine->id);
        /* A machine that has left in order is not lost, unless units wait for it. */
        const bool is_lost = (loss && machine->n_assignments > 0) || machine->is_retained ||
                             machine->n_singles > 0;

        if (is_lost && !is_removed(view, machine->id))
                tag_loss(findings, view, machine->id, loss ? loss->hostname : NULL);
        if (machine->is_retained)
                findings_add(
                        findings, machine->id,
                        "find out what they have in common; if the store has a new address, run 'fleetd follow ADDRESS' there. Its units move when so many are back that evictions resume. If it is really down, at once: fleetctl evict",
                        "the machine is not there and keeps its units, because too many machines vanished together (eviction_limit)");
        else if (machine->n_singles > machine->n_misfits)
                findings_add(
                        findings, machine->id, check_remedy_unmoved(view),
                        "the machine is not there, and the leader has not yet moved %zu unit%s off it",
                        PLURAL(machine->n_singles - machine->n_misfits));
        else if (machine->n_singles > 0 && is_removed(view, machine->id))
                findings_add(
                        findings, machine->id,
                        "give each unit another machine that fits, or let this one join again with fleetd join --force",
                        "the machine was removed, and is still the only one that fits %zu unit%s",
                        PLURAL(machine->n_singles));
        else if (machine->n_singles == 1)
                findings_add(
                        findings, machine->id,
                        "bring it back, or give the unit another machine that fits",
                        "the machine is not there, and 1 unit that fits nowhere else stays scheduled to it");
        else if (machine->n_singles > 0)
                findings_add(
                        findings, machine->id,
                        "bring it back, or give the units another machine that fits",
                        "the machine is not there, and %zu units that fit nowhere else stay scheduled to it",
                        machine->n_singles);
        else if (machine->n_assignments > 0 && !is_removed(view, machine->id))
                findings_add(
                        findings, machine->id, NULL,
                        "the machine is not there; %zu global unit%s %s scheduled to it until it is back, or for an hour",
                        PLURAL(machine->n_assignments),
                        machine->n_assignments == 1 ? "stays" : "stay");
}

static void check_machine(Findings *findings, const DoctorView *view,
                          const DoctorMachine *machine) {
        const Label label = findings_label(machine->record.hostname, machine->record.address);

        if (machine->is_present && machine->record.is_leaving)
                findings_add(findings, machine->id, NULL,
                             "%s leaves the cluster, and hands its units over", label.text);
        if (machine->is_present && machine->record.unhealthy)
                findings_add(
                        findings, machine->id,
                        "look there: systemctl is-system-running, df /run, journalctl -u fleet",
                        "%s is unhealthy, and gets only units that fit nowhere else: %s",
                        label.text, machine->record.unhealthy);
        if (machine->is_present && view->asked != 0 && machine->n_answers == 0 && !view->is_quick)
                findings_add(
                        findings, machine->id,
                        "look there: systemctl status fleet, journalctl -u fleet, and whether it reaches etcd. After agent_ttl it counts as lost, and its units are started elsewhere",
                        "%s did not answer within %d s: its fleetd hangs, or has lost the store",
                        label.text, (int)(doctor_view_patience_us(view) / US_PER_S));
        if (!machine->is_present)
                check_absent(findings, view, machine);
}

/* Reports machines lost in the last hour, except those with units, which check_absent() reports. */
static void check_losses(Findings *findings, const DoctorView *view) {
        FOREACH_IN_ARRAY (const Event, loss, view->losses, view->n_losses) {
                const DoctorMachine *machine = doctor_machine(view, loss->machine);
                const QuorumMember *member = view->quorum ? quorum_find(view->quorum, loss->machine)
                                                          : NULL;
                const bool has_units = machine &&
                                       (machine->is_retained || machine->n_assignments > 0);

                if (is_removed(view, loss->machine) || doctor_is_present(view, loss->machine))
                        continue;
                if (!has_units)
                        tag_loss(findings, view, loss->machine, loss->hostname);
                if (member && member->health == QUORUM_HEALTHY)
                        findings_add(
                                findings, loss->machine, NULL,
                                "%s was lost within the last hour, but its member of the store still answers: run fleetctl doctor there",
                                machine_name(loss->machine, loss->hostname, false).text);
                else if (!has_units)
                        findings_add(
                                findings, loss->machine, NULL,
                                "%s was lost within the last hour, and has not come back; if it is gone for good and not removed yet, run: fleetctl remove %s",
                                machine_name(loss->machine, loss->hostname, false).text,
                                loss->machine);
        }
}

static void check_operations(Findings *findings, const DoctorMachine *machine) {
        const Label label = findings_label(machine->record.hostname, machine->record.address);

        if (machine->is_drained && machine->n_singles > 0)
                findings_add(
                        findings, machine->id, NULL,
                        "%s is drained, but still has %zu unit%s; fleetctl drain --wait says why",
                        label.text, PLURAL(machine->n_singles));
        else if (machine->is_drained)
                findings_add(findings, machine->id, NULL,
                             "%s is drained; it gets units again after fleetctl undrain",
                             label.text);
        if (machine->has_reboot)
                findings_add(
                        findings, machine->id, NULL,
                        "%s is part of a fleetctl reboot that has not finished; if that has stopped, run it again, or with --cancel",
                        label.text);
}

static void check_answer(Findings *findings, const DoctorAnswer *answer) {
        const ReportRecord *report = &answer->report;
        const char *id = answer->machine->id;
        const Label label = findings_label(report->hostname, report->address);

        if (report->state_fault)
                findings_add(findings, id, report->state_remedy ?: "see journalctl -u fleet there",
                             "on %s: %s", label.text, report->state_fault);
        else if (report->why)
                findings_add(
                        findings, id,
                        "if both were made from one image, give the clone an ID of its own: " MACHINE_NEW_ID_COMMAND
                        "; else look at journalctl -u fleet there",
                        "%s is kept out of the cluster: %s", label.text, report->why);
        if (report->lacks_address)
                findings_add(
                        findings, id, NULL,
                        "%s does not have the address of its public_ip. Unless that is due to NAT, run 'fleetd init --address ADDRESS' there if it has the store; otherwise correct /etc/fleet/fleet.conf, and run 'systemctl reload fleet'",
                        label.text);
        if (report->is_host_lost)
                findings_add(findings, id,
                             "look there: systemctl is-system-running, journalctl -u fleet",
                             "systemd does not answer fleetd on %s: its units are not managed",
                             label.text);
        if (report->resolver_fault)
                findings_add(findings, id, check_remedy_resolver, "on %s: %s", label.text,
                             report->resolver_fault);
        for (const char *line = report->entry_faults, *end; line && (end = strchr(line, '\n'));
             line = end + 1) {
                findings_tag(findings, (Finding){ .kind = FINDING_ENTRY });
                findings_add(findings, id,
                             "see \"When a domain does not work\" in fleet's entry.md",
                             "the entry on %s: %.*s", label.text, (int)(end - line), line);
        }
        if (report->disk_percent >= DOCTOR_FULL_PERCENT)
                findings_add(
                        findings, id, NULL,
                        "the disk that holds the built-in store on %s is %llu%% full: make room, since at 100%% nothing is scheduled or reported",
                        label.text, (unsigned long long)report->disk_percent);
        if (report->n_late > 0)
                findings_add(
                        findings, id, "look at journalctl -u fleet there, and at the store",
                        "%s could not report %llu of its %zu unit%s for some seconds: what is shown of them is not what systemd says",
                        label.text, (unsigned long long)report->n_late, PLURAL(report->n_units));
}

static const char *address_of(const DoctorMachine *machine) {
        return machine->record.address ?: "";
}

static int compare_addresses(const void *a, const void *b) {
        const DoctorMachine *const *x = a, *const *y = b;

        return strcmp(address_of(*x), address_of(*y)) ?: strcmp((*x)->id, (*y)->id);
}

/* These machines have the same address, or none: a connection to it may reach any of them. */
static void report_address(Findings *findings, const DoctorMachine *const *machines,
                           size_t n_machines) {
        static const char remedy[] =
                "set public_ip in /etc/fleet/fleet.conf of each to an address that the others reach, then run 'systemctl reload fleet' there";
        const char *address = address_of(machines[0]);
        const NameList names = findings_list(machines, n_machines);

        if (*address)
                findings_add(
                        findings, address, remedy,
                        "%zu machines have this address, so that fleetctl ssh, status and journal cannot tell them apart: %s",
                        n_machines, names.text);
        else
                findings_add(
                        findings, NULL, remedy,
                        "no address is known of %s: fleetctl ssh, status and journal do not get there",
                        names.text);
}

static void check_addresses(Findings *findings, const DoctorView *view) {
        _cleanup_(freep)
                const DoctorMachine **all = calloc(view->machines.n_nodes + 1, sizeof(*all));
        size_t n = 0;

        if (!all) {
                findings->error = -ENOMEM;
                return;
        }
        FOREACH_IN_MAP (const DoctorMachine, machine, &view->machines, node)
                if (machine->is_present && !machine->is_bad)
                        all[n++] = machine;
        qsort(all, n, sizeof(*all), compare_addresses);
        for (size_t first = 0, end = 0; first < n; first = end) {
                while (end < n && streq(address_of(all[end]), address_of(all[first])))
                        end++;
                if (end - first > 1 || !*address_of(all[first]))
                        report_address(findings, all + first, end - first);
        }
}

/* Notes that agent_ttl=auto has grown with the cluster: the admin may not expect slower failover. */
static void check_ttl(Findings *findings, const DoctorView *view) {
        uint32_t longest_s = 0;
        size_t n_longest = 0;

        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next) {
                /* A TTL outside the valid range is temporary: it is left from a move of the store,
                 * until the machine follows that move. */
                if (!machine->is_present || !machine->record.has_auto_ttl ||
                    !cluster_ttl_is_valid(machine->record.ttl_s))
                        continue;
                if (machine->record.ttl_s > longest_s) {
                        longest_s = machine->record.ttl_s;
                        n_longest = 0;
                }
                n_longest += machine->record.ttl_s == longest_s;
        }
        if (longest_s > CLUSTER_TTL_MIN_S)
                findings_add(
                        findings, NULL, NULL,
                        "agent_ttl=auto is %u s on %zu machine%s, because the cluster is large: a lost machine is noticed after that time",
                        longest_s, PLURAL(n_longest));
}

void check_machines(Findings *findings, const DoctorView *view) {
        size_t n_present = 0;

        findings_begin(findings, "machines");
        if (view->unasked)
                findings_add(findings, NULL, "fix the store first",
                             "the machines cannot be asked for reports: %s", view->unasked);
        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next) {
                n_present += machine->is_present;
                check_machine(findings, view, machine);
                check_operations(findings, machine);
        }
        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next)
                check_answer(findings, answer);
        check_losses(findings, view);
        check_addresses(findings, view);
        check_ttl(findings, view);
        findings_end(findings, view->is_quick ? "%zu machine%s" : "%zu machine%s, %zu answer%s",
                     PLURAL(n_present), PLURAL(view->answers.n_nodes));
}

/* A lower bound on how far this clock is ahead of ours, in ms; negative = behind. The answer was
 * written at some time between our request and the poll that found it. */
static int64_t skew_ms(const DoctorView *view, const DoctorAnswer *answer) {
        const int64_t wall_ms = (int64_t)answer->report.wall_ms;
        const int64_t earliest_ms = (int64_t)view->asked_ms + answer->report.waited_ms;

        if (wall_ms > (int64_t)answer->received_ms)
                return wall_ms - (int64_t)answer->received_ms;
        return wall_ms < earliest_ms ? wall_ms - earliest_ms : 0;
}

void check_clocks(Findings *findings, const DoctorView *view) {
        int64_t worst_ms = 0;

        findings_begin(findings, "clocks");
        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next) {
                int64_t ms = skew_ms(view, answer), size_ms = ms < 0 ? -ms : ms;

                worst_ms = size_ms > worst_ms ? size_ms : worst_ms;
                if ((uint64_t)size_ms * US_PER_MS < DOCTOR_SKEW_US)
                        continue;
                findings_add(
                        findings, answer->machine->id,
                        "have it keep time: timedatectl set-ntp true (fleet itself does not depend on it, logs and certificates do)",
                        "the clock of %s is at least %lld.%03lld s %s that of the machine that answers here",
                        findings_label(answer->report.hostname, answer->report.address).text,
                        (long long)(size_ms / 1000), (long long)(size_ms % 1000),
                        ms > 0 ? "ahead of" : "behind");
        }
        findings_end(findings,
                     worst_ms > 0 ? "%zu clock%s, one of them %lld ms off at least"
                                  : "%zu clock%s, none seen to be off",
                     PLURAL(view->answers.n_nodes), (long long)worst_ms);
}

/* Compares the versions of one program, and adds a note if there are several. */
static void check_program(Findings *findings, const DoctorView *view, const char *program,
                          size_t offset) {
        const char *first = NULL, *other = NULL;
        size_t n_first = 0, n_other = 0;

        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next) {
                const char *version = *(char *const *)((const char *)&answer->report + offset);

                if (!version)
                        continue;
                first = first ? first : version;
                if (streq(version, first)) {
                        n_first++;
                        continue;
                }
                other = other ? other : version;
                n_other++;
        }
        if (other)
                findings_add(findings, program, NULL,
                             "machines differ in %s: %zu %s %s, %zu another version, such as %s",
                             program, n_first, n_first == 1 ? "has" : "have", first, n_other,
                             other);
}

static void check_levels(Findings *findings, const DoctorView *view) {
        FeatureLevel highest = 0;

        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next)
                highest = machine->record.level > highest ? machine->record.level : highest;
        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next) {
                const MachineRecord *record = &machine->record;
                const Label label = findings_label(record->hostname, record->address);

                if (!machine->is_present || machine->is_bad)
                        continue;
                if (record->level < LEVEL_OLDEST)
                        findings_add(
                                findings, machine->id, "upgrade it to fleet 2.4.0 first",
                                "fleetd on %s is too old to be in one cluster with this version",
                                label.text);
                else if (record->level < highest)
                        findings_add(
                                findings, machine->id, NULL,
                                "fleetd on %s has feature level %u, and others have %u: newer features are refused until it is upgraded",
                                label.text, record->level, highest);
        }
}

void check_versions(Findings *findings, const DoctorView *view) {
        findings_begin(findings, "versions");
        check_levels(findings, view);
        check_program(findings, view, "fleetd", offsetof(ReportRecord, version));
        check_program(findings, view, "etcd", offsetof(ReportRecord, store_version));
        findings_end(findings,
                     view->is_quick ? "the machines' feature levels"
                                    : "fleetd of %zu machine%s, and the store",
                     PLURAL(view->answers.n_nodes));
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the network between machines, by the survey that a doctor run makes each fleet-net take.
 *
 * A broken machine breaks all of its tunnels. So a machine with a fault of its own is reported once,
 * and a broken tunnel under that end which has more of them. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/base/collections/array.h"

/* What is wrong between two machines. The worse comes later. */
typedef enum Break { BREAK_NONE, BREAK_NARROW, BREAK_SILENT, BREAK_UNSHAKEN, _BREAK_MAX } Break;

/* The machines whose tunnels should work, and what the survey says of each pair. */
typedef struct Mesh {
        const DoctorMachine *machines[NETWORK_MACHINES_MAX];
        size_t n_machines;
        uint8_t breaks[NETWORK_MACHINES_MAX][NETWORK_MACHINES_MAX];
        size_t n_breaks[NETWORK_MACHINES_MAX];
} Mesh;

/* Reading */

int doctor_apply_network(DoctorView *view, const Record *record) {
        return network_record_copy(&record->network, &view->plan.network);
}

int doctor_apply_peer(DoctorView *view, const Record *record) {
        DoctorMachine *machine = doctor_machine(view, record->peer.machine);
        PeerRecord *peer;

        if (record->peer.is_removed || record->peer.since_s != view->plan.network.since_s)
                return 0;
        if (machine)
                machine->is_peer = record->peer.key != NULL;
        peer = ARRAY_APPEND(view->plan.peers, view->plan.n_peers);
        return peer ? peer_record_copy(&record->peer, peer) : -ENOMEM;
}

int doctor_apply_tunnel(DoctorView *view, const Record *record) {
        DoctorMachine *machine = doctor_machine(view, record->key.machine);

        if (!machine || record->is_bad)
                return 0;
        tunnel_record_done(&machine->tunnel);
        return tunnel_record_copy(&record->tunnel, &machine->tunnel);
}

/* Has its fleetd passed the question on, and its fleet-net not answered? */
static bool owes_survey(const DoctorView *view, const DoctorMachine *machine) {
        return machine->is_present && machine->n_answers > 0 &&
               machine->tunnel.asked < (uint64_t)view->asked;
}

bool doctor_view_awaits_survey(const DoctorView *view) {
        if (!network_is_on(&view->plan.network))
                return false;
        FOREACH_IN_MAP (const DoctorMachine, machine, &view->machines, node)
                if (machine->is_peer && owes_survey(view, machine))
                        return true;
        return false;
}

/* Single machines */

static void tag(Findings *findings, const DoctorMachine *machine) {
        findings_tag(findings, (Finding){ .kind = FINDING_NETWORK,
                                          .is_planned = doctor_is_maintained(machine) });
}

/* Returns whether its tunnels should work. */
static bool check_member(Findings *findings, const DoctorView *view, const DoctorMachine *machine) {
        const Label label = findings_label(machine->record.hostname, machine->record.address);
        const TunnelRecord *tunnel = &machine->tunnel;

        if (machine->is_peer && !tunnel->fault && !owes_survey(view, machine))
                return true;

        tag(findings, machine);
        if (tunnel->fault)
                findings_add(findings, machine->id,
                             "correct that there; fleet-net tries again by itself", "on %s: %s",
                             label.text, tunnel->fault);
        else if (!machine->is_peer)
                findings_add(
                        findings, machine->id,
                        "if it has just joined, wait a few seconds; otherwise see 'journalctl -u fleet -u fleet-net' there",
                        "%s is not part of the network, so the others do not reach its services",
                        label.text);
        else
                findings_add(
                        findings, machine->id, "run 'systemctl restart fleet-net' there",
                        "fleet-net on %s did not answer: nothing updates its tunnels, or restores its tables in nftables if they were flushed",
                        label.text);
        return false;
}

static void check_repairs(Findings *findings, const DoctorMachine *machine) {
        const Label label = findings_label(machine->record.hostname, machine->record.address);
        const TunnelRecord *tunnel = &machine->tunnel;

        if (tunnel->n_repairs > 0)
                findings_add(
                        findings, machine->id, NULL,
                        "fleet's tables in nftables were flushed or changed on %s, and fleet-net has restored them (%zu time%s). If /etc/nftables.conf there has 'flush ruleset', let it flush only its own tables, since each flush interrupts the containers' connections",
                        label.text, PLURAL(tunnel->n_repairs));
}

/* Pairs */

static Break seen_from(const DoctorView *view, const DoctorMachine *from, const DoctorMachine *to) {
        const TunnelRecord *tunnel = &from->tunnel;

        if (view->asked == 0 || tunnel->asked < (uint64_t)view->asked)
                return BREAK_NONE;
        if (strlist_has(&tunnel->unshaken, to->id))
                return BREAK_UNSHAKEN;
        if (strlist_has(&tunnel->silent, to->id))
                return BREAK_SILENT;
        return strlist_has(&tunnel->narrow, to->id) ? BREAK_NARROW : BREAK_NONE;
}

static void find_breaks(Mesh *mesh, const DoctorView *view) {
        for (size_t i = 0; i < mesh->n_machines; i++)
                for (size_t k = 0; k < i; k++) {
                        const Break there = seen_from(view, mesh->machines[i], mesh->machines[k]),
                                    back = seen_from(view, mesh->machines[k], mesh->machines[i]),
                                    worse = there > back ? there : back;

                        mesh->breaks[i][k] = mesh->breaks[k][i] = (uint8_t)worse;
                        mesh->n_breaks[i] += worse != BREAK_NONE;
                        mesh->n_breaks[k] += worse != BREAK_NONE;
                }
}

static bool is_reported_under(const Mesh *mesh, size_t i, size_t other) {
        return mesh->n_breaks[i] > mesh->n_breaks[other] ||
               (mesh->n_breaks[i] == mesh->n_breaks[other] && i < other);
}

static void report_breaks(Findings *findings, const Mesh *mesh, size_t i, Break kind) {
        const DoctorMachine *machine = mesh->machines[i], *others[NETWORK_MACHINES_MAX];
        const Label label = findings_label(machine->record.hostname, machine->record.address);
        size_t n = 0;

        for (size_t k = 0; k < mesh->n_machines; k++)
                if (mesh->breaks[i][k] == kind && is_reported_under(mesh, i, k))
                        others[n++] = mesh->machines[k];
        if (n == 0)
                return;

        tag(findings, machine);
        if (kind == BREAK_NARROW)
                findings_add(
                        findings, machine->id,
                        "the path between them must carry UDP packets of 80 bytes more, whole or in fragments. Otherwise lower the MTU of this machine's network card to that of the path; the tunnels follow",
                        "the MTU is too large between %s and %s: small packets pass the tunnel, and those of %u bytes do not",
                        label.text, findings_list(others, n).text,
                        network_plan_mtu(&findings->view->plan));
        else
                findings_add(
                        findings, machine->id,
                        "let UDP port 4446 pass between them: in the provider's firewall or NAT, and on the machines, where firewalld and ufw know it as fleet-network. Their firewalls must also accept ping",
                        "no tunnel works between %s and %s: %s", label.text,
                        findings_list(others, n).text,
                        kind == BREAK_UNSHAKEN ? "there is no handshake"
                                               : "there was a handshake, but no ping is answered");
}

void check_network(Findings *findings, const DoctorView *view) {
        _cleanup_(freep) Mesh *mesh = NULL;

        if (view->plan.network.stage == NETWORK_OFF)
                return;
        findings_begin(findings, "network");
        if (view->plan.network.stage == NETWORK_TRIAL) {
                findings_add(
                        findings, NULL, NULL,
                        "'fleetctl network on' has not finished, so nothing is encrypted yet; if it has stopped, run it again, or 'fleetctl network off'");
                findings_end(findings, "not on yet");
                return;
        }

        mesh = calloc(1, sizeof(*mesh));
        if (!mesh) {
                findings->error = -ENOMEM;
                return;
        }
        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next) {
                /* The check "machines" reports those whose fleetd is silent. */
                if (!machine->is_present || (view->asked != 0 && machine->n_answers == 0))
                        continue;
                if (check_member(findings, view, machine) &&
                    mesh->n_machines < NETWORK_MACHINES_MAX)
                        mesh->machines[mesh->n_machines++] = machine;
                check_repairs(findings, machine);
        }
        find_breaks(mesh, view);
        for (size_t i = 0; i < mesh->n_machines; i++)
                for (Break kind = _BREAK_MAX - 1; kind > BREAK_NONE; kind--)
                        report_breaks(findings, mesh, i, kind);
        findings_end(findings, "the tunnels of %zu machine%s", PLURAL(mesh->n_machines));
}

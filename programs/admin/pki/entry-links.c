/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/env.h"
#include "lib/base/text.h"
#include "lib/model/clear-text.h"
#include "lib/model/job-state.h"
#include "lib/model/record/network.h"
#include "programs/admin/pki/local.h"
#include "programs/admin/pki/signer.h"

constexpr uint64_t ENTRY_TIMEOUT_US = 4 * US_PER_S;

/* Leaves the unit zeroed if the cluster has no entry. */
static int read_entry(Unit *ret_entry, Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(LOCAL_BODY_MAX_BYTES);
        const int status = local_call("GET", "units/" CLEAR_TEXT_UNIT, NULL, ENTRY_TIMEOUT_US,
                                      &body, diag);

        if (status != 200)
                return status == 404 ? 0 : -EAGAIN;
        return schema_decode(&unit_schema, body.data ?: "", body.n_bytes, ret_entry, diag);
}

/* Without a configured address, a machine announces the one from which it reaches the store. Behind
 * NAT, we see another. */
static const char *guess_address(const Applicant *applicant, const char *seen) {
        if (applicant->addresses.n_items == 0 || strlist_has(&applicant->addresses, seen))
                return seen;
        return applicant->addresses.items[0];
}

static int add_applicant(ClearText *cluster, const Applicant *applicant, const PkiMessage *request,
                         const char *seen, const Requirements *entry) {
        _cleanup_(metadata_done) Metadata metadata = { 0 }, facts = { 0 };
        const char *address = pki_message_get(request, "announces");
        int r = metadata_parse(pki_message_get(request, "metadata") ?: "", &metadata, NULL);

        if (r != -ENOMEM)
                r = *applicant->hostname ? metadata_set(&facts, "hostname", applicant->hostname)
                                         : 0;
        if (!address_is_numeric(address))
                address = guess_address(applicant, seen);
        return r
                       ?: clear_text_add_machine(cluster,
                                                 &(Machine){ .id = applicant->name,
                                                             .primary_ip = address,
                                                             .metadata = metadata,
                                                             .facts = facts },
                                                 entry);
}

/* A machine that announces no address knows no tunnels either. */
static int admit_older(Diag *diag) {
        _cleanup_(network_view_done) NetworkView view = { 0 };
        const int r = local_get("network", &network_view_schema, &view, 0, diag);

        if (r < 0 || !network_is_on(&view.network))
                return r;
        return diag_set(
                diag, -EKEYREJECTED,
                "the cluster encrypts the traffic between its machines, which this one cannot: upgrade its fleet first");
}

int entry_links_admit(const Applicant *applicant, const PkiMessage *request, const char *seen,
                      Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(machine_walk_done) MachineWalk walk = { 0 };
        _cleanup_(network_view_done) NetworkView view = { 0 };
        _cleanup_(unit_done) Unit entry = { 0 };
        ClearText cluster = { 0 };
        Diag where = { 0 };
        int r;

        if (applicant->kind != PKI_MACHINE || !applicant->has_token)
                return 0;
        if (!pki_message_get(request, "announces"))
                return admit_older(diag);
        r = read_entry(&entry, diag);
        if (r < 0 || !entry.options ||
            !streq_optional(entry.desired_state, job_state_to_string(JOB_STATE_LAUNCHED)) ||
            clear_text_is_trusted(entry.options))
                return r;

        r = requirements_new(&requirements, entry.options, CLEAR_TEXT_UNIT);
        r = r ?: add_applicant(&cluster, applicant, request, seen, requirements);
        for (const Machine *machine; r == 0 && (machine = machine_walk_next(&walk, diag));) {
                if (streq(machine->id, applicant->name))
                        return 0; /* a member that repeats its join changes nothing */
                r = clear_text_add_machine(&cluster, machine, requirements);
        }
        r = r ?: walk.error;
        if (r < 0 || !clear_text_find(&cluster, true, &where))
                return r;
        r = local_get("network", &network_view_schema, &view, 0, diag);
        if (r < 0 || network_is_on(&view.network))
                return r;
        return diag_set(
                diag, -EKEYREJECTED,
                "the entry would send requests unencrypted %s. In the cluster, first " CLEAR_TEXT_REMEDY,
                where.message);
}

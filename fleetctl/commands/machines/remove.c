/* SPDX-License-Identifier: Apache-2.0 */

/* remove: takes a machine out of the cluster for good.
 *
 *   check --> drain, if it is present --> take it out of the replicated store --> revoke its keys
 *         --> wait until its lease has expired --> evict it --> delete its drain and metadata
 *
 * If the machine's etcd is down, it is taken out of the store as soon as the drain has begun: a drain
 * may take minutes, and no member can be added while one is missing. The same goes for a member that
 * etcd has dropped after a lost quorum; the API then ends its lease (api/maintenance/members.c).
 *
 * Each step can be repeated, and the command keeps no state. The drain stays until the machine is gone,
 * so that it gets no unit meanwhile. Its locks are never removed: waiting for them to end is what keeps
 * an Exclusive unit from running twice. */

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/client/network.h"
#include "fleetctl/maintenance/maintenance.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"

enum { ID_BYTES = 32, LEAVE_MS = 45000, RESTART_MS = 60000, TAKE_OUT_ATTEMPTS = 5 };

typedef struct Remove {
        Maintenance maintenance;
        Client *client; /* borrowed */
        KeyList keys;   /* all keys of the cluster when the command began */
        char *id, *name;
        size_t n_keys, n_valid_keys; /* how many of `keys` belong to this machine */
        Removal removal;
        bool was_in_store; /* it was a member of the replicated store */
        bool is_taken_out; /* it has been taken out of the replicated store */
        bool keeps_units;  /* some units could not move, but --force was given */
        bool has_left;     /* it left the cluster by itself when it was taken out of the store */
        Page units;        /* the units that were still assigned to it before its eviction */
} Remove;

static void remove_done(Remove *self) {
        maintenance_done(&self->maintenance);
        key_list_done(&self->keys);
        free(self->id);
        free(self->name);
        removal_done(&self->removal);
        page_done(&self->units);
}

/* ---- finding the machine */

static void add_known(Remove *self, const char *id, const char *hostname) {
        _cleanup_(machine_done) Machine machine = { .id = xstrdup(id) };

        must(machine_record_facts(&(MachineRecord){ .hostname = hostname }, &machine.facts));
        maintenance_add_recorded(&self->maintenance, &machine);
}

/* Adds the members of the replicated store. Errors are ignored: the list only helps to find a name. */
static void add_store_members(Remove *self) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };

        (void)client_get_cluster(self->client, &cluster, &(Diag){ 0 });
        for (size_t i = 0; i < cluster.n_members; i++)
                add_known(self, cluster.members[i].machine, cluster.members[i].hostname);
}

/* Likewise the machines that still have a number in the network. */
static void add_peers(Remove *self) {
        _cleanup_(network_view_done) NetworkView view = { 0 };

        (void)client_get_network(self->client, &view, &(Diag){ 0 });
        for (size_t i = 0; i < view.n_machines; i++)
                add_known(self, view.machines[i].id, view.machines[i].hostname);
}

/* A machine that is gone may be known only by its key. */
static void add_key_holders(Remove *self, bool are_revoked) {
        for (size_t i = 0; i < self->keys.n_items; i++) {
                const KeyRecord *key = &self->keys.items[i].key;

                if (key->kind == HOLDER_MACHINE && key->name && (key->revoked_s > 0) == are_revoked)
                        add_known(self, key->name, key->hostname);
        }
}

/* Adds the lost members that had this name, too. It then needs an ID to say which machine is meant, as
 * after a replacement. The history does not know the holder of a key whose join was refused. */
static int add_namesakes(Remove *self, const char *word) {
        for (size_t i = 0; i < self->keys.n_items; i++) {
                const KeyRecord *key = &self->keys.items[i].key;
                _cleanup_(freep) char *last = NULL;
                int r;

                if (key->kind != HOLDER_MACHINE || !key->name || key->revoked_s > 0 ||
                    !machine_short_hostnames_equal(key->hostname, word) ||
                    page_find_machine(&self->maintenance.machines, key->name))
                        continue;
                r = machines_read_last_name(self->client, key->name, &last,
                                            &self->maintenance.diag);
                if (is_transient(r))
                        return r;
                if (last)
                        add_known(self, key->name, last);
        }
        return 0;
}

static int find_among_known(Remove *self, const char *word) {
        Diag *diag = &self->maintenance.diag;
        const Machine *machine;
        const int r = maintenance_find(&self->maintenance, word, &machine);

        if (r == -ENXIO && machine_word_id_bytes(word) != ID_BYTES)
                return diag_set(
                        diag, r,
                        "no machine is called %.100s; if it has left the cluster, give its whole ID",
                        word);
        if (r < 0 && r != -ENXIO)
                return r;
        self->id = r == 0 ? xstrdup(machine->id) : xstrndup(word, ID_BYTES);
        return 0;
}

/* Finds the machine. Several may share a name, so search in this order: the cluster's machines, the
 * store's members, holders of a valid key (as after a refused join), the network's peers, and holders
 * of a revoked key. */
static int find(Remove *self, const char *word) {
        Maintenance *maintenance = &self->maintenance;
        int r = client_list_keys(self->client, &self->keys, &maintenance->diag)
                        ?: machines_add_missing(self->client, &maintenance->machines,
                                                &maintenance->diag);

        if (r == 0)
                r = add_namesakes(self, word) ?: find_among_known(self, word);
        if (r == -ENXIO) {
                add_store_members(self);
                r = find_among_known(self, word);
        }
        if (r == -ENXIO) {
                add_key_holders(self, false);
                r = find_among_known(self, word);
        }
        if (r == -ENXIO) {
                add_peers(self);
                r = find_among_known(self, word);
        }
        if (r == -ENXIO) {
                add_key_holders(self, true);
                r = find_among_known(self, word);
        }
        if (r != 0)
                return r;

        for (size_t i = 0; i < self->keys.n_items; i++) {
                const KeyRecord *key = &self->keys.items[i].key;

                if (key->kind != HOLDER_MACHINE || !streq_optional(key->name, self->id))
                        continue;
                self->n_keys++;
                self->n_valid_keys += key->revoked_s == 0;
        }
        self->name = xstrdup(maintenance_name(maintenance, self->id).text);
        return 0;
}

/* ---- checking that it may be removed */

/* Allows extra time with a replicated store, whose members restart because of the removal. */
static Deadline answer_deadline(const Remove *self) {
        return deadline_begin(self->maintenance.answer_ms +
                              (self->removal.is_store_replicated ? RESTART_MS : 0));
}

static int read_removal(Remove *self) {
        const Deadline deadline = answer_deadline(self);
        int r;

        do {
                removal_done(&self->removal);
                r = client_get_removal(self->client, self->id, &self->removal,
                                       &self->maintenance.diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static bool is_store_ours(const Remove *self) {
        return self->removal.is_store_built_in || self->removal.is_store_replicated;
}

/* Does revoking its keys cut the machine off from the store? */
static bool loses_store(const Remove *self) {
        return is_store_ours(self) && self->n_keys > 0;
}

/* Switches to another endpoint if fleetctl talks to the machine that is being removed, whose API would
 * fail halfway. */
static int ask_another_machine(Remove *self) {
        int r = 0;

        for (int i = 0; r == 0 && self->removal.is_server && loses_store(self); i++)
                r = i < LOGIN_ENDPOINTS_MAX && http_next_endpoint(self->client->http)
                            ? read_removal(self)
                            : diag_set(
                                      &self->maintenance.diag, -EPERM,
                                      "it is the machine that fleetctl talks to: run the command on another one, or name that with --endpoint");
        return r;
}

static int refuse_for_data(Remove *self) {
        const Removal *removal = &self->removal;
        _cleanup_(freep) char *names = must_have(strlist_join(&removal->data, ", "));
        _cleanup_(freep) char *advice =
                removal->is_member
                        ? xformat("Move them with 'fleetctl drain --with-data %.8s'", self->id)
                        : xstrdup("If it is lost for good, first run 'fleetctl data restore' or 'fleetctl data forget' for each");

        return diag_set(
                &self->maintenance.diag, -EBUSY,
                "it has the local data of %" PRIu64
                " unit%s, which can run nowhere else: %.300s. %s; --force removes it anyway",
                removal->n_data, removal->n_data == 1 ? "" : "s", names, advice);
}

static int check(Remove *self) {
        bool was_forced = self->n_keys > 0 && self->n_valid_keys == 0;
        const Removal *removal = &self->removal;
        Diag *diag = &self->maintenance.diag;

        if (removal->has_store)
                return diag_set(
                        diag, -EPERM,
                        "it is the last machine with the store, without which there is no cluster; move the store first");
        if (self->maintenance.options->force || was_forced)
                return 0;
        if (removal->has_authority && !removal->is_store_replicated)
                return diag_set(
                        diag, -EPERM,
                        "it has the keys of the authorities, without which nobody joins, logs in or renews a certificate; --force removes it anyway");
        return removal->n_data > 0 ? refuse_for_data(self) : 0;
}

/* ---- the steps */

static int await_quorum(Remove *self) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        int r;

        if (!self->removal.is_store_replicated)
                return 0;
        r = quorum_await_safe(&self->maintenance, self->id, QUORUM_REMOVE);
        /* After a lost quorum, etcd may have dropped a member that the cluster record still lists. */
        if (r == 0 && client_get_cluster(self->client, &cluster, &(Diag){ 0 }) == 0)
                r = cluster_record_member(&cluster, self->id) != NULL;
        self->was_in_store |= r > 0;
        return r < 0 ? r : 0;
}

/* Retries, because the API refuses if another member has gone down since await_quorum() checked. */
static int request_take_out(Remove *self) {
        for (int i = 1;; i++) {
                int r = await_quorum(self);

                if (r < 0)
                        return r;
                r = client_take_out(self->client, self->id, &self->maintenance.diag);
                if (r == 0 || i == TAKE_OUT_ATTEMPTS || !(r == -EREMOTEIO || is_transient(r)))
                        return r;
        }
}

static int await_take_out(Remove *self) {
        Maintenance *maintenance = &self->maintenance;
        const Deadline deadline = moves_deadline(maintenance);

        do {
                _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
                int r = client_get_cluster(self->client, &cluster, &maintenance->diag);

                if (r < 0 ? !is_transient(r) : !cluster_record_member(&cluster, self->id))
                        return r;
        } while (maintenance_pause(maintenance, &deadline));
        return diag_set(
                &maintenance->diag, -ETIMEDOUT,
                "the other members have not taken it out of the store within %g s (--timeout), and keep trying; see journalctl -u fleet-members there",
                (double)deadline.span_ms / 1000);
}

static int take_out_of_store(Remove *self) {
        int r = request_take_out(self) ?: await_take_out(self);

        self->is_taken_out = r == 0;
        if (r == 0 && self->was_in_store)
                text_print_line(stdout, "Machine %s is no longer a member of the store",
                                self->name);
        return r;
}

static int take_out_if_down(Remove *self) {
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        const QuorumMember *member;
        int r;

        if (!self->was_in_store)
                return 0;
        r = operations_get_members(&self->maintenance.operations, &quorum, &self->maintenance.diag);
        if (r < 0)
                return r;
        member = quorum_find(&quorum, self->id);
        return !member || (member->health == QUORUM_DOWN && member->absence != QUORUM_MAINTAINED)
                       ? take_out_of_store(self)
                       : 0;
}

static int await_departure(Remove *self) {
        Maintenance *maintenance = &self->maintenance;
        const Deadline deadline = moves_deadline(maintenance);
        const ListScope scope = { .machines = &(StrList){ &self->id, 1 } };

        text_print_line(stdout, "Waiting for its lease to expire");
        do {
                _cleanup_(page_done) Page machines = { 0 };
                int r = client_list(self->client, LIST_MACHINES, scope, &machines,
                                    &maintenance->diag);

                if (r < 0 && !is_transient(r))
                        return r;
                if (r == 0 && !page_find_machine(&machines, self->id))
                        return read_removal(self);
        } while (maintenance_pause(maintenance, &deadline));
        return diag_set(
                &maintenance->diag, -ETIMEDOUT,
                "it is still a member after %g s (--timeout), so it reaches the store without that key, or agent_ttl is longer; stop fleet there, and repeat the command",
                (double)deadline.span_ms / 1000);
}

static int drain(Remove *self) {
        Maintenance *maintenance = &self->maintenance;
        const OperationSpec spec = { OPERATION_DRAIN, self->id,
                                     maintenance->options->parallel.value };
        MoveTally moves = { 0 };
        int r = maintenance_check_newer(maintenance)
                        ?: operations_request(&maintenance->operations, &spec, &maintenance->diag);

        /* The API refuses the drain if the machine has just left the cluster. That is no error. */
        if (r == -EREMOTEIO) {
                Diag refusal = maintenance->diag;

                if (read_removal(self) == 0 && !self->removal.is_member)
                        return 0;
                maintenance->diag = refusal;
        }
        if (r < 0)
                return r;
        maintenance_warn_of_data(maintenance);
        text_print_line(stdout, "Machine %s is being drained", self->name);
        r = take_out_if_down(self) ?: read_removal(self);
        if (r < 0 || !self->removal.is_member)
                return r;
        r = moves_follow(maintenance, &spec, moves_deadline(maintenance), &moves);
        /* No leader answers: the removed member may be down and still lead until its lease ends. */
        if (r == -ENOMSG && self->was_in_store && self->is_taken_out)
                r = await_departure(self);
        if (r == 0)
                r = read_removal(self) ?: check(self);
        if (r == 0 && moves.n_troubled > 0 && self->removal.is_member &&
            !maintenance->options->force)
                return diag_set(
                        &maintenance->diag, -EBUSY,
                        "not all of its units run elsewhere, so it stays, drained; --force removes it anyway");
        self->keeps_units = moves.n_troubled > 0;
        return r;
}

/* Takes the machine out of the store, and waits for it to leave the cluster, which it does by itself
 * once it is drained. If it leaves before its key is revoked, two remaining members need not restart,
 * which would pause the store. */
static int take_out(Remove *self) {
        const bool was_drained = self->removal.is_member;
        int r = self->is_taken_out ? 0 : take_out_of_store(self);
        const Deadline deadline = deadline_begin(LEAVE_MS);

        if (r != 0 || !self->was_in_store || self->keeps_units)
                return r;
        do
                r = read_removal(self);
        while (r == 0 && self->removal.is_member &&
               maintenance_pause(&self->maintenance, &deadline));
        self->has_left = was_drained && !self->removal.is_member;
        return r;
}

static int revoke_keys(Remove *self) {
        const Deadline deadline = answer_deadline(self);
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r;

        do
                r = client_revoke(self->client, &(RevocationRequest){ .machine = self->id }, &keys,
                                  &self->maintenance.diag);
        while (deadline_retries(&deadline, r));
        if (r == 0)
                text_print_line(stdout, "The key of machine %s is revoked", self->name);
        return r;
}

static int evict_and_forget(Remove *self) {
        const Deadline deadline = answer_deadline(self);
        const ListScope scope = { .machines = &(StrList){ &self->id, 1 } };
        Diag *diag = &self->maintenance.diag;
        int r;

        do {
                page_done(&self->units);
                r = client_list(self->client, LIST_UNITS, scope, &self->units, diag)
                            ?: client_finish_removal(self->client, self->id, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

/* Waits for the evicted units to start elsewhere. One that does not is reported, but is no error. */
static int await_units(Remove *self) {
        const WaitSpec spec = { .state = "launched",
                                .done = "launched",
                                .timeout_ms = self->maintenance.options->timeout_ms };
        _cleanup_(freep) Unit *moving = xcalloc(self->units.n_units + 1, sizeof(Unit));
        size_t n = 0;
        int r;

        FOREACH_IN_ARRAY (const Unit, unit, self->units.units, self->units.n_units)
                if (streq_optional(unit->machine_id, self->id) && !unit->why &&
                    streq_optional(unit->desired_state, "launched"))
                        moving[n++] = (Unit){ .name = unit->name };
        r = wait_for_units(self->client, &spec, moving, n, &self->maintenance.diag);
        return r == WAIT_E_UNITS ? 0 : r;
}

/* ---- reporting the result */

static void report_access(const Remove *self) {
        if (self->n_keys == 0)
                text_print_line(
                        stdout,
                        "The cluster has issued no key to it, so nothing keeps it from joining again. If it has a certificate of fleet-certs, run: fleetctl revoke --key=host.pem");
        if (self->was_in_store)
                text_print_line(
                        stdout,
                        "It deletes the keys of the authorities as soon as it reaches a member. If it is in the wrong hands, replace the authorities");
        if (!is_store_ours(self))
                text_print_line(
                        stdout,
                        "fleet cannot close your etcd to it. As long as etcd admits it, it can be a member, and is root on the cluster: revoke its certificate or password there");
}

/* The machine is still in the cluster, and leaves it only when its daemon is stopped. */
static int report_still_present(Remove *self) {
        report_access(self);
        text_print_line(
                stdout,
                "Machine %s is drained, but still a member, and runs its global and pinned units. Run there: systemctl disable --now fleet",
                self->name);
        text_print_line(stdout, "Then repeat this command, which deletes its drain and metadata");
        return self->n_keys > 0 ? 0
                                : diag_set(&self->maintenance.diag, -EBUSY,
                                           "it has no key to revoke, and its fleetd still runs");
}

/* Advises a reboot, because stopping fleet is not enough: without the store, it stops no unit. */
static void report_removed(const Remove *self) {
        text_print_line(stdout, "Machine %s is removed", self->name);
        text_print_line(
                stdout, "%s",
                self->has_left
                        ? "It stops its units and disables fleet by itself, unless it was cut off just now"
                        : "The cluster cannot reach it, so it may keep running units. Exclusive units stop by themselves, unless it had the store before a restore. Switch it off, or run 'systemctl disable fleet' there and reboot it");
        if (self->removal.n_data > 0)
                text_print_line(
                        stdout,
                        "Units whose data is there run nowhere until it returns, 'fleetctl data restore UNIT' brings back a backup, or 'fleetctl data forget UNIT' lets them start empty");
        report_access(self);
}

static int carry_out(Remove *self) {
        int r = read_removal(self) ?: check(self);

        if (r == 0)
                r = await_quorum(self) ?: ask_another_machine(self);
        if (r == 0 && self->removal.is_member)
                r = drain(self);
        if (r == 0 && self->removal.is_store_replicated)
                r = take_out(self);
        if (r == 0 && self->n_keys > 0)
                r = revoke_keys(self) ?: read_removal(self);
        if (r == 0 && self->removal.is_member && loses_store(self))
                r = await_departure(self);
        if (r != 0)
                return r;
        if (self->removal.is_member)
                return report_still_present(self);

        r = evict_and_forget(self);
        if (r < 0)
                return r;
        report_removed(self);
        if (self->removal.n_awaited == 0)
                return await_units(self);
        /* Do not wait for the units: they may start only after the admin has run another command. */
        text_print_line(
                stdout,
                "Exclusive units still wait for other machines to follow the restore, or to be removed. 'fleetctl doctor' names them");
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(remove_done) Remove self = { 0 };
        /* Hide the argument from maintenance_begin(), which knows fewer machines than find(). */
        _cleanup_(strlist_done) StrList words = cli->args;
        int r;

        cli->args = (StrList){ 0 };
        /* The removal of another machine may just have restarted the store. */
        self.maintenance.lookup_ms = RESTART_MS;
        r = maintenance_begin(&self.maintenance, cli, "drains");
        if (r != EXIT_OK)
                return r;
        self.client = cli->client;
        for (const Deadline deadline = deadline_begin(self.maintenance.answer_ms + RESTART_MS);
             (r = find(&self, words.items[0])) < 0 && deadline_retries(&deadline, r);)
                key_list_done(&self.keys);
        if (r < 0)
                return maintenance_fail(&self.maintenance, "looking for the machine", NULL, r);
        r = carry_out(&self);
        return r < 0 ? maintenance_fail(&self.maintenance, "removing", self.id, r) : EXIT_OK;
}

static const Flag rows[] = {
        FORCE_FLAG("Remove it although it has local data, or units cannot move"),
        TIMEOUT_FLAG("900", "Exit with 1 if a step takes longer; the same command resumes"),
        MAINTENANCE_PARALLEL_FLAG,
};

const Command cmd_remove = {
        .name = "remove",
        .usage = "[--force] [--timeout=SECONDS] [--parallel=N] MACHINE",
        .summary = "Take a machine out of the cluster for good",
        .description = "Drains the machine if it is there, evicts it if it is not, and\n"
                       "revokes its key at fleet's own store and every API. It may keep\n"
                       "running units until it is shut down. An Exclusive unit waits\n"
                       "as long as for any lost machine. The last machine with the store\n"
                       "is refused. The command is safe to interrupt and to repeat.\n"
                       "\n"
                       "A member of the replicated store is taken out of it, unless that\n"
                       "would break the quorum. It then stops etcd and fleet.\n"
                       "\n"
                       "On your own etcd, or without a key from fleetd join, the machine\n"
                       "stays a member until you stop fleet there. MACHINE is a host name,\n"
                       "an address or an ID.\n",
        .examples = { { "Take the dead machine m3 out of the cluster", "m3" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE(COMMAND_ARGS_MACHINES, "One machine must be named", EXIT_USAGE),
        .run = run,
};

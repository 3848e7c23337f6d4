/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd join --store: a further member of the store.
 *
 *   absent --add, start--> learner --has caught up: promote--> voter --> in the record `cluster`
 *      ^                      |
 *      +-- no data, timeout --+
 *
 * Each step follows from etcd's list of members, so a run continues where another was interrupted. A
 * learner does not count for the quorum, and nothing here stops or removes a voter. */

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/join/ports.h"
#include "programs/admin/members/private.h"

/* This folder has a link for each unit on this machine (agent_link_write()). Names that begin with a
 * dot, a plus or an equals sign are further notes on these units. */
#define REQUESTS_PATH "/run/fleet/requests"

enum {
        POLL_MS = 250,
        MEMBERS_MAX_BYTES = 16 * 1024,
};
/* After this time, say what the command is waiting for. */
constexpr uint64_t QUIET_US = 10 * US_PER_S;
/* Another machine's silent learner is removed after this. */
constexpr uint64_t ABANDONED_US = 30 * US_PER_S;

typedef struct Learner {
        Setup *setup;
        const char *address, *version;
        EtcdUrl peer_url;
        uint64_t other_id;       /* etcd's ID of another machine's learner */
        uint64_t other_since_us; /* since when that learner has not answered */

        /* Set by look(): */
        ClusterRecord cluster;
        const char *url, *voter; /* URL and display name of a voter; borrowed from `cluster` */
        AdminMembers members;
} Learner;

static int refuse_listed(const char *machine, Diag *diag) {
        return diag_set(
                diag, -EEXIST,
                "the store still counts a member with this machine's ID or address, whose data is not here. Run 'fleetctl remove %s' on another machine, and repeat this with --force",
                machine);
}

int learner_check(const Setup *setup, const ClusterRecord *cluster, const StrList *addresses,
                  Diag *diag) {
        FOREACH_IN_ARRAY (const ClusterMember, member, cluster->members, cluster->n_members) {
                char host[CLUSTER_HOST_BYTES];

                if (strlist_has(&cluster->removed, member->machine))
                        continue;
                if (streq(member->machine, setup->identity.machine)) {
                        if (!etcd_has_data())
                                return refuse_listed(member->machine, diag);
                } else if (cluster_url_parse(member->url, host, NULL) &&
                           strlist_has(addresses, host))
                        return diag_set(
                                diag, -EEXIST,
                                "the store still counts a member at %s, on %s: check this machine's address. Only if this machine replaces that one, run 'fleetctl remove %s' on another, and repeat this with --force",
                                host, member->hostname ?: "another machine", member->machine);
        }
        return 0;
}

/* ---- units that run here, but that the store does not assign to this machine */

static int read_record(const Setup *setup, const char *url, const char *name, Buf *value) {
        const char *prefix = setup->config.etcd_key_prefix;
        const bool has_slash = *prefix && prefix[strlen(prefix) - 1] == '/';
        _cleanup_(freep) char *key = text_format("%s%s%s", prefix, has_slash ? "" : "/", name);

        return key ? admin_get(url, key, value, &(Diag){ 0 }) : -ENOMEM;
}

/* Does the store have the epoch that this machine knows? If not, it was restored, and units without an
 * assignment keep running. False if the store does not answer: then it has revoked this machine's key,
 * or the join fails later. */
static bool has_known_epoch(const Setup *setup, const char *url) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 }, stored = { 0 };
        _cleanup_(buf_done) Buf json = buf_make(LOCAL_BODY_MAX_BYTES);

        return read_record(setup, url, "cluster", &json) == 0 &&
               cluster_record_decode(json.data, json.n_bytes, &stored, NULL) == 0 &&
               cluster_record_load(&known, NULL) == 0 && known.epoch == stored.epoch;
}

int learner_check_units(const Setup *setup, const char *host, Diag *diag) {
        _cleanup_(directory_closep) DIR *requests = opendir(REQUESTS_PATH);
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const EtcdUrl url = etcd_url(host, ETCD_CLIENT_PORT);
        size_t n_lacking = 0;

        if (!requests ||
            service_get("cluster", &cluster_record_schema, &cluster, &(Diag){ 0 }) == 0 ||
            !has_known_epoch(setup, url.text))
                return 0;
        for (const struct dirent *entry; (entry = readdir(requests));) {
                char name[PATH_MAX];
                int r;

                (void)snprintf(name, sizeof(name), "schedule/%s/%s", setup->identity.machine,
                               entry->d_name);
                r = strchr(".+=", *entry->d_name) ? 0 : read_record(setup, url.text, name, NULL);
                if (r < 0 && r != -ENOENT)
                        return diag_set(
                                diag, r,
                                "cannot ask %s about the units of this machine; repeat this command",
                                url.text);
                if (r == 0)
                        continue;
                (void)fprintf(stderr, "The store does not have %s on this machine\n",
                              entry->d_name);
                n_lacking++;
        }
        if (n_lacking == 0)
                return 0;
        return diag_set(
                diag, -EALREADY,
                "joining would stop the units above and delete their unit files. Copy the files that you need from %s. Then run 'systemctl restart fleet' here, which stops these units and leaves their data, and repeat this command. To run one on its data again, start it with MachineID=%s",
                setup->config.units_directory, setup->identity.machine);
}

/* ---- examining the store */

/* Reads the record `cluster`, and gets etcd's member list from the first member that has a leader. */
static int look(Learner *learner, Diag *diag) {
        const ClusterRecord *cluster = &learner->cluster;
        int r;

        learner->url = NULL;
        cluster_record_done(&learner->cluster);
        r = cluster_get(&learner->cluster, diag);
        if (r < 0)
                return r;
        if (cluster->n_members == 0)
                return diag_set(diag, -EOPNOTSUPP, "the store of this cluster is not replicated");
        for (size_t i = 0; i < cluster->n_members; i++) {
                const char *url = cluster->members[i].url;
                AdminStatus status;

                if (!strlist_has(&cluster->removed, cluster->members[i].machine) &&
                    admin_status(url, &status, diag) == 0 && status.leader != 0 &&
                    admin_list(url, &learner->members, diag) == 0) {
                        learner->url = url;
                        learner->voter = cluster->members[i].hostname ?: url;
                        return 0;
                }
        }
        return diag_set(diag, -EAGAIN, "no member of the store answers, or it has no quorum");
}

static const AdminMember *find_self(const Learner *learner) {
        return admin_find(&learner->members, learner->setup->identity.machine,
                          learner->peer_url.text);
}

/* Checks that a member can be added. This includes etcd's version, which a run that continues an
 * interrupted one may not have sent to the authority. */
static int check_voters(const Learner *learner, Diag *diag) {
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        const int64_t quota_bytes = service_number(ETCD_UNIT, "ETCD_QUOTA_BACKEND_BYTES=");

        if (learner->members.n_items >= CLUSTER_MEMBERS_MAX)
                return diag_set(diag, -ENOBUFS, "the store has %d members, which is the limit",
                                CLUSTER_MEMBERS_MAX);
        FOREACH_IN_ARRAY (const AdminMember, member, learner->members.items,
                          learner->members.n_items) {
                AdminStatus status;

                if (ports_check(learner->setup, member->client_url, diag) < 0 ||
                    ports_check(learner->setup, member->peer_url, diag) < 0)
                        return diag_wrap(
                                diag, -EAGAIN,
                                "none is added while the member %s is out of reach: check the firewalls of both machines, and that it runs. If it is lost, run 'fleetctl remove'",
                                member->name);
                if (admin_status(member->client_url, &status, diag) < 0)
                        return diag_set(
                                diag, -EAGAIN,
                                "the member %s at %s does not answer, and none is added while one is missing: start it, or run 'fleetctl remove'",
                                member->name, member->client_url);
                /* One member that reaches its quota makes the whole store refuse writes. */
                if (!rules_has_room(status.size_bytes, quota_bytes))
                        return diag_set(
                                diag, -ENOSPC,
                                "the store takes %" PRIu64
                                " bytes, too many for the quota of etcd on this machine, so it would accept no more writes. Run 'systemctl edit fleet-etcd' here, and set Environment=ETCD_QUOTA_BACKEND_BYTES= under [Service] to the quota of the other members, or higher if the store has nearly reached that. Then repeat this command",
                                status.size_bytes);
        }
        return local_get("members", &quorum_schema, &quorum, 0, diag)
                       ?: peer_version_check(learner->version, &quorum, diag);
}

/* ---- the steps; -EAGAIN = call step() again, 0 = this machine is a voter, other errors are final */

/* etcd allows one learner at a time, so one whose join was killed would block all others. Waits for the
 * other learner, and removes it if it stays silent. */
static int await_other(Learner *learner, const AdminMember *other, Diag *diag) {
        AdminStatus status;

        if (learner->other_id != other->id ||
            (*other->client_url && admin_status(other->client_url, &status, diag) == 0)) {
                learner->other_id = other->id;
                learner->other_since_us = env_system_us();
        }
        if (env_system_us() - learner->other_since_us >= ABANDONED_US &&
            admin_remove(learner->url, other->id, diag) == 0)
                setup_report(learner->setup, "removed the learner at %s, which does not answer",
                             other->peer_url);
        return diag_set(
                diag, -EAGAIN,
                "another machine is joining the store, at %s. If that was interrupted, repeat it there, or stop " ETCD_UNIT
                " there",
                other->peer_url);
}

static int start(Learner *learner, const AdminMember *self, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(MEMBERS_MAX_BYTES);
        int r = 0;

        for (size_t i = 0; r == 0 && i < learner->members.n_items; i++) {
                const AdminMember *member = &learner->members.items[i];

                r = buf_printf(&text, "%s%s=%s", i > 0 ? "," : "",
                               member == self ? learner->setup->identity.machine : member->name,
                               member->peer_url);
        }
        r = r ?: etcd_start_new(learner->setup, text.data, false, diag);
        return r ?: diag_set(diag, -EAGAIN, "this member has not caught up");
}

static int add(Learner *learner, Diag *diag) {
        Setup *setup = learner->setup;
        const AdminMember *self;
        int r;

        for (size_t i = 0; i < learner->members.n_items; i++)
                if (learner->members.items[i].is_learner)
                        return await_other(learner, &learner->members.items[i], diag);
        r = check_voters(learner, diag);
        r = r ?: etcd_set_aside(setup, diag);
        r = r ?: etcd_configure(setup, learner->address, diag);
        r = r ?: authority_certify_self(setup->identity.machine, learner->address, NULL, diag);
        if (r < 0)
                return r;

        /* etcd also refuses if another machine has just added its learner. */
        if (admin_add_learner(learner->url, learner->peer_url.text, &learner->members, diag) < 0)
                return diag_wrap(diag, -EAGAIN, "etcd adds no learner");
        self = find_self(learner);
        if (!self || !self->is_learner || *self->name)
                return diag_set(diag, -EAGAIN, "the members of the store are changing");
        setup_report(setup, "added this machine to the store, as a learner");
        return start(learner, self, diag);
}

static bool answers_here(const AdminMember *self, Diag *diag) {
        const EtcdUrl url = etcd_url("127.0.0.1", ETCD_CLIENT_PORT);
        AdminStatus status;

        return admin_status(url.text, &status, diag) >= 0 && status.id == self->id;
}

bool learner_has_quorum_here(void) {
        const EtcdUrl url = etcd_url("127.0.0.1", ETCD_CLIENT_PORT);
        AdminStatus status;

        return admin_status(url.text, &status, &(Diag){ 0 }) >= 0 && status.leader != 0;
}

static int promote(Learner *learner, const AdminMember *self, Diag *diag) {
        int r = service_enable(learner->setup, ETCD_UNIT, diag); /* a voter must survive a boot */
        bool answers;

        if (r < 0)
                return r;
        /* A learner catches up over its own connections, but the others must reach it, too. */
        answers = answers_here(self, diag);
        if (answers && ports_check_inbound(learner->setup, learner->voter, diag) < 0)
                return diag_wrap(
                        diag, -EAGAIN,
                        "open this machine's firewall, or give --address with an address at which the other members reach it");
        /* Ask only if it answers: etcd would promote a learner that has caught up and then died. */
        if (!answers || admin_promote(learner->url, self->id, diag) < 0)
                return diag_set(diag, -EAGAIN,
                                "this member has not caught up; see: journalctl -u " ETCD_UNIT);
        setup_report(learner->setup, "promoted the learner to a voting member");
        return 0;
}

static int step(Learner *learner, Diag *diag) {
        const AdminMember *self;
        bool has_its_data;
        int r = look(learner, diag);

        if (r < 0)
                return r;
        self = find_self(learner);
        if (!self)
                return add(learner, diag);

        has_its_data = etcd_has_data() &&
                       (!*self->name || streq(self->name, learner->setup->identity.machine));
        if (self->is_learner && has_its_data)
                return promote(learner, self, diag);
        if (self->is_learner)
                return admin_remove(learner->url, self->id, diag)
                               ?: diag_set(diag, -EAGAIN, "a former learner is being removed");
        if (strlist_has(&learner->cluster.removed, self->name) &&
            cluster_record_member(&learner->cluster, self->name))
                return diag_set(diag, -EAGAIN, "the former member is still being removed");
        r = has_its_data ? service_enable(learner->setup, ETCD_UNIT, diag)
                         : refuse_listed(self->name, diag);
        if (r == 0 && !answers_here(self, diag))
                return diag_set(
                        diag, -EAGAIN,
                        "the etcd here does not answer; see: journalctl -u " ETCD_UNIT
                        ". If its data is damaged, first run 'fleetctl remove' for this machine on another one");
        return r;
}

static int become_voter(Learner *learner, Diag *diag) {
        const uint64_t began_us = env_system_us();
        bool has_explained = false;

        for (;;) {
                int r = step(learner, diag);

                if (r != -EAGAIN ||
                    env_system_us() - began_us >= learner->setup->options.timeout_us)
                        return r;
                if (!has_explained && env_system_us() - began_us >= QUIET_US) {
                        (void)fprintf(stderr, "Waiting: %s\n", diag->message);
                        has_explained = true;
                }
                (void)poll(NULL, 0, POLL_MS);
        }
}

/* Undoes a failed join of the store, but only if it is certain that this machine has no vote. */
static void withdraw(Learner *learner) {
        const AdminMember *self;

        if (look(learner, NULL) < 0)
                return;
        self = find_self(learner);
        if (self && (!self->is_learner || admin_remove(learner->url, self->id, NULL) < 0))
                return;
        (void)service_stop_authority(NULL);
        (void)state_remove(STATE_AUTHORITY, NULL);
        (void)etcd_retire(learner->setup, NULL);
}

int learner_join(Setup *setup, const char *address, const char *version, Diag *diag) {
        Learner learner = { setup, address, version, etcd_url(address, ETCD_PEER_PORT) };
        int r = become_voter(&learner, diag);

        if (r < 0)
                withdraw(&learner);
        cluster_record_done(&learner.cluster);
        r = r ?: service_enable(setup, "fleet-authority.socket", diag);
        r = r ?: etcd_record(setup, false, diag);

        /* Restart fleetd: it checks whether the store was restored elsewhere only if this machine has
         * the authorities when fleetd starts. */
        return r < 0 ? r : service_start_fleet(setup, diag);
}

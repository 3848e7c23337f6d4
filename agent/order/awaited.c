/* SPDX-License-Identifier: Apache-2.0 */

/* A name stands for one member, or for a few instances of a template at a time (sweep.h). A member
 * watches the records that lead to its states, and starts over when they lead elsewhere:
 *
 *   unit/<each name of its service> --> job/, placement/ --> state/ on its machine, and on the one that
 *                                   \                        it is moving from
 *                                    --> if it is global: state/ on a few machines at a time
 *
 * After a power cut the store still has the old states, and gives their leases a full TTL when it
 * starts. So a state is believed only if it was written, or its lease renewed, after this machine
 * connected to the store. The time that a lease has left tells when it was renewed.
 */

#include "agent/order/awaited.h"

#include <errno.h>

#include "agent/order/sweep.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/once.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum {
        INSTANCES_MAX = 8, /* that are watched at a time */
        MACHINES_MAX = 32, /* the same for a global unit */
        FOLLOWED_MAX = 1 + QUADLET_TWINS_MAX + 3 + MACHINES_MAX,
        RETRY_US = 470 * US_PER_MS, /* between two queries of a lease; out of step with renewals */
        /* etcd adds its election timeout to the leases that a new leader takes over. */
        RENEWAL_MARGIN_US = 2 * US_PER_S,
};

typedef struct Member Member;

/* A member's state on one machine. */
typedef struct Copy {
        StateRecord state; /* owned */
        int64_t lease;
        uint64_t alive_us;   /* its machine was alive at this time; 0 = not known */
        uint64_t queried_us; /* when its lease was last queried; 0 = never */
        bool exists;
} Copy;

/* A query of a lease. It outlives its member. */
typedef struct LeaseQuery {
        StoreRequest request;
        Member *member; /* NULL once that has gone */
        int64_t lease;
        uint64_t sent_us;
} LeaseQuery;

/* What the records of a member say, apart from its states. */
typedef struct Found {
        char *name;                /* owned: of the unit that the cluster has; NULL = it has none */
        UnitRecord record;         /* owned */
        PlacementRecord placement; /* owned */
        uint64_t ended;            /* the request for which it has succeeded as a job; 0 = none */
        bool is_job, is_global;    /* by its content */
} Found;

struct Member {
        AwaitedSet *set;
        RegistryFollow follow;
        Found found;
        /* What `follow` was started for */
        char *name; /* owned */
        char file[UNIT_HASH_BYTES];
        StrList machines;
        Copy *copies; /* owned array, parallel to `machines` */

        Sweep sweep; /* of a global unit */
        LeaseQuery *query;
        LoopTimer timer;
        uint64_t refreshed_us; /* when the store was last seen to extend a lease by itself */
};

struct Awaited {
        ListNode node; /* AwaitedSet.all */
        AwaitedSet *set;
        size_t n_refs;
        int64_t revision;               /* the highest that it was asked for */
        Member *members[INSTANCES_MAX]; /* owned, or NULL */
        Sweep sweep;                    /* of a template */
        char *prefix;                   /* owned: "web@" for a template; else NULL */
        char name[];
};

static void member_update(Member *member);

static uint64_t now_us(const Member *member) {
        return loop_now_us(member->set->agent->loop);
}

static bool is_synced(const Member *member) {
        return member->follow.registry && member->follow.is_synced;
}

/* Signs of life */

static bool is_believed(const Member *member, const Copy *copy) {
        const AwaitedSet *set = member->set;

        return copy->lease == set->agent->lease ||
               (set->contact_us > 0 && copy->alive_us >= set->contact_us);
}

/* Returns the time at which the lease was renewed at the earliest; 0 if that may have been the store's
 * own doing. A renewal leaves less than the whole TTL, in whole seconds. */
static uint64_t find_renewal_us(Member *member, const LeaseQuery *query, const StoreReply *reply) {
        uint64_t age_us;

        if (reply->lease_left_s >= reply->lease_ttl_s) {
                member->refreshed_us = now_us(member);
                return 0;
        }
        age_us = (uint64_t)(reply->lease_ttl_s - reply->lease_left_s) * US_PER_S +
                 RENEWAL_MARGIN_US;
        return query->sent_us > member->refreshed_us + age_us ? query->sent_us - age_us : 0;
}

static void on_lease(StoreRequest *request, int status, const StoreReply *reply) {
        _cleanup_(freep) LeaseQuery *query = container_of(request, LeaseQuery, request);
        Member *member = query->member;
        uint64_t renewed_us;

        if (!member)
                return;
        member->query = NULL;
        renewed_us = status == 0 ? find_renewal_us(member, query, reply) : 0;
        for (size_t i = 0; i < member->machines.n_items; i++) {
                Copy *copy = &member->copies[i];

                if (copy->lease != query->lease)
                        continue;
                copy->queried_us = now_us(member);
                copy->alive_us = renewed_us > copy->alive_us ? renewed_us : copy->alive_us;
        }
        member_update(member);
}

/* Queries the lease that has waited longest for that, if it is due. */
static void member_query(Member *member) {
        Agent *agent = member->set->agent;
        const Copy *next = NULL;

        FOREACH_IN_ARRAY (const Copy, copy, member->copies, member->machines.n_items)
                if (copy->exists && !is_believed(member, copy) &&
                    (!next || copy->queried_us < next->queried_us))
                        next = copy;
        if (!next || member->query || member->set->contact_us == 0)
                return;

        timer_set_in(agent->loop, &member->timer, RETRY_US);
        if ((next->queried_us > 0 && now_us(member) < next->queried_us + RETRY_US) ||
            !(member->query = malloc(sizeof(LeaseQuery))))
                return;
        *member->query =
                (LeaseQuery){ .member = member, .lease = next->lease, .sent_us = now_us(member) };
        store_scope_bind(&agent->scope, &member->query->request);
        if (store_lease_query(registry_store(agent->registry), &member->query->request, next->lease,
                              registry_timeout_us(agent->registry, false), on_lease) < 0)
                free(TAKE(member->query));
}

/* Judging */

static bool is_global(const Member *member) {
        return member->found.name && member->found.is_global;
}

static bool has_succeeded(const Found *found) {
        return found->ended > 0 && found->is_job &&
               job_run_is_of(found->ended, found->record.generation, found->record.keeps);
}

static Readiness judge_copies(const Member *member) {
        const Found *found = &member->found;
        Readiness best = READINESS_UNKNOWN;
        bool is_open = false;

        if (!is_synced(member))
                return READINESS_UNKNOWN;
        for (size_t i = 0; i < member->machines.n_items; i++) {
                const Copy *copy = &member->copies[i];
                Readiness readiness = READINESS_UNCONFIRMED;

                if (!copy->exists)
                        continue;
                if (is_believed(member, copy))
                        readiness = readiness_of_copy(&found->record, found->is_job,
                                                      found->is_global, member->machines.items[i],
                                                      &copy->state);
                else
                        is_open |= copy->queried_us == 0;
                best = readiness > best ? readiness : best;
        }
        if (is_open && best != READINESS_READY)
                return READINESS_UNKNOWN;
        if (best != READINESS_UNKNOWN)
                return best;
        return found->record.desired == JOB_STATE_LAUNCHED ? READINESS_ABSENT : READINESS_STOPPED;
}

static Readiness member_readiness(const Member *member) {
        if (!is_synced(member))
                return READINESS_UNKNOWN;
        if (!member->found.name)
                return READINESS_MISSING;
        if (member->found.record.desired == JOB_STATE_INACTIVE)
                return READINESS_STOPPED;
        if (is_global(member))
                return sweep_readiness(&member->sweep);
        return has_succeeded(&member->found) ? READINESS_READY : judge_copies(member);
}

/* Records */

static void found_done(Found *found) {
        free(found->name);
        unit_record_done(&found->record);
        placement_record_done(&found->placement);
        *found = (Found){ 0 };
}

static void member_clear(Member *member) {
        found_done(&member->found);
        for (size_t i = 0; i < member->machines.n_items; i++) {
                state_record_done(&member->copies[i].state);
                member->copies[i] = (Copy){ 0 };
        }
}

static int take_unit(Found *found, const Record *record) {
        const bool is_there = !record->is_deleted && !record->is_bad;

        if (!is_there && !streq_optional(found->name, record->key.unit))
                return 0;
        free(TAKE(found->name));
        unit_record_done(&found->record);
        found->record = (UnitRecord){ 0 };
        if (!is_there)
                return 0;
        found->name = strdup(record->key.unit);
        return found->name ? unit_record_copy_request(&record->unit, &found->record) : -ENOMEM;
}

static int take_file(Found *found, const Record *record) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = record->is_bad ? -EBADMSG
                               : unit_file_parse(record->text, record->n_text_bytes, &file, NULL);

        if (r == 0)
                r = requirements_new(&requirements, file, NULL);
        found->is_job = r == 0 && unit_runs_once(file);
        found->is_global = r == 0 && requirements->global;
        return r == -ENOMEM ? r : 0;
}

static int take_state(Member *member, Copy *copy, const Record *record) {
        const Agent *agent = member->set->agent;

        state_record_done(&copy->state);
        *copy = (Copy){ .lease = record->lease };
        if (record->is_deleted || record->is_bad)
                return 0;
        /* It was written after a list of the schedule that was read since the contact. */
        if (record->mod_revision > agent->view_revision && agent->follow.is_synced)
                copy->alive_us = agent->follow.read_us;
        copy->exists = state_record_copy(&record->state, &copy->state) == 0;
        return copy->exists ? 0 : -ENOMEM;
}

static int take_record(Member *member, const Record *record) {
        const bool is_there = !record->is_deleted && !record->is_bad;
        Found *found = &member->found;

        switch (record->key.kind) {
        case RECORD_UNIT:
                return take_unit(found, record);
        case RECORD_FILE:
                return take_file(found, record);
        case RECORD_JOB:
                found->ended = is_there && record->job.has_ended ? record->job.generation : 0;
                return 0;
        case RECORD_PLACEMENT:
                return placement_record_assign(
                        is_there ? &record->placement : &(PlacementRecord){ 0 }, &found->placement);
        default:
                for (size_t i = 0; i < member->machines.n_items; i++)
                        if (streq(member->machines.items[i], record->key.machine))
                                return take_state(member, &member->copies[i], record);
                return 0;
        }
}

static void on_reset(RegistryFollow *follow) {
        member_clear(container_of(follow, Member, follow));
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Member *member = container_of(follow, Member, follow);

        if (take_record(member, record) < 0) {
                registry_follow_stop(follow);
                timer_set_in(member->set->agent->loop, &member->timer, RETRY_US);
        } else if (follow->is_synced)
                member_update(member);
}

static void on_synced(RegistryFollow *follow, int64_t revision) {
        (void)revision;
        member_update(container_of(follow, Member, follow));
}

/* Following */

static int member_follow(Member *member) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const char *name = member->name, *twin;
        RegistryFollowKey keys[FOLLOWED_MAX] = { { .key = { RECORD_UNIT, .unit = name } },
                                                 { .key = { RECORD_PLACEMENT, .unit = name } },
                                                 { .key = { RECORD_JOB, .unit = name } } };
        QuadletName rooms[QUADLET_TWINS_MAX];
        size_t n = 3;

        for (size_t i = 0; i < QUADLET_TWINS_MAX && (twin = quadlet_other_name(name, i, &rooms[i]));
             i++)
                keys[n++].key = (RecordKey){ RECORD_UNIT, .unit = twin };
        if (*member->file)
                keys[n++] = (RegistryFollowKey){ { RECORD_FILE, .unit = member->file },
                                                 .is_list_only = true };
        for (size_t i = 0; i < member->machines.n_items; i++)
                keys[n++].key = (RecordKey){ RECORD_STATE, member->machines.items[i], name };
        return registry_follow_start(member->set->agent->registry, &member->follow, keys, n, &fns);
}

static int list_machines(Member *member, StrList *ret_machines) {
        const PlacementRecord *placement = &member->found.placement;
        int r = 0;

        if (is_global(member) && member->found.record.desired != JOB_STATE_INACTIVE) {
                sweep_start(&member->sweep);
                return strlist_copy(&member->sweep.names, ret_machines);
        }
        sweep_stop(&member->sweep);
        if (placement->machine)
                r = strlist_add(ret_machines, placement->machine);
        return r == 0 && placement->from ? strlist_add_once(ret_machines, placement->from) : r;
}

/* If the records point to other records than those that are watched, stops the watcher and notes the
 * new ones. */
static int member_redirect(Member *member) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(freep) Copy *copies = NULL;
        Found *found = &member->found;

        if (!found->name) {
                sweep_stop(&member->sweep);
                return 0;
        }
        if (list_machines(member, &machines) < 0)
                return -ENOMEM;
        if (streq(found->name, member->name) && streq(found->record.file, member->file) &&
            strlist_equals(&machines, &member->machines))
                return 0;
        copies = calloc(machines.n_items + 1, sizeof(Copy));
        if (!copies)
                return -ENOMEM;

        registry_follow_stop(&member->follow);
        free(member->name);
        member->name = TAKE(found->name);
        memcpy(member->file, found->record.file, sizeof(member->file));
        member_clear(member);
        strlist_done(&member->machines);
        free(member->copies);
        member->copies = TAKE(copies);
        member->machines = machines;
        machines = (StrList){ 0 };
        return 0;
}

static void member_update(Member *member) {
        if (is_synced(member) && member_redirect(member) < 0)
                registry_follow_stop(&member->follow);
        if (!member->follow.registry && member_follow(member) < 0)
                timer_set_in(member->set->agent->loop, &member->timer, RETRY_US);
        if (is_synced(member))
                member_query(member);
        member->set->changed(member->set);
}

static void on_member_timer(LoopTimer *timer) {
        member_update(container_of(timer, Member, timer));
}

static Readiness judge_machines(const Sweep *sweep) {
        return judge_copies(container_of(sweep, Member, sweep));
}

static void on_machines(Sweep *sweep) {
        member_update(container_of(sweep, Member, sweep));
}

static Member *member_new(AwaitedSet *set, const char *name) {
        Member *member = calloc(1, sizeof(*member));

        if (!member)
                return NULL;
        *member = (Member){ .set = set,
                            .name = strdup(name),
                            .copies = calloc(1, sizeof(Copy)),
                            .timer.fn = on_member_timer,
                            .sweep = { set->agent, RECORD_MACHINE, .n_max = MACHINES_MAX,
                                       .judge = judge_machines, .changed = on_machines } };
        if (member->name && member->copies && member_follow(member) == 0)
                return member;
        free(member->name);
        free(member->copies);
        free(member);
        return NULL;
}

static void member_free(Member *member) {
        if (!member)
                return;
        if (member->query) {
                member->query->member = NULL;
                store_cancel(&member->query->request);
        }
        registry_follow_stop(&member->follow);
        sweep_stop(&member->sweep);
        timer_clear(&member->timer);
        member_clear(member);
        strlist_done(&member->machines);
        free(member->copies);
        free(member->name);
        free(member);
}

/* Templates */

static Readiness judge_instances(const Sweep *sweep) {
        const Awaited *awaited = container_of(sweep, Awaited, sweep);
        Readiness best = READINESS_NO_INSTANCE;
        bool is_open = false;

        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                const Readiness readiness = awaited->members[i]
                                                    ? member_readiness(awaited->members[i])
                                                    : READINESS_STOPPED;

                is_open |= readiness == READINESS_UNKNOWN;
                if (readiness > best && readiness != READINESS_STOPPED)
                        best = readiness;
        }
        return is_open && best != READINESS_READY ? READINESS_UNKNOWN : best;
}

/* An instance for which memory is lacking is tried again with the next list. */
static void on_instances(Sweep *sweep) {
        Awaited *awaited = container_of(sweep, Awaited, sweep);

        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                const char *name = i < sweep->names.n_items ? sweep->names.items[i] : NULL;
                Member **member = &awaited->members[i];

                if (*member && !streq_optional((*member)->name, name))
                        member_free(TAKE(*member));
                if (!*member && name && wait_for_means(awaited->name, name))
                        *member = member_new(awaited->set, name);
        }
        awaited->set->changed(awaited->set);
}

/* Names */

static int awaited_start(Awaited *awaited) {
        /* Specifiers have made a name that no unit can have. */
        if (unit_name_check(awaited->name, NULL) < 0)
                return 0;
        if (!unit_name_is_template(awaited->name)) {
                awaited->members[0] = member_new(awaited->set, awaited->name);
                return awaited->members[0] ? 0 : -ENOMEM;
        }

        awaited->prefix = strndup(awaited->name, strcspn(awaited->name, "@") + 1);
        if (!awaited->prefix)
                return -ENOMEM;
        awaited->sweep = (Sweep){ awaited->set->agent, RECORD_UNIT,     awaited->prefix,
                                  INSTANCES_MAX,       judge_instances, .changed = on_instances };
        sweep_start(&awaited->sweep);
        return 0;
}

/* A watch may lag behind that of the schedule, and miss a job that was changed with the unit. */
static void awaited_catch_up(Awaited *awaited, int64_t revision) {
        if (revision <= awaited->revision)
                return;
        awaited->revision = revision;
        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                Member *member = awaited->members[i];

                if (!member || member->follow.revision >= revision)
                        continue;
                registry_follow_stop(&member->follow);
                member_update(member);
        }
}

Awaited *awaited_ref(AwaitedSet *set, const char *name, int64_t revision) {
        Awaited *awaited;

        FOREACH_IN_LIST (Awaited, other, &set->all, node)
                if (streq(other->name, name)) {
                        other->n_refs++;
                        awaited_catch_up(other, revision);
                        return other;
                }

        awaited = calloc(1, sizeof(*awaited) + strlen(name) + 1);
        if (!awaited)
                return NULL;
        *awaited = (Awaited){ .set = set, .n_refs = 1, .revision = revision };
        memcpy(awaited->name, name, strlen(name) + 1);
        if (awaited_start(awaited) < 0) {
                free(awaited);
                return NULL;
        }
        list_append(&set->all, &awaited->node);
        return awaited;
}

void awaited_unref(Awaited *awaited) {
        if (!awaited || --awaited->n_refs > 0)
                return;
        for (size_t i = 0; i < INSTANCES_MAX; i++)
                member_free(awaited->members[i]);
        sweep_stop(&awaited->sweep);
        list_remove(&awaited->node);
        free(awaited->prefix);
        free(awaited);
}

Readiness awaited_readiness(const Awaited *awaited) {
        if (awaited->set->contact_us == 0)
                return READINESS_UNKNOWN;
        if (awaited->prefix)
                return sweep_readiness(&awaited->sweep);
        return awaited->members[0] ? member_readiness(awaited->members[0]) : READINESS_MISSING;
}

void awaited_set_turn(AwaitedSet *set) {
        const bool is_connected = store_is_connected(registry_store(set->agent->registry));

        if (is_connected == (set->contact_us > 0))
                return;
        set->contact_us = is_connected ? loop_now_us(set->agent->loop) : 0;
        FOREACH_IN_LIST (Awaited, awaited, &set->all, node)
                for (size_t i = 0; i < INSTANCES_MAX; i++)
                        if (awaited->members[i])
                                member_update(awaited->members[i]);
        set->changed(set);
}

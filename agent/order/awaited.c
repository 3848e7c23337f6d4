/* SPDX-License-Identifier: Apache-2.0 */

/* A name stands for one target unit, or for a few instances of a template at a time (Sweep). A target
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

#include "lib/unit/oneshot.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

enum {
        INSTANCES_MAX = 8, /* instances of a template that are watched at a time */
        MACHINES_MAX = 32, /* machines of a global unit that are watched at a time */
        FOLLOWED_MAX = 1 + QUADLET_TWINS_MAX + 3 + MACHINES_MAX,
};
/* Between two queries of a lease; out of step with renewals. */
constexpr uint64_t RETRY_US = 470 * US_PER_MS;
/* etcd adds its election timeout to the leases that a new leader takes over. */
constexpr uint64_t RENEWAL_MARGIN_US = 2 * US_PER_S;
constexpr uint64_t SWEEP_INTERVAL_US = US_PER_S;

typedef struct Target Target;
typedef struct Sweep Sweep;

typedef struct SweepRead {
        RegistryRead read;
        Sweep *sweep; /* NULL once the sweep has stopped */
} SweepRead;

/* Searches the instances of a template, or the machines of a global unit, for one that is ready. It
 * reads one page of names per second, so the cost does not grow with their number, and stays on a page
 * that has a ready one. The owner sets the members up to `changed`. */
struct Sweep {
        Agent *agent;       /* borrowed */
        RecordKind kind;    /* RECORD_UNIT or RECORD_MACHINE */
        const char *prefix; /* borrowed: the prefix of the names to list, or NULL */
        size_t n_max;       /* names per page */
        Readiness (*judge)(const Sweep *sweep); /* the best readiness among `names` */
        void (*changed)(Sweep *sweep);          /* called when a new page is in `names` */

        StrList names;   /* the current page */
        SweepRead *read; /* in flight, or NULL; it outlives the sweep */
        LoopTimer timer;
        Readiness best;        /* best readiness on the earlier pages of this round */
        Readiness best_before; /* best readiness in the previous round */
        bool is_read;          /* a page has been read at least once */
        bool has_more;         /* more pages follow this one */
};

/* A target's state on one machine. */
typedef struct Copy {
        StateRecord state; /* owned */
        int64_t lease;
        uint64_t alive_us;   /* its machine was alive at this time; 0 = not known */
        uint64_t queried_us; /* when its lease was last queried; 0 = never */
        bool exists;
} Copy;

/* A query of the time that a lease has left. It may outlive its target. */
typedef struct LeaseQuery {
        StoreRequest request;
        Target *target; /* NULL once the target has been freed */
        int64_t lease;
        uint64_t sent_us;
} LeaseQuery;

/* What the records of a target say, apart from its states. */
typedef struct Found {
        char *name;        /* owned: the unit's name in the cluster; NULL = there is no such unit */
        UnitRecord record; /* owned */
        PlacementRecord placement; /* owned */
        uint64_t ended;            /* generation for which it has succeeded as a job; 0 = none */
        bool is_job, is_global;    /* according to its unit file */
        bool is_remaining_oneshot;
} Found;

struct Target {
        AwaitedSet *set;
        RegistryFollow follow;
        Found found;
        /* The unit, content and machines whose records `follow` watches */
        char *name; /* owned */
        char file[UNIT_HASH_BYTES];
        StrList machines;
        Copy *copies; /* owned array, parallel to `machines` */

        Sweep sweep; /* goes through the machines, if the unit is global */
        LeaseQuery *query;
        LoopTimer timer;
        uint64_t refreshed_us; /* when the store was last seen to extend a lease by itself */
};

struct Awaited {
        ListNode node; /* AwaitedSet.all */
        AwaitedSet *set;
        size_t n_refs;
        int64_t revision;               /* the highest revision passed to awaited_ref() */
        Target *targets[INSTANCES_MAX]; /* owned, or NULL */
        Sweep sweep;                    /* goes through the instances, if the name is a template */
        char *prefix;                   /* owned: "web@" for a template; else NULL */
        char name[];
};

static void target_update(Target *target);

static uint64_t now_us(const Target *target) {
        return loop_now_us(target->set->agent->loop);
}

static bool is_synced(const Target *target) {
        return target->follow.registry && registry_follow_is_synced(&target->follow);
}

/* Sweeps */

static Readiness better(Readiness a, Readiness b) {
        return a > b ? a : b;
}

/* Records the best readiness on the current page before the next one replaces it. READY is recorded as
 * STARTING, because the sweep moves on only from a page that was not ready. */
static void leave_names(Sweep *sweep) {
        const Readiness left = sweep->is_read ? sweep->judge(sweep) : READINESS_UNKNOWN;
        const bool is_only_page = !sweep->has_more && sweep->best == READINESS_UNKNOWN;

        sweep->best = better(sweep->best, left == READINESS_READY ? READINESS_STARTING : left);
        if (sweep->has_more)
                return;
        sweep->best_before = is_only_page ? READINESS_UNKNOWN : sweep->best;
        sweep->best = READINESS_UNKNOWN;
}

static void on_page(RegistryRead *registry_read, int status, const RegistryPage *page) {
        _cleanup_(freep) SweepRead *read = container_of(registry_read, SweepRead, read);
        Sweep *sweep = read->sweep;
        StrList names = { 0 };

        if (!sweep)
                return;
        sweep->read = NULL;
        for (size_t i = 0; status == 0 && i < page->n_records; i++)
                status = strlist_add(&names,
                                     page->records[i].key.unit ?: page->records[i].key.machine);
        if (status != 0) {
                strlist_done(&names);
                return;
        }

        leave_names(sweep);
        strlist_done(&sweep->names);
        sweep->names = names;
        sweep->has_more = page->more && names.n_items > 0;
        sweep->is_read = true;
        sweep->changed(sweep);
}

static bool must_stay(const Sweep *sweep) {
        const Readiness readiness = sweep->is_read ? sweep->judge(sweep) : READINESS_ABSENT;

        return readiness == READINESS_READY || readiness == READINESS_UNKNOWN ||
               (readiness == READINESS_UNCONFIRMED && sweep->has_more);
}

static void on_sweep_timer(LoopTimer *timer) {
        Sweep *sweep = container_of(timer, Sweep, timer);
        const RegistryRange range = {
                .key.kind = sweep->kind,
                .prefix = sweep->prefix,
                .after = sweep->has_more ? sweep->names.items[sweep->names.n_items - 1] : NULL,
                .limit = (int64_t)sweep->n_max,
                .keys_only = true,
        };

        timer_set_in(sweep->agent->loop, timer, SWEEP_INTERVAL_US);
        if (sweep->read || must_stay(sweep) || !(sweep->read = calloc(1, sizeof(SweepRead))))
                return;
        sweep->read->sweep = sweep;
        store_scope_bind(&sweep->agent->scope, &sweep->read->read.request);
        if (registry_read(sweep->agent->registry, &sweep->read->read, &range, on_page) < 0)
                free(TAKE(sweep->read));
}

/* Does nothing if the sweep is already running. */
static void sweep_start(Sweep *sweep) {
        sweep->timer.fn = on_sweep_timer;
        if (!timer_is_set(&sweep->timer))
                on_sweep_timer(&sweep->timer);
}

/* Also resets the sweep's results. */
static void sweep_stop(Sweep *sweep) {
        SweepRead *read = TAKE(sweep->read);

        if (read) {
                read->sweep = NULL;
                registry_read_cancel(&read->read);
        }
        timer_clear(&sweep->timer);
        strlist_done(&sweep->names);
        sweep->best = sweep->best_before = READINESS_UNKNOWN;
        sweep->is_read = sweep->has_more = false;
}

/* The best of all names, as far as is known. */
static Readiness sweep_readiness(const Sweep *sweep) {
        const Readiness now = sweep->is_read ? sweep->judge(sweep) : READINESS_UNKNOWN;
        const Readiness best = better(now, better(sweep->best, sweep->best_before));

        /* Only a whole round through the pages can show that none will be ready. */
        if (best <= READINESS_BLOCKED &&
            (now == READINESS_UNKNOWN ||
             (sweep->has_more && sweep->best_before == READINESS_UNKNOWN)))
                return READINESS_UNKNOWN;
        return best;
}

/* Signs of life */

static bool is_believed(const Target *target, const Copy *copy) {
        const AwaitedSet *set = target->set;

        return copy->lease == set->agent->lease ||
               (set->contact_us > 0 && copy->alive_us >= set->contact_us);
}

/* Returns the earliest time at which the lease can have been last renewed; 0 if the store may have
 * extended it by itself. After a real renewal, the seconds left are always fewer than the TTL. */
static uint64_t find_renewal_us(Target *target, const LeaseQuery *query, const StoreReply *reply) {
        uint64_t age_us;

        if (reply->lease_left_s >= reply->lease_ttl_s) {
                target->refreshed_us = now_us(target);
                return 0;
        }
        age_us = (uint64_t)(reply->lease_ttl_s - reply->lease_left_s) * US_PER_S +
                 RENEWAL_MARGIN_US;
        return query->sent_us > target->refreshed_us + age_us ? query->sent_us - age_us : 0;
}

static void on_lease(StoreRequest *request, int status, const StoreReply *reply) {
        _cleanup_(freep) LeaseQuery *query = container_of(request, LeaseQuery, request);
        Target *target = query->target;
        uint64_t renewed_us;

        if (!target)
                return;
        target->query = NULL;
        renewed_us = status == 0 ? find_renewal_us(target, query, reply) : 0;
        FOREACH_IN_ARRAY (Copy, copy, target->copies, target->machines.n_items) {
                if (copy->lease != query->lease)
                        continue;
                copy->queried_us = now_us(target);
                copy->alive_us = renewed_us > copy->alive_us ? renewed_us : copy->alive_us;
        }
        target_update(target);
}

/* Queries the lease of the unconfirmed copy that was queried least recently, if that is due. */
static void target_query(Target *target) {
        Agent *agent = target->set->agent;
        const Copy *next = NULL;

        FOREACH_IN_ARRAY (const Copy, copy, target->copies, target->machines.n_items)
                if (copy->exists && !is_believed(target, copy) &&
                    (!next || copy->queried_us < next->queried_us))
                        next = copy;
        if (!next || target->query || target->set->contact_us == 0)
                return;

        timer_set_in(agent->loop, &target->timer, RETRY_US);
        if ((next->queried_us > 0 && now_us(target) < next->queried_us + RETRY_US) ||
            !(target->query = malloc(sizeof(LeaseQuery))))
                return;
        *target->query =
                (LeaseQuery){ .target = target, .lease = next->lease, .sent_us = now_us(target) };
        store_scope_bind(&agent->scope, &target->query->request);
        if (store_lease_query(registry_store(agent->registry), &target->query->request, next->lease,
                              registry_timeout_us(agent->registry, false), on_lease) < 0)
                free(TAKE(target->query));
}

/* Judging */

static bool is_global(const Target *target) {
        return target->found.name && target->found.is_global;
}

static bool has_succeeded(const Found *found) {
        return found->ended > 0 && found->is_job &&
               job_run_is_of(found->ended, found->record.generation, found->record.keeps);
}

static Readiness judge_copies(const Target *target) {
        const Found *found = &target->found;
        Readiness best = READINESS_UNKNOWN;
        bool is_open = false;

        if (!is_synced(target))
                return READINESS_UNKNOWN;
        for (size_t i = 0; i < target->machines.n_items; i++) {
                const Copy *copy = &target->copies[i];
                Readiness readiness = READINESS_UNCONFIRMED;

                if (!copy->exists)
                        continue;
                if (is_believed(target, copy))
                        readiness = readiness_of_copy(&found->record, found->is_job,
                                                      found->is_global, target->machines.items[i],
                                                      &copy->state);
                else
                        is_open |= copy->queried_us == 0;
                /* Its former content has failed, and is skipped (agent/units/job-former.c). */
                if (readiness == READINESS_ENDED && found->is_remaining_oneshot &&
                    (found->record.skips_jobs || found->record.has_returned))
                        readiness = READINESS_READY;
                if ((readiness == READINESS_ENDED || readiness == READINESS_FAILED) &&
                    streq_optional(copy->state.sub, ONESHOT_SUB_SKIPPED))
                        readiness = READINESS_READY;
                best = better(best, readiness);
        }
        if (is_open && best != READINESS_READY)
                return READINESS_UNKNOWN;
        if (best != READINESS_UNKNOWN)
                return best;
        return found->record.desired == JOB_STATE_LAUNCHED ? READINESS_ABSENT : READINESS_STOPPED;
}

static Readiness target_readiness(const Target *target) {
        if (!is_synced(target))
                return READINESS_UNKNOWN;
        if (!target->found.name)
                return READINESS_MISSING;
        if (target->found.record.desired == JOB_STATE_INACTIVE)
                return READINESS_STOPPED;
        if (is_global(target))
                return sweep_readiness(&target->sweep);
        return has_succeeded(&target->found) ? READINESS_READY : judge_copies(target);
}

/* Records */

static void found_done(Found *found) {
        free(found->name);
        unit_record_done(&found->record);
        placement_record_done(&found->placement);
        *found = (Found){ 0 };
}

static void target_clear(Target *target) {
        found_done(&target->found);
        for (size_t i = 0; i < target->machines.n_items; i++) {
                state_record_done(&target->copies[i].state);
                target->copies[i] = (Copy){ 0 };
        }
}

static int take_unit(Found *found, const Record *record) {
        const bool is_there = !record->is_deleted && !record->is_bad;

        if (!is_there && !streq_optional(found->name, record->key.unit))
                return 0;
        free(TAKE(found->name));
        unit_record_done(&found->record);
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
        found->is_remaining_oneshot = r == 0 && unit_is_remaining_oneshot(file);
        found->is_global = r == 0 && requirements->global;
        return r == -ENOMEM ? r : 0;
}

static int take_state(Target *target, Copy *copy, const Record *record) {
        const Agent *agent = target->set->agent;

        state_record_done(&copy->state);
        *copy = (Copy){ .lease = record->lease };
        if (record->is_deleted || record->is_bad)
                return 0;
        /* The state is newer than our last list of the schedule: its machine was alive since. */
        if (record->mod_revision > agent->view_revision &&
            registry_follow_is_synced(&agent->follow))
                copy->alive_us = agent->follow.read_us;
        copy->exists = state_record_copy(&record->state, &copy->state) == 0;
        return copy->exists ? 0 : -ENOMEM;
}

static int take_record(Target *target, const Record *record) {
        const bool is_there = !record->is_deleted && !record->is_bad;
        Found *found = &target->found;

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
                for (size_t i = 0; i < target->machines.n_items; i++)
                        if (streq(target->machines.items[i], record->key.machine))
                                return take_state(target, &target->copies[i], record);
                return 0;
        }
}

static void on_reset(RegistryFollow *follow) {
        target_clear(container_of(follow, Target, follow));
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Target *target = container_of(follow, Target, follow);

        if (take_record(target, record) < 0) {
                registry_follow_stop(follow);
                timer_set_in(target->set->agent->loop, &target->timer, RETRY_US);
        } else if (registry_follow_is_synced(follow))
                target_update(target);
}

static void on_synced(RegistryFollow *follow) {
        target_update(container_of(follow, Target, follow));
}

/* Following */

static int target_follow(Target *target) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const char *name = target->name, *twin;
        RegistryFollowKey keys[FOLLOWED_MAX] = { { .key = { RECORD_UNIT, .unit = name } },
                                                 { .key = { RECORD_PLACEMENT, .unit = name } },
                                                 { .key = { RECORD_JOB, .unit = name } } };
        QuadletName rooms[QUADLET_TWINS_MAX];
        size_t n = 3;

        for (size_t i = 0; i < QUADLET_TWINS_MAX && (twin = quadlet_other_name(name, i, &rooms[i]));
             i++)
                keys[n++].key = (RecordKey){ RECORD_UNIT, .unit = twin };
        if (*target->file)
                keys[n++] = (RegistryFollowKey){ { RECORD_FILE, .unit = target->file },
                                                 .is_list_only = true };
        for (size_t i = 0; i < target->machines.n_items; i++)
                keys[n++].key = (RecordKey){ RECORD_STATE, target->machines.items[i], name };
        return registry_follow_start(target->set->agent->registry, &target->follow, keys, n, &fns);
}

static int list_machines(Target *target, StrList *ret_machines) {
        const PlacementRecord *placement = &target->found.placement;
        int r = 0;

        if (is_global(target) && target->found.record.desired != JOB_STATE_INACTIVE) {
                sweep_start(&target->sweep);
                return strlist_copy(&target->sweep.names, ret_machines);
        }
        sweep_stop(&target->sweep);
        if (placement->machine)
                r = strlist_add(ret_machines, placement->machine);
        return r == 0 && placement->from ? strlist_add_once(ret_machines, placement->from) : r;
}

/* If the unit's name, content or machines have changed, stops the watch and stores the new values, so
 * that target_update() watches their records. */
static int target_redirect(Target *target) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(freep) Copy *copies = NULL;
        Found *found = &target->found;

        if (!found->name) {
                sweep_stop(&target->sweep);
                return 0;
        }
        if (list_machines(target, &machines) < 0)
                return -ENOMEM;
        if (streq(found->name, target->name) && streq(found->record.file, target->file) &&
            strlist_equals(&machines, &target->machines))
                return 0;
        copies = calloc(machines.n_items + 1, sizeof(Copy));
        if (!copies)
                return -ENOMEM;

        registry_follow_stop(&target->follow);
        free(target->name);
        target->name = TAKE(found->name);
        memcpy(target->file, found->record.file, sizeof(target->file));
        target_clear(target);
        strlist_done(&target->machines);
        free(target->copies);
        target->copies = TAKE(copies);
        target->machines = machines;
        machines = (StrList){ 0 };
        return 0;
}

static void target_update(Target *target) {
        if (is_synced(target) && target_redirect(target) < 0)
                registry_follow_stop(&target->follow);
        if (!target->follow.registry && target_follow(target) < 0)
                timer_set_in(target->set->agent->loop, &target->timer, RETRY_US);
        if (is_synced(target))
                target_query(target);
        target->set->changed(target->set);
}

static void on_target_timer(LoopTimer *timer) {
        target_update(container_of(timer, Target, timer));
}

static Readiness judge_machines(const Sweep *sweep) {
        return judge_copies(container_of(sweep, Target, sweep));
}

static void on_machines(Sweep *sweep) {
        target_update(container_of(sweep, Target, sweep));
}

static void target_free(Target *target) {
        if (!target)
                return;
        if (target->query) {
                target->query->target = NULL;
                store_cancel(&target->query->request);
        }
        registry_follow_stop(&target->follow);
        sweep_stop(&target->sweep);
        timer_clear(&target->timer);
        target_clear(target);
        strlist_done(&target->machines);
        free(target->copies);
        free(target->name);
        free(target);
}

static Target *target_new(AwaitedSet *set, const char *name) {
        Target *target = calloc(1, sizeof(*target));

        if (!target)
                return NULL;
        *target = (Target){ .set = set,
                            .name = strdup(name),
                            .timer.fn = on_target_timer,
                            .sweep = { set->agent, RECORD_MACHINE, .n_max = MACHINES_MAX,
                                       .judge = judge_machines, .changed = on_machines } };
        if (target->name && target_follow(target) == 0)
                return target;
        target_free(target);
        return NULL;
}

/* Templates */

static Readiness judge_instances(const Sweep *sweep) {
        const Awaited *awaited = container_of(sweep, Awaited, sweep);
        Readiness best = READINESS_NO_INSTANCE;
        bool is_open = false;

        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                const Readiness readiness = awaited->targets[i]
                                                    ? target_readiness(awaited->targets[i])
                                                    : READINESS_STOPPED;

                is_open |= readiness == READINESS_UNKNOWN;
                if (readiness > best && readiness != READINESS_STOPPED)
                        best = readiness;
        }
        return is_open && best != READINESS_READY ? READINESS_UNKNOWN : best;
}

/* If memory runs out for an instance, it is tried again when the next page is read. */
static void on_instances(Sweep *sweep) {
        Awaited *awaited = container_of(sweep, Awaited, sweep);

        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                const char *name = i < sweep->names.n_items ? sweep->names.items[i] : NULL;
                Target **target = &awaited->targets[i];

                if (*target && !streq_optional((*target)->name, name))
                        target_free(TAKE(*target));
                if (!*target && name && wait_for_means(awaited->name, name))
                        *target = target_new(awaited->set, name);
        }
        awaited->set->changed(awaited->set);
}

/* Names */

static int awaited_start(Awaited *awaited) {
        /* Expanding specifiers may have produced an invalid name, which no unit can have. */
        if (unit_name_check(awaited->name, NULL) < 0)
                return 0;
        if (!unit_name_is_template(awaited->name)) {
                awaited->targets[0] = target_new(awaited->set, awaited->name);
                return awaited->targets[0] ? 0 : -ENOMEM;
        }

        awaited->prefix = strndup(awaited->name, unit_name_family_bytes(awaited->name));
        if (!awaited->prefix)
                return -ENOMEM;
        awaited->sweep = (Sweep){ awaited->set->agent, RECORD_UNIT,     awaited->prefix,
                                  INSTANCES_MAX,       judge_instances, .changed = on_instances };
        sweep_start(&awaited->sweep);
        return 0;
}

/* Rereads targets known only before `revision`: they may miss a job changed with the waiting unit. */
static void awaited_catch_up(Awaited *awaited, int64_t revision) {
        if (revision <= awaited->revision)
                return;
        awaited->revision = revision;
        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                Target *target = awaited->targets[i];

                if (!target || target->follow.revision >= revision)
                        continue;
                registry_follow_stop(&target->follow);
                target_update(target);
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
                target_free(awaited->targets[i]);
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
        return awaited->targets[0] ? target_readiness(awaited->targets[0]) : READINESS_MISSING;
}

bool awaited_is_rejected_job(const Awaited *awaited) {
        for (size_t i = 0; i < INSTANCES_MAX; i++) {
                const Target *target = awaited->targets[i];

                if (target && is_synced(target) && target->found.name && target->found.is_job &&
                    target->found.record.is_rejected)
                        return true;
        }
        return false;
}

void awaited_set_turn(AwaitedSet *set) {
        const bool is_connected = store_is_connected(registry_store(set->agent->registry));

        if (is_connected == (set->contact_us > 0))
                return;
        set->contact_us = is_connected ? loop_now_us(set->agent->loop) : 0;
        FOREACH_IN_LIST (Awaited, awaited, &set->all, node)
                for (size_t i = 0; i < INSTANCES_MAX; i++)
                        if (awaited->targets[i])
                                target_update(awaited->targets[i]);
        set->changed(set);
}

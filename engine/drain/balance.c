/* SPDX-License-Identifier: Apache-2.0 */

/* A plan is made by trying its moves on the view, and taking them back at the end.
 *
 * It goes through the aims in their order, since a move for spread often evens out numbers as well,
 * and begins again until nothing moves. For each aim, think of a machine's groups as a stack: the
 * highest of all stacks is tried first. So a machine rarely gives away a unit and later takes one.
 */

#include "engine/drain/balance.h"

#include <assert.h>
#include <sys/param.h>

enum { HEIGHT_FULL = 1 << 16 /* height of a stack that fills a machine's whole memory */ };

/* A group that may gain by a move. */
typedef struct Mover {
        ClusterAssignment *assignment; /* the assignment of the group's first unit */
        const char *family;            /* name of its template if the aim is spread; else empty */
        uint64_t size; /* what the group adds to the height of its machine's stack */
        uint64_t height;
} Mover;

/* An assignment that the plan has moved in the view, and that is moved back to `from` at the end. */
typedef struct Trial {
        ClusterAssignment *assignment;
        ClusterMachine *from;
} Trial;

typedef struct Planner {
        Balance *balance;          /* borrowed */
        Cluster *cluster;          /* borrowed */
        const ProgressList *stuck; /* borrowed */
        bool has_cooldown;
        Candidates candidates;
        TargetFloor floor;
        Mover *movers; /* borrowed; has room for every unit */
        size_t n_movers;
        Trial trials[BALANCE_UNITS_MAX + GROUP_UNITS_MAX];
        size_t n_trials;
        size_t n_examined;
        uint64_t n_work_max;
} Planner;

void balance_done(Balance *balance) {
        progress_list_done(&balance->planned);
        progress_list_done(&balance->resting);
        *balance = (Balance){ 0 };
}

bool balance_may_move(const Group *group) {
        return !group->why_broken && group->machine->is_present && !group->machine->is_drained &&
               !group_is_moving(group) && group_moves_freely(group);
}

/* Stacks */

static int compare_families(const Mover *a, const Mover *b) {
        return a->family == b->family ? 0 : strcmp(a->family, b->family);
}

/* Bottom of the stack first. The largest groups are on top: one move of them evens out the most. */
static int compare_in_stack(const void *a, const void *b) {
        const Mover *x = a, *y = b;
        int c = compare_families(x, y);

        if (c == 0 && x->size != y->size)
                return x->size < y->size ? -1 : 1;
        return c != 0 ? c : strcmp(x->assignment->unit->name, y->assignment->unit->name);
}

static int compare_heights(const void *a, const void *b) {
        const Mover *x = a, *y = b;
        const ClusterMachine *m = x->assignment->machine, *n = y->assignment->machine;
        int c = compare_families(x, y);

        if (c != 0)
                return c;
        if (x->height != y->height)
                return x->height > y->height ? -1 : 1;
        if (m->n_wanted != n->n_wanted)
                return m->n_wanted > n->n_wanted ? -1 : 1;
        if (m != n)
                return m->rank < n->rank ? -1 : 1;
        return compare_in_stack(y, x);
}

static uint64_t size_for(Aim aim, const ClusterMachine *machine, size_t n_units,
                         uint64_t asked_mib) {
        return aim == AIM_MEMORY ? asked_mib * HEIGHT_FULL / (machine->memory_mib + 1) : n_units;
}

/* Sets the movers' heights. For spread, each template has its own stack. Otherwise the machine has one
 * stack, with the units that cannot move at the bottom. */
static void stack_up(Mover *movers, size_t n, Aim aim, const ClusterMachine *machine) {
        uint64_t top = size_for(aim, machine, machine->n_wanted, machine->asked_mib);

        qsort(movers, n, sizeof(*movers), compare_in_stack);
        for (size_t i = 1; aim == AIM_SPREAD && i < n; i++)
                if (movers[i].family == movers[i - 1].family)
                        movers[i].height = movers[i - 1].height + 1;
        for (size_t i = n; aim != AIM_SPREAD && i > 0; i--) {
                movers[i - 1].height = top;
                top -= movers[i - 1].size;
        }
}

static void add_movers(Planner *planner, const ClusterMachine *machine, Aim aim) {
        Mover *movers = planner->movers + planner->n_movers;
        size_t n = 0;
        Group group;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                /* Skip a unit that this plan has already moved: its placement names another machine. */
                if (!group_can_contain(assignment) ||
                    !streq_optional(assignment->unit->wanted->machine, machine->id))
                        continue;
                group_gather(&group, planner->cluster, assignment);
                if (group.units[0] == assignment->unit && balance_may_move(&group) &&
                    target_may_gain(&group, aim, planner->floor))
                        movers[n++] = (Mover){
                                .assignment = assignment,
                                .family = aim == AIM_SPREAD ? assignment->unit->family->name : "",
                                .size = size_for(aim, machine, group.n_units, group.asked_mib),
                        };
        }
        stack_up(movers, n, aim, machine);
        planner->n_movers += n;
}

/* Trying moves on the view */

static bool is_at_limit(const Planner *planner) {
        return planner->n_trials >= BALANCE_UNITS_MAX ||
               planner->cluster->n_work >= planner->n_work_max;
}

static void try_move(Planner *planner, const Group *group, ClusterMachine *to) {
        for (size_t i = 0; i < group->n_units; i++) {
                ClusterAssignment *assignment = cluster_find_assignment(group->units[i],
                                                                        group->machine);

                planner->trials[planner->n_trials++] = (Trial){ assignment, group->machine };
                cluster_shift_assignment(planner->cluster, assignment, to);
        }
        planner->floor = target_floor(planner->cluster);
}

static int examine(Planner *planner, const ClusterAssignment *assignment, Aim aim) {
        Balance *balance = planner->balance;
        ProgressUnit entry = { .from = assignment->machine->id, .state = PROGRESS_PLANNED };
        ClusterMachine *to = NULL;
        uint64_t rest_s;
        Group group;
        int r = 0;

        group_gather(&group, planner->cluster, assignment);
        if (target_may_gain(&group, aim, planner->floor))
                r = target_find(&planner->candidates, &group, aim, planner->floor, &to);
        if (r < 0 || !to || progress_list_find(planner->stuck, assignment->unit->name) ||
            progress_list_find(&balance->resting, assignment->unit->name))
                return r;

        entry.to = to->id;
        rest_s = planner->has_cooldown ? group_cooldown_s(&group, planner->cluster->wall_s) : 0;
        if (rest_s == 0) {
                try_move(planner, &group, to);
                return group_list(&group, &balance->planned, entry);
        }
        balance->rest_s = MAX(balance->rest_s, rest_s);
        entry.state = PROGRESS_RESTING;
        return group_list(&group, &balance->resting, entry);
}

static int plan_for(Planner *planner, Aim aim) {
        const Cluster *cluster = planner->cluster;
        int r = 0;

        planner->n_movers = 0;
        for (size_t i = 0; i < cluster->n_present; i++)
                add_movers(planner, cluster->by_id[i], aim);
        qsort(planner->movers, planner->n_movers, sizeof(Mover), compare_heights);

        for (size_t i = 0; r == 0 && i < planner->n_movers && !is_at_limit(planner); i++)
                if (planner->n_examined++ >= planner->balance->n_examined)
                        r = examine(planner, planner->movers[i].assignment, aim);
        return r;
}

static int plan_until_even(Planner *planner) {
        Balance *balance = planner->balance;
        size_t n_before;
        int r = 0;

        do {
                n_before = planner->n_trials;
                if (balance->n_examined == 0) {
                        progress_list_done(&balance->resting);
                        balance->rest_s = 0;
                }
                for (Aim aim = 0; r == 0 && aim <= AIM_NUMBER && !is_at_limit(planner); aim++)
                        r = plan_for(planner, aim);
                balance->is_complete = !is_at_limit(planner);
                balance->n_examined = balance->is_complete || planner->n_trials > 0
                                              ? 0
                                              : planner->n_examined;
        } while (r == 0 && balance->is_complete && planner->n_trials > n_before);
        return r;
}

int balance_plan(Balance *balance, Cluster *cluster, const ProgressList *stuck, bool has_cooldown) {
        _cleanup_(freep) Mover *movers = calloc(cluster->units.n_nodes + 1, sizeof(Mover));
        Planner planner = { .balance = balance,
                            .cluster = cluster,
                            .stuck = stuck,
                            .has_cooldown = has_cooldown,
                            .movers = movers,
                            .floor = target_floor(cluster),
                            .n_work_max = cluster->n_work + BALANCE_WORK_MAX };
        int r;

        assert(balance->planned.n_items == 0);

        if (!movers)
                return -ENOMEM;

        cluster_sort_machines(cluster);
        candidates_init(&planner.candidates, cluster);
        r = plan_until_even(&planner);
        candidates_done(&planner.candidates);
        while (planner.n_trials > 0) {
                const Trial *trial = &planner.trials[--planner.n_trials];

                cluster_shift_assignment(cluster, trial->assignment, trial->from);
        }
        if (!balance->is_complete && balance->planned.n_items > 0)
                progress_list_done(&balance->resting);
        return r;
}

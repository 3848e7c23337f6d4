/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/quorum.h"

#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"

/* ---- JSON */

static const FieldWord healths[_QUORUM_HEALTH_MAX] = { "down", "behind", "healthy" };
static const FieldWords health_words = { healths, _QUORUM_HEALTH_MAX, .other = QUORUM_DOWN };

static const FieldWord absences[_QUORUM_ABSENCE_MAX] = { "", "reboot", "shutdown", "maintenance",
                                                         "removal" };
static const FieldWords absence_words = { absences, _QUORUM_ABSENCE_MAX, .other = QUORUM_STOPS };

static const Field member_fields[] = {
        { "away", MEMBER_WORD(QuorumMember, absence) },
        { "health", MEMBER_WORD(QuorumMember, health), FIELD_ALWAYS },
        { "hostname", MEMBER(QuorumMember, hostname) },
        { "leader", MEMBER(QuorumMember, is_leader) },
        { "learner", MEMBER(QuorumMember, is_learner) },
        { "machine", MEMBER(QuorumMember, machine) },
        { "url", MEMBER(QuorumMember, url) },
        { "version", MEMBER(QuorumMember, version) },
};
static const Schema member_schema = { SCHEMA(QuorumMember, member_fields), "a member",
                                      LINKS({ "away", .words = &absence_words },
                                            { "health", .words = &health_words }) };

static const Field quorum_fields[] = {
        { "members", MEMBER_ARRAY(Quorum, members, n_members), FIELD_ALWAYS },
};
const Schema quorum_schema = { SCHEMA(Quorum, quorum_fields),
                               LINKS({ "members", .element = &member_schema }) };

/* ---- one member */

const QuorumMember *quorum_find(const Quorum *quorum, const char *machine) {
        for (size_t i = 0; i < quorum->n_members; i++)
                if (quorum->members[i].machine && streq(quorum->members[i].machine, machine))
                        return &quorum->members[i];
        return NULL;
}

const char *quorum_member_name(const QuorumMember *member) {
        return member->hostname ?: member->machine ?: member->url ?: "-";
}

const char *quorum_member_trouble(const QuorumMember *member) {
        if (member->absence == QUORUM_REBOOTS)
                return "is rebooting";
        if (member->absence == QUORUM_REMOVED)
                return "is being removed";
        if (member->absence == QUORUM_MAINTAINED)
                return "is being restarted or defragmented";
        if (member->health == QUORUM_DOWN)
                return "is down";
        if (member->absence == QUORUM_STOPS)
                return "may be shutting down";
        if (member->is_learner)
                return "is still a learner";
        return member->health == QUORUM_BEHIND ? "has not caught up" : NULL;
}

/* ---- the rule */

/* The members other than the one to be restarted or removed. */
typedef struct Others {
        size_t n_voters;
        size_t n_sure;               /* voters that can be relied on now */
        size_t n_lost;               /* voters that are down, and not expected back */
        const QuorumMember *awaited; /* a voter that is neither sure nor lost, or NULL */
        const QuorumMember *lost;
} Others;

/* Must this member be counted as a voter? A learner that runs may be promoted at any moment. Its
 * promotion endangers the majority only if it is about to go down, so it is counted only then. */
static bool may_vote(const QuorumMember *member, bool goes_down) {
        return !member->is_learner || (goes_down && member->health != QUORUM_DOWN);
}

static Others count_others(const Quorum *quorum, const QuorumMember *going, QuorumAction action) {
        Others others = { 0 };

        FOREACH_IN_ARRAY (const QuorumMember, member, quorum->members, quorum->n_members) {
                QuorumAbsence absence = member->absence;

                /* A removal waits for the maintenance lock, so it cannot overlap with maintenance. */
                if (action == QUORUM_REMOVE && absence == QUORUM_MAINTAINED)
                        absence = QUORUM_STAYS;
                if (member == going || !may_vote(member, absence != QUORUM_STAYS))
                        continue;

                others.n_voters++;
                if (absence == QUORUM_STAYS && member->health == QUORUM_HEALTHY) {
                        others.n_sure++;
                } else if (absence == QUORUM_STAYS && member->health == QUORUM_DOWN) {
                        others.n_lost++;
                        others.lost = member;
                } else {
                        others.awaited = member;
                }
        }
        return others;
}

static QuorumVerdict refuse_as_too_few(const Others *others, QuorumAction action, Diag *diag) {
        if (action == QUORUM_REMOVE)
                diag_set(
                        diag, -EPERM,
                        "it is the last member of the store, without which there is no cluster; add another one first, with 'fleetd join --store'");
        else
                diag_set(
                        diag, -EPERM,
                        "it is %s of the store, which has no quorum without it; add members with 'fleetd join --store' until there are three, or accept the outage: drain it, and reboot it by hand",
                        others->n_voters == 0 ? "the only member" : "one of two members");
        return QUORUM_TOO_FEW;
}

QuorumVerdict quorum_decide(const Quorum *quorum, const char *machine, QuorumAction action,
                            Diag *diag) {
        const QuorumMember *going = quorum_find(quorum, machine);
        size_t n_needed;
        Others others;

        if (!going || !may_vote(going, action == QUORUM_RESTART))
                return QUORUM_SAFE;

        others = count_others(quorum, going, action);
        n_needed = (others.n_voters + (action == QUORUM_RESTART)) / 2 + 1;
        if (others.n_sure >= n_needed)
                return QUORUM_SAFE;
        if (others.n_voters < n_needed)
                return refuse_as_too_few(&others, action, diag);
        if (others.awaited && others.n_voters - others.n_lost >= n_needed) {
                diag_set(diag, -EAGAIN, "the store needs it for its quorum while member %s %s",
                         quorum_member_name(others.awaited), quorum_member_trouble(others.awaited));
                return QUORUM_LATER;
        }
        diag_set(
                diag, -EPERM,
                "the store would lose its quorum, because member %s is down; bring that one back first, or replace it with 'fleetctl remove' and 'fleetd join --store'",
                others.lost ? quorum_member_name(others.lost) : "-");
        return QUORUM_DAMAGED;
}

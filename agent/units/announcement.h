/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What announce.c and withdraw.c share. They are one feature. */

#include <arpa/inet.h>
#include <limits.h>

#include "agent/core/feature.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/forward.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/options/update.h"

/* See withdraw.c. */
typedef enum Withdrawal {
        WITHDRAWAL_NONE,
        WITHDRAWAL_COUNTING,
        WITHDRAWAL_LAST,
        WITHDRAWAL_WRITING,
        WITHDRAWAL_NOTICE,
        WITHDRAWAL_OVER,
} Withdrawal;

/* Which of the unit's TCP ports listen? With PortCheck=false, all count as listening. */
typedef enum Listens {
        LISTENS_NONE,
        LISTENS_LOCALLY, /* some do, but not for other machines */
        LISTENS_SOME,
        LISTENS_ALL,
} Listens;

/* Can other machines reach the unit's ports? One that nothing listens on yet counts as reachable. */
typedef enum Reach {
        REACH_ALL,     /* all ports are reachable, or that cannot be checked */
        REACH_PENDING, /* some port is not open yet */
        REACH_SOME,
        REACH_NONE,
} Reach;

/* Was a unit without Port= listening when it last ceased to be silent on this machine? */
typedef enum Habit {
        HABIT_UNKNOWN,
        HABIT_SERVES,
        HABIT_SILENT,
} Habit;

/* What the kernel says about a unit's ports. */
typedef struct Survey {
        Reach reach;
        Listens listens;
        uint16_t missing; /* unless LISTENS_ALL: the first TCP port that others cannot connect to */
} Survey;

/* A unit with Port=, or in a network that spans machines. */
typedef struct Announcement {
        AgentUnit *unit;
        AgentUnit *stopper; /* the unit whose stop causes the withdrawal; NULL if there is none */
        ListNode node;      /* Announcer.withdrawing, while it has a stopper */
        Withdrawal withdrawal;
        LoopTimer timer; /* ends COUNTING, WRITING and NOTICE */
        LoopTimer reread;
        RegistryRead read;          /* counts the endpoints of the unit's DNS name */
        char hash[UNIT_HASH_BYTES]; /* of the file that `ports` are from */
        EndpointPorts ports;        /* for a container, `ports.address` is its own address */
        const char *own_network;    /* static; see sandbox_own_network() */
        DomainClaims routes;
        StopDelay delay;
        bool has_own_domain; /* see domain_is_of_instance() */
        bool was_on_trial;   /* and has lost its assignment */
        bool is_on_fleet_network;
        bool is_on_bridge; /* `ports.address` is valid only on this machine */
        Forwards forwards;
        StrList networks; /* owned; as in EndpointRecord, like the next */
        bool is_silent;
        bool is_meant_to_serve; /* its file says PortCheck=true, which is also the default */
        Habit habit;
        bool checks_ports;
        bool has_listened;         /* all ports have, at some time in this run */
        bool has_warned;           /* of a missing address, in this run */
        uint64_t since_us;         /* when the wait for the ports began; 0 while the unit is down */
        uint64_t start_timeout_us; /* the limit of that wait in a healthy period; 0 = none */
        Survey survey;
        char *reason; /* owned: why some port is unreachable, or NULL */
        char *fault;  /* owned: the same once that limit has passed, or NULL */
        AgentObject object;
} Announcement;

/* The feature's state in the agent. */
typedef struct Announcer {
        List withdrawing; /* Announcement.node */
        size_t n_units;   /* number of units with an Announcement */
        char address[INET6_ADDRSTRLEN];
        char hostname[HOST_NAME_MAX + 1];
} Announcer;

/* The feature's state. A unit without Port= has no Announcement. */
Announcer *announcer_get(const Agent *agent);
Announcement *announcement_get(const AgentUnit *unit);

/* Does the unit serve, at an address that others can reach? Takes NULL. */
bool announcement_is_possible(const Announcement *announcement);

/* Does the stop have to wait? */
static inline bool withdrawal_is_waiting(Withdrawal withdrawal) {
        return withdrawal == WITHDRAWAL_COUNTING || withdrawal == WITHDRAWAL_WRITING ||
               withdrawal == WITHDRAWAL_NOTICE;
}

/* withdraw.c: hooks of AgentFeature. */
void withdraw_turn(Agent *agent);
void withdraw_on_assignment(AgentUnit *unit, const ScheduleRecord *former);
void withdraw_planned(AgentUnit *unit, AgentStep step);
AgentStep withdraw_filter(AgentUnit *unit, AgentStep step);

/* Announce the units again that were withdrawn for the stop of this one. */
void withdraw_take_back(const AgentUnit *stopper);

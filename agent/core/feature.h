/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How a feature plugs into the agent.
 *
 * The core (this folder) brings a plain service to its desired state, and reports it. Jobs, timers,
 * locks, moves and the rest are features: rows in the table in agent/feature-table.c. The core knows
 * none of them by name. It calls their hooks, in the order of the table:
 *
 *   input      on_assignment, on_host_unit                      agent.c
 *   decision   turn; for each marked unit:                      work.c
 *              adopt, update, describe, agent_plan(), planned, filter
 *   step       begin, ended, request_done                       step.c
 *   report     report, endpoint, uses                           state.c
 *   disk       save                                             boot/writer.c
 *   end        close, free                                      agent.c, unit.c
 *
 * A feature calls the core through unit.h and step.h. Its state is private: it declares the size, and
 * gets that many zeroed bytes in each unit and in the agent. */

#include "agent/core/unit.h"
#include "lib/unit/options/endpoint.h"

/* How a step has ended. */
typedef enum AgentOutcome {
        AGENT_SUCCEEDED,
        AGENT_FAILED,    /* AgentOp.status says how */
        AGENT_UNSETTLED, /* cancelled, or to be tried again */
} AgentOutcome;

/* An endpoint to announce. Its strings are borrowed. */
typedef struct AgentEndpoint {
        EndpointRecord record;
        PortRecord ports[ENDPOINT_PORTS_MAX]; /* room for record.ports */
} AgentEndpoint;

/* Flags: how features are using a unit. */
enum {
        AGENT_USES_OBJECT = 1 << 0, /* the AgentUnit must not be freed */
        AGENT_USES_TIME = 1 << 1, /* its request is in progress, so its report may wait a little */
        AGENT_USES_NO_STATE = 1 << 2, /* no state record of the unit may be in the store */
};

/* Where a feature stands in the table, which is sorted by this. */
typedef enum AgentPhase : uint8_t {
        AGENT_PHASE_GATE = 1, /* says whether units may be decided on, or run, here at all */
        AGENT_PHASE_DEFER,    /* makes a step wait, so nothing is stopped or locked for it yet */
        AGENT_PHASE_REPLACE,  /* takes another step in its place */
        AGENT_PHASE_RECHECK,  /* defers any step, also one that the last phase has chosen */
        AGENT_PHASE_OBSERVE,  /* only wakes or watches other units: it has no filter */
        AGENT_PHASE_FINISH, /* acts on the step that is certain, or adds one that nothing defers */
} AgentPhase;

/* Every member but `phase` is optional. Hooks are called for all units, whether the feature concerns
 * them or not. */
struct AgentFeature {
        AgentPhase phase;
        uint16_t unit_bytes;  /* size of agent_unit_state() */
        uint16_t agent_bytes; /* size of agent_state() */
        /* With DEFINE_UNIT_OBJECT(): the AGENT_USES_* flags that apply while a unit has the object. */
        uint8_t object_uses;

        /* The unit's assignment was written or deleted; it was `former` until now. */
        void (*on_assignment)(AgentUnit *unit, const ScheduleRecord *former);
        /* The host reports a change of the unit, perhaps during a step. */
        void (*on_host_unit)(AgentUnit *unit, const HostUnit *host_unit);

        /* Why no Exclusive unit may come to this machine now, or NULL. Borrowed until the loop runs. */
        const char *(*why_no_exclusive)(const Agent *agent);

        /* Before each round of decisions, even while agent_can_decide() is false. */
        void (*turn)(Agent *agent);
        /* Before the first decision on a unit that an earlier run of the daemon has reported. */
        void (*adopt)(AgentUnit *unit);
        /* No step is in progress: bring the feature's state up to date. False ends the decision. */
        bool (*update)(AgentUnit *unit);
        /* Add what the feature knows to the input of agent_plan(). */
        void (*describe)(const AgentUnit *unit, AgentSituation *situation);
        /* agent_plan() chose this step; no filter has seen it yet. */
        void (*planned)(AgentUnit *unit, AgentStep step);
        /* Return the step, or one to take in its place. AGENT_STEP_DEFER ends the decision; the
         * feature marks the unit when it may continue. */
        AgentStep (*filter)(AgentUnit *unit, AgentStep step);

        /* The step is about to begin. Returns 0; 1 if the feature has started op->request itself; or a
         * negative errno, to try again later. */
        int (*begin)(AgentOp *op);
        /* The step has ended; unit->op is still set, except for DONE and FORGET. Return true to handle
         * the outcome alone: neither the core nor a later feature then sees it. */
        bool (*ended)(AgentUnit *unit, AgentStep step, AgentOutcome outcome);
        /* The unit's request has ended (agent_set_done()). */
        void (*request_done)(AgentUnit *unit);

        /* Add to the state that is reported. Set `waits` only if no earlier feature has. */
        void (*report)(const AgentUnit *unit, StateRecord *state);
        /* Return true and fill in the endpoint to announce it. Call agent_mark_state() on a change. */
        bool (*endpoint)(const AgentUnit *unit, AgentEndpoint *ret_endpoint);
        /* Amend the copy of the unit's assignment that is kept on disk. */
        void (*save)(const AgentUnit *unit, ScheduleRecord *assignment);
        /* Returns AGENT_USES_* flags. */
        unsigned (*uses)(const AgentUnit *unit);

        /* The agent is closing: stop timers and watches. The scope cancels the store requests. */
        void (*close)(AgentUnit *unit);
        /* The unit is being freed. No request is in flight. */
        void (*free)(AgentUnit *unit);
};

/* Loop over the features that have this hook; `feature` points into the table. */
#define FOREACH_FEATURE(feature, agent, hook)                                             \
        for (const AgentFeature *const *feature = (agent)->features; *feature; feature++) \
                if ((*feature)->hook)

/* Place the features' state after an AgentUnit, or after the Agent, and return the size of the whole.
 * `offsets` has an entry for each feature, or is NULL to get only the size. */
size_t agent_layout(const AgentFeature *const *features, bool is_unit, AgentOffsets *offsets);

/* The feature's private state in a unit, and in the agent. All agents have the same table, so `index`
 * remembers the feature's place in it; it must begin as 0. */
void *agent_unit_state(const AgentUnit *unit, const AgentFeature *feature, uint16_t *index);
void *agent_state(const Agent *agent, const AgentFeature *feature, uint16_t *index);

/* Define `name(unit)` or `name(agent)`, which returns that state with its type. */
#define DEFINE_UNIT_STATE(name, Type, feature)                   \
        static Type *name(const AgentUnit *unit) {               \
                static uint16_t index;                           \
                return agent_unit_state(unit, &feature, &index); \
        }
#define DEFINE_AGENT_STATE(name, Type, feature)              \
        static Type *name(const Agent *agent) {              \
                static uint16_t index;                       \
                return agent_state(agent, &feature, &index); \
        }

/* State that few units need is allocated on demand, and costs the other units nothing. The feature
 * owns it. */
struct AgentObject {
        AgentObject *next; /* in AgentUnit.objects */
        const AgentFeature *feature;
};

/* A unit has at most one object of each feature. Without one, find and detach return NULL. */
AgentObject *agent_object_find(const AgentUnit *unit, const AgentFeature *feature);
void agent_object_attach(AgentUnit *unit, const AgentFeature *feature, AgentObject *object);
AgentObject *agent_object_detach(AgentUnit *unit, const AgentFeature *feature);

/* Define those as `name_of`, `name_attach` and `name_detach` for a Type with a member `object`. */
#define DEFINE_UNIT_OBJECT(name, Type, feature)                          \
        static Type *name##_of(const AgentUnit *unit) {                  \
                AgentObject *link = agent_object_find(unit, &feature);   \
                return link ? container_of(link, Type, object) : NULL;   \
        }                                                                \
        static void name##_attach(AgentUnit *unit, Type *value) {        \
                agent_object_attach(unit, &feature, &value->object);     \
        }                                                                \
        static Type *name##_detach(AgentUnit *unit) {                    \
                AgentObject *link = agent_object_detach(unit, &feature); \
                return link ? container_of(link, Type, object) : NULL;   \
        }

/* Call the `ended` hooks until one returns true. Returns whether one did. */
bool agent_features_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome);

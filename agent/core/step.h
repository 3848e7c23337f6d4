/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The steps by which the agent brings a unit to its desired state, and the content that they load. */

#include "agent/core/unit.h"
#include "lib/unit/options/secret.h"

/* A step in progress. */
struct AgentOp {
        AgentUnit *unit; /* back pointer */
        HostRequest request;
        AgentStep step;
        bool reloads;        /* a REPLACE or INSTALL that makes the service reload its files */
        bool is_upkeep;      /* no request has asked for it, so its failure is only logged */
        int status;          /* of the request or the fetch, once that has ended */
        uint64_t generation; /* of the assignment that asked for it; 0 = none */
        uint64_t asked;      /* agent_request() of that assignment */
        uint64_t restart;    /* ScheduleRecord.restart of that assignment */
        JobState desired;    /* desired state in that assignment */

        /* The content to load, as far as it has been fetched (content.c) */
        struct AgentFile *file; /* content being fetched, or NULL */
        ListNode file_node;     /* AgentFile.waiters */
        char *text;             /* owned: the unit file, once it is there */
        size_t n_bytes;         /* of the text */
        size_t n_attached;      /* number of attached files already handed to the host */
        SecretUses secrets;     /* the secrets that the unit file uses */
        size_t i_secret;        /* index in `secrets` of the one being fetched */
        CipherCall *decryption; /* owned, or NULL */
        Buf sources;            /* Quadlet files fetched so far, in the format of host_prepare() */
        StrList named;          /* the files that `sources` refer to */
        size_t n_named;         /* how many of `named` are already in `sources` */
        bool reads_template;    /* the cluster lacks the next of `named`: its template is read */
        bool reads_span;        /* the last of `sources` spans machines: its number is read */
};

/* Decide on every marked unit and begin its next step (work.c). */
void agent_work(Agent *agent);

/* Begin a step, for a unit that has none in progress. Its end marks the unit for work. */
void agent_begin(AgentUnit *unit, AgentStep step);

/* Continue the step after the fetch of its content. `status` is 0, and op->text is set; or HOST_E_LOAD
 * or HOST_E_LACK, with the reason in `why`; or a negative errno. */
void agent_op_on_content(AgentOp *op, int status, const char *why);

/* Does the step ask systemd for a restart? */
bool agent_op_restarts(const AgentOp *op);

/* The callback of op->request. */
void agent_op_on_host(HostRequest *request, int status, const char *why);

/* The unit's assignment has changed: cancel a step in progress that it no longer asks for. */
void agent_reconsider_op(AgentUnit *unit);

/* Stop waiting for a start or reload in progress. */
void agent_give_up_start(AgentUnit *unit);

/* Has this machine refused the unit's open request, and is it waiting for the leader to react? */
bool agent_is_refused(const AgentUnit *unit);

/* Fetch the content with this hash for a step, and everything that it names. Then
 * agent_op_on_content() runs, from the loop. Returns 0 or -ENOMEM. */
[[nodiscard]] int agent_content_fetch(AgentOp *op, RecordKind kind, const char *hash);

/* Read a FILE, BLOB, UNIT or SECRET ("NAME/VERSION") in the agent's scope, as registry_read(). */
[[nodiscard]] int agent_content_read(Agent *agent, RegistryRead *read, RecordKind kind,
                                     const char *key, RegistryReadDone done);

/* Turn op->text, a template, into the file that the machine gets. Returns 0, -ENOMEM, or -EPERM if the
 * template is Exclusive. */
[[nodiscard]] int agent_content_adapt_template(AgentOp *op);

/* Are files being fetched one at a time, because the store is slow or the cluster is large? */
bool agent_reads_content_in_turns(const Agent *agent);

/* Is the unit waiting for its content from the store, and neither on the host nor reported yet? */
bool agent_awaits_first_content(const AgentUnit *unit);

/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/feature-table.h"

#include "agent/boot/boot.h"
#include "agent/copies/wait.h"
#include "agent/health/health.h"
#include "agent/moves/moves.h"
#include "agent/order/order.h"
#include "agent/restore/restore.h"
#include "agent/units/units.h"

/* The order matters in three ways. A start passes the filters from top to bottom, so nothing is stopped
 * or locked for a start that is still deferred. The first feature that makes a unit wait sets the
 * reason in its report. And each `update` hook sees the results of the rows above.
 * tests/unit/agent/test-features.c checks the phases, and the order that matters within them. */
const AgentFeature *const agent_features[] = {
        /* AGENT_PHASE_GATE */
        &boot_feature,      /* boot/boot.c: keeps the schedule on disk, and boots from it */
        &deadline_feature,  /* units/exclusive.c: stops them before the lease can expire */
        &followers_feature, /* restore/followers.c: stops Exclusive units after a restore */

        /* AGENT_PHASE_DEFER */
        &predecessor_feature,  /* moves/await-predecessor.c: until the old copy has gone */
        &handover_feature,     /* moves/handover.c: until the new copy runs */
        &stop_order_feature,   /* moves/stop-order.c: until the units ordered after it are down */
        &wait_feature,         /* copies/wait.c: ends the waits of moves when they are not needed */
        &dependencies_feature, /* units/dependencies.c: until the units it needs are loaded */
        &mark_feature,         /* order/mark.c: notes that fleet owes it a start */
        &due_feature,          /* order/due.c: until the units that it has stopped with are back */
        &triggers_feature,     /* moves/triggers.c: until its socket or path has stopped */
        &silence_feature,      /* health/silence.c: until systemd shows a sign of life */
        &templates_feature,    /* units/templates.c: until its templates are installed */
        &wait_for_feature,     /* order/wait-for.c: until the units of WaitFor= are ready */
        &blocked_feature,      /* order/blocked.c: until systemd could start it again */
        &after_feature,        /* order/after.c: until systemd can keep the order of After= */
        &ports_feature,        /* units/ports.c: until its ports are free */
        &data_check_feature,   /* units/data-check.c: until its data is there, and free */
        &unstarted_feature,    /* health/unstarted.c: while systemd hangs */
        &together_feature,     /* order/together.c: until units that arrived with it are loaded */

        /* AGENT_PHASE_REPLACE */
        &socket_feature,       /* units/socket.c: stops the service first */
        &timer_feature,        /* units/timer.c: moves the stamp file, and lets a run finish */
        &job_feature,          /* units/job.c: runs a job once per request */
        &job_wait_for_feature, /* order/wait-for.c: WaitFor= for a job that has yet to run */

        /* AGENT_PHASE_RECHECK */
        &conflicts_feature, /* order/conflicts.c: until a run that it would end has finished */
        &announce_feature,  /* units/announce.c: until clients have turned elsewhere */

        /* AGENT_PHASE_OBSERVE */
        &keeper_feature,         /* moves/keeper.c: wakes the units that have stayed for it */
        &awaited_update_feature, /* order/awaited-update.c: watches a job's update */
        &pod_feature,            /* units/dependencies.c: starts a pod's containers after it */

        /* AGENT_PHASE_FINISH */
        &job_former_feature,  /* units/job-former.c: skips a oneshot whose former content fails */
        &job_once_feature,    /* units/job-once.c: keeps a unit's start from repeating a job */
        &tries_feature,       /* moves/try-elsewhere.c: refuses a unit that systemd gave up on */
        &provisional_feature, /* health/provisional.c: times the healthy period */
        &check_wait_feature,  /* health/check-wait.c: reports a wait for the health check */
        &data_use_feature,    /* units/data-use.c: records that it has been active on its data */
        &images_feature,    /* units/images.c: keeps a container's image, and its unnamed volumes */
        &lock_feature,      /* units/exclusive.c: takes and releases the lock */
        &note_feature,      /* units/request-note.c: remembers the request for the next run */
        &differing_feature, /* units/differing.c: keeps newer content running after a restore */
        &found_feature,     /* restore/found.c: keeps units that the restored store lacks here */
        &local_data_feature,   /* restore/local-data.c: starts no unit on data that may be stale */
        &record_data_feature,  /* restore/record-data.c: records data that the store has lost */
        &restore_time_feature, /* restore/restore-time.c: notes a restore of etcd in the store */
        &held_secrets_feature, /* restore/held-secrets.c: reports secret versions after a restore */
        &hold_feature,         /* order/hold.c: keeps systemd from starting it too early */
        NULL,
};

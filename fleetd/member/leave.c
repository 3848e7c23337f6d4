/* SPDX-License-Identifier: Apache-2.0 */

/* Shutdown. A termination signal may mean a restart of the service, a stop of it, or neither.
 *
 *     NOT --signal--> ASKS --restart, no job, no answer--> end: no unit is touched
 *                      |
 *                      | stop
 *                      v
 *                 JOINS --no store--> end: no unit is touched
 *                      | the store is connected, and this machine a member
 *                      v
 *                 HANDS_OVER    The machine's record says that it is leaving. Each unit stops here
 *                      |        once its successor runs elsewhere (agent/moves/leave.c).
 *                      | nothing left to hand over; leave_timeout; another signal
 *                      v
 *                 STOPS         The remaining units are stopped, and waited for.
 *                      | nothing left
 *                      v
 *                 SERVES        Only if the store is served here, and successors are still waited for:
 *                      |        they cannot start without it (agent/moves/takeover.h).
 *                      | they have started; leave_timeout; another signal
 *                      v
 *                     end, and the lease with it
 *
 * A machine that loses the store while leaving cannot know what runs elsewhere. It ends as for a
 * restart, and its remaining units keep running.
 *
 * Throughout, the daemon keeps asking the service manager for more time, so TimeoutStopSec= only
 * affects a daemon that hangs. A reload of systemd forgets those requests, so it finds a drop-in.
 */

#include "fleetd/daemon-private.h"

constexpr uint64_t LEAVE_BEAT_US = US_PER_S;
/* Extra time requested from systemd at every tick. */
constexpr uint64_t LEAVE_EXTEND_US = 5 * US_PER_S;
/* How long to go without the store or the membership. */
constexpr uint64_t LEAVE_STORE_US = 5 * US_PER_S;
constexpr uint64_t LEAVE_STOP_US = 120 * US_PER_S; /* for units to stop; a unit's default is 90 s */

static void end_as_it_is(Daemon *daemon) {
        timer_clear(&daemon->leave.beat);
        daemon->leave.takeover = takeover_free(daemon->leave.takeover);
        (void)host_set_stop_timeout(daemon->host, 0);
        daemon_close(daemon, EXIT_SUCCESS);
}

static void leave_finish(Daemon *daemon) {
        log_line(LOG_NOTICE, "This machine has left the cluster; no unit is left here");
        daemon->leave.stage = LEAVE_DONE;
        end_as_it_is(daemon);
}

static void on_left(Agent *, void *userdata) {
        Daemon *daemon = userdata;

        if (!daemon->leave.takeover || takeover_is_done(daemon->leave.takeover)) {
                leave_finish(daemon);
                return;
        }
        log_line(LOG_NOTICE, "Serving the store until other machines have started the units");
        daemon->leave.stage = LEAVE_SERVES;
}

/* Stops waiting for other machines to start this machine's units. */
static void leave_stop(Daemon *daemon) {
        daemon->leave.takeover = takeover_free(daemon->leave.takeover);
        if (daemon->leave.stage == LEAVE_SERVES) {
                leave_finish(daemon);
                return;
        }
        daemon->leave.stage = LEAVE_STOPS;
        daemon->leave.until_us = loop_now_us(daemon->loop) + LEAVE_STOP_US;
        agent_leave_now(daemon->agent);
}

/* Marks this machine as leaving, once it is a member. */
static void leave_try(Daemon *daemon) {
        int r;

        if (!daemon_is_member(daemon) ||
            (daemon->leave.takeover && !takeover_is_ready(daemon->leave.takeover)))
                return;

        daemon->leave.stage = LEAVE_HANDS_OVER;
        daemon->leave.until_us = loop_now_us(daemon->loop) + daemon->config->leave_timeout_us;
        r = daemon_update_member(daemon);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot leave the cluster: %s; units keep running", strerror(-r));
                end_as_it_is(daemon);
                return;
        }

        log_line(LOG_NOTICE, "Leaving the cluster: units move to other machines");
        agent_leave(daemon->agent, on_left, daemon);
}

static void on_takeover_changed(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->leave.stage == LEAVE_JOINS)
                leave_try(daemon);
        else if (daemon->leave.stage == LEAVE_SERVES && takeover_is_done(daemon->leave.takeover))
                leave_finish(daemon);
}

static void watch_takeover(Daemon *daemon) {
        int r = takeover_new(&daemon->leave.takeover, daemon->registry, daemon->identity->machine,
                             on_takeover_changed, daemon);

        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot watch other machines take over: %s; the store may end before they have",
                        strerror(-r));
}

/* Ends a stage that has taken too long. */
static void leave_check(Daemon *daemon) {
        uint64_t now_us = loop_now_us(daemon->loop);

        if (daemon->leave.stage == LEAVE_JOINS)
                leave_try(daemon);
        if (daemon->is_closing)
                return;
        if (daemon_is_member(daemon) && daemon->leave.stage != LEAVE_JOINS)
                daemon->leave.member_us = now_us;

        if (now_us - daemon->leave.member_us >= LEAVE_STORE_US) {
                log_line(
                        LOG_WARNING,
                        "Cannot leave the cluster without %s; units keep running, and others start them when the lease has ended",
                        daemon->backend.name);
                end_as_it_is(daemon);
        } else if ((daemon->leave.stage == LEAVE_HANDS_OVER ||
                    daemon->leave.stage == LEAVE_SERVES) &&
                   now_us >= daemon->leave.until_us) {
                log_line(LOG_WARNING, "Units still wait for their successors after leave_timeout");
                leave_stop(daemon);
        } else if (daemon->leave.stage == LEAVE_STOPS && now_us >= daemon->leave.until_us) {
                log_line(LOG_WARNING, "Units are still stopping after %d s; exiting anyway",
                         (int)(LEAVE_STOP_US / US_PER_S));
                end_as_it_is(daemon);
        }
}

/* Allows the sum of all stages. Most daemons have ended before their first tick, and need no file. */
static void outlast_reloads(Daemon *daemon) {
        const int r = host_set_stop_timeout(daemon->host,
                                            daemon->config->leave_timeout_us + LEAVE_STOP_US +
                                                    2 * LEAVE_STORE_US + LEAVE_EXTEND_US);

        daemon->leave.outlasts_reloads = true;
        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot extend TimeoutStopSec=: %s; a daemon-reload may kill fleetd before it has left the cluster",
                        strerror(-r));
}

static void on_beat(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, Daemon, leave.beat);

        timer_set_in(daemon->loop, &daemon->leave.beat, LEAVE_BEAT_US);
        notify_extend(&daemon->notify, LEAVE_EXTEND_US);
        if (daemon->leave.stage != LEAVE_ASKS && !daemon->leave.outlasts_reloads)
                outlast_reloads(daemon);
        host_unblock_stops(daemon->host);
        leave_check(daemon);
}

static void on_end_known(HostEnd end, void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing)
                return;
        daemon->leave.is_shutdown = end == HOST_END_SHUTDOWN;
        if (end == HOST_END_SHUTDOWN)
                agent_expect_shutdown(daemon->agent);
        else if (end != HOST_END_STOP) {
                log_line(LOG_INFO, "Exiting on request; units keep running");
                end_as_it_is(daemon);
                return;
        }

        if (daemon->serve)
                watch_takeover(daemon);
        daemon->leave.stage = LEAVE_JOINS;
        daemon->leave.member_us = loop_now_us(daemon->loop);
        leave_check(daemon);
}

void daemon_on_end(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing)
                return;

        switch (daemon->leave.stage) {
        case LEAVE_NOT:
                daemon->leave.stage = LEAVE_ASKS;
                daemon->leave.beat.fn = on_beat;
                timer_set_in(daemon->loop, &daemon->leave.beat, LEAVE_BEAT_US);
                daemon->leave.member_us = loop_now_us(daemon->loop);
                notify_extend(&daemon->notify, LEAVE_EXTEND_US);
                host_ask_end(daemon->host, on_end_known, daemon);
                break;
        case LEAVE_HANDS_OVER:
        case LEAVE_SERVES:
                log_line(LOG_NOTICE, "Received another signal: no longer waiting for successors");
                leave_stop(daemon);
                break;
        case LEAVE_ASKS:
        case LEAVE_DONE:
                break;
        default:
                log_line(LOG_NOTICE, "Received another signal: exiting at once");
                end_as_it_is(daemon);
        }
}

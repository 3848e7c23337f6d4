/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-monitor: reports the findings of doctor runs to a webhook. units/monitor runs two copies, and
 * gives them their settings in the environment.
 *
 * The copy on duty runs doctor, and writes the record `monitor` in each round. The other one only
 * reads that, and takes over when it stops changing. Without the store, each continues alone.
 *
 * A cluster keeps its unit files when the package is upgraded, so the settings must not change. */

#include <malloc.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "lib/base/text.h"
#include "programs/monitor/alerts.h"
#include "programs/monitor/daemon.h"
#include "programs/monitor/message.h"
#include "programs/monitor/post.h"

enum {
        DELAY_MAX_S = 3600,
        ROUNDS_PER_DELAY = 3,
        RECORD_TIMEOUT_S = 15,
        DOCTOR_TIMEOUT_S = 300,
        /* A doctor run that takes longer than this reads a large cluster, so it is made less often. */
        DOCTOR_USUAL_MS = 5000,
        DOCTOR_REST_FACTOR = 10,
        SLACK_MS = 5000,     /* added to the time within which the next write is promised */
        PARTING_DELAYS = 10, /* between two attempts to move the other monitor */
        QUERY_MAX_BYTES = 7 * 1024,
};
constexpr uint64_t FLEETCTL_US = 60 * US_PER_S;

typedef struct Settings {
        char url_path[PATH_MAX], ping_path[PATH_MAX]; /* the latter is empty without a ping */
        const char *cluster, *peer;
        Format format;
        uint32_t delay_ms;
} Settings;

/* Points in time are of now_ms(); 0 = never. */
typedef struct Monitor {
        Settings settings;
        MonitorRecord record;
        Events events;
        uint64_t changed_ms; /* when the other monitor's last write was noticed */
        uint64_t observed_ms, pinged_ms, parted_ms;
        uint64_t took_ms; /* by the last doctor run that had the store */
        bool is_on_duty;  /* the last write of the record was ours */
        bool is_unsaved;  /* a message was delivered that the stored record does not know of */
        bool is_unheard;  /* the last message could not be delivered */
        bool owes_start;  /* we have unloaded the other monitor */
} Monitor;

static uint64_t now_ms(void) {
        return env_system_us() / US_PER_MS;
}

static uint32_t pause_ms(const Monitor *monitor) {
        const uint64_t rest_ms = DOCTOR_REST_FACTOR *
                                 (MAX(monitor->took_ms, DOCTOR_USUAL_MS) - DOCTOR_USUAL_MS);

        return (uint32_t)MAX(monitor->settings.delay_ms / ROUNDS_PER_DELAY, rest_ms);
}

/* --- the shared record --- */

/* Reads the record. Returns whether this monitor is to make a round. */
static bool take_turn(Monitor *monitor) {
        _cleanup_(monitor_record_done) MonitorRecord stored = { 0 };
        const MonitorRecord own = monitor->record;

        if (daemon_get("monitor", RECORD_TIMEOUT_S, &monitor_record_schema, &stored) != 200)
                return true;
        /* A restored store has no record, so what is known here is the best that there is. */
        if (stored.serial == 0) {
                monitor->record.serial = 0;
                return true;
        }
        if (stored.serial == own.serial)
                return monitor->is_on_duty || monitor->is_unsaved ||
                       now_ms() - monitor->changed_ms > stored.patience_ms;

        monitor->is_unsaved = monitor->is_unsaved && alerts_merge(&stored, &own) > 0;
        monitor->record = stored;
        stored = own;
        monitor->is_on_duty = monitor->is_unheard = false;
        monitor->changed_ms = now_ms();
        monitor->observed_ms = 0;
        return monitor->is_unsaved;
}

/* Writes the record, if the store allows. Returns false if the other monitor has written it first. */
static bool save(Monitor *monitor, uint32_t busy_ms) {
        MonitorRecord next = monitor->record; /* borrows */
        int status;

        next.serial++;
        next.patience_ms = (uint32_t)(2 * (pause_ms(monitor) + monitor->took_ms)) + busy_ms +
                           SLACK_MS;
        status = daemon_put("monitor", RECORD_TIMEOUT_S, &monitor_record_schema, &next);
        if (status == 204) {
                if (!monitor->is_on_duty)
                        printf("This monitor is on duty\n");
                monitor->record = next;
                monitor->is_on_duty = true;
                monitor->is_unsaved = false;
        }
        return status != 409;
}

/* --- doctor --- */

static const Finding *find_kind(const DoctorOutcome *outcome, FindingKind kind) {
        FOREACH_IN_ARRAY (const Finding, finding, outcome->findings, outcome->n_findings)
                if (finding->kind == kind)
                        return finding;
        return NULL;
}

/* Without an answer, the outcome says so. Returns 0, -ENOMEM, or -EBUSY during another doctor run. */
static int run_doctor(Monitor *monitor, DoctorOutcome *outcome) {
        _cleanup_(buf_done) Buf path = buf_make(QUERY_MAX_BYTES);
        const uint64_t began_ms = now_ms();
        char host[HOST_NAME_MAX + 1] = "", what[128];
        int status;

        if (buf_append_string(&path, "doctor?alerts=true") < 0)
                return -ENOMEM;
        FOREACH_IN_ARRAY (const Alert, alert, monitor->record.alerts, monitor->record.n_alerts)
                if (alert->kind == FINDING_MACHINE && alert->phase != ALERT_CLOSED &&
                    alert->absent_ms == 0 && alert->subject &&
                    buf_append_string(&path, "&lost=") == 0)
                        (void)buf_append_encoded(&path, alert->subject, "");
        status = daemon_get(path.data, DOCTOR_TIMEOUT_S, &doctor_outcome_schema, outcome);
        if (status == 200 && !find_kind(outcome, FINDING_NO_STORE))
                monitor->took_ms = now_ms() - began_ms;
        if (status == 200)
                return 0;
        if (status == 503 && now_ms() - monitor->observed_ms < monitor->settings.delay_ms)
                return -EBUSY;

        (void)gethostname(host, sizeof(host) - 1);
        if (status < 0)
                (void)snprintf(what, sizeof(what), "fleetd does not answer the monitor: %s",
                               strerror(-status));
        else
                (void)snprintf(what, sizeof(what),
                               "fleetd cannot check the cluster: it answers with status %d",
                               status);
        return doctor_outcome_add(
                outcome,
                &(Finding){
                        "store", host, .what = what,
                        .remedy = "on that machine, see systemctl status fleet and fleetctl doctor",
                        .kind = FINDING_NO_STORE, .id = "no-store/", .number = 1 });
}

/* The leader starts a unit on the machine with the fewest instances of its template. */
static void part_monitors(Monitor *monitor, bool are_together) {
        const char *const unload[] = { "fleetctl", "--endpoint=unix:///run/fleet.sock", "unload",
                                       monitor->settings.peer, NULL };
        const char *const start[] = { "fleetctl",
                                      "--endpoint=unix:///run/fleet.sock",
                                      "start",
                                      "--no-block",
                                      monitor->settings.peer,
                                      NULL };

        if (are_together && (monitor->parted_ms == 0 ||
                             now_ms() - monitor->parted_ms >
                                     (uint64_t)PARTING_DELAYS * monitor->settings.delay_ms)) {
                printf("Moving %s to another machine\n", monitor->settings.peer);
                monitor->parted_ms = now_ms();
                monitor->owes_start = true;
                (void)spawn_run((char *const *)unload, NULL, NULL, FLEETCTL_US);
        }
        if (monitor->owes_start)
                monitor->owes_start = spawn_run((char *const *)start, NULL, NULL, FLEETCTL_US) != 0;
}

/* Returns 0, 1 if the monitors share a machine needlessly, or as run_doctor(). */
static int observe(Monitor *monitor) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        const uint64_t delay_ms = monitor->settings.delay_ms,
                       reboot_ms = monitor->events.reboot_us / US_PER_MS;
        const int r = run_doctor(monitor, &outcome);
        const uint64_t now = now_ms();
        const Observation observation = {
                &outcome,
                /* After a long gap, nothing says that a problem was there all the time. */
                monitor->observed_ms == 0 ? 0 : (uint32_t)MIN(now - monitor->observed_ms, delay_ms),
                reboot_ms > 0 && now - reboot_ms < ALERTS_PLANNED_DELAYS * delay_ms,
        };

        if (r < 0)
                return r;
        monitor->observed_ms = now;
        return alerts_observe(&monitor->record, &observation, monitor->settings.delay_ms)
                       ?: !!find_kind(&outcome, FINDING_TOGETHER);
}

/* --- messages --- */

/* A child makes the request, since libcurl and TLS need more memory than all of this program. */
static bool post(const char *url_path, const Buf *request) {
        const char *const words[] = { FLEET_POST, url_path, NULL };
        _cleanup_(fd_closep) const int fd = memfd_create("request", MFD_CLOEXEC);
        int r = fd < 0 ? -errno : file_write_all(fd, request->data, request->n_bytes);
        int status;

        if (r == 0 && lseek(fd, 0, SEEK_SET) < 0)
                r = -errno;
        r = r ?: spawn_program(&(Spawn){ { fd, -1, -1 }, SIGKILL }, (char *const *)words, NULL);
        if (r < 0)
                printf("Cannot run " FLEET_POST ": %s\n", strerror(-r));
        return r > 0 && waitpid(r, &status, 0) == r && status == 0;
}

static void tell(Monitor *monitor) {
        const Settings *settings = &monitor->settings;
        _cleanup_(buf_done) Buf request = buf_make(POST_MAX_BYTES);

        monitor->is_unheard = message_append(&monitor->record, settings->format, settings->cluster,
                                             &request) < 0 ||
                              !post(settings->url_path, &request);
        if (monitor->is_unheard) {
                printf("The message was not delivered; the next round tries again\n");
                return;
        }
        printf("Delivered a message\n");
        alerts_delivered(&monitor->record, settings->delay_ms);
        monitor->is_unsaved = true;
        (void)save(monitor, 0);
}

/* No ping is sent while messages fail, so that a broken webhook is noticed, too. */
static void ping(Monitor *monitor) {
        const Settings *settings = &monitor->settings;

        if (*settings->ping_path && !monitor->is_unheard &&
            (monitor->pinged_ms == 0 || now_ms() - monitor->pinged_ms >= settings->delay_ms) &&
            post(settings->ping_path, &(Buf){ .data = (char[]){ "\n" }, .n_bytes = 1 }))
                monitor->pinged_ms = now_ms();
}

static void make_round(Monitor *monitor) {
        const int r = observe(monitor);
        const bool has_message = alerts_have_message(&monitor->record);

        if (!save(monitor, has_message ? POST_TIMEOUT_MS : 0) || r < 0)
                return;
        if (has_message)
                tell(monitor);
        else
                monitor->is_unheard = false;
        ping(monitor);
        part_monitors(monitor, r > 0);
}

/* --- settings --- */

static int read_url(const char *secret, char ret_path[static PATH_MAX], char **ret_url) {
        int r = path_format(ret_path, "%s/%s", getenv("CREDENTIALS_DIRECTORY") ?: "", secret);

        r = r ?: post_read_url(ret_path, ret_url);
        if (r == -EINVAL)
                printf("The secret %s must be one URL that begins with https:// or http://; set it again with fleetctl secret set\n",
                       secret);
        else if (r < 0)
                printf("Cannot read the secret %s: %s\n", secret, strerror(-r));
        return r;
}

static bool read_settings(Settings *settings) {
        _cleanup_(freep) char *url = NULL, *ping_url = NULL;
        const uint64_t delay_s = number_parse(getenv("DELAY") ?: "");
        const char *ping_secret = getenv("PING") ?: "";

        settings->cluster = getenv("NAME") ?: "fleet";
        settings->peer = streq_optional(getenv("UNIT"), MONITOR_FIRST) ? MONITOR_SECOND
                                                                       : MONITOR_FIRST;
        settings->delay_ms = (uint32_t)delay_s * 1000;
        if (read_url("alert-url", settings->url_path, &url) < 0 ||
            (*ping_secret && read_url(ping_secret, settings->ping_path, &ping_url) < 0))
                return false;
        if (format_choose(getenv("FORMAT") ?: "", url, &settings->format) < 0)
                printf("FORMAT must be auto, slack, ntfy or json\n");
        else if (delay_s == 0 || delay_s > DELAY_MAX_S)
                printf("DELAY must be a number of seconds from 1 to %d\n", DELAY_MAX_S);
        else if (strlen(settings->cluster) > HOST_NAME_MAX)
                printf("NAME may have %d bytes at most\n", HOST_NAME_MAX);
        else
                return true;
        return false;
}

int main(int argc, char *argv[]) {
        static Monitor monitor;
        const bool only_checks = argc == 2 && streq(argv[1], "--check");

        if (argc > 1 && !only_checks) {
                (void)fprintf(stderr, "usage: %s [--check]\n", argv[0]);
                return EXIT_FAILURE;
        }
        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        (void)signal(SIGPIPE, SIG_IGN);
        if (!read_settings(&monitor.settings))
                return EXIT_FAILURE;
        if (only_checks)
                return EXIT_SUCCESS;

        monitor.events = (Events){ .fd = -1, .line = buf_make(QUERY_MAX_BYTES) };
        for (;;) {
                if (take_turn(&monitor))
                        make_round(&monitor);
                (void)malloc_trim(0);
                events_follow(&monitor.events,
                              env_system_us() + (uint64_t)pause_ms(&monitor) * US_PER_MS);
        }
}

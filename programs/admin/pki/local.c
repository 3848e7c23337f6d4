/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/pki/local.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/local-http.h"

enum {
        RETRY_MS = 250,
        ATTEMPTS_MAX = 16,
};
constexpr uint64_t CALL_US = 60 * US_PER_S;

static int explain(int status, const Buf *body, Diag *diag) {
        _cleanup_(freep) const char *message = NULL;
        int code;

        if (error_decode(body->data ?: "", body->n_bytes, &code, &message) == 0 && *message)
                return diag_set(diag, status, "%s", message);
        return diag_set(diag, status, "fleetd answers with status %d", status);
}

/* fleet.socket may be configured with another path, so fleetd leaves a link to the socket in its
 * runtime directory. Its children inherit $RUNTIME_DIRECTORY. */
static const char *find_socket(char room[static PATH_MAX]) {
        const char *const directories[] = { getenv("RUNTIME_DIRECTORY") ?: "/run/fleet",
                                            "/run/fleet" };
        const char *given = getenv("FLEET_PKI_SOCKET");
        char link[PATH_MAX];

        for (size_t i = 0; !given && i < ELEMENTSOF(directories); i++) {
                (void)snprintf(link, sizeof(link), "%.*s/api.sock",
                               (int)strcspn(directories[i], ":"), directories[i]);
                if (readlink(link, room, PATH_MAX - 1) > 0)
                        return room;
        }
        return given ?: "/run/fleet.sock";
}

/* Connecting to the socket would start fleetd again after `systemctl stop fleet`. That is right for
 * commands that people run, but not for fleet's own services, which set FLEET_PKI_IS_SERVICE. systemd
 * keeps the link "invocation:UNIT" from the beginning of a unit's start to the end of its stop. */
static bool must_stay_stopped(void) {
        struct stat status;

        return getenv("FLEET_PKI_IS_SERVICE") &&
               lstat("/run/systemd/units/invocation:fleet.service", &status) < 0 &&
               errno == ENOENT && access("/run/systemd/units", F_OK) == 0;
}

int local_call(const char *method, const char *path, const char *json, uint64_t timeout_us,
               Buf *body, Diag *diag) {
        _cleanup_(buf_done) Buf reply = buf_make(LOCAL_BODY_MAX_BYTES);
        char room[PATH_MAX] = "";
        const char *socket_path = find_socket(room);
        int r;

        if (must_stay_stopped())
                return diag_set(diag, -ECONNREFUSED, "fleet.service is stopped on this machine");
        body = body ?: &reply;
        r = local_http_call(&(LocalRequest){ method, path, timeout_us, json, socket_path }, body);
        if (r == -ECONNRESET)
                return diag_set(diag, r, "fleetd has closed the connection");
        if (r < 0)
                return diag_set(diag, r, "cannot ask fleetd at %s: %s", socket_path, strerror(-r));
        return r < 300 ? r : explain(r, body, diag);
}

static int error_of(int status) {
        if (status < 0 || status > 500)
                return -EAGAIN;
        if (status < 300)
                return 0;
        if (status == 409)
                return -EBUSY;
        return status == 410 ? -ESTALE : -EREMOTEIO;
}

int local_send(const char *method, const char *path, const char *json, uint64_t retry_us, Buf *body,
               Diag *diag) {
        const Retry retry = retry_for(retry_us, RETRY_MS);
        int r;

        do
                r = error_of(local_call(method, path, json, CALL_US, body, diag));
        while (r == -EAGAIN && retry_pause(&retry));
        return r;
}

int local_get(const char *path, const Schema *schema, void *ret_value, uint64_t retry_us,
              Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(LOCAL_BODY_MAX_BYTES);

        return local_send("GET", path, NULL, retry_us, &body, diag)
                       ?: schema_decode(schema, body.data ?: "", body.n_bytes, ret_value, diag);
}

const Machine *machine_walk_next(MachineWalk *walk, Diag *diag) {
        while (walk->error == 0 && walk->n_taken == walk->page.n_machines) {
                const char *token = walk->page.next_page_token;
                char path[1024];

                if (walk->has_begun && !token)
                        return NULL;
                (void)snprintf(path, sizeof(path), "machines?facts=true%s%s",
                               token ? "&nextPageToken=" : "", token ?: "");
                page_done(&walk->page);
                *walk = (MachineWalk){ walk->retry_us, .has_begun = true };
                walk->error = local_get(path, &page_schema, &walk->page, walk->retry_us, diag);
        }
        return walk->error == 0 ? &walk->page.machines[walk->n_taken++] : NULL;
}

void machine_walk_done(MachineWalk *walk) {
        page_done(&walk->page);
}

/* ---- the record `cluster` */

int cluster_get(ClusterRecord *ret_record, Diag *diag) {
        return local_get("cluster", &cluster_record_schema, ret_record, 0, diag);
}

/* Returns 1 after a conflict. */
static int attempt(ClusterChange change, void *userdata, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord stored = { 0 }, next = { 0 };
        _cleanup_(freep) char *json = NULL;
        char path[32];
        int r = cluster_get(&stored, diag);

        r = r ?: cluster_record_copy(&stored, &next);
        r = r ?: change(&next, userdata, diag);
        if (r < 0 || cluster_record_equals(&stored, &next))
                return r < 0 ? r : 0;
        r = cluster_record_encode(&next, &json);
        if (r < 0)
                return r;

        (void)snprintf(path, sizeof(path), "cluster/%" PRIu64, stored.revision);
        r = local_send("PUT", path, json, 0, NULL, diag);
        return r == -EBUSY ? 1 : r;
}

int cluster_update(ClusterChange change, void *userdata, uint64_t retry_us, Diag *diag) {
        const Retry retry = retry_for(retry_us, RETRY_MS);
        int r;

        do {
                r = 1;
                for (unsigned i = 0; r > 0 && i < ATTEMPTS_MAX; i++)
                        r = attempt(change, userdata, diag);
        } while ((r > 0 || r == -EAGAIN) && retry_pause(&retry));
        return r > 0 ? -EAGAIN : r;
}

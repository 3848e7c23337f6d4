/* SPDX-License-Identifier: Apache-2.0 */

/* Decides whether this machine renews its certificate (jobs/renewal.h). */

#include "fleetd/daemon-private.h"
#include "lib/base/log.h"

bool daemon_is_own_certificate(const char *path) {
        return state_is_path(STATE_MACHINE_CERTIFICATE, path);
}

bool daemon_has_joined(const Config *config) {
        return daemon_is_own_certificate(config->api_certfile) ||
               daemon_is_own_certificate(config->etcd_certfile) ||
               daemon_is_own_certificate(config->store_certfile);
}

bool daemon_renews(const Daemon *daemon, const char *path) {
        return daemon->renewal && daemon_is_own_certificate(path);
}

void daemon_start_renewal(Daemon *daemon) {
        if (daemon->is_closing || !daemon_has_joined(daemon->config))
                daemon->renewal = renewal_free(daemon->renewal);
        else if (daemon->renewal)
                renewal_retry(daemon->renewal);
        else if (renewal_new(&daemon->renewal, daemon->loop, FLEET_ADMIN) < 0)
                log_line(
                        LOG_ERR,
                        "Out of memory: the certificate of this machine is not renewed until fleet is reloaded");
}

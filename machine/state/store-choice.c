/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/store-choice.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/macro.h"
#include "lib/base/system/state.h"
#include "machine/address.h"

enum { ANSWER_MS = 100 };

static const char *const local_urls[] = { "http://127.0.0.1:2379", "http://127.0.0.1:4001" };
static const uint16_t local_ports[] = { 2379, 4001 };

const StrList store_local_servers = { (char **)local_urls, ELEMENTSOF(local_urls) };

/* ---- the decision */

StoreFacts store_facts(const Config *config, const char *remembered) {
        return (StoreFacts){
                .mode = config->store,
                .serves = config->store_listen.n_items > 0,
                .names_etcd = config->etcd_servers.n_items > 0 || *config->etcd_username,
                .remembered = remembered,
        };
}

bool store_is_configured(const StoreFacts *facts) {
        return facts->mode != STORE_MODE_AUTO || facts->names_etcd || facts->serves;
}

static StoreChoice choose_by_configuration(const StoreFacts *facts) {
        bool was_builtin = streq_optional(facts->remembered, STORE_BUILTIN_NAME);

        if (facts->mode == STORE_MODE_BUILTIN)
                return (StoreChoice){ .is_builtin = true, .why = "store=builtin is configured" };
        if (facts->serves)
                return (StoreChoice){ .is_builtin = true, .why = "store_listen is configured" };
        return (StoreChoice){
                .server = facts->names_etcd ? NULL : local_urls[0],
                .why = facts->mode == STORE_MODE_ETCD ? "store=etcd is configured"
                                                      : "etcd is configured",
                .warning =
                        was_builtin
                                ? "This machine used its built-in store before; units in that which were not copied are not in etcd, and come back with store=builtin"
                                : NULL,
        };
}

StoreChoice store_choose(const StoreFacts *facts) {
        if (store_is_configured(facts))
                return choose_by_configuration(facts);
        if (facts->remembered && !streq(facts->remembered, STORE_BUILTIN_NAME))
                return (StoreChoice){ .server = facts->remembered,
                                      .is_remembered = true,
                                      .why = "as before" };
        return (StoreChoice){ .is_builtin = true,
                              .is_remembered = true,
                              .why = facts->remembered ? "as before" : "no etcd is configured" };
}

/* ---- looking for a local etcd */

static bool answers(uint16_t port) {
        const Address address = address_list_parse("127.0.0.1", port).items[0];
        struct pollfd ready = { .events = POLLOUT };
        int error = ETIMEDOUT;
        socklen_t n_bytes = sizeof(error);

        ready.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (ready.fd < 0)
                return false;

        if (connect(ready.fd, &address.any, address_size(&address)) == 0)
                error = 0;
        else if (errno == EINPROGRESS && poll(&ready, 1, ANSWER_MS) == 1)
                (void)getsockopt(ready.fd, SOL_SOCKET, SO_ERROR, &error, &n_bytes);
        (void)close(ready.fd);
        return error == 0;
}

int store_check_choice(const Config *config, Diag *diag) {
        _cleanup_(freep) char *remembered = store_recall();
        const StoreFacts facts = store_facts(config, remembered);

        if (remembered || store_is_configured(&facts))
                return 0;
        for (size_t i = 0; i < ELEMENTSOF(local_ports); i++)
                if (answers(local_ports[i]))
                        return diag_set(
                                diag, -EBUSY,
                                "no store is configured, and an etcd seems to run on this machine. To use it, add the line etcd_servers=%s to " CONFIG_DEFAULT_PATH
                                ". For the built-in store, stop that etcd, or add the line store=builtin",
                                local_urls[i]);
        return 0;
}

char *store_recall(void) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        (void)state_read_lines(STATE_STORE_CHOICE, &lines, NULL);
        return lines.n_items > 0 ? strdup(lines.items[0]) : NULL;
}

StoreEtcdOptions store_etcd_options(const Config *config, const StrList *endpoints) {
        const bool is_behind_nat = *config->public_ip && !address_is_here(config->public_ip) &&
                                   config_names_fleet_store(config);

        return (StoreEtcdOptions){
                .endpoints = endpoints,
                .own_host = is_behind_nat ? config->public_ip : NULL,
                .username = or_null(config->etcd_username),
                .password = or_null(config->etcd_password),
                .ca_path = or_null(config->etcd_cafile),
                .cert_path = or_null(config->etcd_certfile),
                .key_path = or_null(config->etcd_keyfile),
        };
}

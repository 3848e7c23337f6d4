/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/store/place.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/state.h"
#include "machine/config/config-keys.h"
#include "machine/state/store-choice.h"

constexpr uint64_t TIMEOUT_US = 5 * US_PER_S;

/* Stops waiting for a file, which will not open later. With URLs it waits on, since another member of
 * etcd may still answer. */
static void on_trouble(StoreListener *listener, const char *why) {
        StorePlace *place = container_of(listener, StorePlace, listener);

        (void)snprintf(place->trouble, sizeof(place->trouble), "%s", why);
        if (place->sqlite && !place->is_known)
                loop_exit(place->blocking.loop, 0);
}

static void on_probed(StoreRequest *request, int status, const StoreReply *reply) {
        StorePlace *place = container_of(request, StorePlace, probe);

        if (place->is_known)
                return;
        /* An etcd that lets us in, but reports its status only to root, is usable. */
        place->status = status == STORE_E_DENIED && store_is_connected(place->blocking.store)
                                ? 0
                                : status;
        place->is_builtin = reply && (!reply->status.version || !*reply->status.version);
        place->is_known = true;
        loop_exit(place->blocking.loop, 0);
}

static void on_closed(Store *, void *userdata) {
        loop_exit(userdata, 0);
}

static int place_make_file(StorePlace *place, bool creates, Diag *diag) {
        const BuiltinOptions options = { .path = place->blocking.name };
        int r;

        if (!creates && access(place->blocking.name, F_OK) < 0)
                return diag_set(diag, -errno, "there is no store in %s: %s", place->blocking.name,
                                strerror(errno));
        r = builtin_new(&place->sqlite, place->blocking.loop, &options);
        return r == 0 ? builtin_client_new(&place->blocking.store, place->sqlite) : r;
}

static int place_make_etcd(StorePlace *place, const StorePlaceOptions *how, Diag *diag) {
        const char *directory = how->directory ?: state_directory(NULL, (char[PATH_MAX]){ 0 });
        char ca[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX];
        _cleanup_(strlist_done) StrList urls = { 0 };
        const StoreEtcdOptions own = { &urls, .ca_path = ca, .cert_path = certificate,
                                       .key_path = key };
        const StoreEtcdOptions options = how->config ? store_etcd_options(how->config, &urls) : own;
        int r = config_value_endpoints(place->blocking.name, &urls, diag);

        (void)snprintf(ca, sizeof(ca), "%s/%s", directory, state_name(STATE_MACHINES_CA));
        (void)snprintf(certificate, sizeof(certificate), "%s/%s", directory,
                       state_name(STATE_MACHINE_CERTIFICATE));
        (void)snprintf(key, sizeof(key), "%s/%s", directory, state_name(STATE_MACHINE_KEY));
        return r ?: store_etcd_new(&place->blocking.store, place->blocking.loop, &options, diag);
}

static int place_make(StorePlace *place, const StorePlaceOptions *options, Diag *diag) {
        const char *where = options->where;

        place->blocking.name = strdup(streq(where, "builtin") ? state_path(STATE_STORE).text
                                                              : where);
        if (!place->blocking.name)
                return -ENOMEM;
        if (strstr(where, "://"))
                return place_make_etcd(place, options, diag);
        if (!strchr(place->blocking.name, '/'))
                return diag_set(diag, -EINVAL,
                                "what is %s? A store is builtin, a path with a slash, or URLs",
                                where);
        return place_make_file(place, options->creates, diag);
}

static int place_probe(StorePlace *place, Diag *diag) {
        int r;

        place->listener.on_trouble = on_trouble;
        store_listen(place->blocking.store, &place->listener, NULL);
        r = store_status(place->blocking.store, &place->probe, TIMEOUT_US, on_probed);
        r = r ?: loop_run(place->blocking.loop);
        if (r < 0)
                return r;
        if (place->is_known && place->status == 0)
                return 0;

        place->is_known = true;
        return diag_set(diag, -EIO, "%s cannot be used: %s", place->blocking.name,
                        *place->trouble ? place->trouble : store_outcome_to_string(place->status));
}

int store_place_open(StorePlace *place, const StorePlaceOptions *options, Diag *diag) {
        int r;

        *place = (StorePlace){ .blocking.is_probe = options->is_probe };
        r = options->loop ? 0 : loop_new(&place->own_loop, env_system());
        place->blocking.loop = options->loop ?: place->own_loop;
        r = r ?: place_make(place, options, diag);
        r = r ?: place_probe(place, diag);
        r = r ?: blocking_init(&place->blocking, options->prefix);
        if (r < 0) {
                if (!diag->message[0])
                        diag_set(diag, r, "%s", strerror(-r));
                store_place_close(place);
        }
        return r;
}

void store_place_close(StorePlace *place) {
        blocking_done(&place->blocking);
        if (place->blocking.store) {
                store_unlisten(&place->listener);
                store_close(place->blocking.store, on_closed, place->blocking.loop);
                (void)loop_run(place->blocking.loop);
                (void)store_free(place->blocking.store);
        }
        (void)builtin_free(place->sqlite);
        (void)loop_free(place->own_loop);
        free((char *)place->blocking.name);
        *place = (StorePlace){ 0 };
}

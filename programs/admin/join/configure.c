/* SPDX-License-Identifier: Apache-2.0 */

/* Checks and writes fleet.conf. */

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/pki/key.h"
#include "lib/store-server/serve.h"
#include "machine/address.h"
#include "machine/state/store-choice.h"
#include "programs/admin/join/setup.h"

int configure_check_certificate(const Setup *setup, const char *key, const char *value,
                                const char *effect, Diag *diag) {
        if (setup->options.is_forced || !*value || state_is_path(STATE_MACHINE_CERTIFICATE, value))
                return 0;
        return diag_set(
                diag, -EALREADY,
                "TLS was set up by hand here (%s=%s), and keeps working as it is. --force replaces it; then %s",
                key, value, effect);
}

void configure_files(Setup *setup, const char *prefix, StateFile authority) {
        static const char suffixes[][12] = { "certfile", "keyfile", "cafile" };
        const StateFile files[] = { STATE_MACHINE_CERTIFICATE, STATE_MACHINE_KEY, authority };

        for (size_t i = 0; i < ELEMENTSOF(files); i++) {
                char key[32];

                (void)snprintf(key, sizeof(key), "%s_%.11s", prefix, suffixes[i]);
                edit_set(&setup->edit, key,
                         authority == _STATE_FILE_MAX ? NULL : state_path(files[i]).text);
        }
}

void configure_listen(Setup *setup, const char *key, uint16_t port) {
        edit_set(&setup->edit, key, address_join_port("::", port).text);
}

void configure_machine(Setup *setup) {
        _cleanup_(freep) char *keeps = edit_get(setup->edit.text ?: "", "keep_schedule");

        if (!keeps)
                edit_set(&setup->edit, "keep_schedule", "true");
        if (!*setup->config.api_listen)
                configure_listen(setup, "api_listen", SETUP_API_PORT);
        configure_files(setup, "api", STATE_PEOPLE_CA);
        if (*setup->options.address && !address_is_here(setup->options.address))
                (void)fprintf(
                        stderr,
                        "No interface here has %s, so it is taken for this machine's address in front of NAT.\n",
                        setup->options.address);
        if (*setup->options.address)
                edit_set(&setup->edit, "public_ip", setup->options.address);
        if (setup->options.metadata)
                edit_set(&setup->edit, "metadata", setup->options.metadata);
}

void configure_no_serving(Setup *setup) {
        if (setup->config.store == STORE_MODE_BUILTIN)
                edit_set(&setup->edit, "store", NULL);
        edit_set(&setup->edit, "store_listen", NULL);
        edit_delete(&setup->edit, "store_admit_plain");
        configure_files(setup, "store", _STATE_FILE_MAX);
}

void configure_copy_shared(Edit *to, const char *from, const Edit *own) {
        static const char keys[][20] = { "agent_ttl", "eviction_limit", "etcd_compact_after",
                                         "backup_generations", "schedule_max_age" };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++) {
                _cleanup_(freep) char *value = own ? edit_get(own->text, keys[i]) : NULL;

                if (!value)
                        edit_copy(to, from, keys[i]);
        }
}

void configure_inherit_metrics(Setup *setup, const char *settings) {
        _cleanup_(freep) char *own = edit_get(setup->edit.text ?: "", "metrics_listen"),
                              *listen = edit_get(settings, "metrics_listen");
        char address[ADDRESS_BYTES];
        ServeAddress theirs;

        if (own || !listen || !*listen || serve_address_parse(listen, &theirs, NULL) < 0)
                return;
        if (!address_is_reachable(theirs.host))
                edit_set(&setup->edit, "metrics_listen", listen);
        else if (address_towards(theirs.host, address))
                edit_set(&setup->edit, "metrics_listen",
                         address_join_port(address, theirs.port).text);
}

/* Points the etcd_* keys to the store at `url`, with this machine's certificate. NULL unsets them. */
static void set_etcd(Setup *setup, const char *url) {
        edit_set(&setup->edit, "etcd_servers", url);
        edit_set(&setup->edit, "etcd_username", NULL);
        edit_set(&setup->edit, "etcd_password", NULL);
        configure_files(setup, "etcd", url ? STATE_MACHINES_CA : _STATE_FILE_MAX);
}

void configure_no_etcd(Setup *setup) {
        if (setup->config.store == STORE_MODE_ETCD)
                edit_set(&setup->edit, "store", NULL);
        set_etcd(setup, NULL);
}

void configure_use_store(Setup *setup, const char *url) {
        configure_no_serving(setup);
        set_etcd(setup, url);
}

bool configure_uses_builtin(const Setup *setup) {
        _cleanup_(freep) char *remembered = store_recall();
        const StoreFacts facts = store_facts(&setup->config, remembered);

        return store_choose(&facts).is_builtin;
}

bool configure_has_no_store(const Setup *setup) {
        const StoreFacts facts = store_facts(&setup->config, NULL);

        return !store_is_configured(&facts) && !state_has(STATE_STORE_CHOICE);
}

bool configure_port_is_taken(const char *listen) {
        _cleanup_(fd_closep) const int fd = address_listen_at(listen);

        return fd == -EADDRINUSE;
}

static int check_port(const char *key, const char *listen, Diag *diag) {
        if (!configure_port_is_taken(listen))
                return 0;
        return diag_set(
                diag, -EADDRINUSE,
                "another program listens at %s: stop it, or set another %s in " CONFIG_DEFAULT_PATH,
                listen, key);
}

static int parse_edit(const Setup *setup, Config *ret_config, Diag *diag) {
        _cleanup_(freep) char *text = strdup(setup->edit.text ? setup->edit.text : "");

        if (!text || setup->edit.error < 0)
                return diag_set(diag, -EBADMSG, "cannot change " CONFIG_DEFAULT_PATH ": %s",
                                strerror(text ? -setup->edit.error : ENOMEM));
        if (config_read(ret_config, CONFIG_DEFAULT_PATH, text, strlen(text), (char *[]){ NULL },
                        NULL, diag) < 0)
                return diag_wrap(diag, -EBADMSG, "the new configuration would be invalid");
        return 0;
}

int configure_check(const Setup *setup, Diag *diag) {
        _cleanup_(config_done) Config next = { 0 };
        int r = parse_edit(setup, &next, diag);

        /* Once this machine has a certificate, a port in use probably belongs to its own fleetd,
         * which still runs with the former fleet.conf. So the ports are not checked. */
        if (r < 0 || state_has(STATE_MACHINE_CERTIFICATE))
                return r;
        if (!*setup->config.api_listen)
                r = check_port("api_listen", next.api_listen, diag);
        if (r == 0 && setup->config.store_listen.n_items == 0 && next.store_listen.n_items > 0)
                r = check_port("store_listen", next.store_listen.items[0], diag);
        return r;
}

/* Replaces fleet.conf. Keeps its mode and owner, as it may hold a password, and follows a symlink. */
static int replace_file(const char *text, Diag *diag) {
        char path[PATH_MAX], *slash;
        struct stat st;

        if (!realpath(CONFIG_DEFAULT_PATH, path) || stat(path, &st) < 0) {
                (void)snprintf(path, sizeof(path), "%s", CONFIG_DEFAULT_PATH);
                st = (struct stat){ .st_mode = 0644 };
        }
        slash = strrchr(path, '/');
        if (!slash)
                return -ENOENT;
        *slash = '\0';
        if (mkdir(path, 0755) == 0)
                (void)chmod(path, 0755);
        if (pki_file_write(path, slash + 1, text, st.st_mode & 0777, diag) < 0)
                return -EIO;
        *slash = '/';
        if (chown(path, st.st_uid, st.st_gid) < 0)
                return diag_set(diag, -EIO, "cannot keep the owner of %s: %s", path,
                                strerror(errno));
        return 0;
}

int configure_write(Setup *setup, Diag *diag) {
        const char *text = setup->edit.text ? setup->edit.text : "";
        _cleanup_(config_done) Config next = { 0 };
        int r = parse_edit(setup, &next, diag);

        if (r < 0 || file_has_text(CONFIG_DEFAULT_PATH, text))
                return r;
        r = service_note_restart(diag);
        r = r ?: replace_file(text, diag);
        if (r < 0)
                return r;
        config_done(&setup->config);
        setup->config = next;
        next = (Config){ 0 };
        setup_report(setup, "wrote " CONFIG_DEFAULT_PATH);
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Secures a built-in store that was open, while the cluster runs.
 *
 *   open --init--> plain and TLS --all members have joined, or --close--> TLS --discard--> secured
 *
 * Until the last step, anybody may have written tokens and roles into the store. So until then the
 * authority accepts no invitation, and only the tokens that init has listed on this machine's disk.
 * That list is created before the authority. */

#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/text.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/setup.h"

enum {
        NAMES_BYTES = 300,
        LIST_MAX_BYTES = 64 * 1024,
        ADMITTED_MAX = 64, /* tokens in the list; a further one displaces the oldest */
        SHOWN_MAX = 8,
        ID_MAX_BYTES = 32,
        LOOK_MS = 1000,
};
constexpr uint64_t WATCHER_TIMEOUT_US = 120 * US_PER_S;

static const char watcher[] = "fleet-secure.service";

/* ---- tokens */

bool secure_is_replacing(void) {
        return state_has(STATE_AUTHORITY_REPLACED_PIN);
}

bool secure_is_pending(void) {
        return state_has(STATE_AUTHORITY_ONLY_TOKENS) && !secure_is_replacing();
}

int secure_begin(Diag *diag) {
        return secure_is_pending() ? 0 : state_write(STATE_AUTHORITY_ONLY_TOKENS, "", diag);
}

bool secure_admits(const char *id, const char *hash) {
        _cleanup_(freep) char *line = text_format("%s:%s", id, hash);
        _cleanup_(strlist_done) StrList lines = { 0 };

        return !state_has(STATE_AUTHORITY_ONLY_TOKENS) ||
               (line && state_read_lines(STATE_AUTHORITY_ONLY_TOKENS, &lines, NULL) == 0 &&
                strlist_has(&lines, line));
}

int secure_admit(const char *id, const char *hash, Diag *diag) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        int r;

        if (!state_has(STATE_AUTHORITY_ONLY_TOKENS))
                return 0;
        r = state_read_lines(STATE_AUTHORITY_ONLY_TOKENS, &lines, diag);
        if (r == 0 && lines.n_items >= ADMITTED_MAX)
                strlist_remove(&lines, lines.items[0]);
        r = r ?: strlist_addf(&lines, "%s:%s", id, hash);
        return r < 0 ? r : state_write_lines(STATE_AUTHORITY_ONLY_TOKENS, &lines, diag);
}

static int discard(const Setup *setup, Diag *diag) {
        _cleanup_(discard_request_done) DiscardRequest request = { 0 };
        _cleanup_(buf_done) Buf json = buf_make(LIST_MAX_BYTES);
        int r = state_read_lines(STATE_AUTHORITY_ONLY_TOKENS, &request.keep, diag);

        r = r ?: discard_request_encode(&request, &json);
        r = r ?: local_send("POST", "discard", json.data, setup->options.timeout_us, NULL, diag);
        return r < 0 ? diag_wrap(diag, r, "cannot discard the former tokens and roles") : 0;
}

/* ---- members */

static bool has_key(const Machine *machine, const KeyList *keys) {
        for (size_t i = 0; i < keys->n_items; i++) {
                const KeyRecord *key = &keys->items[i].key;

                if (key->kind == HOLDER_MACHINE && key->name && streq(key->name, machine->id))
                        return true;
        }
        return false;
}

int awaited_note(StrList *awaited, const Machine *machine, const KeyList *keys) {
        const char *name = machine_hostname(machine);
        const size_t n_id = machine->id ? strlen(machine->id) : 0;
        const char *known = NULL;
        char line[160];

        if (n_id == 0 || n_id > ID_MAX_BYTES)
                return 0;
        (void)snprintf(line, sizeof(line), "%s %.64s (%.45s)", machine->id,
                       name ? name : machine->id,
                       machine->primary_ip ? machine->primary_ip : "no address");
        text_mask(line);
        for (size_t i = 0; i < awaited->n_items; i++)
                if (strncmp(awaited->items[i], line, n_id + 1) == 0)
                        known = awaited->items[i];

        if (!machine->api || !has_key(machine, keys))
                return known || awaited->n_items >= AWAITED_MAX ? 0 : strlist_add(awaited, line);
        if (known)
                strlist_remove(awaited, known);
        return 0;
}

void awaited_format(const StrList *awaited, char *ret_text, size_t n_bytes) {
        size_t n = 0;

        *ret_text = '\0';
        for (size_t i = 0; i < awaited->n_items && i < SHOWN_MAX && n < n_bytes; i++) {
                const char *blank = strchr(awaited->items[i], ' ');

                n += (size_t)snprintf(ret_text + n, n_bytes - n, "%s%s", i > 0 ? ", " : "",
                                      blank ? blank + 1 : awaited->items[i]);
        }
        if (awaited->n_items > SHOWN_MAX && n < n_bytes)
                (void)snprintf(ret_text + n, n_bytes - n, " and %zu more",
                               awaited->n_items - SHOWN_MAX);
}

/* Updates the list as awaited_note() does, for all machines. */
static int survey(StrList *awaited, const KeyList *keys, Diag *diag) {
        _cleanup_(machine_walk_done) MachineWalk walk = service_walk_machines(diag);
        int r = 0;

        for (const Machine *machine; r == 0 && (machine = machine_walk_next(&walk, diag));)
                r = awaited_note(awaited, machine, keys);
        return r ?: walk.error;
}

/* Writes the names of the machines that have not joined yet; "" if all have. */
static int find_missing(const Setup *setup, char ret_names[static NAMES_BYTES], Diag *diag) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r;

        *ret_names = '\0';
        if (!setup->config.store_admit_plain)
                return 0;
        r = state_read_lines(STATE_AUTHORITY_AWAITED, &awaited, diag);
        r = r ?: service_get("keys", &key_list_schema, &keys, diag);
        r = r ?: survey(&awaited, &keys, diag);
        r = r ?: state_write_lines(STATE_AUTHORITY_AWAITED, &awaited, diag);
        awaited_format(&awaited, ret_names, NAMES_BYTES);
        return r;
}

/* ---- closing */

static int finish(Setup *setup, Diag *diag) {
        const bool was_open = setup->config.store_admit_plain || state_has(STATE_AUTHORITY_AWAITED);
        int r;

        /* The restart also ends the plain connections. */
        edit_delete(&setup->edit, "store_admit_plain");
        r = configure_write(setup, diag);
        r = r ?: service_start_fleet(setup, diag);
        r = r ?: discard(setup, diag);
        r = r ?: state_remove(STATE_AUTHORITY_AWAITED, diag);
        r = r ?: state_remove(STATE_AUTHORITY_ONLY_TOKENS, diag);
        if (r < 0 || !was_open)
                return r;
        setup_report(
                setup,
                "closed the store to clients without a certificate, and discarded the tokens and roles that others wrote");
        return service_do("disable", watcher, diag);
}

int secure_continue(Setup *setup, Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, LOOK_MS);
        char missing[NAMES_BYTES];
        int r;

        if (!secure_is_pending())
                return 0;
        do
                r = find_missing(setup, missing, diag);
        while (!setup->options.wants_close && r == -EAGAIN && retry_pause(&retry));
        if (r < 0 && !setup->options.wants_close)
                return r;
        if (*missing && setup->options.wants_close)
                (void)printf(
                        "Giving up on %s: they are cut off until 'fleetd join' is run there.\n",
                        missing);
        if (!*missing || setup->options.wants_close)
                return finish(setup, diag);

        r = discard(setup, diag);
        r = r ?: service_enable(setup, watcher, diag);
        if (r == 0)
                (void)printf(
                        "The store is STILL OPEN to anybody, until these members have run 'fleetd join': %s.\n"
                        "It then closes by itself. To give up on those that are down: fleetd init --close\n",
                        missing);
        return r;
}

int secure_await(Setup *setup, Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, LOOK_MS / 10);
        _cleanup_(strlist_done) StrList awaited = { 0 };
        char missing[NAMES_BYTES];

        if (!secure_is_pending())
                return 0;
        setup_close(setup);
        while (secure_is_pending() && retry_pause(&retry))
                continue;
        if (!secure_is_pending()) {
                (void)puts(
                        "All members have joined, and the store admits only machines with a certificate.");
                return 0;
        }
        (void)state_read_lines(STATE_AUTHORITY_AWAITED, &awaited, NULL);
        awaited_format(&awaited, missing, sizeof(missing));
        if (!*missing)
                return diag_set(diag, -ETIMEDOUT,
                                "the store is not secured yet; see: journalctl -u %s", watcher);
        return diag_set(
                diag, -ETIMEDOUT,
                "the store is still open: run 'fleetd join' on %s, or give up on them with 'fleetd init --close'",
                missing);
}

/* ---- fleet-secure.service */

/* Secures the store if all machines have joined. Sets `news` to what the log should say. */
static void look(Diag *news) {
        Setup setup = { .options.timeout_us = WATCHER_TIMEOUT_US, .lock_fd = -1 };
        char missing[NAMES_BYTES] = "";
        int r = setup_open(&setup, news);

        /* Check again: `fleetd init` may have finished the job meanwhile. And if fleet was stopped,
         * this must not start it. */
        if (r == 0 && secure_is_pending() && service_is_active("fleet.service")) {
                r = find_missing(&setup, missing, news);
                if (r == 0 && !*missing)
                        r = finish(&setup, news);
        }
        if (r == 0)
                diag_set(
                        news, 0,
                        *missing
                                ? "The store stays open until these members have run 'fleetd join': %s"
                                : "%s",
                        missing);
        setup_close(&setup);
}

int command_secure(int argc, char **, Diag *diag) {
        Diag former = { 0 };

        if (argc > 1)
                return diag_set(diag, -EINVAL, "Usage: fleet-admin secure");
        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        while (secure_is_pending()) {
                Diag news = { 0 };

                look(&news);
                if (*news.message && !streq(news.message, former.message))
                        (void)puts(news.message);
                former = news;
                (void)poll(NULL, 0, LOOK_MS);
        }
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* What a machine keeps of the networks that span machines.
 *
 * A unit has the same address at each start, also after a boot, since other machines keep sending to it
 * while the store is away. For the same reason an address goes to another unit as late as possible. */

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "machine/network.h"
#include "machine/podman.h"
#include "programs/quadlet/span.h"

enum {
        HOST_LAST = SPAN_GATEWAY + SPAN_CONTAINERS_MAX,
        HOST_SHARED_LAST = 15, /* podman may give out those up to this one (span.c) */
        NAMES_WAIT_MS = 10 * 1000,
        NAMES_POLL_MS = 20,
};

static_assert(SPAN_NETWORK_SHIFT == NETWORK_MACHINE_BITS + NETWORK_HOST_BITS &&
              (int)SPAN_HOST_BITS == NETWORK_HOST_BITS &&
              (int)SPAN_NETWORKS_MAX == NETWORK_NETWORKS);

/* A network whose addresses are being given out. */
typedef struct Asker {
        const Task *task;
        const char *network;
} Asker;

/* --- addresses --- */

static int host_of(const char *line) {
        const long host = strtol(line, NULL, 10);

        return host > SPAN_GATEWAY && host <= HOST_LAST && strchr(line, ' ') ? (int)host : 0;
}

int spans_choose_host(StrList *lines, const char *unit,
                      bool (*is_here)(const char *unit, const void *userdata),
                      const void *userdata) {
        bool is_taken[HOST_LAST + 1] = { 0 };
        int host = HOST_LAST;

        for (size_t i = 0; i < lines->n_items; i++) {
                const char *line = lines->items[i];

                if (host_of(line) > 0 && streq(strchr(line, ' ') + 1, unit))
                        return host_of(line);
                is_taken[host_of(line)] = true;
        }
        while (is_taken[host])
                host--;
        for (size_t i = 0; host <= HOST_SHARED_LAST && i < lines->n_items; i++) {
                const char *line = lines->items[i];

                if (host_of(line) > 0 && !is_here(strchr(line, ' ') + 1, userdata)) {
                        host = host_of(line);
                        strlist_remove(lines, line);
                        break;
                }
        }
        if (host == SPAN_GATEWAY)
                return -ENOSPC;
        return strlist_addf(lines, "%d %s", host, unit) ?: host;
}

static bool is_in_network(const char *unit, const void *userdata) {
        const Asker *asker = userdata;
        _cleanup_(strlist_done) StrList used = { 0 };

        return task_list_uses(asker->task, unit, &used) < 0 || strlist_has(&used, asker->network);
}

static int read_lines(const char *path, StrList *lines) {
        _cleanup_(freep) char *text = NULL;
        int r = file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);

        for (char *rest = text, *line; r == 0 && (line = strsep(&rest, "\n"));)
                r = *line ? strlist_add(lines, line) : 0;
        return r == -ENOENT ? 0 : r;
}

static int take_host(const Task *task, Joined *joined, Diag *diag) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        _cleanup_(freep) char *text = NULL;
        const Asker asker = { task, joined->network->name };
        char path[PATH_MAX];
        int r;

        (void)path_format(path, "%s/span-%u", state_path(STATE_NETWORK).text,
                          joined->network->span);
        r = read_lines(path, &lines)
                    ?: spans_choose_host(&lines, task->name, is_in_network, &asker);
        if (r == -ENOSPC)
                return diag_set(
                        diag, -EBADMSG,
                        "this machine has the maximum of %d containers in %s: place some on other machines",
                        SPAN_CONTAINERS_MAX, asker.network);
        if (r < 0)
                return r;
        joined->host = (unsigned)r;
        text = strlist_join(&lines, "\n");
        if (!text)
                return -ENOMEM;
        return file_has_text(path, text) ? 0 : durable_write(path, text, strlen(text), 0600);
}

/* --- the other programs --- */

/* It watches nothing for networks (fleetd/daemon-answers.c). One that starts later looks by itself. */
static void wake_fleetd(void) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        (void)podman_ask((const char *[]){ "systemctl", "kill", "--kill-who=main",
                                           "--signal=SIGURG", "fleet.service", NULL },
                         &said);
}

static int ask_for_network(const Source *network, Diag *diag) {
        _cleanup_(freep) char *owner = NULL;
        char path[PATH_MAX];
        int r;

        (void)path_format(path, SPAN_DIRECTORY "/n%u" SPAN_KEY_SUFFIX, network->span);
        if (file_read(path, UNIT_NAME_MAX_BYTES, &owner, NULL) == 0)
                return streq(owner, network->name)
                               ? 0
                               : diag_set(
                                         diag, -EAGAIN,
                                         "%s has the number that %s had: unload the units of this machine that name the latter",
                                         network->name, owner);
        (void)mkdir(SPAN_DIRECTORY, 0755);
        (void)mkdir(SPAN_ANSWERS, 0755);
        r = file_write(path, network->name, strlen(network->name), 0644);
        wake_fleetd();
        return r;
}

static int tell_resolver(const Task *task, const Joined *sender) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];
        int r = 0;

        FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined)
                r = r ?: buf_printf(&text, "%u ", joined->network->span);
        if (r == 0 && !spans_are_closed(task))
                r = buf_append_string(&text, SPAN_WAY_OUT);
        FOREACH_IN_ARRAY (const Joined, joined, task->joined, task->n_joined)
                for (size_t i = 0; r == 0 && i < joined->names.n_items; i++)
                        r = buf_printf(&text, "\n%s %s %c", joined->names.items[i],
                                       span_spell(spans_address(task, joined)).text,
                                       SPAN_NAME_DIRECT);
        (void)path_format(path, SPAN_DIRECTORY "/n%u.%u", sender->network->span, sender->host);
        return r ?: file_write(path, text.data, text.n_bytes, 0644);
}

/* Leaves out "." and whatever else podman would refuse. The last line counts (resolv.conf(5)). */
static int read_search(StrList *domains) {
        static const char plain[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.";
        _cleanup_(strlist_done) StrList lines = { 0 };
        char *rest = NULL;
        int r = 0;

        (void)read_lines("/etc/resolv.conf", &lines);
        for (size_t i = 0; i < lines.n_items; i++)
                if (begins_with(lines.items[i], "search") || begins_with(lines.items[i], "domain"))
                        rest = lines.items[i] + strlen("search");
        for (const char *word; r == 0 && (word = strsep(&rest, " \t\r"));)
                if (*word && *word != '.' && !word[strspn(word, plain)])
                        r = strlist_add(domains, word);
        return r;
}

static int find_place(Task *task, const Source *network, Diag *diag) {
        NetworkPlace place;

        if (streq(task->manager, "--user"))
                return diag_set(
                        diag, -EBADMSG,
                        "%s has Span=true, which needs the system's service manager, and this machine has systemd_user=true",
                        network->name);
        if (network_place_load(&place) < 0)
                return diag_set(
                        diag, -EAGAIN,
                        "%s has Span=true, and this machine is not in the network between machines yet; see: fleetctl network",
                        network->name);
        task->place = (SpanPlace){ place.range, place.number };
        task->mtu = place.mtu;
        return 0;
}

int spans_enter(Task *task, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (r == 0 && source->spans && task->place.machine == 0)
                        r = find_place(task, source, diag);
        FOREACH_IN_ARRAY (Joined, joined, task->joined, task->n_joined)
                r = r ?: take_host(task, joined, diag) ?: ask_for_network(joined->network, diag)
                      ?: tell_resolver(task, joined);
        return r < 0 || task->n_joined == 0 || spans_are_closed(task) ? r
                                                                      : read_search(&task->search);
}

void spans_leave(const StrList *used) {
        _cleanup_(directory_closep) DIR *stream = opendir(SPAN_DIRECTORY);
        bool has_left = false;

        for (const struct dirent *item; stream && (item = readdir(stream));) {
                _cleanup_(freep) char *network = NULL;
                char path[PATH_MAX];
                unsigned number;

                (void)path_format(path, SPAN_DIRECTORY "/%s", item->d_name);
                if (!span_parse_key(item->d_name, &number) ||
                    file_read(path, UNIT_NAME_MAX_BYTES, &network, NULL) < 0 ||
                    strlist_has(used, network))
                        continue;
                has_left |= unlink(path) == 0;
                for (unsigned host = SPAN_GATEWAY + 1; host <= HOST_LAST; host++) {
                        (void)path_format(path, SPAN_DIRECTORY "/n%u.%u", number, host);
                        (void)unlink(path);
                }
        }
        if (has_left)
                wake_fleetd();
}

/* --- a start --- */

/* A proxy may resolve its names at once. But a database needs none, so the start proceeds at last. */
static void await_names(const SpanMember *member) {
        char path[PATH_MAX];

        (void)path_format(path, SPAN_DIRECTORY "/n%u" SPAN_HOSTS_SUFFIX, member->number);
        for (unsigned ms = 0; access(path, F_OK) < 0; ms += NAMES_POLL_MS) {
                if (ms >= NAMES_WAIT_MS) {
                        (void)fprintf(
                                stderr,
                                "Starting without the names of %s; see: systemctl status fleet fleet-net\n",
                                member->network);
                        return;
                }
                (void)poll(NULL, 0, NAMES_POLL_MS);
        }
}

int spans_start(const char *path, const StrList *members) {
        _cleanup_(freep) char *text = strlist_join(members, "\n");
        char folder[PATH_MAX];
        SpanMember member;

        for (size_t i = 0; i < members->n_items; i++) {
                if (!span_member_parse(members->items[i], &member))
                        return -EINVAL;
                await_names(&member);
        }
        (void)umask(022);
        (void)path_format(folder, "%.*s", (int)(basename(path) - path), path);
        (void)mkdir(folder, 0755);
        return text ? file_write(path, text, strlen(text), 0644) : -ENOMEM;
}

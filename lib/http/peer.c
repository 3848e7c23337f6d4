/* SPDX-License-Identifier: Apache-2.0 */

/* Finds out who a client is.
 *
 * The kernel reports the user ID behind a unix socket. The names of the user and its groups may come
 * from a directory on the network, so a child process looks them up, and the connection is not read
 * meanwhile. One child runs at a time, and answers for all waiting connections of that user. Nothing is
 * cached, and root needs no look-up.
 */

#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/http/private.h"
#include "lib/loop/child.h"

enum {
        LOOKUP_GROUPS_MAX = 1024,
        LOOKUP_ANSWER_MAX_BYTES = 64 * 1024,
};
constexpr uint64_t LOOKUP_US = 2 * US_PER_S;

struct HttpLookup {
        HttpServer *server; /* borrowed */
        uid_t uid;
        Child *child; /* owned */
        LoopTimer deadline;
        /* The names of the user and its groups, each ending in NUL. An empty name marks the end. */
        char answer[];
};

/* In the child */

/* Writes `name`, or `id` if the database has no such entry. Returns false if writing fails, or if errno
 * says that the database could not be queried (getpwuid(3)). */
static bool write_name(int fd, const char *name, unsigned id) {
        if (name && *name)
                return dprintf(fd, "%s%c", name, '\0') > 0;
        return (errno == 0 || errno == ENOENT || errno == ESRCH) &&
               dprintf(fd, "%u%c", id, '\0') > 0;
}

static bool write_groups(int fd, const struct passwd *user) {
        gid_t ids[LOOKUP_GROUPS_MAX];
        int n = LOOKUP_GROUPS_MAX;

        if (getgrouplist(user->pw_name, user->pw_gid, ids, &n) < 0)
                return false;
        for (int i = 0; i < n; i++) {
                const struct group *group;

                errno = 0;
                group = getgrgid(ids[i]);
                if (!write_name(fd, group ? group->gr_name : NULL, ids[i]))
                        return false;
        }
        return true;
}

static void lookup_run(int fd, void *userdata) {
        const HttpLookup *lookup = userdata;
        const struct passwd *user;

        errno = 0;
        user = getpwuid(lookup->uid);
        if (write_name(fd, user ? user->pw_name : NULL, lookup->uid) &&
            (!user || write_groups(fd, user)))
                (void)dprintf(fd, "%c", '\0');
}

/* In the parent */

static bool peer_take_names(HttpPeer *peer, const char *answer, size_t n_bytes) {
        if (n_bytes < 2 || answer[n_bytes - 1] != '\0' || answer[n_bytes - 2] != '\0')
                return false;

        for (const char *group = answer + strlen(answer) + 1; *group; group += strlen(group) + 1)
                if (strlist_add(&peer->groups, group) < 0)
                        return false;
        peer->name = strdup(answer);
        return peer->name;
}

/* Resumes the connections that wait for `uid`. They get the names only if `answer` is complete. */
static void release_user(HttpServer *server, uid_t uid, const char *answer, size_t n_bytes) {
        FOREACH_IN_LIST_SAFE (HttpConnection, connection, &server->unnamed, unnamed) {
                HttpPeer *peer = &connection->peer;

                if (peer->uid != uid)
                        continue;
                list_remove(&connection->unnamed);
                peer->kind = peer_take_names(peer, answer, n_bytes) ? HTTP_PEER_USER
                                                                    : HTTP_PEER_UID;
                (void)bufferevent_enable(connection->bev, EV_READ);
        }
}

HttpLookup *http_lookup_free(HttpLookup *lookup) {
        if (!lookup)
                return NULL;

        timer_clear(&lookup->deadline);
        child_free(lookup->child);
        free(lookup);
        return NULL;
}

static void look_up_next(HttpServer *server);

static void lookup_on_answer(size_t n_bytes, void *userdata) {
        HttpLookup *lookup = userdata;
        HttpServer *server = lookup->server;

        release_user(server, lookup->uid, lookup->answer, n_bytes);
        server->lookup = http_lookup_free(lookup);
        look_up_next(server);
}

static void lookup_on_deadline(LoopTimer *timer) {
        lookup_on_answer(0, container_of(timer, HttpLookup, deadline));
}

/* Starts the child that looks up `uid`. Returns NULL if memory or processes run out. */
static HttpLookup *lookup_new(HttpServer *server, uid_t uid) {
        HttpLookup *lookup = malloc(sizeof(*lookup) + LOOKUP_ANSWER_MAX_BYTES);
        ChildWork work = { .run = lookup_run, .fn = lookup_on_answer, .userdata = lookup };

        if (!lookup)
                return NULL;

        *lookup = (HttpLookup){ .server = server, .uid = uid, .deadline.fn = lookup_on_deadline };
        work.answer = lookup->answer;
        work.n_max_bytes = LOOKUP_ANSWER_MAX_BYTES;
        if (child_new(&lookup->child, server->loop, &work) < 0)
                return http_lookup_free(lookup);
        timer_set_in(server->loop, &lookup->deadline, LOOKUP_US);
        return lookup;
}

static void look_up_next(HttpServer *server) {
        ListNode *first;

        while (!server->lookup && (first = list_first(&server->unnamed))) {
                uid_t uid = container_of(first, HttpConnection, unnamed)->peer.uid;

                server->lookup = lookup_new(server, uid);
                if (!server->lookup)
                        release_user(server, uid, NULL, 0);
        }
}

static int identify_user(HttpConnection *connection, int fd) {
        struct ucred credentials;
        socklen_t n_bytes = sizeof(credentials);

        if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &n_bytes) < 0)
                return -errno;

        connection->peer.uid = credentials.uid;
        if (credentials.uid == 0 || credentials.uid == geteuid()) {
                connection->peer.kind = HTTP_PEER_OWNER;
                return 0;
        }
        (void)bufferevent_disable(connection->bev, EV_READ);
        list_append(&connection->server->unnamed, &connection->unnamed);
        look_up_next(connection->server);
        return 0;
}

int http_connection_identify(HttpConnection *connection) {
        int fd = bufferevent_getfd(connection->bev);
        Address address = { 0 };
        socklen_t n_bytes = sizeof(address);

        if (getpeername(fd, &address.any, &n_bytes) < 0)
                return -errno;

        (void)address_format(&address.any, connection->peer.address);
        if (connection->server->tls.refused)
                return http_relay_start(connection);
        if (address.any.sa_family == AF_UNIX)
                return identify_user(connection, fd);
        connection->peer.kind = HTTP_PEER_ANONYMOUS;
        return 0;
}

void http_connection_forget_peer(HttpConnection *connection) {
        list_remove(&connection->unnamed);
        free(connection->peer.name);
        strlist_done(&connection->peer.groups);
}

const HttpPeer *http_exchange_peer(const HttpExchange *exchange) {
        return &exchange->connection->peer;
}

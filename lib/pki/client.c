/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/client.h"

#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/base/address.h"
#include "lib/base/env.h"
#include "lib/base/text.h"
#include "lib/pki/channel.h"
#include "lib/pki/sign.h"

enum { PAUSE_MS = 1000 }; /* the pause between rounds is random, from this to twice this */
constexpr uint64_t ATTEMPT_US = 20 * US_PER_S;
constexpr uint64_t CONNECT_US = 5 * US_PER_S;

/* What all attempts share. */
typedef struct Client {
        const PkiRequest *request;
        PkiSide *side;
        PkiMessage message;
        char pin[PKI_DIGEST_BYTES];
        char fingerprint[PKI_DIGEST_BYTES]; /* fingerprint of our own key */
} Client;

/* The authority that is being asked. */
typedef struct Server {
        const char *text;
        char *host; /* owned */
        uint16_t port;
        char address[ADDRESS_BYTES];
} Server;

int pki_address_parse(const char *text, char **ret_host, uint16_t *ret_port, Diag *diag) {
        AddressParts parts;

        /* The message does not quote `text`, which may be a token given in the wrong place. */
        if (!address_split(text, strlen(text), &parts) || !pki_host_is_valid(parts.host) ||
            begins_with(parts.host, "fleet1-"))
                return diag_set(diag, -EINVAL,
                                "the authority's address must be HOST, HOST:PORT or [IPV6]:PORT");
        *ret_host = strdup(parts.host);
        if (!*ret_host)
                return diag_set(diag, -ENOMEM, "out of memory");
        if (ret_port)
                *ret_port = parts.port ?: PKI_PORT;
        return 0;
}

int pki_address_add(StrList *list, const char *host, uint16_t port) {
        return strlist_add_once(list, address_join_port(host, port).text);
}

void pki_grant_done(PkiGrant *grant) {
        free(grant->host);
        strlist_done(&grant->authorities);
        pki_message_done(&grant->reply);
        *grant = (PkiGrant){ 0 };
}

/* ---- one connection */

static int await(int fd, int events, uint64_t deadline_us) {
        for (;;) {
                struct pollfd item = { .fd = fd, .events = (short)events };
                uint64_t now_us = env_system_us();
                int n;

                if (now_us >= deadline_us)
                        return -ETIMEDOUT;
                n = poll(&item, 1, (int)((deadline_us - now_us) / US_PER_MS) + 1);
                if (n > 0)
                        return 0;
                if (n < 0 && errno != EINTR)
                        return -errno;
        }
}

static int connect_by(int fd, const struct addrinfo *to, uint64_t deadline_us) {
        socklen_t size = sizeof(int);
        int error = 0, r;

        if (connect(fd, to->ai_addr, to->ai_addrlen) < 0 && errno != EINPROGRESS)
                return -errno;
        r = await(fd, POLLOUT, deadline_us);
        if (r < 0)
                return r;
        return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0 ? -errno : -error;
}

static int exchange(const Client *client, const struct addrinfo *to, PkiMessage *reply) {
        _cleanup_(pki_channel_freep) PkiChannel *channel = NULL;
        uint64_t limit_us = client->request->attempt_us ? client->request->attempt_us : ATTEMPT_US;
        uint64_t began_us = env_system_us();
        int r, fd = address_socket(to->ai_family, SOCK_STREAM);

        r = fd < 0 ? -errno : pki_channel_new(&channel, client->side, fd);
        if (r == 0)
                r = connect_by(fd, to, began_us + (limit_us < CONNECT_US ? limit_us : CONNECT_US));
        if (r < 0)
                return r;
        while ((r = pki_channel_send(channel, &client->message)) > 0)
                if (await(fd, r, began_us + limit_us) < 0)
                        return -ETIMEDOUT;
        if (r < 0)
                return r;
        while ((r = pki_channel_receive(channel, reply,
                                        client->request->backup ? PKI_BACKUP_REPLY_MAX_BYTES
                                                                : PKI_MESSAGE_MAX_BYTES)) > 0)
                if (await(fd, r, began_us + limit_us) < 0)
                        return -ETIMEDOUT;
        return r;
}

/* ---- the reply */

static int add_authorities(PkiGrant *grant, const StrList *hosts, uint16_t port) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < hosts->n_items; i++)
                r = pki_host_is_valid(hosts->items[i])
                            ? pki_address_add(&grant->authorities, hosts->items[i], port)
                            : -EBADMSG;
        return r;
}

/* `given` is the first address that was tried. It stays first in the list if it belongs to the
 * machine that answered, because that machine's other addresses may be on public networks. */
static int choose_hosts(PkiGrant *grant, const Server *server, const char *given) {
        _cleanup_(freep) char *given_host = NULL;
        _cleanup_(strlist_done) StrList hosts = { 0 }, members = { 0 };
        const char *host = server->host;
        uint16_t given_port;
        int r = pki_message_get_all(&grant->reply, "host", &hosts);

        r = r ?: pki_message_get_all(&grant->reply, "member", &members);
        r = r ?: pki_address_parse(given, &given_host, &given_port, NULL);
        if (r == 0 && strlist_has(&hosts, given_host))
                r = pki_address_add(&grant->authorities, given_host, given_port);
        r = r ?: pki_address_add(&grant->authorities, server->host, server->port);
        r = r ?: add_authorities(grant, &hosts, server->port);
        /* Each member of a replicated store signs certificates. */
        r = r ?: add_authorities(grant, &members, PKI_PORT);
        if (hosts.n_items > 0 && !strlist_has(&hosts, host))
                host = strlist_has(&hosts, server->address) ? server->address : hosts.items[0];
        grant->host = strdup(host);
        return r == 0 && !grant->host ? -ENOMEM : r;
}

/* Reports the authority's message, masking control characters because it may go to a terminal. */
static int pass_on(const Server *server, int code, const char *message, Diag *diag) {
        diag_set(diag, code, "the authority at %s %s: %s", server->text,
                 code == -EAGAIN ? "cannot answer now" : "refuses", message);
        if (diag)
                text_mask(diag->message);
        return code;
}

static bool is_complete(const Client *client, PkiGrant *grant) {
        PkiCertificate authority;

        return grant->certificate && grant->machines_ca &&
               (grant->people_ca || client->request->kind == PKI_PERSON) &&
               (!grant->role || pki_name_is_valid(grant->role)) &&
               pki_certificate_read(grant->machines_ca, &authority) == 0 &&
               streq(authority.fingerprint, client->pin) &&
               pki_certificate_read(grant->certificate, &grant->issued) == 0 &&
               streq(grant->issued.fingerprint, client->fingerprint) &&
               pki_name_is_valid(grant->issued.name);
}

static int refusal_error(const char *code) {
        if (streq_optional(code, PKI_CODE_SAME_ID))
                return -ENOTUNIQ;
        return streq_optional(code, PKI_CODE_REVOKED) ? -EKEYREVOKED : -EKEYREJECTED;
}

static int read_reply(const Client *client, const Server *server, PkiGrant *grant, Diag *diag) {
        const char *refused = pki_message_get(&grant->reply, "refused");
        const char *busy = pki_message_get(&grant->reply, "busy");
        uint64_t now_s = env_system_wall_s(), then_s;

        if (refused)
                return pass_on(server, refusal_error(pki_message_get(&grant->reply, "code")),
                               refused, diag);
        if (busy)
                return pass_on(server, -EAGAIN, busy, diag);
        if (client->request->backup)
                return pki_address_add(&grant->authorities, server->host, server->port);

        grant->certificate = pki_message_get(&grant->reply, "certificate");
        grant->machines_ca = pki_message_get(&grant->reply, "machines-ca");
        grant->people_ca = pki_message_get(&grant->reply, "people-ca");
        grant->keyring = pki_message_get(&grant->reply, "keyring");
        grant->settings = pki_message_get(&grant->reply, "settings");
        grant->role = pki_message_get(&grant->reply, "role");
        if (!is_complete(client, grant) ||
            choose_hosts(grant, server, client->request->authorities->items[0]) < 0)
                return diag_set(diag, -EBADMSG, "cannot read the reply of the authority at %s",
                                server->text);

        then_s = grant->issued.issued_s;
        if (now_s + PKI_BACKDATE_S < then_s || now_s >= grant->issued.expires_s)
                return diag_set(
                        diag, -ETIME,
                        "the clock here is %llu minutes %s that of the authority at %s, so its certificates are not valid here: set the clocks, and try again",
                        (unsigned long long)(now_s < then_s ? then_s - now_s : now_s - then_s) / 60,
                        now_s < then_s ? "behind" : "ahead of", server->text);
        return 0;
}

/* ---- rounds */

static int explain(const Client *client, const Server *server, int error, Diag *diag) {
        if (error != -ENOKEY && error != -EPROTO)
                return diag_set(diag, -EAGAIN, "cannot reach the authority at %s (port %u): %s",
                                server->host, server->port, strerror(-error));
        if (!client->request->token)
                return diag_set(
                        diag, -ENOKEY,
                        "%s is not the authority of this cluster; if the authorities were replaced, a new token is needed",
                        server->text);
        return diag_set(
                diag, -ENOKEY,
                "%s is not the authority that the token names: check the address, and that the token is of this cluster",
                server->text);
}

/* After this result, is it worth trying another address? */
static bool is_open(int r) {
        return r == -EAGAIN || r == -ENOKEY;
}

static int ask_server(const Client *client, const char *text, PkiGrant *grant, Diag *diag) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
        Server server = { .text = text };
        struct addrinfo *found = NULL;
        char port[8];
        int error, r = pki_address_parse(text, &server.host, &server.port, diag);

        if (r < 0)
                return r;
        (void)snprintf(port, sizeof(port), "%u", server.port);
        r = -EAGAIN;
        error = getaddrinfo(server.host, port, &hints, &found);
        if (error != 0)
                diag_set(diag, r, "cannot resolve %s: %s", server.host, gai_strerror(error));
        for (const struct addrinfo *to = found; to && is_open(r); to = to->ai_next) {
                pki_grant_done(grant);
                (void)address_format(to->ai_addr, server.address);
                r = exchange(client, to, &grant->reply);
                r = r < 0 ? explain(client, &server, r, diag)
                          : read_reply(client, &server, grant, diag);
        }
        if (found)
                freeaddrinfo(found);
        free(server.host);
        return r;
}

/* If no authority answers, returns the first one's error: the others may be on unreachable networks. */
static int ask_all(const Client *client, PkiGrant *grant, Diag *diag) {
        const StrList *authorities = client->request->authorities;
        int first = ask_server(client, authorities->items[0], grant, diag);

        for (size_t i = 1; is_open(first) && i < authorities->n_items; i++) {
                Diag other = { 0 };
                int r = ask_server(client, authorities->items[i], grant, &other);

                if (!is_open(r))
                        return diag_set(diag, r, "%s", other.message);
        }
        return first;
}

static void client_done(Client *client) {
        pki_side_free(client->side);
        pki_message_done(&client->message);
}

static int client_prepare(Client *client) {
        const PkiRequest *request = client->request;
        _cleanup_(freep) char *own = NULL;
        char token[PKI_TOKEN_BYTES];
        PkiCertificate authority;
        int r = pki_key_fingerprint(request->key, client->fingerprint);

        if (r == 0)
                r = request->token ? pki_self_sign(request->key, &own)
                                   : pki_certificate_read(request->machines_ca, &authority);
        if (r < 0)
                return r;
        memcpy(client->pin, request->token ? request->token->pin : authority.fingerprint,
               sizeof(client->pin));

        pki_message_add(&client->message, "kind", pki_kind_name(request->kind));
        pki_message_add(&client->message, "machine", request->machine_id);
        pki_message_add(&client->message, "hostname", request->hostname);
        pki_message_add(&client->message, "hardware", request->hardware);
        pki_message_add(&client->message, "announces", request->announces);
        pki_message_add(&client->message, "metadata", request->metadata);
        pki_message_add(&client->message, "new", request->is_new ? "true" : NULL);
        pki_message_add(&client->message, "store", request->etcd_version);
        pki_message_add_all(&client->message, "address", request->addresses);
        if (request->token) {
                pki_token_format(request->token, token);
                pki_message_add(&client->message, "token", token);
        }
        if (request->backup) {
                pki_message_add(&client->message, "backup", request->backup);
                pki_message_add_number(&client->message, "offset", request->offset);
        }
        if (client->message.is_short)
                return -ENOMEM;
        return pki_side_new(&client->side, request->key, own ? own : request->certificate,
                            client->pin);
}

int pki_request(const PkiRequest *request, PkiGrant *ret_grant, Diag *diag) {
        _cleanup_(client_done) Client client = { .request = request };
        uint64_t until_us = env_system_us() + request->retry_for_us;
        struct sigaction former;
        int r;

        *ret_grant = (PkiGrant){ 0 };
        if (request->authorities->n_items == 0)
                return diag_set(diag, -EINVAL, "the address of the authority is not known");
        r = client_prepare(&client);
        if (r == -ENOMEM)
                return diag_set(diag, r, "out of memory");
        if (r < 0)
                return diag_set(diag, -EINVAL,
                                "the key or a certificate is damaged, or they are not a pair");

        (void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, &former);
        while (((r = ask_all(&client, ret_grant, diag)) == -EAGAIN || r == -ETIME) &&
               env_system_us() < until_us)
                (void)poll(NULL, 0, PAUSE_MS + (int)env_random_below(env_system(), PAUSE_MS));
        (void)sigaction(SIGPIPE, &former, NULL);
        if (r < 0)
                pki_grant_done(ret_grant);
        return r;
}

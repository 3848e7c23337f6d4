/* SPDX-License-Identifier: Apache-2.0 */

/* The first row of the table that matches a failure gives the cause and the remedy. An errno or a TLS
 * verification result says more than libcurl's code, so rows with those come first. If neither is
 * known, parts of libcurl's message tell the cases apart. If a later libcurl words a message
 * differently, the user sees that message with a less specific remedy. */

#include "fleetctl/client/http/explain.h"

#include <curl/curl.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/macro.h"

/* OpenSSL's certificate verification results (openssl/x509_vfy.h), which libcurl passes on. Other TLS
 * libraries report none of these; then libcurl's message has to do. */
enum {
        CERTIFICATE_NOT_YET_VALID = 9,
        CERTIFICATE_EXPIRED = 10,
        CERTIFICATE_SELF_SIGNED = 18,
        CERTIFICATE_SELF_SIGNED_IN_CHAIN = 19,
        CERTIFICATE_UNKNOWN_ISSUER = 20,
        CERTIFICATE_UNVERIFIABLE = 21,
};

/* The kind of endpoint that a row applies to. */
typedef enum Kind {
        KIND_ANY,
        KIND_UNIX,
        KIND_FLEET_SOCKET, /* the unix socket of fleet.socket */
        KIND_TLS,
} Kind;

typedef struct Remedy {
        const char *text;
        const char *for_login; /* replaces `text` if a login set the endpoint; or NULL */
} Remedy;
#define REMEDY(...) (&(const Remedy){ __VA_ARGS__ })

/* A row. Members that are zero match anything. */
typedef struct Explanation {
        CURLcode code;
        Kind kind;
        int error;
        long verify_result;
        const char *words; /* part of libcurl's message */
        bool is_transient; /* may the request succeed a moment later? */
        const char *cause; /* NULL = the text of the errno or, without one, libcurl's message */
        const Remedy *remedy;
} Explanation;

static const char reach[] = "check that the machine is running and can be reached";
static const char invite[] = "ask an admin for an invitation, and log in again";

static const Remedy check_there = {
        "check --endpoint or FLEETCTL_ENDPOINT, and that fleetd listens there", reach
};
static const Remedy check_api = {
        "check that --endpoint or FLEETCTL_ENDPOINT names the API of fleetd", reach
};
static const Remedy start_here = {
        "start it with 'systemctl start fleet.socket', or name the API of another machine with --endpoint or FLEETCTL_ENDPOINT",
        reach
};
static const Remedy name_authority = {
        "give the certificate of its authority with --ca-file or FLEETCTL_CA_FILE", invite
};
static const Remedy check_pair = { "check --cert-file and --key-file", invite };
static const Remedy give_accepted = {
        "give a certificate that it accepts with --cert-file and --key-file", invite
};
/* If a server rejects our certificate and closes the connection, its reason may be lost. */
static const Remedy give_if_wanted = {
        "check that --endpoint or FLEETCTL_ENDPOINT names the API of fleetd, and give a certificate with --cert-file and --key-file if it wants one",
        reach
};

static const Explanation explanations[] = {
        /* Connecting. */
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_FLEET_SOCKET,
          .error = ENOENT,
          .cause = "there is no such socket, so fleet.socket does not run on this machine",
          .remedy = &start_here },
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_FLEET_SOCKET,
          .error = ECONNREFUSED,
          .is_transient = true,
          .cause = "nobody listens on the socket, so fleet.socket does not run on this machine",
          .remedy = &start_here },
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_UNIX,
          .error = ENOENT,
          .cause = "there is no such socket",
          .remedy = &check_there },
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_UNIX,
          .error = ECONNREFUSED,
          .is_transient = true,
          .cause = "nobody listens on the socket",
          .remedy = &check_there },
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_UNIX,
          .error = EACCES,
          .remedy = REMEDY("run fleetctl as root, or as a member of the socket's group") },
        /* Can happen while fleetd restarts; there is no errno then. */
        { .code = CURLE_COULDNT_CONNECT,
          .kind = KIND_UNIX,
          .is_transient = true,
          .remedy = &check_there },
        { .code = CURLE_COULDNT_CONNECT,
          .error = ECONNREFUSED,
          .is_transient = true,
          .remedy = &check_there },
        { .code = CURLE_COULDNT_CONNECT, .remedy = &check_there },
        { .code = CURLE_COULDNT_RESOLVE_HOST,
          .remedy = REMEDY("check the host name in --endpoint or FLEETCTL_ENDPOINT", reach) },
        { .code = CURLE_URL_MALFORMAT,
          .remedy = REMEDY("check --endpoint or FLEETCTL_ENDPOINT", reach) },

        /* The server's certificate. */
        { .code = CURLE_ABORTED_BY_CALLBACK,
          .kind = KIND_TLS,
          .cause = "its certificate is revoked by a CRL in the CA file",
          .remedy = REMEDY("have it replaced") },
        { .verify_result = CERTIFICATE_EXPIRED,
          .cause = "its certificate has expired",
          .remedy = REMEDY("have it renewed, and check the clock of this machine") },
        { .verify_result = CERTIFICATE_NOT_YET_VALID,
          .cause = "its certificate is not valid yet",
          .remedy = REMEDY("check the clocks of this machine and of the one that made it") },
        { .verify_result = CERTIFICATE_SELF_SIGNED,
          .cause = "its certificate is self-signed",
          .remedy = &name_authority },
        { .verify_result = CERTIFICATE_SELF_SIGNED_IN_CHAIN,
          .cause = "its certificate is signed by an authority that is not trusted here",
          .remedy = &name_authority },
        { .verify_result = CERTIFICATE_UNKNOWN_ISSUER,
          .cause = "its certificate is signed by an authority that is not trusted here",
          .remedy = &name_authority },
        { .verify_result = CERTIFICATE_UNVERIFIABLE,
          .cause = "its certificate is signed by an authority that is not trusted here",
          .remedy = &name_authority },
        { .code = CURLE_PEER_FAILED_VERIFICATION,
          .words = "match",
          .cause = "its certificate is for another name",
          .remedy = REMEDY("write the endpoint with a name that the certificate has") },
        /* Despite the code, libcurl says this when the server finds our certificate expired. */
        { .code = CURLE_PEER_FAILED_VERIFICATION,
          .words = "SSL certificate verification failed",
          .cause = "the certificate of fleetctl has expired",
          .remedy = &give_accepted },
        { .code = CURLE_PEER_FAILED_VERIFICATION, .remedy = &name_authority },

        /* Our own files. tls.c has already checked that each is of the right kind. */
        { .code = CURLE_SSL_CACERT_BADFILE,
          .cause = "the file of authorities is damaged",
          .remedy = REMEDY("check --ca-file or FLEETCTL_CA_FILE") },
        { .code = CURLE_SSL_CERTPROBLEM,
          .words = "private key",
          .cause = "the private key of fleetctl does not belong to its certificate, or is damaged",
          .remedy = &check_pair },
        { .code = CURLE_SSL_CERTPROBLEM,
          .words = "client certificate",
          .cause = "the certificate of fleetctl is damaged",
          .remedy = &check_pair },
        { .code = CURLE_SSL_CERTPROBLEM, .remedy = &check_pair },

        /* The TLS handshake. */
        { .words = "alert certificate required",
          .cause = "it wants to see a certificate",
          .remedy = &give_accepted },
        { .words = "alert unknown ca",
          .cause = "it does not trust the authority of fleetctl's certificate",
          .remedy = &give_accepted },
        { .words = "alert certificate expired",
          .cause = "the certificate of fleetctl has expired",
          .remedy = &give_accepted },
        { .words = "alert bad certificate",
          .cause = "it refuses the certificate of fleetctl",
          .remedy = &give_accepted },
        { .words = "alert handshake failure",
          .cause = "it refused the TLS handshake, as servers do that want to see a certificate",
          .remedy = &give_accepted },
        { .code = CURLE_SSL_CONNECT_ERROR,
          .words = "wrong version number",
          .cause = "it does not speak TLS",
          .remedy = REMEDY(
                  "write http:// in --endpoint or FLEETCTL_ENDPOINT, or name the port of api_listen or of a TLS proxy",
                  reach) },
        { .code = CURLE_SSL_CONNECT_ERROR,
          .remedy = REMEDY(
                  "check that --endpoint or FLEETCTL_ENDPOINT names api_listen or a TLS proxy",
                  reach) },

        /* Request and reply. */
        { .code = CURLE_UNSUPPORTED_PROTOCOL,
          .kind = KIND_UNIX,
          .cause = "it does not answer in HTTP",
          .remedy = &check_api },
        { .code = CURLE_UNSUPPORTED_PROTOCOL,
          .words = "HTTP/0.9",
          .cause = "it does not answer in HTTP",
          .remedy = REMEDY(
                  "write https:// in --endpoint or FLEETCTL_ENDPOINT if it speaks TLS, and check that it is the API of fleetd",
                  reach) },
        { .code = CURLE_RECV_ERROR,
          .kind = KIND_TLS,
          .is_transient = true,
          .remedy = &give_if_wanted },
        { .code = CURLE_SEND_ERROR,
          .kind = KIND_TLS,
          .is_transient = true,
          .remedy = &give_if_wanted },
        { .code = CURLE_GOT_NOTHING, .is_transient = true, .remedy = &check_api },
        { .code = CURLE_PARTIAL_FILE, .is_transient = true, .remedy = &check_api },
        { .code = CURLE_RECV_ERROR, .is_transient = true, .remedy = &check_api },
        { .code = CURLE_SEND_ERROR, .is_transient = true, .remedy = &check_api },
        { .remedy = &check_api }, /* matches everything */
};

static bool endpoint_is(const Endpoint *endpoint, Kind kind) {
        switch (kind) {
        case KIND_UNIX:
                return endpoint->socket_path;
        case KIND_FLEET_SOCKET:
                return streq_optional(endpoint->socket_path, "/run/fleet.sock") ||
                       streq_optional(endpoint->socket_path, "/var/run/fleet.sock");
        case KIND_TLS:
                return endpoint->is_tls;
        default:
                return true;
        }
}

static bool explanation_matches(const Explanation *explanation, const HttpFailure *failure) {
        return (explanation->code == CURLE_OK || (int)explanation->code == failure->code) &&
               endpoint_is(failure->endpoint, explanation->kind) &&
               (explanation->error == 0 || explanation->error == failure->error) &&
               (explanation->verify_result == 0 ||
                explanation->verify_result == failure->verify_result) &&
               (!explanation->words || strstr(failure->words, explanation->words));
}

static const Explanation *explanation_find(const HttpFailure *failure) {
        const Explanation *explanation = explanations;

        while (!explanation_matches(explanation, failure))
                explanation++;
        return explanation;
}

bool http_failure_is_transient(const HttpFailure *failure) {
        return explanation_find(failure)->is_transient;
}

const char http_in_doubt[] =
        "the change may have been made: check with 'fleetctl list-unit-files' before trying again";

static const char *silence_cause(const HttpFailure *failure) {
        if (failure->is_streaming)
                return "it has sent nothing more";
        if (!failure->is_connected)
                return "there was no connection";
        return failure->is_sent ? "it accepted the request and did not answer"
                                : "it accepted the connection and said nothing";
}

void http_cause(const HttpFailure *failure, Diag *ret_cause) {
        const char *cause = explanation_find(failure)->cause;

        if (failure->code == CURLE_OPERATION_TIMEDOUT) {
                diag_set(ret_cause, 0, "%s within %g s", silence_cause(failure),
                         (double)failure->waited_ms / 1000);
                return;
        }
        if (!cause && failure->code == CURLE_COULDNT_CONNECT && failure->error > 0)
                cause = strerror(failure->error);
        diag_set(ret_cause, 0, "%s", cause ? cause : failure->words);
}

static Remedy remedy_of(const HttpFailure *failure) {
        if (http_failure_is_of_connection(failure) && failure->is_sent && failure->is_change)
                return (Remedy){ http_in_doubt };
        if (failure->code == CURLE_OPERATION_TIMEDOUT && failure->is_streaming)
                return (Remedy){ "check that its machine is running and can be reached" };
        if (failure->code == CURLE_OPERATION_TIMEDOUT && failure->is_connected)
                return (Remedy){
                        "fleetd there may be waiting for its store: check with 'systemctl status fleet', or wait longer with --request-timeout"
                };
        if (failure->code == CURLE_OPERATION_TIMEDOUT)
                return check_there;
        /* The endpoint and certificate are known to be right, so do not advise checking them. */
        if (http_failure_is_transient(failure) && failure->code != CURLE_COULDNT_CONNECT &&
            (failure->is_streaming || endpoint_is(failure->endpoint, KIND_FLEET_SOCKET)))
                return (Remedy){
                        "fleetd there may have stopped or restarted: check with 'systemctl status fleet'"
                };
        return *explanation_find(failure)->remedy;
}

bool http_failure_is_of_connection(const HttpFailure *failure) {
        return http_failure_is_transient(failure) || failure->code == CURLE_COULDNT_CONNECT ||
               failure->code == CURLE_OPERATION_TIMEDOUT;
}

int http_explain(const HttpFailure *failure, const char *cluster, Diag *diag) {
        const int r = http_failure_is_of_connection(failure) ? -EHOSTUNREACH : -EPROTO;
        const Remedy remedy = remedy_of(failure);
        Diag cause = { 0 };

        http_cause(failure, &cause);
        if (!cluster)
                return diag_set(diag, r, "unable to talk to fleet at %s: %s; %s",
                                failure->endpoint->text, cause.message, remedy.text);
        return diag_set(diag, r, "unable to talk to the cluster %s at %s: %s; %s", cluster,
                        failure->endpoint->text, cause.message, remedy.for_login ?: remedy.text);
}

/* ---- replies of a proxy: fleet sends no HTML, and its errors are JSON */

enum { GIST_MAX_BYTES = 80 };

/* Appends the title of a page, or the first line of a text, in quotes. */
static void append_gist(Buf *out, const char *body) {
        const char *title = strcasestr(body, "<title>");
        const char *gist = title ? title + strlen("<title>") : body;
        size_t n = strcspn(gist, "<\r\n");

        if (n > 0) {
                xbuf_append_string(out, " \"");
                text_append(out, gist, n < GIST_MAX_BYTES ? n : GIST_MAX_BYTES, "");
                xbuf_append_string(out, "\"");
        }
}

int http_check_sender(const HttpRequest *request, const Endpoint *endpoint, Diag *diag) {
        const char *body = request->reply.data ? request->reply.data : "";
        bool is_temporary = request->status >= 502 && request->status <= 504;
        bool is_in_doubt = request->status >= 500 && !streq(request->method, "GET");
        _cleanup_(buf_done) Buf gist = xbuf_make();

        body += strspn(body, " \t\r\n");
        if (*body == '\0' || *body == '{' || (*body != '<' && request->status < 300))
                return 0;

        append_gist(&gist, body);
        return diag_set(
                diag, is_temporary ? -EHOSTUNREACH : -EPROTO,
                "a proxy or another server answered at %s instead of fleet, with HTTP %ld%s; check --endpoint, and that the proxy reaches fleetd%s%s",
                endpoint->text, request->status, gist.data ? gist.data : "",
                is_in_doubt ? "; " : "", is_in_doubt ? http_in_doubt : "");
}

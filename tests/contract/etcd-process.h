/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A real etcd of one member for a test, on free ports of the loopback interface and with its own
 * data directory; plain, with client certificates, or with users as well. Or the built-in store
 * instead, served by a separate process. It is ended by its pid. */

#include <stdint.h>
#include <sys/types.h>

/* What it requires of its clients. */
typedef enum EtcdGuard {
        ETCD_OPEN,
        ETCD_SERVED,       /* nothing; this is the built-in store */
        ETCD_SERVED_LONG,  /* the same, with a long history */
        ETCD_CERTIFICATES, /* TLS, and a client certificate */
        ETCD_USERS,        /* the same, and a user; a token lasts ETCD_TOKEN_S, used or not */
} EtcdGuard;

/* The user, if there are users. It may read and write keys that begin with "/case-". */
#define ETCD_USER     "fleet"
#define ETCD_PASSWORD "a secret"

/* etcd counts whole seconds, so a token with a lifetime of one second might expire at once. */
enum { ETCD_TOKEN_S = 2 };

/* The process. */
typedef struct EtcdProcess {
        pid_t pid;            /* 0 while it is not running */
        uint16_t client_port; /* kept across restarts */
        uint16_t peer_port;   /* kept across restarts */
        char folder[64];      /* data and log; removed by etcd_process_done() */
        char endpoint[64];    /* http://127.0.0.1:PORT, or https:// */
        EtcdGuard guard;
        char ca[96];   /* with certificates: the CA to trust, */
        char cert[96]; /* the client's certificate, */
        char key[96];  /* and its key */
} EtcdProcess;

/* Start the process and wait until it accepts connections. Returns 0, or -1 after printing the
 * reason to stderr. */
int etcd_process_start(EtcdProcess *etcd, EtcdGuard guard);

/* Restart it after etcd_process_kill(), with the same data and ports, and wait until it accepts
 * connections. Aborts on failure. */
void etcd_process_restart(EtcdProcess *etcd);

/* Kill it (SIGKILL). Does nothing if it is not running. */
void etcd_process_kill(EtcdProcess *etcd);

/* Suspend and resume it. */
void etcd_process_freeze(EtcdProcess *etcd);
void etcd_process_thaw(EtcdProcess *etcd);

/* Compact its history with etcdctl. Aborts on failure. */
void etcd_process_compact(EtcdProcess *etcd, int64_t revision);

/* Kill it and remove its directory. */
void etcd_process_done(EtcdProcess *etcd);

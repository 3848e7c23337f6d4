/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The network between etcd clients and a server, all in this process. Every connection that a
 * client makes (stream_connect_tcp(), which the linker redirects to this file) leads to the wire,
 * which passes on one HTTP/2 frame after the other, and to each frame something may happen. What
 * happens is drawn from the loop's environment, so that a seed repeats it.
 *
 * The wire also holds the virtual clock until nothing has moved for some turns: descriptors do not
 * tell the clock that they are about to become ready.
 */

#include <stdint.h>

#include "lib/base/collections/list.h"
#include "lib/loop/loop.h"

typedef struct Wire Wire;

/* What may happen to a frame. */
typedef enum WireFault {
        WIRE_LATE,    /* it and all that follow it arrive up to some seconds later */
        WIRE_SPLIT,   /* its second half arrives later */
        WIRE_CUT,     /* half of it arrives, then the connection is gone */
        WIRE_GONE,    /* the connection is gone instead */
        WIRE_LOST,    /* it and all that follow it are lost, and the connection stays */
        WIRE_SILENT,  /* the same in both directions */
        WIRE_REFUSED, /* it begins a call, which the server refuses (HTTP/2 REFUSED_STREAM) */
        WIRE_RESET,   /* it ends a request, which arrives, but the client's call is reset */
        _WIRE_FAULT_MAX,
} WireFault;

/* Gives the server its end of a new connection; takes the descriptor, also on error. Returns a
 * negative errno if there is no server: the connection is then refused. */
typedef int (*WireAcceptFn)(Wire *wire, int fd);

/* Is told of every fault, for a trace. */
typedef void (*WireSayFn)(Wire *wire, const char *what, unsigned connection);

/* The network. */
struct Wire {
        Loop *loop; /* borrowed */
        WireAcceptFn accept;
        WireSayFn say;
        unsigned one_in;        /* so many frames have one fault among them, on average; 0 = none */
        bool is_refusing;       /* new connections are refused */
        bool is_swallowed;      /* new connections are made, but nothing passes */
        uint64_t n_frames;      /* passed or not */
        unsigned n_connections; /* ever made */
        List connections;       /* WireConnection.node */
        LoopHook pump;
        LoopTimer next; /* when the next frame is due */
        uint64_t moment_us;
        unsigned n_quiet; /* turns in which nothing has moved at this moment */
};

/* Set up the network. There is one per process. */
void wire_init(Wire *wire, Loop *loop, WireAcceptFn accept, WireSayFn say);

/* Hold the clock for some turns, because something was done outside all loops. */
void wire_hold_clock(Wire *wire);

/* Cut all connections. What is on its way to the server still arrives. */
void wire_cut_all(Wire *wire);

/* Let nothing more pass on any connection, and tell nobody: like a firewall that was restarted. */
void wire_silence_all(Wire *wire);

/* Drop everything, and stop. */
void wire_done(Wire *wire);

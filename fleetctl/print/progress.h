/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The progress line at the bottom of a terminal: "123/1000 units launched". */

#include <stddef.h>
#include <stdint.h>

/* A progress line. Made by progress_begin(). */
typedef struct Progress {
        const char *done; /* borrowed; the word for a finished unit, such as "launched" */
        size_t n_total;
        size_t n_shown;    /* the count on the screen now */
        uint64_t begin_us; /* start time (env_now_us) */
        bool is_terminal;  /* stderr is a terminal; if not, a long wait prints one line */
        bool has_reported; /* the one line for a non-terminal has been printed */
        bool is_visible;   /* the progress line is on the screen */
} Progress;

/* Start timing; nothing is shown yet. */
Progress progress_begin(const char *done, size_t n_total);

/* Show the line, unless it is too early or the count has not changed. If stderr is not a terminal,
 * one line is written after some seconds. */
void progress_show(Progress *progress, size_t n_done);

/* Like progress_show(), but show `text`, which may contain any characters, instead of the count.
 * Without a terminal, a line is written every few seconds. */
void progress_show_text(Progress *progress, const char *text);

/* Erase the line from the screen. Call this before printing anything else, and at the end. */
void progress_clear(Progress *progress);

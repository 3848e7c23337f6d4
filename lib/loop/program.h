/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs another program, and reads its output piece by piece, on demand: if nobody reads, its pipes fill
 * and it blocks. It is a child (child.h), with a lower priority than this process. */

#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/loop/loop.h"

typedef struct Program Program;

/* Where a program writes. */
typedef enum ProgramOutput {
        PROGRAM_STDOUT,
        PROGRAM_STDERR,
        _PROGRAM_OUTPUT_MAX,
} ProgramOutput;

enum {
        PROGRAM_PIECE_MAX_BYTES = 7 * 1024, /* leaves room for framing in a buffer of 8 KiB */
        PROGRAM_DESCRIPTORS = _PROGRAM_OUTPUT_MAX + 1, /* descriptors that we keep open for it */
};

/* Callbacks, from the loop. Either may free the program. */
typedef struct ProgramListener {
        /* Runs once for each program_read(), with 1 to PROGRAM_PIECE_MAX_BYTES borrowed bytes. */
        void (*on_output)(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata);
        /* The program has ended, and all its output was read. `code` as for child_exit_code(). */
        void (*on_end)(int code, void *userdata);
        void *userdata;
} ProgramListener;

/* Start the program that the first word names, from PATH. If that fails, its standard error says
 * why, and its exit code is 127. It must neither read nor close its standard input. `listener` is
 * copied. Errors as child_new(). */
[[nodiscard]] int program_new(Program **ret_program, Loop *loop, const StrList *words,
                              const ProgramListener *listener);

/* Ask for the next piece of output, unless one is already requested. Returns 0 or a negative errno. */
[[nodiscard]] int program_read(Program *program);

/* Free a program; if it is running it is killed. Takes NULL; returns NULL. */
Program *program_free(Program *program);
DEFINE_CLEANUP(Program, program_free)

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of the fake manager; only fake-*.c include this.
 *
 *   fake-systemd.c   the connection, and the controls for tests
 *   fake-calls.c     when and how a call is answered
 *   fake-manager.c   what each call does
 *   fake-units.c     the units and their jobs
 */

#include <systemd/sd-bus.h>

#include "lib/base/buf.h"
#include "lib/base/collections/hash-map.h"
#include "lib/host/bus/bus-glue.h"
#include "tests/unit/host/fake-systemd.h"

enum { FAKE_HELD_MAX = 4096, FAKE_FILE_MAX_BYTES = 32768 };

static const char fake_manager_path[] = "/org/freedesktop/systemd1";
static const char fake_manager_interface[] = "org.freedesktop.systemd1.Manager";
static const char fake_no_such_unit[] = "org.freedesktop.systemd1.NoSuchUnit";

/* The kinds of jobs. */
typedef enum FakeJob {
        FAKE_JOB_START,
        FAKE_JOB_STOP,
        FAKE_JOB_RESTART,
} FakeJob;

/* A unit. */
typedef struct FakeUnit {
        HashNode node;
        FakeSystemd *systemd;
        char *name;
        char *link; /* path of its file; NULL if not linked */
        char *text; /* loaded content; NULL if none */
        char *ran;  /* the content that it was started with last; NULL if never */
        const char *load, *active, *sub;
        const char *result; /* why it failed */
        FakeOwn own;        /* all NULL if it is not one of the machine's own */
        bool is_known;      /* systemd has it in memory */
        bool is_pinned;
        bool is_enabled;
        bool has_real_link; /* the host had made the link in the file system, and may remove it */
        uint32_t job;       /* 0 = none */
        FakeJob job_kind;
        unsigned n_starts;  /* completed starts */
        unsigned n_limited; /* starts that count for StartLimitBurst= */
        unsigned n_stops;   /* times that it went down */
        unsigned n_looks;   /* calls of GetUnitProcesses */
} FakeUnit;

/* What is done with the answer to the call that is being carried out. */
typedef enum FakeAnswer {
        FAKE_ANSWER_SENT,
        FAKE_ANSWER_SENT_TWICE,
        FAKE_ANSWER_GARBLED,
        FAKE_ANSWER_LOST,
} FakeAnswer;

struct FakeSystemd {
        const char *refusal;      /* borrowed: error message when a link is refused, or NULL */
        const char *reload_error; /* borrowed: error name when a reload is refused, or NULL */
        unsigned n_refused;       /* refused reloads */
        Loop *loop;
        sd_bus *bus;
        BusGlue glue;
        LoopIo listener;
        int listen_fd;
        HashMap units;
        uint32_t n_jobs;
        LoopDeferred run_jobs;
        Buf calls;
        const char *held_member;
        sd_bus_message *held[FAKE_HELD_MAX];
        unsigned n_held;
        bool is_job_first, are_jobs_held;
        bool has_read;       /* the reload that is under way has read the files */
        const char *own_job; /* type of the job on the caller's own unit, or NULL */
        FakeAnswer answer;   /* to the call that is being carried out */
        List queue;          /* FakeCall.node; those that the judge has decided on */
        LoopTimer due;       /* the first of them is next */
        FakeJudge judge;     /* NULL = every call is carried out at once */
        void *judge_userdata;
};

/* fake-systemd.c */

/* Check the result of sending: the host may have hung up. */
void fake_sent(int r);

/* fake-calls.c */

/* Receive a call: carry it out, keep it, or ask the judge. */
void fake_call_receive(FakeSystemd *systemd, sd_bus_message *call);

/* Drop all calls that were not carried out. */
void fake_calls_drop(FakeSystemd *systemd);

/* LoopTimer callback of FakeSystemd.due. */
void fake_calls_on_due(LoopTimer *timer);

/* Answer a call with these values, as sd_bus_reply_method_return(3). */
void fake_answer(FakeSystemd *systemd, sd_bus_message *call, const char *types, ...);

/* Answer a call with a composed message, which is freed. */
void fake_answer_with(FakeSystemd *systemd, sd_bus_message *call, sd_bus_message *reply);

/* Answer a call with an error. */
void fake_answer_error(FakeSystemd *systemd, sd_bus_message *call, const char *name,
                       const char *format, ...) __attribute__((format(printf, 4, 5)));

/* fake-manager.c */

/* Carry out a call, and answer it. */
void fake_manager_carry_out(FakeSystemd *systemd, sd_bus_message *call);

/* Answer the call if it asks how a unit depends on others. The host does that in the background, at any
 * time, so these calls are neither written down nor held. Returns whether it was such a call. */
bool fake_manager_answer_relation(FakeSystemd *systemd, sd_bus_message *call);

/* Read all files of loaded units, as at the start of a reload. */
void fake_manager_read_files(FakeSystemd *systemd);

/* fake-units.c */

/* Returns the unit of this name, or NULL. */
FakeUnit *fake_unit_find(const FakeSystemd *systemd, const char *name);

/* Is the unit linked in the file system, in a folder that matches, below that of the runtime links? */
bool fake_unit_is_in(const FakeUnit *unit, const char *folders);

/* Returns the unit of this name, and creates it if it is missing. */
FakeUnit *fake_unit_get(FakeSystemd *systemd, const char *name);

/* Free a unit that has left the map. */
void fake_unit_free(FakeUnit *unit);

/* Returns a unit's object path, which the caller frees. */
char *fake_unit_path(const char *name);

/* Returns a file's content, or NULL. The caller frees it. */
char *fake_file_read(const char *path);

/* Does the text contain this? NULL contains nothing. */
bool fake_text_says(const char *text, const char *what);

/* Read a unit's file. */
void fake_unit_read(FakeUnit *unit);

/* Load a unit into memory. One that is already loaded stays as it is, unless it was not found
 * before. */
void fake_unit_load(FakeUnit *unit);

/* Unload all units that nothing keeps in memory. */
void fake_units_collect(FakeSystemd *systemd);

/* Change a unit's states, and signal that. */
void fake_unit_set_state(FakeUnit *unit, const char *active, const char *sub);

/* Signal the states of a unit. */
void fake_tell_states(FakeSystemd *systemd, const char *name, const char *active, const char *sub);

/* Begin a job in place of the unit's present one, and answer the call that asked for it. */
void fake_job_begin(FakeUnit *unit, sd_bus_message *call, FakeJob kind);

/* End the unit's job, and signal that. */
void fake_job_end(FakeUnit *unit, const char *result);

/* LoopDeferred callback of FakeSystemd.run_jobs. */
void fake_on_run_jobs(LoopDeferred *deferred);

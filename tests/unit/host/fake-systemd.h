/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A fake org.freedesktop.systemd1 in the test's loop. It implements enough of the manager, with
 * systemd's habits, to test the host without a real one, and records every call.
 *
 * A unit's behaviour depends on its file, which is read when the unit is loaded: Fail=yes (the
 * start job fails), Oneshot=yes (the job succeeds, and the unit is inactive), Hang=yes (the start
 * job never ends), Bad=yes (LoadState bad-setting), RefuseLink=yes and RefuseEnable=yes (those
 * calls fail for all their units), Falls=yes (the start job succeeds, and the unit fails at once;
 * with Restart=always it waits for its next start), MainCode=N and MainStatus=N (how its main
 * process ended: si_code and si_status of waitid(2)), Late=N (it takes N calls of GetUnitProcesses
 * until its process has executed the program). Like the real one, it unloads a unit that does not
 * run after each call, unless the unit is pinned, and reads a changed file only after a reload.
 * Result=signal, core-dump, timeout or novel says how a unit with Fail=yes fails.
 */

#include <stdint.h>

#include "lib/loop/loop.h"

/* On the monotonic clock. */
static const uint64_t FAKE_STARTUP_US = 3000000;    /* when it was started */
static const uint64_t FAKE_UNIT_SINCE_US = 8000000; /* since when every active unit is active */

typedef struct FakeSystemd FakeSystemd;

/* What becomes of a call. */
typedef enum FakeFate {
        FAKE_FATE_DONE,       /* it is carried out and answered */
        FAKE_FATE_REPEATED,   /* ...and answered once more */
        FAKE_FATE_GARBLED,    /* it is carried out, but the answer makes no sense */
        FAKE_FATE_REFUSED,    /* it is answered with an error, and not carried out */
        FAKE_FATE_UNHEARD,    /* it times out, and is never carried out */
        FAKE_FATE_UNANSWERED, /* it is carried out, but times out */
        FAKE_FATE_BELATED,    /* it times out, and is carried out later */
} FakeFate;

/* The decision on a call. */
typedef struct FakeVerdict {
        FakeFate fate;
        uint64_t delay_us; /* how long it takes */
        const char *error; /* name of the error if it is refused; static */
} FakeVerdict;

/* A unit that the machine has by itself. All strings are static. */
typedef struct FakeOwn {
        const char *active;     /* ActiveState */
        const char *path;       /* FragmentPath; "" = it has no file */
        const char *file_state; /* UnitFileState */
        const char *source;     /* SourcePath, or NULL */
        const char *group;      /* control group of a process in this slice, or NULL */
} FakeOwn;

/* Decides on a call of this member. */
typedef FakeVerdict (*FakeJudge)(const char *member, void *userdata);

/* Create it, not yet reachable. Aborts the test on failure, as do all functions here. */
FakeSystemd *fake_systemd_new(Loop *loop);

/* Takes NULL; returns NULL. */
FakeSystemd *fake_systemd_free(FakeSystemd *systemd);

/* Serve one end of a new socket pair; returns the other end, which the caller owns. */
int fake_systemd_serve_pair(FakeSystemd *systemd);

/* Listen on `<runtime_directory>/systemd/private`. */
void fake_systemd_listen(FakeSystemd *systemd, const char *runtime_directory);

/* Stop listening and cut the connection. Units stay loaded and running. */
void fake_systemd_cut(FakeSystemd *systemd);

/* Returns all calls so far, one per line: "StartUnit a.service". Borrowed until the next call. */
const char *fake_systemd_calls(const FakeSystemd *systemd);

/* Returns how many of these lines start with this text. */
unsigned fake_systemd_count(const FakeSystemd *systemd, const char *start);

/* Clear the recorded calls. */
void fake_systemd_forget_calls(FakeSystemd *systemd);

/* Do not answer calls of this member until fake_systemd_release(); NULL to answer them again. They
 * are carried out then, except that a reload reads the files at once. */
void fake_systemd_hold(FakeSystemd *systemd, const char *member);

/* Carry out and answer the held calls. */
void fake_systemd_release(FakeSystemd *systemd);

/* Answer the held calls as sd-bus does after a timeout, without carrying them out. */
void fake_systemd_give_up(FakeSystemd *systemd);

/* Let `fn` decide on each call from now on; NULL = carry out each at once. Judged calls are
 * carried out one after the other, on the loop's clock. */
void fake_systemd_set_judge(FakeSystemd *systemd, FakeJudge fn, void *userdata);

/* Carry out the judged calls that wait, without answering them. */
void fake_systemd_hurry(FakeSystemd *systemd);

/* Reload, as if someone else had asked for it. */
void fake_systemd_reload(FakeSystemd *systemd);

/* Set the type of the job on the caller's own unit (static); "" = no job, NULL = no unit. */
void fake_systemd_set_own_job(FakeSystemd *systemd, const char *type);

/* Signal the end of a job before answering the call that requested it. */
void fake_systemd_set_jobs_first(FakeSystemd *systemd, bool is_first);

/* Set the error message for files with RefuseLink=yes; borrowed. */
void fake_systemd_set_refusal(FakeSystemd *systemd, const char *text);

/* Refuse reloads with this error name and a different message each time; NULL = accept them again.
 * Borrowed. */
void fake_systemd_refuse_reloads(FakeSystemd *systemd, const char *error);

/* Keep jobs from ending. */
void fake_systemd_hold_jobs(FakeSystemd *systemd, bool is_held);

/* End all jobs with this result instead of "done". */
void fake_systemd_end_jobs(FakeSystemd *systemd, const char *result);

/* Act as if another unit referred to this one, so it is never unloaded. Loads it, as "not-found" if
 * it has no file. */
void fake_systemd_pin(FakeSystemd *systemd, const char *name);

/* Add a unit of the machine's own, which stays loaded. */
void fake_systemd_add_own(FakeSystemd *systemd, const char *name, const FakeOwn *own);

/* Returns the unit's loaded content, or NULL. Borrowed. */
const char *fake_systemd_loaded_text(const FakeSystemd *systemd, const char *name);

/* Returns its ActiveState; "" if the unit is not loaded. */
const char *fake_systemd_active(const FakeSystemd *systemd, const char *name);

/* Is its file linked? */
bool fake_systemd_is_linked(const FakeSystemd *systemd, const char *name);

/* Is it enabled? */
bool fake_systemd_is_enabled(const FakeSystemd *systemd, const char *name);

/* Returns how many starts of it were completed; starting a running unit does not count. */
unsigned fake_systemd_unit_starts(const FakeSystemd *systemd, const char *name);

/* Make its process die. */
void fake_systemd_unit_dies(FakeSystemd *systemd, const char *name);

/* Signal a change of a unit that does not belong to fleet. */
void fake_systemd_tell_foreign(FakeSystemd *systemd);

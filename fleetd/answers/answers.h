/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleetd's side of DNS: follows the names that this machine's resolver asks for, and writes their
 * answers (machine/dns-answer.h). It exists only while there is a resolver. */

#include "lib/registry/registry.h"

/* How long the names stay after the resolver has ended. It ends with the last unit that needs
 * it, which may only be restarting. */
constexpr uint64_t ANSWERS_LINGER_US = 60 * US_PER_S;

typedef struct Answers Answers;

/* Options of answers_new(). All pointers are borrowed until answers_free(). */
typedef struct AnswersOptions {
        Registry *registry;
        const char *machine; /* the ID of this machine */
        const char *asked_directory;
        const char *answers_directory;
        void (*on_unneeded)(void *userdata); /* the resolver has ended for good: free the answers */
        /* Is it known without the store that this copy has stopped, or fails its check? */
        bool (*is_down)(const char *machine, const char *unit, void *userdata);
        /* Called when a saved answer (saved.h) has changed. If NULL, no answers are saved. */
        void (*on_saved)(void *userdata);
        void *userdata;
        const char *spans_directory; /* stands for SPAN_DIRECTORY (machine/span.h); or NULL */
} AnswersOptions;

/* Is there a resolver, or has one left answers behind? Allocates nothing. */
bool answers_are_needed(const AnswersOptions *options);

/* Create the object, loading existing answer files. Call answers_set_store() next. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int answers_new(Answers **ret_answers, const AnswersOptions *options);

/* Stop and free; the files stay. Takes NULL; returns NULL. */
Answers *answers_free(Answers *answers);

/* A resolver has started: look at its directory again. */
void answers_resume(Answers *answers);

/* Call this when the result of AnswersOptions.is_down() may have changed. */
void answers_review(Answers *answers);

/* Is a unit that WaitFor= means by this name on another machine, in a network that is followed? */
bool answers_have_elsewhere(const Answers *answers, const char *awaited);

/* Say whether this machine is a member of a store that it reaches, and its agent_ttl. */
void answers_set_store(Answers *answers, bool is_available, uint64_t ttl_us);

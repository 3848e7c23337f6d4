/* SPDX-License-Identifier: Apache-2.0 */

/* What a container runs, and how it is checked, restarted and stopped. */

#include <inttypes.h>

#include "fleetctl/compose/project.h"
#include "fleetctl/folder/images.h"
#include "lib/model/record/updates/variables.h"
#include "lib/unit/quadlet.h"
#include "programs/quadlet/env.h"

enum {
        CHECK_DEFAULT_S = 30, /* Docker's interval and timeout */
        CHECK_DEFAULT_RETRIES = 3,
        CHECK_FAST_S = 5,   /* with a longer interval, a start is checked more often */
        START_MIN_S = 300,  /* also covers a check that only the image defines */
        STOP_MARGIN_S = 30, /* for podman to remove the container */
};

/* --- the image --- */

/* Returns false if fleet.set cannot have the variable, or has it with another value. */
static bool declare(Project *project, const Substitution *use) {
        const char *line = document_format(project->document, "%s=%s", use->name, use->value);

        if (!*use->value || variable_name_bytes(use->name) != strlen(use->name))
                return false;
        if (!variables_find(&project->variables, line))
                xstrlist_add(&project->variables, line);
        return strlist_has(&project->variables, line);
}

static void add_image(Container *container, const Node *image) {
        const size_t n_repository = image_repository_bytes(image->text);
        _cleanup_(buf_done) Buf out = xbuf_make();
        size_t n_done = 0;

        for (const Substitution *use = image->substitutions; use; use = use->next) {
                if (use->is_inner || use->offset <= n_repository ||
                    !declare(container->project, use))
                        continue;
                xbuf_printf(&out, "%.*s{{%s}}", (int)(use->offset - n_done), image->text + n_done,
                            use->name);
                n_done = use->offset + strlen(use->value);
        }
        container_add(container, IN_CONTAINER, "Image=%s%s%s", image_missing_prefix(image->text),
                      out.data ?: "", image->text + n_done);
}

void process_translate_image(Container *container) {
        Document *document = container->document;
        Node *image = node_get(container->node, "image"),
             *build = node_get(container->node, "build");
        Node *pull = node_get(container->node, "pull_policy");
        const char *name = node_text(document, image), *policy = node_text(document, pull);

        if (build && (!image || STREQ_ANY(policy, "build", "never")))
                node_refuse(
                        document, build,
                        document_format(
                                document,
                                "fleet builds no images: push this one to a registry and name it in \"image\", or use --without=%s",
                                container->node->key));
        else if (!image && !node_find(container->node, "extends") &&
                 !node_find(document->root, "include"))
                node_fault(document, container->node, "it has no image: name one");
        else
                node_ignore(document, build,
                            "fleet builds nothing, so the image must be in its registry");

        if (name && image_is_valid(name))
                add_image(container, image);
        else if (name)
                node_fault(
                        document, image,
                        "\"%.200s\" is not the name of an image: correct it, or set its variables",
                        name);

        /* Compose's "always" pulls at "up". Pull=always would need the registry after each crash. */
        if (streq_optional(policy, "never"))
                container_add(container, IN_CONTAINER, "Pull=never");
        else if (!STREQ_ANY(policy, "missing", "if_not_present"))
                node_ignore(document, pull, "'fleetctl lock' looks for new images");
}

/* --- commands --- */

/* Appends the quoted words of a list, from `first` on. */
static void quote_items(Container *container, Node *first, Quoting quoting, StrList *ret_words) {
        const char *previous = NULL;

        for (Node *item = first; item; item = item->next) {
                const char *word = node_text(container->document, item) ?: "";

                xstrlist_add(ret_words, secrets_quote(container, item, previous, word, quoting));
                previous = word;
        }
}

static const char *join(Document *document, const StrList *words, Quoting quoting) {
        return document_keep(document,
                             must_have(strlist_join(words, quoting == QUOTE_JSON ? ", " : " ")));
}

/* Takes a text or a list. The result is empty if there are no words. */
static const char *quote_command(Container *container, Node *node, Quoting quoting) {
        _cleanup_(strlist_done) StrList words = { 0 }, quoted = { 0 };

        if (node && node->kind == NODE_LIST) {
                quote_items(container, node->first, quoting, &quoted);
        } else if (node_text(container->document, node)) {
                quote_split(container->document, node, &words);
                passwords_check_words(container->project, node, &words);
        }
        for (size_t i = 0; i < words.n_items && document_grow(container->document, node, 0); i++)
                xstrlist_add(&quoted,
                             secrets_quote(container, node, i > 0 ? words.items[i - 1] : NULL,
                                           words.items[i], quoting));
        return join(container->document, &quoted, quoting);
}

void process_translate_command(Container *container) {
        Node *entrypoint = node_get(container->node, "entrypoint");
        const char *command = quote_command(container, node_get(container->node, "command"),
                                            QUOTE_WORD);
        const char *program = quote_command(container, entrypoint, QUOTE_JSON);

        if (!STREQ_ANY(program, "", "\"\""))
                container_add(container, IN_CONTAINER, "Entrypoint=[%s]", program);
        else if (entrypoint)
                container_add(container, IN_CONTAINER, "PodmanArgs=--entrypoint=");
        if (*command)
                container_add(container, IN_CONTAINER, "Exec=%s", command);
}

/* --- health --- */

/* Returns the value of HealthCmd=, or NULL for the image's check. Several words are an array without
 * "CMD", the only form that podman 5.4 takes unchanged. */
static const char *quote_test(Container *container, Node *test) {
        Document *document = container->document;
        _cleanup_(strlist_done) StrList words = { 0 };
        const char *form;

        if (!test)
                return NULL;
        form = test->kind == NODE_LIST ? node_text(document, test->first) : "CMD-SHELL";
        if (streq_optional(form, "NONE"))
                return "none";
        if (!STREQ_ANY(form, "CMD", "CMD-SHELL") || (!test->text && test->n_children < 2)) {
                node_refuse(document, test,
                            "write a command, or a list that begins with CMD, CMD-SHELL or NONE");
                return NULL;
        }
        if (container->has_secret_variables)
                xstrlist_add(&words, "\"" ENV_PROGRAM "\", \"--\"");
        if (streq(form, "CMD-SHELL"))
                xstrlist_add(&words, "\"/bin/sh\", \"-c\"");
        if (test->kind == NODE_LIST)
                quote_items(container, test->first->next, QUOTE_JSON, &words);
        else
                xstrlist_add(&words, secrets_quote(container, test, NULL,
                                                   node_text(document, test) ?: "", QUOTE_JSON));
        /* podman gives an array of one word to a shell, which the image may lack. */
        if (words.n_items == 1 && text_consists_of(test->last->text ?: "", ALPHANUMERIC "-_./") &&
            strstr(words.items[0], test->last->text))
                return document_format(document, "CMD %s", test->last->text);
        return document_format(document, "[%s]", join(document, &words, QUOTE_JSON));
}

/* Returns the duration in seconds. To Docker, 0 means the default. */
static uint64_t add_duration(Container *container, Node *node, const char *option,
                             unsigned default_s) {
        const unsigned length_s = node_seconds(container->document, node, 0);

        if (length_s > 0)
                container_add(container, IN_CONTAINER, "%s=%s", option, node->text);
        return length_s ?: default_s;
}

static void translate_health(Container *container) {
        Document *document = container->document;
        Node *check = node_expect(document, node_get(container->node, "healthcheck"), NODE_MAP);
        const bool is_disabled = node_boolean(document, node_get(check, "disable"), false);
        const char *test = is_disabled ? "none" : quote_test(container, node_get(check, "test"));
        const unsigned n_retries = node_count(document, node_get(check, "retries"), 0);
        Node *start_interval = node_get(check, "start_interval");
        uint64_t interval_s, timeout_s, start_s;

        if (test)
                container_add(container, IN_CONTAINER, "HealthCmd=%s", test);
        if (streq_optional(test, "none")) {
                node_ignore(document, check, NULL);
                if (container->is_awaited)
                        node_fault(
                                document, check,
                                "another service waits for this one to be healthy: enable the check, or change that condition");
                return;
        }
        interval_s = add_duration(container, node_get(check, "interval"), "HealthInterval",
                                  CHECK_DEFAULT_S);
        timeout_s = add_duration(container, node_get(check, "timeout"), "HealthTimeout",
                                 CHECK_DEFAULT_S);
        start_s = add_duration(container, node_get(check, "start_period"), "HealthStartPeriod", 0);
        if (n_retries > 0)
                container_add(container, IN_CONTAINER, "HealthRetries=%u", n_retries);
        if (test && (start_interval || (container->is_awaited && interval_s > CHECK_FAST_S))) {
                container_add(container, IN_CONTAINER, "HealthStartupCmd=%s", test);
                container_add(container, IN_CONTAINER, "HealthStartupInterval=%us",
                              node_seconds(document, start_interval, 0) ?: 1);
        } else {
                node_ignore(document, start_interval, "podman needs a test for it");
        }
        if (!test && !container->is_awaited && !container->is_job)
                container_add(container, IN_UNIT, IMAGE_CHECK_OPTION "=true");
        if (!container->is_awaited)
                return;

        if (container->is_job)
                node_fault(
                        document, container->node,
                        "one service waits for it to be healthy, and another for it to complete: give both one condition");
        start_s += (interval_s + timeout_s) * (n_retries ?: CHECK_DEFAULT_RETRIES);
        container_add(container, IN_CONTAINER, "Notify=healthy");
        container_add(container, IN_SERVICE, "TimeoutStartSec=%" PRIu64,
                      start_s > START_MIN_S ? start_s : START_MIN_S);
}

/* --- restarts and stops --- */

static Node *restart_policy(const Container *container) {
        return node_expect(container->document,
                           node_get(node_get(container->node, "deploy"), "restart_policy"),
                           NODE_MAP);
}

/* Returns NULL if the file has none. */
static const char *restart_condition(const Container *container) {
        const Node *policy = restart_policy(container);
        const char *condition = node_text(container->document,
                                          node_get(container->node, "restart"));

        if (policy)
                return node_text(container->document, node_get(policy, "condition")) ?: "any";
        return condition;
}

static bool has_check(const Container *container) {
        const Node *check = node_get(container->node, "healthcheck"),
                   *test = node_find(check, "test");

        return check && !(test && test->first && streq_optional(test->first->text, "NONE")) &&
               !node_boolean(container->document, node_get(check, "disable"), false);
}

static bool is_followed(const Container *container) {
        const Project *project = container->project;

        FOREACH_IN_ARRAY (const Container, other, project->containers, project->n_containers)
                if (other->follows[container - project->containers])
                        return true;
        return false;
}

static bool says_how_to_stop(const Container *container) {
        return node_find(container->node, "stop_signal") ||
               node_find(container->node, "stop_grace_period");
}

/* After a boot, Docker starts only what it always restarts, whereas fleet starts all but finished jobs.
 * That does a server no harm, but a script that has filled the project's database would do so again. */
void process_find_job(Container *container) {
        const char *condition = restart_condition(container) ?: "";
        const bool says_no = STREQ_ANY(condition, "no", "none", "false");
        const bool may_be_script = container->project->n_containers > 1 &&
                                   (!*condition || begins_with(condition, "on-failure")) &&
                                   (node_find(container->node, "command") ||
                                    node_find(container->node, "entrypoint"));

        if (container->is_job || container->is_awaited || ports_are_named(container) ||
            has_check(container) || (!says_no && says_how_to_stop(container)))
                return;
        if (says_no && !is_followed(container)) {
                container->is_job = true;
                node_note(
                        container->document, container->node,
                        "it becomes a job, for whose end apply waits: if it keeps running, write \"restart: unless-stopped\"");
        } else if (says_no || may_be_script) {
                node_fault(
                        container->document, container->node,
                        "if it keeps running, write \"restart: unless-stopped\"; if it ends, and must not run again at each boot, %s",
                        is_followed(container)
                                ? "depend on it with \"condition: service_completed_successfully\""
                                : "write \"restart: no\"");
        }
}

static void translate_restart(Container *container) {
        Document *document = container->document;
        Node *restart = node_get(container->node, "restart"), *policy = restart_policy(container);
        const char *condition = restart_condition(container) ?: "no";
        const unsigned delay_s = node_seconds(document, node_get(policy, "delay"), 2);
        unsigned n_attempts = node_count(document, node_get(policy, "max_attempts"), 0);

        node_ignore(document, node_get(policy, "window"), "only Swarm uses it");
        if (restart && !policy && begins_with(condition, "on-failure:")) {
                restart->text += strlen("on-failure:");
                n_attempts = node_count(document, restart, 0);
                condition = "on-failure";
        }
        if (STREQ_ANY(condition, "", "no", "none", "false"))
                return;
        if (!STREQ_ANY(condition, "always", "any", "unless-stopped", "on-failure"))
                node_fault(document, policy ?: restart,
                           "write no, always, unless-stopped or on-failure");

        container_add(container, IN_SERVICE, "Restart=%s",
                      container->is_job || streq(condition, "on-failure") ? "on-failure"
                                                                          : "always");
        container_add(container, IN_SERVICE, "RestartSec=%u", delay_s);
        if (n_attempts == 0) {
                container_add(container, IN_UNIT, "StartLimitIntervalSec=0");
                return;
        }
        /* systemd counts all starts, so a limit for all time would refuse an update some day. */
        container_add(container, IN_UNIT, "StartLimitIntervalSec=%" PRIu64,
                      (uint64_t)(n_attempts + 1) * (delay_s + 10));
        container_add(container, IN_UNIT, "StartLimitBurst=%u", n_attempts + 1);
}

void process_translate_supervision(Container *container) {
        Node *grace = node_get(container->node, "stop_grace_period");
        const unsigned grace_s = node_seconds(container->document, grace, 0);

        translate_health(container);
        if (container->is_job)
                container_add(container, IN_SERVICE, "Type=oneshot");
        if (container->is_job && container->n_replicas > 1)
                node_fault(container->document, container->node,
                           "it is a job, which runs once: remove its replicas");
        /* A moved or renamed copy must listen before its predecessor stops. */
        if (container->project->is_spread && !container->is_job && !has_check(container) &&
            (container->n_replicas > 1 || is_followed(container) || ports_are_named(container)))
                container_add(container, IN_FLEET, "PortCheck=true");
        translate_restart(container);
        if (grace) {
                container_add(container, IN_CONTAINER, "StopTimeout=%u", grace_s);
                container_add(container, IN_SERVICE, "TimeoutStopSec=%u", grace_s + STOP_MARGIN_S);
        }
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the options of `podman run`, since PodmanArgs= can say whatever a key of a Quadlet file can. */

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "lib/base/text.h"
#include "programs/exec/service.h"
#include "programs/quadlet/env.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* Options that a copy does not get: the container's identity and ports, and how it is supervised. */
static const char own_switches[] =
        "-d --detach -i --interactive --no-healthcheck -P --publish-all --replace --rm -t --tty";
static const char own_options[] =
        "--cidfile --entrypoint --expose -h --hostname --ip --ip6 -l --label --log-driver --log-opt "
        "--mac-address --name --network-alias -p --publish --restart --sdnotify";

/* Further options that give a container nothing of its machine. */
static const char harmless_switches[] = "--init --no-hosts --read-only --read-only-tmpfs";
static const char harmless_options[] =
        "--add-host --cap-drop --cgroups --cpu-shares --cpus --dns --dns-option --dns-search -e --env "
        "--env-file --gidmap --group-add --init-path -m --memory --memory-reservation --memory-swap "
        "--pids-limit --platform --pull --secret --shm-size --stop-signal --stop-timeout --tmpfs --tz "
        "-u --uidmap --ulimit --umask --user -w --workdir";

/* Options for which that depends on the value. */
static const char judged_options[] =
        "--cap-add --mount --net --network --security-opt --userns -v --volume";

/* An option at some place among the words. */
typedef struct Option {
        char name[32];
        const char *value; /* borrowed, without an opening quote; empty if there is none */
        size_t n_words;    /* 1 for an option that fleet does not know */
        bool is_own;
} Option;

static const char *skip_quote(const char *word) {
        return word + (*word == '"');
}

static Option read_option(const StrList *words, size_t i) {
        const char *word = skip_quote(words->items[i]), *sign = strchr(word, '=');
        Option option = { .value = sign ? sign + 1 : "", .n_words = 1 };
        bool has_value;

        (void)snprintf(option.name, sizeof(option.name), "%.*s", (int)strcspn(word, "= "), word);
        has_value = text_has_word(own_options, option.name) || begins_with(word, "--health-");
        option.is_own = has_value || text_has_word(own_switches, option.name);
        has_value = has_value || text_has_word(harmless_options, option.name) ||
                    text_has_word(judged_options, option.name);
        if (has_value && !sign && i + 1 < words->n_items) {
                option.value = skip_quote(words->items[i + 1]);
                option.n_words = 2;
        }
        return option;
}

static bool is_break(const char *c) {
        return isspace((unsigned char)*c) || begins_with(c, "\\\n");
}

static int split(const char *c, StrList *words) {
        int r = 0;

        while (r == 0 && *c) {
                const char *word = c;
                char quote = '\0';

                for (; *c && (quote || !is_break(c)); c++)
                        if (*c == '\\' && c[1])
                                c++;
                        else if (*c == quote)
                                quote = '\0';
                        else if (!quote && strchr("\"'", *c))
                                quote = *c;
                if (c > word)
                        r = strlist_add_bytes(words, word, (size_t)(c - word));
                else
                        c++;
        }
        return r;
}

int container_read_words(const UnitFile *settings, StrList *ret_words) {
        return split(unit_file_get_last(settings, "Service", "ExecStart") ?: "", ret_words);
}

/* A copy */

static bool is_network(const Option *option) {
        return STREQ_ANY(option->name, "--network", "--net");
}

/* After the colon, a network has the container's addresses and aliases, and a mode has its argument. */
static int print_network(const char *value, Buf *out) {
        const char *rest = strchrnul(value, ':');
        const bool names_container = strstr(rest, "alias=") || strstr(rest, "ip=") ||
                                     strstr(rest, "ip6=") || strstr(rest, "mac=");

        return buf_printf(out, " \"--network=%.*s\"",
                          (int)strcspn(value, names_container ? ":" : "\""), value);
}

/* The generator ends the line with the image and the words of Exec=. */
static int find_image(const UnitFile *settings, const StrList *words, size_t *ret_index) {
        _cleanup_(strlist_done) StrList command = { 0 };
        const char *last = "";
        int r;

        FOREACH_OPTION (option, settings, "X-Container", "Exec")
                last = option->value;
        r = split(last, &command);
        if (r == 0 && command.n_items >= words->n_items)
                return -EINVAL;
        *ret_index = words->n_items - command.n_items - 1;
        return r;
}

int container_print_copy(const Target *target, const char *id, Buf *out) {
        _cleanup_(strlist_done) StrList words = { 0 };
        size_t image = 0, i = 0;
        int r = container_read_words(target->settings, &words)
                        ?: find_image(target->settings, &words, &image);

        for (; r == 0 && i < image && !streq(words.items[i], "run"); i++)
                r = buf_printf(out, "%s ", words.items[i]);
        if (r < 0 || i++ == image)
                return r ?: -EINVAL;
        r = buf_printf(out,
                       "run --name=" COPY_PREFIX
                       "%s --rm --interactive --detach-keys= --entrypoint= "
                       "--log-driver=none --no-healthcheck --sdnotify=ignore --quiet%s",
                       id, target->order.request.terminal ? " --tty --env=TERM" : "");
        for (Option option; r == 0 && i < image; i += option.n_words) {
                option = read_option(&words, i);
                if (is_network(&option))
                        r = print_network(option.value, out);
                else
                        for (size_t k = 0; r == 0 && !option.is_own && k < option.n_words; k++)
                                r = buf_printf(out, " %s", words.items[i + k]);
        }
        return r ?: buf_printf(out, " %s", words.items[image]);
}

/* Is it root on its machine? */

/* The length of the name of a volume or network with which the text begins. */
static size_t name_bytes(const char *text) {
        return *text == '.' ? 0 : strspn(text, NAME_CHARACTERS);
}

/* A secret, an attached file, or the init that fleet-env runs. */
static bool is_fleets_mount(const char *value) {
        const char *options = strrchr(value, ':');

        return (begins_with(value, "/run/fleet/secrets/") ||
                begins_with(value, "/run/fleet/files/") ||
                strstr(value, "/catatonit:" ENV_INIT ":")) &&
               !strstr(value, "..") && !strchr(value, '$') &&
               (begins_with(options, ":ro,") || streq(options, ":ro") || strstr(options, ",ro"));
}

/* Returns 1 if the mount is harmless, as far as its words show; 0; or -ENOMEM. */
static int judge_volume(const char *value, StrList *volumes) {
        const size_t n = name_bytes(value);

        if (!strchr(value, ':'))
                return !strchr(value, '$');
        if (n > 0 && value[n] == ':')
                return strlist_add_bytes(volumes, value, n) ?: 1;
        return is_fleets_mount(value);
}

static bool is_usual_capability(const char *name) {
        static const char usual[][20] = { "CHOWN",  "DAC_OVERRIDE", "FOWNER",
                                          "FSETID", "KILL",         "NET_BIND_SERVICE",
                                          "SETGID", "SETUID",       "SYS_CHROOT" };

        name += strncasecmp(name, "CAP_", 4) == 0 ? 4 : 0;
        for (size_t i = 0; i < ELEMENTSOF(usual); i++)
                if (strcasecmp(name, usual[i]) == 0)
                        return true;
        return false;
}

/* Returns as judge_volume(). */
static int judge(const Option *option, StrList *volumes) {
        const char *name = option->name, *value = option->value;
        const size_t n = name_bytes(value);

        /* systemd splits a bare variable into any number of words. */
        if (value[0] == '$' && value[1] != '{' && value[1] != '$')
                return false;
        if (STREQ_ANY(name, "-v", "--volume"))
                return judge_volume(value, volumes);
        if (is_network(option))
                return n > 0 && (!value[n] || value[n] == ':') && !streq(value, "host") &&
                       !begins_with(value, "host:") && !begins_with(value, "container:") &&
                       !begins_with(value, "ns:");
        if (streq(name, "--cap-add"))
                return is_usual_capability(value);
        if (streq(name, "--mount"))
                return begins_with(value, "type=tmpfs,") && !strstr(value + 1, "type=");
        if (streq(name, "--security-opt"))
                return begins_with(value, "no-new-privileges");
        if (streq(name, "--userns"))
                return begins_with(value, "auto") || begins_with(value, "keep-id");
        return option->is_own || text_has_word(harmless_switches, name) ||
               text_has_word(harmless_options, name);
}

int container_check_confined(const StrList *words, StrList *volumes, Diag *diag) {
        size_t i = 2;

        if (words->n_items <= i || !streq(words->items[1], "run"))
                return diag_set(diag, -EPERM, "it does not start with a plain `podman run`");
        for (Option option; i < words->n_items && strchr("-$'", *skip_quote(words->items[i]));
             i += option.n_words) {
                int r;

                option = read_option(words, i);
                r = judge(&option, volumes);
                if (r < 0)
                        return r;
                if (r == 0)
                        return diag_set(diag, -EPERM, "its container has %s%s%.200s", option.name,
                                        *option.value ? "=" : "", option.value);
        }
        return 0;
}

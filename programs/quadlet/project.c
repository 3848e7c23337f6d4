/* SPDX-License-Identifier: Apache-2.0 */

/* podman gives each start of a container the next address, and a proxy may resolve a name only once. So
 * the service notes what podman has chosen, and asks for the same at the next start. podman goes round
 * the whole subnet before it gives that address to another container. The notes are in /run: after a
 * boot, nobody remembers an address.
 *
 *   before    write PATH.env, from which systemd completes podman's command, and PATH.conf
 *   after     note the addresses in PATH, and open the ports
 *   stopped   close the ports
 *
 * A wish is "network=NAME", "port=tcp/80", or "own-hosts". A step that fails stops no start. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"
#include "machine/podman.h"
#include "programs/quadlet/project.h"

#define FOLDER "projects"
#define PLAIN  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

enum { WORD_STEP, WORD_PATH, WORD_CONTAINER, WORD_FIRST_WISH };

/* --- the service --- */

static bool is_imported(const Task *task, const Source *source) {
        return source == task->sources && source->kind == QUADLET_CONTAINER &&
               unit_file_get_last(source->file, "Unit", PROJECT_ID_OPTION);
}

static bool is_plain(const char *text, const char *characters) {
        return *text && !text[strspn(text, characters)];
}

/* Sets `ret_name` to podman's name for the network of a Network= as the import writes it, or to "".
 * A network that spans machines needs nothing of this file. */
static void name_network(const Task *task, const char *value, char ret_name[PATH_MAX]) {
        const char *name;

        (void)path_format(ret_name, "%.*s", (int)strcspn(value, ":"), value);
        name = strstr(value, ":alias=") && is_plain(value, PLAIN ":,=") ? ret_name : "";
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (streq_optional(source->name, name))
                        name = source->spans
                                       ? NULL
                                       : unit_file_get_last(source->file, "Network", "NetworkName");
        if (name != ret_name)
                (void)path_format(ret_name, "%s", name && is_plain(name, PLAIN) ? name : "");
}

/* Appends the container's name, and its wishes. */
static int list_words(const Task *task, StrList *words) {
        const Source *unit = task->sources;
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        const char *usual = unit_name_is_instance(unit->name) ? "systemd-%p_%i" : "systemd-%N";
        EndpointPorts ports;
        int r = source_given_name(unit, &pattern)
                        ?: specifier_expand(pattern ?: usual, unit->generated.text, &name);

        if (r == 0)
                r = strlist_add(words, is_plain(name, PLAIN) ? name : "-");
        /* On the machine's network, Docker, too, gives a container the machine's /etc/hosts. */
        if (r == 0 && !quadlet_says(unit->file, "Container", "Network", "host"))
                r = strlist_add(words, "own-hosts");
        FOREACH_OPTION_IN_FORCE (option, unit->file, "Container", "Network") {
                char network[PATH_MAX];

                name_network(task, option->value, network);
                if (r == 0 && *network)
                        r = strlist_addf(words, "network=%s", network);
        }
        if (endpoint_ports_read(unit->file, unit->name, &ports, NULL) == -ENOMEM)
                return -ENOMEM;
        FOREACH_IN_ARRAY (const EndpointPort, port, ports.items, ports.n_items)
                if (r == 0 && ports.place == ENDPOINT_IN_CONTAINER)
                        r = strlist_addf(words, "port=%s/%u", port->is_udp ? "udp" : "tcp",
                                         port->inner);
        return r;
}

static bool mentions(const UnitFile *file, const char *section, const char *name,
                     const char *text) {
        FOREACH_OPTION (option, file, section, name)
                if (strstr(option->value, text))
                        return true;
        return false;
}

/* Writes the networks again, with variables for what the file leaves to podman. */
static int add_variables(const Task *task, UnitFile *file) {
        const UnitFile *own = task->sources->file;
        const bool has_ip = unit_file_has_any(own, "Container", "IP", "IP6", NULL);
        const bool has_mac = mentions(own, "Container", "PodmanArgs", "--mac-address");
        size_t index = 0, n_skipped = 0;
        int r = 0;

        FOREACH_OPTION (option, own, "Container", "Network")
                n_skipped++;
        FOREACH_OPTION_IN_FORCE (option, own, "Container", "Network")
                n_skipped--;
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                _cleanup_(buf_done) Buf value = buf_make(UNIT_FILE_MAX_BYTES);
                char network[PATH_MAX];

                if (!unit_option_is(option, "Container", "Network") ||
                    (n_skipped > 0 && n_skipped--))
                        continue;
                name_network(task, option->value, network);
                if (!*network)
                        continue;
                r = buf_append_string(&value, option->value);
                if (r == 0 && !has_mac && !strstr(option->value, ",mac="))
                        r = buf_printf(&value, "${FLEET_MAC_%zu}", index);
                if (r == 0 && !has_ip && !strstr(option->value, ",ip"))
                        r = buf_printf(&value, "${FLEET_IP_%zu}", index);
                if (r < 0)
                        return r;
                free(option->value);
                option->value = buf_take_string(&value);
                index++;
        }
        return 0;
}

static int add_step(UnitFile *file, const char *key, const char *runner, const char *step,
                    const char *words) {
        _cleanup_(freep) char *command = text_format("-%s%s project %s %%t/fleet/" FOLDER "/%%n %s",
                                                     runner, FLEET_QUADLET, step, words);

        return command ? unit_file_add(file, "Service", key, command) : -ENOMEM;
}

static int add_steps(const Task *task, const Source *source, UnitFile *file) {
        _cleanup_(strlist_done) StrList list = { 0 };
        _cleanup_(freep) char *words = NULL;
        const size_t last = file->n_options - 1;
        char runner[96];
        int r;

        r = list_words(task, &list);
        if (r < 0 || !(words = strlist_join(&list, " ")))
                return -ENOMEM;
        r = unit_file_add(file, "Service", "EnvironmentFile", "-%t/fleet/" FOLDER "/%n.env")
                    ?: add_step(file, "ExecStartPre", "", "before", words);
        quadlet_end_line(file, last);
        if (r < 0 || unit_runs_once(source->file))
                return r;

        /* As for the address in names.c. */
        (void)snprintf(runner, sizeof(runner),
                       "systemd-run %s --quiet --collect --no-block -p After=%%n ", task->manager);
        r = sandbox_resets_files(file) ? add_step(file, "ExecStartPre", runner, "after", words)
                                       : add_step(file, "ExecStartPost", "", "after", words);
        return r ?: add_step(file, "ExecStopPost", "", "stopped", "-") ?: add_variables(task, file);
}

int adapt_project(const Task *task, const Source *source, UnitFile *file) {
        const int r = source == task->sources ? adapt_check(task, file) : 0;

        return r == 0 && is_imported(task, source) ? add_steps(task, source, file) : r;
}

/* --- addresses --- */

static const char *next_line(const char *line) {
        line = strchrnul(line, '\n');
        return line + (*line != '\0');
}

/* Does the line begin with the first word of `key`, and a blank? */
static bool has_key(const char *line, const char *key) {
        const size_t n_bytes = strcspn(key, " \n");

        return n_bytes > 0 && strncmp(line, key, n_bytes) == 0 && line[n_bytes] == ' ';
}

/* Copies the address from the line that has this key; or "". */
static void find_address(const char *lines, const char *key, char ret_address[PATH_MAX]) {
        *ret_address = '\0';
        for (const char *line = lines; *line; line = next_line(line))
                if (has_key(line, key)) {
                        const char *address = strchr(line, ' ') + 1;

                        (void)path_format(ret_address, "%.*s", (int)strcspn(address, "\n"),
                                          address);
                }
}

/* `settings` is a part of an address, from a comma on. */
static bool shares_setting(const char *line, const char *settings) {
        for (size_t n_bytes; *settings; settings += n_bytes) {
                n_bytes = 1 + strcspn(settings + 1, ",");
                for (const char *at = line; *(at += strcspn(at, ",\n")) == ','; at++)
                        if (strncmp(at, settings, n_bytes) == 0 && strchr(",\n", at[n_bytes]))
                                return true;
        }
        return false;
}

int project_print_address(const char *kept, const char *facts, const char *container, size_t index,
                          Buf *out) {
        char address[PATH_MAX];
        const char *ips;

        find_address(kept, facts, address);
        for (const char *line = facts; *line; line = next_line(line))
                if (!has_key(line, container) && shares_setting(line, address))
                        *address = '\0';
        ips = strstr(address, ",ip=") ?: strchr(address, '\0');
        return buf_printf(out, "FLEET_MAC_%zu=%.*s\nFLEET_IP_%zu=%s\n", index, (int)(ips - address),
                          address, index, ips);
}

/* Sets `facts` as for project_print_address(). They are empty if podman cannot tell. */
static void inspect_network(const char *name, char **ret_facts) {
        static const char format[] =
                "--format={{println .ID}}{{range .Containers}}{{.Name}} {{range .Interfaces}},mac={{json .MacAddress}}{{range .Subnets}},ip={{.IPNet.IP}}{{end}}{{end}}{{println}}{{end}}";
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char *end;

        if (podman_ask((const char *[]){ "podman", "network", "inspect", format, "--", name, NULL },
                       &said) != 0)
                return;
        end = said.data;
        for (size_t i = 0; i < said.n_bytes; i++)
                if (said.data[i] != '"' && !begins_with(said.data + i, "\n,"))
                        *end++ = said.data[i];
        *end = '\0';
        *ret_facts = buf_take_string(&said);
}

/* --- the steps --- */

static const char *wish_value(const StrList *words, size_t i, const char *prefix) {
        return begins_with(words->items[i], prefix) ? words->items[i] + strlen(prefix) : NULL;
}

static int write_beside(const char *path, const char *suffix, const Buf *text) {
        char name[PATH_MAX];

        (void)path_format(name, "%.*s", (int)(basename(path) - path), path);
        (void)mkdir(name, 0700);
        return path_format(name, "%s%s", path, suffix)
                       ?: file_write(name, text->data ?: "", text->n_bytes, 0600);
}

/* Docker limits no container's processes, and shows it nothing of the machine's /etc/hosts, where a
 * name would hide that of a service. podman has no flag for the latter before 5.4. */
static int write_settings(const StrList *words, Buf *variables) {
        _cleanup_(buf_done) Buf text = buf_make(PATH_MAX);
        const char *path = words->items[WORD_PATH], *other = getenv("CONTAINERS_CONF_OVERRIDE");
        const char *hosts = strlist_has(words, "own-hosts") ? "base_hosts_file = \"none\"\n" : "";

        if (other && !begins_with(other, path))
                return 0;
        return buf_printf(&text, "[containers]\npids_limit = 0\n%s", hosts)
                       ?: write_beside(path, ".conf", &text)
                       ?: buf_printf(variables, "CONTAINERS_CONF_OVERRIDE=%s.conf\n", path);
}

static int run_before(const StrList *words, const char *kept) {
        _cleanup_(buf_done) Buf variables = buf_make(UNIT_FILE_MAX_BYTES);
        size_t index = 0;
        int r = write_settings(words, &variables);

        for (size_t i = WORD_FIRST_WISH; r == 0 && i < words->n_items; i++) {
                const char *network = wish_value(words, i, "network=");
                _cleanup_(freep) char *facts = NULL;

                if (!network)
                        continue;
                if (*kept)
                        inspect_network(network, &facts);
                r = project_print_address(kept, facts ?: "", words->items[WORD_CONTAINER], index++,
                                          &variables);
        }
        return r ?: write_beside(words->items[WORD_PATH], ".env", &variables);
}

static void open_ports(const StrList *words, char *address) {
        for (const char *setting; (setting = strsep(&address, ","));)
                for (size_t i = WORD_FIRST_WISH; begins_with(setting, "ip=") && i < words->n_items;
                     i++)
                        if (wish_value(words, i, "port="))
                                firewall_open(basename(words->items[WORD_PATH]),
                                              setting + strlen("ip="),
                                              wish_value(words, i, "port="));
}

static int run_after(const StrList *words) {
        _cleanup_(buf_done) Buf notes = buf_make(UNIT_FILE_MAX_BYTES);
        int r = 0;

        for (size_t i = WORD_FIRST_WISH; r == 0 && i < words->n_items; i++) {
                _cleanup_(freep) char *facts = NULL;
                char address[PATH_MAX];

                if (wish_value(words, i, "network="))
                        inspect_network(wish_value(words, i, "network="), &facts);
                find_address(facts ?: "", words->items[WORD_CONTAINER], address);
                if (!facts || !*address)
                        continue;
                r = buf_printf(&notes, "%.*s %s\n", (int)strcspn(facts, "\n"), facts, address);
                open_ports(words, address);
        }
        firewall_admit();
        /* A container that has ended at once keeps the notes of the one before. */
        return r < 0 || notes.n_bytes == 0 ? r : write_beside(words->items[WORD_PATH], "", &notes);
}

int project_run(const StrList *words) {
        _cleanup_(freep) char *kept = NULL;

        if (words->n_items < WORD_FIRST_WISH)
                return -EINVAL;
        if (streq(words->items[WORD_STEP], "after"))
                return run_after(words);
        if (streq(words->items[WORD_STEP], "stopped")) {
                firewall_close(basename(words->items[WORD_PATH]));
                return 0;
        }
        (void)file_read(words->items[WORD_PATH], UNIT_FILE_MAX_BYTES, &kept, NULL);
        return run_before(words, kept ?: "");
}

void project_adopt(const Task *task) {
        _cleanup_(strlist_done) StrList words = { 0 };
        char path[PATH_MAX];

        if (!task->units_directory || !is_imported(task, task->sources) ||
            unit_runs_once(task->sources->file) ||
            access(task_join(task->units_directory, ".", task->sources->service.text, path), F_OK) <
                    0)
                return;
        (void)task_join(task->units_directory, "../" FOLDER, task->sources->service.text, path);
        if (strlist_add(&words, "after") == 0 && strlist_add(&words, path) == 0 &&
            list_words(task, &words) == 0)
                (void)run_after(&words);
}

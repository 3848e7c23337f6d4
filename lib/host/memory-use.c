/* SPDX-License-Identifier: Apache-2.0 */

/* A unit's memory use is memory.current of its control group, as `systemctl status` shows it. Without
 * the memory controller, it is the resident memory of its processes. Groups and processes come and go
 * during the walk, so whatever cannot be read counts as 0. */

#include "lib/host/memory-use.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum {
        MS_PER_S = 1000,
        BYTES_PER_KIB = 1024,
        BYTES_PER_MIB = 1024 * 1024,
        TEXT_MAX_BYTES = 256 * 1024,
        WALK_DEPTH_MAX = 16,
        WALK_STEPS_MAX = 20000, /* groups and processes to visit; the walk blocks the loop */
};

enum { STAT_IDLE = 3, STAT_IOWAIT = 4, STAT_FIELDS = 7 };

typedef struct Walk {
        const char *root;
        Usage *(*place)(const char *name, void *userdata);
        void *userdata;
        char path[PATH_MAX]; /* directory of the control group being visited */
        uint64_t n_bytes;    /* memory found so far for the current unit */
        unsigned depth;
        unsigned n_steps;
} Walk;

static uint64_t to_mib(uint64_t n_bytes) {
        return (n_bytes + BYTES_PER_MIB - 1) / BYTES_PER_MIB;
}

/* Returns the file's text, which the caller frees, or NULL. */
static char *read_text(const char *folder, const char *name) {
        char path[PATH_MAX], *text = NULL;

        if (path_format(path, "%s/%s", folder, name) == 0)
                (void)file_read(path, TEXT_MAX_BYTES, &text, NULL);
        return text;
}

static uint64_t number_after(const char *text, const char *label) {
        const char *at = text ? strstr(text, label) : NULL;

        return at ? strtoull(at + strlen(label), NULL, 10) : 0;
}

/* The first line of /proc/stat has ticks of user, nice, system, idle, iowait, irq and softirq, and
 * a line for each CPU follows (proc(5)). */
static void measure_cpus(const char *root, Usage *usage) {
        _cleanup_(freep) char *text = read_text(root, "proc/stat");
        uint64_t n_ticks = 0;
        char *rest;

        if (!text || !begins_with(text, "cpu "))
                return;
        rest = text + strlen("cpu ");
        for (int i = 0; i < STAT_FIELDS; i++) {
                const uint64_t n = strtoull(rest, &rest, 10);

                n_ticks += i == STAT_IDLE || i == STAT_IOWAIT ? 0 : n;
        }
        usage->cpu_ms = n_ticks * MS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK);
        for (; (rest = strstr(rest, "\ncpu")); rest++)
                usage->n_cpus++;
}

void memory_use_of_machine(const char *root, Usage *usage) {
        _cleanup_(freep) char *uptime = read_text(root, "proc/uptime");
        _cleanup_(freep) char *text = read_text(root, "proc/meminfo");
        const uint64_t all_kib = number_after(text, "MemTotal:");
        const uint64_t left_kib = number_after(text, "MemAvailable:");

        usage->used_mib = all_kib > left_kib ? to_mib((all_kib - left_kib) * BYTES_PER_KIB) : 0;
        usage->total_mib = to_mib(all_kib * BYTES_PER_KIB);
        /* /proc/uptime has seconds, with two decimals. */
        usage->uptime_ms = number_after(uptime, "") * MS_PER_S + number_after(uptime, ".") * 10;
        measure_cpus(root, usage);
}

/* Calls `visit` for each direct child of the control group in `path`, with `path` set to the child. */
static void walk_below(Walk *walk, void (*visit)(Walk *walk)) {
        _cleanup_(directory_closep) DIR *folder = walk->depth < WALK_DEPTH_MAX ? opendir(walk->path)
                                                                               : NULL;
        const size_t end = strlen(walk->path), room = sizeof(walk->path) - end;
        const struct dirent *entry;

        if (!folder)
                return;
        walk->depth++;
        while (walk->n_steps < WALK_STEPS_MAX && (entry = readdir(folder))) {
                if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
                        continue;
                walk->n_steps++;
                if ((size_t)snprintf(walk->path + end, room, "/%s", entry->d_name) < room)
                        visit(walk);
        }
        walk->path[end] = '\0';
        walk->depth--;
}

static void add_processes(Walk *walk) {
        _cleanup_(freep) char *pids = read_text(walk->path, "cgroup.procs");
        char *rest = pids, name[32];
        const char *pid;

        while ((pid = strsep(&rest, "\n")) && *pid && walk->n_steps++ < WALK_STEPS_MAX) {
                _cleanup_(freep) char *pages = NULL;

                (void)snprintf(name, sizeof(name), "proc/%.10s/statm", pid);
                pages = read_text(walk->root, name);
                walk->n_bytes += number_after(pages, " ") * (uint64_t)sysconf(_SC_PAGESIZE);
        }
        walk_below(walk, add_processes);
}

static uint64_t unit_mib(Walk *walk) {
        _cleanup_(freep) char *current = read_text(walk->path, "memory.current");

        walk->n_bytes = number_after(current, "");
        if (!current)
                add_processes(walk);
        return walk->n_steps < WALK_STEPS_MAX ? to_mib(walk->n_bytes) : 0;
}

/* The kernel has this file even without the CPU controller. */
static uint64_t unit_cpu_ms(const Walk *walk) {
        _cleanup_(freep) char *text = read_text(walk->path, "cpu.stat");

        return (number_after(text, "usage_usec ") + US_PER_MS - 1) / US_PER_MS;
}

static void visit_unit(Walk *walk) {
        const char *name = strrchr(walk->path, '/') + 1;
        /* systemd puts '_' before a name that the kernel might use, such as memory.service. */
        Usage *usage = walk->place(name + (name[0] == '_'), walk->userdata);

        if (usage) {
                usage->cpu_ms = unit_cpu_ms(walk);
                usage->used_mib = unit_mib(walk);
        }
        if (streq_optional(strrchr(name, '.'), ".slice"))
                walk_below(walk, visit_unit);
}

void memory_use_of_units(const char *root, Usage *(*place)(const char *name, void *userdata),
                         void *userdata) {
        Walk walk = { .root = root, .place = place, .userdata = userdata };

        (void)snprintf(walk.path, sizeof(walk.path), "%s/sys/fs/cgroup", root);
        walk_below(&walk, visit_unit);
}

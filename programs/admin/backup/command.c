/* SPDX-License-Identifier: Apache-2.0 */

/* Does what is due for the automatic backups, by the backups folder and the record `cluster`:
 *
 *   this machine has the built-in store,    makes a backup if one is due, chooses the machines that
 *   or is the store member chosen for it    keep copies, and writes both into the record
 *   the record names it for copies          fetches the backups that it lacks
 *   the record no longer names it           deletes its backups
 *
 * A backup is due once a day. An interim one is due if the newest lacks a release or a secret. These
 * are made on any machine, so the maker asks for them every few minutes, which writes nothing.
 *
 * A cluster without units gets no automatic backup, so that empty backups of a store that has lost its
 * records do not displace the good ones. */

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/backup/file.h"
#include "lib/base/retry.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/access.h"
#include "machine/config/config.h"
#include "programs/admin/backup/copies.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/backup/plan.h"
#include "programs/admin/commands.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/local.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/state/facts.h"

enum {
        AGAIN_S = 60,      /* delay of the next run while there is no unit, or no store */
        MACHINES_S = 300,  /* interval of the check for lost machines */
        CHECK_S = 60 * 60, /* interval of the check for damaged copies */
};

typedef struct Run {
        const char *machine; /* borrowed; this machine's ID, or "" if it is not known */
        size_t n_kept;       /* backup_generations */
        bool has_store;      /* this machine has the built-in store */
        bool is_forced;

        int lock_fd;
        ClusterRecord cluster;
        char path[PATH_MAX]; /* path of the newest backup on this machine */
        BackupHead head;     /* head of that backup; zeroed if there is none */
        BackupRole role;
        uint64_t delay_s;
} Run;

static void run_done(Run *run) {
        cluster_record_done(&run->cluster);
        fd_closep(&run->lock_fd);
}

static int find_newest(Run *run, Diag *diag) {
        int r;

        run->head = (BackupHead){ 0 };
        r = backup_folder_newest(run->path, &run->head, diag);
        return r == -ENOENT ? 0 : r;
}

static int lock(Run *run, Diag *diag) {
        return run->lock_fd >= 0 ? 0 : backup_folder_lock(&run->lock_fd, diag);
}

/* ---- asking fleetd; these return -EAGAIN while fleetd cannot reach the store */

/* Fills the lists of `machines`, which must be zeroed. */
static int ask_machines(BackupMachines *machines, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        _cleanup_(machine_walk_done) MachineWalk walk = { 0 };
        int r = local_get("keys", &key_list_schema, &keys, 0, diag);

        for (size_t i = 0; r == 0 && i < keys.n_items; i++) {
                const KeyRecord *key = &keys.items[i].key;

                if (key->kind == HOLDER_MACHINE && key->name && key->revoked_s == 0)
                        r = strlist_add(&machines->admitted, key->name);
        }
        for (const Machine *machine; r == 0 && (machine = machine_walk_next(&walk, diag));)
                if (machine->id && machine->missing_since_s == 0 && !machine->is_leaving &&
                    strlist_has(&machines->admitted, machine->id))
                        r = strlist_add(&machines->present, machine->id);
        strlist_sort(&machines->present);
        return r ?: walk.error;
}

static int get_page(const char *query, Buf *page, void *, Diag *diag) {
        char path[2 * PATH_MAX];
        int r;

        (void)snprintf(path, sizeof(path), "backup%s", query);
        r = local_send("GET", path, NULL, 0, page, diag);
        return r ?: backup_folder_check_room(page->n_bytes, diag);
}

/* Without a secrets key, a backup of the records alone is still useful; its head shows that. */
static int add_authority(BackupWriter *writer, void *, Diag *diag) {
        int r = authority_is_here() ? backup_authority_write(writer, diag) : 0;

        return r == -ENOKEY ? 0 : r;
}

/* Its name cannot tell, since that was chosen before the backup began. */
static bool is_newest_of_this_second(void) {
        char path[PATH_MAX];
        BackupHead head;

        return backup_folder_newest(path, &head, NULL) == 0 && head.at_s == env_system_wall_s();
}

/* Makes a new generation. It includes the authorities' files if this machine has both them and a
 * secrets key. The caller holds the folder's lock. Even if a clock is wrong, the generation's name
 * sorts after all names here, and after the last backup of any other machine. */
static int write_generation(Run *run, bool is_interim, Diag *diag) {
        const uint64_t after_s = run->cluster.backup.at_s;
        _cleanup_(strlist_done) StrList names = { 0 };
        char name[BACKUP_FILE_NAME_BYTES], by_clock[BACKUP_FILE_NAME_BYTES];
        int r = backup_folder_list(&names, diag);

        if (r < 0)
                return r;
        /* Wait rather than name a backup after a future second: other machines recognise a new backup
         * only by the time at which it was made. */
        backup_name_next(&names, env_system_wall_s(), name);
        backup_name_next(&(StrList){ 0 }, env_system_wall_s(), by_clock);
        if (!streq(name, by_clock) || after_s >= env_system_wall_s() || is_newest_of_this_second())
                (void)poll(NULL, 0, 1000);
        backup_name_next(&names, env_system_wall_s() > after_s ? env_system_wall_s() : after_s + 1,
                         name);
        return backup_from_pages(
                &(BackupSource){ get_page, add_authority, .is_interim = is_interim },
                backup_folder_path(name, run->path), false, &run->head, diag);
}

/* ---- making */

/* Is a key newer than the newest backup? That backup would restore old keys, or need a lost one. */
static bool have_keys_changed(const Run *run) {
        static const StateFile names[] = { STATE_AUTHORITY_MACHINES, STATE_AUTHORITY_PEERS,
                                           STATE_SECRETS_KEY };
        struct stat backup, key;

        if (stat(run->path, &backup) < 0)
                return false;
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                if (stat(state_path(names[i]).text, &key) == 0 && key.st_mtime > backup.st_mtime &&
                    (uint64_t)key.st_mtime <= env_system_wall_s())
                        return true;
        }
        return false;
}

/* Why a backup is made. */
typedef enum Occasion {
        OCCASION_NONE,
        OCCASION_DAILY,    /* or by hand */
        OCCASION_INTERIM,  /* a release or a secret */
        OCCASION_REPLACED, /* the store or its keys */
} Occasion;

/* Returns 1 if the store has a release or a secret that the newest backup lacks, 0, or an error. */
static int has_news(const Run *run, Diag *diag) {
        _cleanup_(buf_done) Buf page = buf_make(LOCAL_BODY_MAX_BYTES);
        BackupHead changed = { 0 };
        BackupEntry entry;
        size_t n_bytes;
        const int r = local_send("GET", "backup?changed=true", NULL, 0, &page, diag);

        if (r < 0)
                return r;
        if (backup_entry_decode(page.data, page.n_bytes, &entry, &n_bytes) < 0 ||
            !backup_head_take(&changed, &entry))
                return diag_set(diag, -EBADMSG, "the answer of fleetd names no revision");
        return changed.revision > run->head.revision;
}

/* Brings the next run forward to the end of the interval, if that is still to come. */
static bool has_passed(Run *run, uint64_t at_s, uint64_t interval_s) {
        const uint64_t due_s = backup_due_in_s(at_s, interval_s, env_system_wall_s());

        if (due_s > 0 && due_s < run->delay_s)
                run->delay_s = due_s;
        return due_s == 0;
}

/* Returns an Occasion, or an error. */
static int find_occasion(Run *run, Diag *diag) {
        const uint64_t daily_s = run->head.is_interim ? backup_folder_daily_s() : run->head.at_s;
        _cleanup_(page_done) Page page = { 0 };
        Occasion occasion = OCCASION_DAILY;
        int r;

        if (state_has(STATE_BACKUP_DUE) || (run->head.at_s > 0 && have_keys_changed(run)))
                return OCCASION_REPLACED;
        if (run->is_forced)
                return OCCASION_DAILY;
        if (!has_passed(run, daily_s, BACKUP_INTERVAL_S)) {
                /* A backup from the future must not hold up the next. */
                const uint64_t last_s = run->head.at_s <= env_system_wall_s() ? run->head.at_s : 0;

                r = has_passed(run, last_s, BACKUP_INTERIM_S) ? has_news(run, diag) : 0;
                if (r <= 0)
                        return r ?: OCCASION_NONE;
                occasion = OCCASION_INTERIM;
        }
        r = local_get("units", &page_schema, &page, 0, diag);
        if (r < 0 || page.n_units > 0)
                return r ?: (int)occasion;
        if (occasion == OCCASION_DAILY)
                run->delay_s = AGAIN_S;
        return OCCASION_NONE;
}

/* A backup that is made because the store or its keys were replaced causes no older backup to be
 * removed, since the admin may have restored the wrong state, even several times. An interim one
 * displaces only its like. */
static int make_if_due(Run *run, Diag *diag) {
        const int occasion = find_occasion(run, diag);
        int r;

        if (occasion < 0 || occasion == OCCASION_NONE)
                return occasion < 0 ? occasion : 0;
        r = state_check_authority(run->machine, diag);
        r = r ?: lock(run, diag);
        r = r ?: write_generation(run, occasion == OCCASION_INTERIM, diag);
        if (r < 0)
                return r;
        if (occasion == OCCASION_REPLACED)
                return state_remove(STATE_BACKUP_DUE, diag);
        if (occasion == OCCASION_INTERIM)
                return backup_folder_prune(SIZE_MAX, diag);
        return run->n_kept > 0 ? backup_folder_prune(run->n_kept, diag) : 0;
}

/* What announce() writes. Borrowed. */
typedef struct Announcement {
        const Run *run;
        const BackupMachines *machines;
        const char *failure; /* why this run has failed, or NULL */
} Announcement;

/* Looks again, after the record was read: `fleetd backup` may have announced a later one meanwhile. */
static uint64_t newest_time(const Run *run) {
        char path[PATH_MAX];
        BackupHead head;

        return backup_folder_newest(path, &head, NULL) == 0 ? head.at_s : run->head.at_s;
}

static int put_backup(ClusterRecord *cluster, void *userdata, Diag *) {
        const Announcement *announcement = userdata;
        const Run *run = announcement->run;
        _cleanup_(strlist_done) StrList copies = { 0 };
        ClusterBackup *backup = &cluster->backup;
        int r = backup_choose_copies(cluster, run->machine, announcement->machines, &copies);

        /* Create the record only once another machine has joined: old daemons may not know it. */
        if (r < 0 || (copies.n_items == 0 && cluster->revision == 0))
                return r;
        strlist_done(&backup->copies);
        backup->copies = copies;
        copies = (StrList){ 0 };
        backup->at_s = newest_time(run);
        free_text(backup->machine);
        r = text_copy(run->machine, &backup->machine);
        if (!announcement->failure)
                free_text(TAKE(backup->failure));
        /* Keep an earlier failure's text: each change makes all machines with copies run again. */
        return r < 0 || backup->failure ? r : text_copy(announcement->failure, &backup->failure);
}

static int announce(const Run *run, const char *failure, Diag *diag) {
        _cleanup_(backup_machines_done) BackupMachines machines = { 0 };

        return ask_machines(&machines, diag)
                       ?: cluster_update(put_backup, &(Announcement){ run, &machines, failure }, 0,
                                         diag);
}

static int make(Run *run, Diag *diag) {
        const bool shares = authority_is_here();
        int r;

        run->role = shares ? BACKUP_ROLE_SHARES : BACKUP_ROLE_MAKES;
        run->delay_s = BACKUP_INTERIM_S;
        r = make_if_due(run, diag);
        if (!shares || run->head.at_s == 0)
                return r;
        /* Announce even after a failure, so that a lost machine with copies is still replaced. */
        if (r < 0) {
                (void)announce(run, r == -EAGAIN ? NULL : diag->message, &(Diag){ 0 });
                return r;
        }
        r = announce(run, NULL, diag);
        if (r < 0)
                return diag_wrap(
                        diag, r,
                        "the backup on this machine is complete, but the other machines fetch no copy of it until it is noted in the store, which has failed");
        if (run->head.n_encrypted == 0)
                return diag_set(
                        diag, -ENOKEY,
                        "the backup lacks the keys of the authorities, since this machine had no secrets key to encrypt them with");
        return 0;
}

/* ---- machines that make no backups */

/* Returns 1 if this machine makes the backups, 0 if not, or an error. */
static int is_maker(Run *run, Diag *diag) {
        _cleanup_(backup_machines_done) BackupMachines machines = { 0 };

        if (run->has_store || !cluster_record_member(&run->cluster, run->machine))
                return run->has_store;
        run->delay_s = MACHINES_S;
        return ask_machines(&machines, diag)
                       ?: streq_optional(backup_choose_maker(&run->cluster, &machines),
                                         run->machine);
}

static int delete_all(Diag *diag) {
        char path[PATH_MAX];
        int r = backup_folder_prune(0, diag);

        (void)rmdir(backup_folder_path("", path));
        return r;
}

static int keep_copies(Run *run, Diag *diag) {
        const ClusterBackup *backup = &run->cluster.backup;
        int r;

        if (!strlist_has(&backup->copies, run->machine)) {
                if (!backup_is_relieved(backup, run->machine, run->head.at_s))
                        return 0;
                run->head.at_s = 0;
                return delete_all(diag);
        }

        run->role = BACKUP_ROLE_COPIES;
        run->delay_s = run->delay_s ?: CHECK_S;
        if (run->head.at_s == backup->at_s)
                return 0;
        r = lock(run, diag) ?: backup_copies_fetch(&run->cluster, run->n_kept, diag);
        (void)find_newest(run, NULL);
        if (r >= 0)
                return 0;
        /* An -EAGAIN here is the authority's. Return -EIO, or command_backups() would hide it. */
        return diag_wrap(diag, r == -EAGAIN ? -EIO : r, "cannot fetch the copies");
}

static int do_what_is_due(Run *run, Diag *diag) {
        int r = find_newest(run, diag);

        if (r == 0 && !run->has_store && state_has(STATE_AUTHORITIES))
                r = cluster_get(&run->cluster, diag);
        r = r ?: is_maker(run, diag);
        if (r < 0)
                return r;
        if (r == 0)
                return keep_copies(run, diag);
        return run->n_kept > 0 ? make(run, diag) : 0;
}

int command_backups(int argc, char **argv, Diag *diag) {
        _cleanup_(run_done) Run run = { .lock_fd = -1 };
        int r;

        if (argc == 2 && streq(argv[1], "delete"))
                return delete_all(diag);
        if (argc != 5 || setenv("FLEET_PKI_SOCKET", argv[1], true) < 0)
                return diag_set(diag, -EINVAL, "fleet-admin backups is run by fleetd");
        run.machine = argv[2];
        run.n_kept = strtoul(argv[3], NULL, 10);
        run.has_store = streq(argv[4], "store");

        r = do_what_is_due(&run, diag);
        (void)printf("%" PRIu64 " %d %" PRIu64 "\n", r == -EAGAIN ? AGAIN_S : run.delay_s,
                     (int)run.role, run.head.at_s);
        /* An outage of the store is no failure of this command: other code reports it. If it lasts, it
         * shows as an old backup. */
        return r == -EAGAIN ? 0 : r;
}

/* ---- by hand */

enum { STORE_WAIT_S = 20, STORE_POLL_MS = 250 };

/* Retries, since the store is briefly unavailable when a member restarts, as after a removal. If the
 * backup was already written, the retry only announces it. */
static int make_with_retries(Run *run, Diag *diag) {
        const Retry retry = retry_for(STORE_WAIT_S * (uint64_t)US_PER_S, STORE_POLL_MS);
        int r;

        while ((r = make(run, diag)) == -EAGAIN && retry_pause(&retry))
                run->is_forced = run->head.at_s == 0;
        return r;
}

static int make_now(Run *run, PkiCertificate *certificate, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 };
        int r = config_load(&config, NULL, environ, NULL, diag);

        if (r < 0)
                return r;
        if (state_has(STATE_AUTHORITIES) && !authority_is_here())
                return diag_set(
                        diag, -EPERM,
                        "this machine lacks the keys of the authorities: run it on one that has the store, or run 'fleetctl backup FILE'");
        if (authority_is_here())
                r = machine_read_certificate(STATE_MACHINE_CERTIFICATE, certificate, NULL, diag);
        run->n_kept = config.backup_generations;
        return r ?: make_with_retries(run, diag);
}

int command_backup(int argc, char **argv, Diag *diag) {
        PkiCertificate certificate = { 0 };
        _cleanup_(run_done) Run run = { certificate.name, .is_forced = true, .lock_fd = -1 };
        int r;

        if (argc > 1) {
                const bool is_help = argc == 2 && streq(argv[1], "--help");

                (void)fputs("Usage: fleetd backup\n\n"
                            "Makes one of the automatic backups now, in /var/lib/fleet/backups.\n"
                            "To write a backup to another file, run: fleetctl backup FILE\n",
                            is_help ? stdout : stderr);
                return is_help ? 0 : 2;
        }
        r = make_now(&run, &certificate, diag);
        if (run.head.at_s > 0)
                (void)printf("Wrote %s: %zu unit%s, %zu record%s%s\n", run.path, run.head.n_units,
                             run.head.n_units == 1 ? "" : "s", run.head.n_records,
                             run.head.n_records == 1 ? "" : "s",
                             run.head.n_encrypted > 0 ? ", and the keys of the authorities" : "");
        return r < 0 ? diag_wrap(diag, r, "fleetd backup") : 0;
}

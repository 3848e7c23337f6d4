/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/gc/gc.h"

/* Keeps a file that an assignment or rollout still refers to (their hashes are in Cluster.texts). Keeps
 * all files while a unit record does not parse, since that record may name any of them. */
static bool is_spared(const Cluster *cluster, const ClusterFile *file) {
        return cluster->n_bad > 0 || hash_map_get(&cluster->texts, file->hash);
}

void unused_files_scan(Cluster *cluster, uint64_t now_us) {
        FOREACH_IN_MAP (ClusterFile, file, &cluster->files, node) {
                list_remove(&file->unused_node);
                if (file->mod_revision == 0 || !list_is_empty(&file->units))
                        continue;
                if (file->unused_since_us == 0)
                        file->unused_since_us = now_us;
                else if (now_us - file->unused_since_us >= UNUSED_FILE_GRACE_US &&
                         !is_spared(cluster, file))
                        list_append(&cluster->unused, &file->unused_node);
        }
}

void unused_files_fill(Cluster *cluster, RegistryWrite *write) {
        ListNode *node;

        while (registry_write_size(write) < STORE_TXN_OPS_MAX - 1 &&
               (node = list_pop(&cluster->unused))) {
                const ClusterFile *file = container_of(node, ClusterFile, unused_node);
                RecordKey key = { .kind = RECORD_FILE, .unit = file->hash };

                registry_write_if_modified_at(write, key, file->mod_revision);
                registry_write_delete(write, key);
        }
}

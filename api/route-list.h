/* SPDX-License-Identifier: Apache-2.0 */

/* Every method of every path, sorted by path. Define ROUTE before including this. api/routes.c uses the
 * arguments up to `flags`; the rest is for api/openapi/generate.c, and does not get into fleetd.
 *
 *   path      without the prefix (/fleet/v1); if it ends in '/', a name follows
 *   name      that name in the OpenAPI document: a placeholder, or one of its fixed values
 *   method    a 405 lists the methods of a path in the order of their rows
 *   role      the lowest role that may use the route
 *   handler   its ApiHandler
 *   class     for the metrics; the same in all rows of a path
 *   flags     ROUTE_*; ROUTE_LOCAL and ROUTE_FOR_ROOT must be the same in all rows of a path;
 *             a row without one of ROUTE_LIMITS is refused to the roles that are limited to sets
 *   ...       the members of OpenApiOperation from `id` on
 */
/* clang-format off */
ROUTE("/backup", "", HTTP_GET, ROLE_ADMIN, api_backup, API_CLASS_OPERATIONS, 0, "getBackup",
      "Fetch a page of the entries of a backup", "200", "nextPageToken changed", .reply = BYTES)
ROUTE("/backup-secret", "", HTTP_GET, ROLE_ADMIN, api_backup_secret, API_CLASS_SECRETS, ROUTE_FOR_ROOT, "getBackupSecret",
      "Fetch the encrypted secret of the repository for data", "200", .reply = { &transfer_secret_schema })
ROUTE("/backup-times/", "{name}", HTTP_PUT, ROLE_ADMIN, api_backup_times, API_CLASS_OPERATIONS, ROUTE_FOR_ROOT, "putBackupTimes",
      "Say when the next backup of a unit's data is due", "204", .request = { &data_record_schema })
ROUTE("/cluster", "", HTTP_GET, ROLE_VIEW, api_cluster_get, API_CLASS_OPERATIONS, ROUTE_NO_UNITS, "getCluster",
      "Show the epoch, the store's members and the last backup", "200", "writable current awaited", .reply = { &cluster_record_schema })
ROUTE("/cluster/", "{revision}", HTTP_PUT, ROLE_ADMIN, api_cluster_put, API_CLASS_OPERATIONS, ROUTE_FOR_ROOT, "replaceCluster",
      "Replace that record, if this was its last change", "204", .request = { &cluster_record_schema })
ROUTE("/data", "", HTTP_GET, ROLE_VIEW, api_data_list, API_CLASS_OPERATIONS, ROUTE_BY_UNITS, "listData",
      "List the local data of units, also of those that no longer exist", "200", .reply = { &data_list_schema })
ROUTE("/data/", "{name}", HTTP_DELETE, ROLE_ADMIN, api_data_forget, API_CLASS_OPERATIONS, 0, "forgetData",
      "Let a unit begin without its data", "204", "diverged")
ROUTE("/deployments/", "{name}", HTTP_POST, ROLE_ADMIN, api_deploy, API_CLASS_SETS, ROUTE_BY_SET | ROUTE_DEPLOY, "deploy",
      "Have the leader give a set other values of its deployable variables", "200", .request = { &deployment_schema },
      .reply = { &update_record_schema })
ROUTE("/discard", "", HTTP_POST, ROLE_ADMIN, api_discard, API_CLASS_ACCESS, ROUTE_FOR_ROOT, "discardAccess",
      "Delete tokens and the keys of people", "204", .request = { &discard_request_schema })
ROUTE("/discovery", "", HTTP_GET, ROLE_VIEW, api_discovery, API_CLASS_DISCOVERY, ROUTE_NO_UNITS, "getDiscovery",
      "Describe the routes of fleet 1.0", "200", .reply = DOCUMENT)
ROUTE("/doctor", "", HTTP_GET, ROLE_VIEW, api_doctor, API_CLASS_DOCTOR, ROUTE_LOCAL, "runDoctor",
      "Check the cluster", "200", "quick progress alerts lost", .reply = { &doctor_outcome_schema })
ROUTE("/domains", "", HTTP_GET, ROLE_VIEW, api_domains, API_CLASS_ENDPOINTS, ROUTE_BY_UNITS, "listDomains",
      "List the domains of all units, and the secrets of the entry", "200 204", "after", .reply = { &domains_record_schema })
ROUTE("/drains", "", HTTP_GET, ROLE_VIEW, api_drains_list, API_CLASS_OPERATIONS, 0, "listDrains",
      "List the drained machines", "200", .reply = { &page_schema })
ROUTE("/drains/", "{machine}", HTTP_GET, ROLE_VIEW, api_drain, API_CLASS_OPERATIONS, 0, "getDrain",
      "Show the progress of a drain", "200 202 204", .reply = { &progress_record_schema })
ROUTE("/drains/", "{machine}", HTTP_PUT, ROLE_OPERATE, api_drain, API_CLASS_OPERATIONS, 0, "drain",
      "Move all units off a machine", "204", .request = { &operation_record_schema, .is_optional = true })
ROUTE("/drains/", "{machine}", HTTP_DELETE, ROLE_OPERATE, api_drain, API_CLASS_OPERATIONS, 0, "undrain",
      "Let a machine take units again", "204", "reboot")
ROUTE("/endpoints", "", HTTP_GET, ROLE_VIEW, api_endpoints, API_CLASS_ENDPOINTS, ROUTE_BY_UNITS, "listEndpoints",
      "List the addresses and ports of healthy units", "200", "name port format", .reply = { .literal = endpoints })
ROUTE("/events", "", HTTP_GET, ROLE_VIEW, api_events, API_CLASS_EVENTS, ROUTE_BY_MACHINES, "listEvents",
      "Read what happens, an event on each line", "200", "after back list follow", .reply = LINES(event_schema))
ROUTE("/evictions", "", HTTP_GET, ROLE_VIEW, api_evictions_list, API_CLASS_EVICTIONS, ROUTE_BY_MACHINES, "getEvictionPause",
      "List missing machines that keep their units", "200", .reply = { &pause_record_schema })
ROUTE("/evictions/", "{machine}", HTTP_PUT, ROLE_ADMIN, api_eviction_put, API_CLASS_EVICTIONS, 0, "evict",
      "Give up a missing machine", "204")
ROUTE("/exec/", "{name}", HTTP_POST, ROLE_ADMIN, api_exec, API_CLASS_LOGS, ROUTE_BY_UNITS | ROUTE_EXEC, "exec",
      "Run a command in a unit on this machine", "101", "machineID", .request = { &exec_request_schema })
ROUTE("/files/", "{hash}", HTTP_GET, ROLE_ADMIN, api_file_get, API_CLASS_FILES, 0, "getFile",
      "Fetch the content of an attached file", "200", .reply = BYTES)
ROUTE("/files/", "{hash}", HTTP_PUT, ROLE_ADMIN, api_file_put, API_CLASS_FILES, 0, "putFile",
      "Upload the content of an attached file", "204", .request = BYTES)
ROUTE("/history", "", HTTP_GET, ROLE_VIEW, api_history, API_CLASS_EVENTS, ROUTE_BY_MACHINES, "listHistory",
      "List the events of the last days, the latest first", "200",
      "sinceMs untilMs unit machine author event limit nextPageToken", .reply = { &history_page_schema })
ROUTE("/journal", "", HTTP_GET, ROLE_VIEW, api_journal, API_CLASS_LOGS, ROUTE_BY_UNITS | ROUTE_DEPLOY, "getJournal",
      "Run journalctl for units on this machine", "200",
      "units! local machineID lines since after output fields grep follow previous from to", .reply = LINES(logs_piece_schema))
ROUTE("/keys", "", HTTP_GET, ROLE_VIEW, api_keys_list, API_CLASS_ACCESS, 0, "listKeys",
      "List the keys of machines and people", "200", .reply = { &key_list_schema })
ROUTE("/local/", "memory", HTTP_GET, ROLE_VIEW, api_local, API_CLASS_STATES, ROUTE_LOCAL, "getLocalMemory",
      "Show this machine's use of memory", "200", .reply = { &usages_schema })
ROUTE("/local/", "units", HTTP_GET, ROLE_VIEW, api_local, API_CLASS_STATES, ROUTE_LOCAL, "listLocalUnits",
      "List this machine's units, without the store", "200", .reply = { &page_schema })
ROUTE("/machines", "", HTTP_GET, ROLE_VIEW, api_machines_list, API_CLASS_MACHINES, ROUTE_BY_MACHINES | ROUTE_DEPLOY, "listMachines",
      "List machines", "200", "nextPageToken machinePrefix host pages facts", .reply = { &page_schema })
ROUTE("/machines", "", HTTP_PATCH, ROLE_ADMIN, api_machines_patch, API_CLASS_MACHINES, 0, "changeMetadata",
      "Change the metadata of machines", "204", .request = { .literal = metadata_changes })
ROUTE("/members", "", HTTP_GET, ROLE_VIEW, api_members, API_CLASS_OPERATIONS, 0, "listMembers",
      "Ask the members of a replicated store for their state", "200", .reply = { &quorum_schema })
ROUTE("/members/", "{machine}", HTTP_DELETE, ROLE_ADMIN, api_member_delete, API_CLASS_OPERATIONS, 0, "removeMember",
      "Have a member of a replicated store taken out", "204")
ROUTE("/memory", "", HTTP_GET, ROLE_VIEW, api_memory, API_CLASS_DOCTOR, ROUTE_BY_UNITS, "getMemory",
      "Show reserved and used memory, in MiB", "200", .reply = { &usages_schema })
ROUTE("/monitor", "", HTTP_GET, ROLE_ADMIN, api_monitor, API_CLASS_DOCTOR, ROUTE_FOR_ROOT, "getMonitor",
      "Show what the monitors remember", "200", .reply = { &monitor_record_schema })
ROUTE("/monitor", "", HTTP_PUT, ROLE_ADMIN, api_monitor, API_CLASS_DOCTOR, ROUTE_FOR_ROOT, "putMonitor",
      "Replace that, unless the other monitor has", "204", .request = { &monitor_record_schema })
ROUTE("/network", "", HTTP_GET, ROLE_VIEW, api_network_get, API_CLASS_OPERATIONS, 0, "getNetwork",
      "Show the network between machines", "200", .reply = { &network_view_schema })
ROUTE("/network", "", HTTP_POST, ROLE_VIEW, api_network_survey, API_CLASS_OPERATIONS, 0, "surveyNetwork",
      "Have each machine test its tunnels", "200", .reply = { &network_survey_schema })
ROUTE("/network", "", HTTP_PUT, ROLE_ADMIN, api_network_put, API_CLASS_OPERATIONS, 0, "putNetwork",
      "Begin a trial of the network, or turn it on or off", "204", .request = { &network_record_schema })
ROUTE("/new-secrets/", "{name}", HTTP_PUT, ROLE_ADMIN, api_secret_create, API_CLASS_SECRETS, 0, "createSecret",
      "Store a value, unless the secret has another one", "200", "by", .request = BYTES, .reply = { &secret_entry_schema })
ROUTE("/openapi", "", HTTP_GET, ROLE_VIEW, api_openapi, API_CLASS_DISCOVERY, ROUTE_LOCAL | ROUTE_NO_UNITS, "getOpenAPI",
      "Fetch this document", "200", .reply = DOCUMENT)
ROUTE("/rebalance/", "{what}", HTTP_GET, ROLE_VIEW, api_rebalance, API_CLASS_OPERATIONS, 0, "getRebalance",
      "Show the progress of run, preview or auto", "200 202 204", .reply = { &progress_record_schema })
ROUTE("/rebalance/", "{what}", HTTP_PUT, ROLE_OPERATE, api_rebalance, API_CLASS_OPERATIONS, 0, "rebalance",
      "Begin run, preview or auto", "204", .request = { &operation_record_schema, .is_optional = true })
ROUTE("/rebalance/", "{what}", HTTP_DELETE, ROLE_OPERATE, api_rebalance, API_CLASS_OPERATIONS, 0, "cancelRebalance",
      "Cancel run, preview or auto", "204")
ROUTE("/reboots", "", HTTP_GET, ROLE_VIEW, api_reboots_list, API_CLASS_OPERATIONS, 0, "listReboots",
      "List the machines that are asked to reboot", "200", .reply = { &page_schema })
ROUTE("/reboots/", "{machine}", HTTP_GET, ROLE_VIEW, api_reboot, API_CLASS_OPERATIONS, 0, "getReboot",
      "Show the stage of a reboot", "200", .reply = { &reboot_record_schema })
ROUTE("/reboots/", "{machine}", HTTP_PUT, ROLE_OPERATE, api_reboot, API_CLASS_OPERATIONS, 0, "reboot",
      "Ask for a reboot, or make it due", "204", .request = { &reboot_record_schema })
ROUTE("/reboots/", "{machine}", HTTP_DELETE, ROLE_OPERATE, api_reboot, API_CLASS_OPERATIONS, 0, "endReboot",
      "Delete the request to reboot", "204")
ROUTE("/redemptions", "", HTTP_POST, ROLE_ADMIN, api_redeem, API_CLASS_ACCESS, ROUTE_FOR_ROOT, "redeemToken",
      "Record the key that has redeemed a token", "200", .request = { &key_request_schema },
      .reply = { &key_entry_schema })
ROUTE("/releases/", "{name}", HTTP_GET, ROLE_VIEW, api_releases_get, API_CLASS_SETS, ROUTE_BY_SET | ROUTE_DEPLOY, "listReleases",
      "List the releases of a set", "200", "contents", .reply = { &releases_record_schema })
ROUTE("/releases/", "{name}", HTTP_PUT, ROLE_ADMIN, api_releases_put, API_CLASS_SETS, 0, "putReleases",
      "Replace that list, if it has the serial before", "204", "update term", .request = { &releases_record_schema })
ROUTE("/removals/", "{machine}", HTTP_GET, ROLE_ADMIN, api_removal, API_CLASS_OPERATIONS, 0, "checkRemoval",
      "Show what the cluster would lose with a machine", "200", .reply = { &removal_schema })
ROUTE("/removals/", "{machine}", HTTP_DELETE, ROLE_ADMIN, api_removal, API_CLASS_OPERATIONS, 0, "forgetMachine",
      "Delete the records of a machine that is gone", "204")
ROUTE("/renewals", "", HTTP_POST, ROLE_ADMIN, api_renew, API_CLASS_ACCESS, ROUTE_FOR_ROOT, "checkRenewal",
      "Ask whether a key may get a new certificate", "200", .request = { &key_request_schema },
      .reply = { &key_entry_schema })
ROUTE("/revocations", "", HTTP_POST, ROLE_ADMIN, api_revoke, API_CLASS_ACCESS, 0, "revoke",
      "Revoke a key, or those of a person or machine", "200", .request = { &revocation_request_schema },
      .reply = { &key_list_schema })
ROUTE("/run/", "{name}", HTTP_POST, ROLE_ADMIN, api_run, API_CLASS_LOGS, ROUTE_BY_UNITS | ROUTE_EXEC, "run",
      "Run a command in a copy of a unit on this machine", "101", "machineID", .request = { &exec_request_schema })
ROUTE("/secrets", "", HTTP_GET, ROLE_VIEW, api_secrets_list, API_CLASS_SECRETS, ROUTE_BY_UNITS, "listSecrets",
      "List secrets, without their values", "200", .reply = { &secret_list_schema })
ROUTE("/secrets/", "{name}", HTTP_GET, ROLE_ADMIN, api_secret_get, API_CLASS_SECRETS, 0, "getSecret",
      "Fetch the ciphertext of a version", "200", "version!", .reply = { &secret_record_schema })
ROUTE("/secrets/", "{name}", HTTP_POST, ROLE_ADMIN, api_secret_reencrypt, API_CLASS_SECRETS, 0, "reencryptSecret",
      "Encrypt all versions with the first key", "204")
ROUTE("/secrets/", "{name}", HTTP_PUT, ROLE_ADMIN, api_secret_put, API_CLASS_SECRETS, 0, "setSecret",
      "Store a value", "200", "by", .request = BYTES, .reply = { &secret_entry_schema })
ROUTE("/secrets/", "{name}", HTTP_DELETE, ROLE_ADMIN, api_secret_delete, API_CLASS_SECRETS, 0, "removeSecret",
      "Remove all versions", "204")
ROUTE("/secrets/", "{name}", HTTP_PATCH, ROLE_ADMIN, api_secret_revert, API_CLASS_SECRETS, 0, "revertSecret",
      "Make a stored version current", "204", .request = { &secret_revert_schema })
ROUTE("/selection", "", HTTP_GET, ROLE_VIEW, api_selection, API_CLASS_UNITS, ROUTE_BY_UNITS, "selectUnits",
      "Fetch some units of a large cluster, with their states", "200 204", "unitPrefix set globals machineID",
      .reply = { &page_schema })
ROUTE("/services", "", HTTP_GET, ROLE_VIEW, api_services, API_CLASS_STATES, ROUTE_BY_UNITS, "listServices",
      "List the services, with the numbers of their copies", "200", .reply = { &service_list_schema })
ROUTE("/sets/", "{name}", HTTP_GET, ROLE_VIEW, api_set, API_CLASS_SETS, ROUTE_BY_SET, "getSet",
      "Show what the last apply of a set changed", "200", .reply = { &set_record_schema })
ROUTE("/sets/", "{name}", HTTP_PUT, ROLE_ADMIN, api_set, API_CLASS_SETS, 0, "putSet",
      "Store what an apply changes", "204", .request = { &set_record_schema })
ROUTE("/sets/", "{name}", HTTP_DELETE, ROLE_ADMIN, api_set, API_CLASS_SETS, 0, "deleteSet",
      "Delete that record", "204")
ROUTE("/state", "", HTTP_GET, ROLE_VIEW, api_states_list, API_CLASS_STATES, ROUTE_BY_MACHINES | ROUTE_DEPLOY, "listStates",
      "List what systemd says of the units", "200",
      "nextPageToken unitName machineID unitPrefix machinePrefix order terse current facts", .reply = { &page_schema })
ROUTE("/state/", "{name}", HTTP_GET, ROLE_VIEW, api_state_get, API_CLASS_STATE, ROUTE_BY_UNITS | ROUTE_DEPLOY, "getState",
      "Show what systemd says of a unit", "200", "facts", .reply = { &unit_state_schema })
ROUTE("/status", "", HTTP_GET, ROLE_VIEW, api_status, API_CLASS_LOGS, ROUTE_BY_UNITS | ROUTE_DEPLOY, "getStatus",
      "Run systemctl status for units on this machine", "200", "units! local machineID lines health",
      .reply = LINES(logs_piece_schema))
ROUTE("/tokens", "", HTTP_GET, ROLE_ADMIN, api_tokens_list, API_CLASS_ACCESS, 0, "listTokens",
      "List join tokens and invitations", "200", .reply = { &token_list_schema })
ROUTE("/tokens/", "{id}", HTTP_PUT, ROLE_ADMIN, api_token_put, API_CLASS_ACCESS, 0, "createToken",
      "Create a join token or an invitation", "200", .request = { &token_request_schema },
      .reply = { &token_entry_schema })
ROUTE("/tokens/", "{id}", HTTP_DELETE, ROLE_ADMIN, api_token_delete, API_CLASS_ACCESS, 0, "revokeToken",
      "Revoke a token", "204")
ROUTE("/transfer-reports/", "{id}", HTTP_PUT, ROLE_ADMIN, api_transfer_report, API_CLASS_OPERATIONS, ROUTE_FOR_ROOT, "reportTransfer",
      "Report how far this machine has got with a transfer", "204", .request = { &transfer_record_schema })
ROUTE("/transfers", "", HTTP_GET, ROLE_ADMIN, api_transfers_list, API_CLASS_OPERATIONS, 0, "listTransfers",
      "List the backups, restores and moves of data that are under way", "200", .reply = { &transfer_list_schema })
ROUTE("/transfers/", "{id}", HTTP_GET, ROLE_ADMIN, api_transfer_get, API_CLASS_OPERATIONS, 0, "getTransfer",
      "Show the progress or the outcome of a transfer", "200", .reply = { &transfer_record_schema })
ROUTE("/transfers/", "{id}", HTTP_PUT, ROLE_ADMIN, api_transfer_put, API_CLASS_OPERATIONS, 0, "requestTransfer",
      "Back up, restore or move data, or list its snapshots", "204", .request = { &transfer_record_schema })
ROUTE("/transfers/", "{id}", HTTP_DELETE, ROLE_ADMIN, api_transfer_delete, API_CLASS_OPERATIONS, 0, "cancelTransfer",
      "Give up a transfer", "204")
ROUTE("/units", "", HTTP_GET, ROLE_VIEW, api_units_get, API_CLASS_UNITS, ROUTE_BY_MACHINES | ROUTE_DEPLOY, "listUnits",
      "List units", "200", "nextPageToken unitPrefix machinePrefix pages states sets generations",
      .reply = { &page_schema })
ROUTE("/units", "", HTTP_POST, ROLE_OPERATE, api_units_write, API_CLASS_UNITS, ROUTE_BY_UNITS, "putUnits",
      "Create or change several units: all or none", "204", "update term", .request = { &page_schema })
ROUTE("/units/", "{name}", HTTP_GET, ROLE_VIEW, api_units_get, API_CLASS_UNIT, ROUTE_BY_UNITS | ROUTE_DEPLOY, "getUnit",
      "Show a unit", "200", "sets generations", .reply = { &unit_schema })
ROUTE("/units/", "{name}", HTTP_PUT, ROLE_OPERATE, api_units_write, API_CLASS_UNIT, ROUTE_BY_UNITS, "putUnit",
      "Create, change or restart a unit", "201 204", .request = { &unit_schema })
ROUTE("/units/", "{name}", HTTP_DELETE, ROLE_ADMIN, api_unit_delete, API_CLASS_UNIT, 0, "destroyUnit",
      "Destroy a unit", "204", "replaces update term")
ROUTE("/updates", "", HTTP_GET, ROLE_VIEW, api_updates_list, API_CLASS_SETS, ROUTE_BY_UNITS | ROUTE_DEPLOY, "listUpdates",
      "List the updates that are under way, and the latest others", "200", .reply = { &update_list_schema })
ROUTE("/updates", "", HTTP_POST, ROLE_ADMIN, api_updates_begin, API_CLASS_SETS, 0, "beginUpdate",
      "Begin or join an update, and stop those in its way", "200", .request = { &update_record_schema },
      .reply = { &update_record_schema })
ROUTE("/updates/", "{number}", HTTP_PUT, ROLE_ADMIN, api_update_put, API_CLASS_SETS, 0, "putUpdate",
      "Store the progress of an update, if its term has not ended", "204", .request = { &update_record_schema })
ROUTE("/users/", "{name}", HTTP_PUT, ROLE_ADMIN, api_user_put, API_CLASS_ACCESS, 0, "setRole",
      "Give a person a role", "200", .request = { &role_request_schema }, .reply = { &key_list_schema })
ROUTE("/versions/", "{name}", HTTP_GET, ROLE_VIEW, api_versions_get, API_CLASS_VERSIONS, ROUTE_BY_UNITS | ROUTE_DEPLOY, "listVersions",
      "List the latest contents of a unit", "200", .reply = { &unit_versions_schema })
ROUTE("/versions/", "{name}", HTTP_PUT, ROLE_OPERATE, api_versions_put, API_CLASS_VERSIONS, ROUTE_BY_UNITS, "judgeVersion",
      "Give the verdict on an update", "204", .request = { &version_verdict_schema })
ROUTE("/wait", "", HTTP_POST, ROLE_VIEW, api_wait, API_CLASS_WAIT, ROUTE_BY_UNITS, "wait",
      "Wait for units to reach a state, an outcome on each line", "200", .request = { &wait_request_schema },
      .reply = LINES(wait_result_schema))
ROUTE("/whoami", "", HTTP_GET, ROLE_VIEW, api_whoami, API_CLASS_ACCESS, ROUTE_LOCAL | ROUTE_NO_UNITS | ROUTE_DEPLOY, "whoami",
      "Show the client's name and role", "200", .reply = { &whoami_schema })
/* clang-format on */

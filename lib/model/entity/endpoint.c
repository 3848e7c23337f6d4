/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/endpoint.h"

#include "lib/base/address.h"
#include "lib/model/json/fields.h"

static const Field entry_fields[] = {
        { "address", MEMBER(EndpointEntry, record.address), FIELD_REQUIRED },
        { "container", MEMBER(EndpointEntry, record.is_container) },
        { "domains", MEMBER(EndpointEntry, domains) },
        { "hostname", MEMBER(EndpointEntry, record.hostname) },
        { "localAddress", MEMBER(EndpointEntry, record.local_address) },
        { "machineID", MEMBER(EndpointEntry, machine_id), FIELD_REQUIRED },
        { "name", MEMBER(EndpointEntry, name), FIELD_REQUIRED },
        { "ports", MEMBER_ARRAY(EndpointEntry, record.ports, record.n_ports) },
        { "unit", MEMBER(EndpointEntry, unit), FIELD_REQUIRED },
};
static const Schema entry_schema = { SCHEMA(EndpointEntry, entry_fields), "an endpoint",
                                     LINKS({ "ports", .element = &port_record_schema }) };

static const Field list_fields[] = {
        { "endpoints", MEMBER_ARRAY(EndpointList, items, n_items) },
};
const Schema endpoint_list_schema = { SCHEMA(EndpointList, list_fields),
                                      LINKS({ "endpoints", .element = &entry_schema }) };

int endpoint_list_add(EndpointList *list, const Record *record) {
        const EndpointEntry borrowed = { record->key.dns_name, record->key.unit,
                                         record->key.machine, record->endpoint };

        return schema_add_copy(&entry_schema, &borrowed, &list->items, &list->n_items);
}

int endpoint_list_encode_array(const EndpointList *list,
                               bool (*keeps)(const EndpointEntry *entry, const void *userdata),
                               const void *userdata, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '[');
        for (size_t i = 0; i < list->n_items; i++)
                if (keeps(&list->items[i], userdata))
                        schema_write(&entry_schema, &list->items[i], &json);
        json_out_close(&json, ']');
        return json_out_end(&json);
}

static void target_write(const EndpointEntry *entry, const PortRecord *port, JsonOut *out) {
        json_out_open(out, '{');
        json_out_open_member(out, "labels", '{');
        json_out_string(out, "__meta_fleet_hostname", entry->record.hostname);
        json_out_string(out, "__meta_fleet_machine_id", entry->machine_id);
        json_out_string(out, "__meta_fleet_name", entry->name);
        json_out_string(out, "__meta_fleet_port_name", port->name);
        json_out_string(out, "__meta_fleet_unit", entry->unit);
        json_out_close(out, '}');
        json_out_open_member(out, "targets", '[');
        json_out_element(out,
                         address_join_port(entry->record.address, (uint16_t)port->number).text);
        json_out_close(out, ']');
        json_out_close(out, '}');
}

int endpoint_list_encode_targets(const EndpointList *list, const char *port_name, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '[');
        for (size_t i = 0; i < list->n_items; i++)
                for (size_t k = 0; k < list->items[i].record.n_ports; k++) {
                        const PortRecord *port = &list->items[i].record.ports[k];

                        if (!port->is_udp && (!port_name || streq_optional(port->name, port_name)))
                                target_write(&list->items[i], port, &json);
                }
        json_out_close(&json, ']');
        return json_out_end(&json);
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How a schema is defined. Private to lib/model.
 *
 *   static const Field lock_fields[] = {
 *           { "machine", MEMBER(LockRecord, machine), FIELD_REQUIRED },
 *           { "stop", MEMBER(LockRecord, stop_s), FIELD_ALWAYS },
 *   };
 *   const Schema lock_record_schema = { SCHEMA(LockRecord, lock_fields) };
 *
 * Members are written in the order of the rows. Keep the rows sorted by key: the order is part of the
 * stored bytes. A member without a row is copied shallowly, and never freed or compared. Decoders check
 * types and the few values that code relies on. Checking a value against other records is up to the
 * code that reads it.
 *
 * The rows have no pointers, whose relocation would cost every daemon private memory. So a field that
 * refers to words, a schema or code also has a link in the schema, in the order of the rows:
 *
 *   { SCHEMA(Token, token_fields), LINKS({ "role", .words = &role_words }) }
 */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/model/json/in.h"
#include "lib/model/json/out.h"
#include "lib/model/json/schema.h"

/* The C type of a field. MEMBER() derives it. */
typedef enum FieldType {
        FIELD_CUSTOM, /* see FieldOps */
        FIELD_BOOL,
        FIELD_NUMBER,   /* uint64_t */
        FIELD_NUMBER32, /* uint32_t; a number over `max` is read as `max` */
        FIELD_TEXT,     /* const char *; NULL if absent or empty */
        FIELD_HASH,     /* char[UNIT_HASH_BYTES] */
        FIELD_STATE,    /* JobState; always required */
        FIELD_STRINGS,  /* StrList */
        FIELD_METADATA,
        FIELD_WORD,  /* an enum; see FieldWords */
        FIELD_ARRAY, /* an array of structs; if `max` is set, further elements are not read */
} FieldType;

/* Flags of a field. Without any, a member that is zero or empty is not written. */
enum {
        FIELD_REQUIRED = 1 << 0, /* text, hash: it is an error if it is absent or empty */
        FIELD_ALWAYS = 1 << 1,   /* number, strings, word, array: written even if 0 or empty */
        FIELD_NOT_NULL = 1 << 2, /* text: read as empty if it is absent */
        FIELD_NULLABLE = 1 << 3, /* text: an empty one is read and written; only NULL is absent */
        FIELD_OWN_JSON = 1 << 4, /* read and written by FieldOps; otherwise like its type */
};

/* The word for a value of an enum. */
typedef char FieldWord[12];

/* The words that a FIELD_WORD may have. An absent field is read as 0, or is an error with
 * FIELD_ALWAYS. If `fault` is NULL, neither an absent field nor an unknown word is an error. */
typedef struct FieldWords {
        const FieldWord *words; /* indexed by the enum's value */
        unsigned n_words;
        const char *fault; /* follows the key in the message about an unknown word */
        unsigned other;    /* without a `fault`: the value of an unknown word */
} FieldWords;

/* The functions of a custom field. `value` points to its member, or to the whole struct if the row
 * names none. `done` and `copy` are needed if the field owns memory; `copy` is called with a shallow
 * copy in `ret_copy`. Without `equals`, the field is not compared: omit it only if another row covers
 * the same data, or for entities, which are never compared. */
typedef struct FieldOps {
        int (*read)(const json_t *object, const char *key, void *value, Diag *diag); /* or NULL */
        void (*write)(JsonOut *out, const char *key, const void *value);
        void (*done)(void *value);
        int (*copy)(const void *value, void *ret_copy); /* on error, the copy must own nothing */
        bool (*equals)(const void *a, const void *b);
} FieldOps;

/* One member of a JSON object. */
typedef struct Field {
        char key[24]; /* at most 23 characters */
        uint32_t offset : 10;
        uint32_t count_offset : 10; /* FIELD_ARRAY: offset of its size_t count */
        uint32_t type : 6;          /* FieldType */
        uint32_t flags : 6;
        uint32_t max; /* see FIELD_NUMBER32 and FIELD_ARRAY; 0 = no limit */
} Field;

/* The schema, words or functions that the field with this key refers to. */
typedef struct FieldLink {
        const char *key;
        union {
                const Schema *element;   /* FIELD_ARRAY */
                const FieldWords *words; /* FIELD_WORD */
                const FieldOps *ops;     /* FIELD_CUSTOM, FIELD_OWN_JSON */
        };
} FieldLink;

/* clang-format off */
/* Offset and type of a member. A member of any other type does not compile: give it FieldOps. */
#define MEMBER(Type, member) offsetof(Type, member), 0, _Generic(&((Type *)0)->member, \
        bool *: FIELD_BOOL,                                                            \
        uint64_t *: FIELD_NUMBER,                                                      \
        uint32_t *: FIELD_NUMBER32,                                                    \
        const char **: FIELD_TEXT,                                                     \
        char **: FIELD_TEXT,                                                           \
        char (*)[UNIT_HASH_BYTES]: FIELD_HASH,                                         \
        JobState *: FIELD_STATE,                                                       \
        StrList *: FIELD_STRINGS,                                                      \
        Metadata *: FIELD_METADATA)
/* clang-format on */

/* Like MEMBER(), for an enum without a type of its own. */
#define MEMBER_WORD(Type, member) \
        offsetof(Type, member), 0, _Generic(((Type *)0)->member, unsigned : FIELD_WORD)

/* Offsets and type of an owned array with its number of elements. */
#define MEMBER_ARRAY(Type, items, count) offsetof(Type, items), offsetof(Type, count), FIELD_ARRAY

enum { SCHEMA_MAX_BYTES = 576 /* size of the largest struct with a schema */ };

struct Schema {
        size_t n_bytes; /* size of the struct: at most SCHEMA_MAX_BYTES */
        const Field *fields;
        size_t n_fields;
        const char *noun; /* for messages about an array's element: "a unit" */
        /* Checks or completes a value after all fields are read, for rules that the table cannot
         * express. Returns like a decoder. May be NULL. */
        int (*finish)(void *value, Diag *diag);
        const FieldLink *links;
};

/* Initializes Schema.links with a list of FieldLink. */
#define LINKS(...) .links = ((const FieldLink[]){ __VA_ARGS__ })

/* The first members of a Schema. A struct that is too large does not compile. */
#define SCHEMA(Type, fields)                                                               \
        sizeof(char[sizeof(Type) <= SCHEMA_MAX_BYTES ? (int)sizeof(Type) : -1]), (fields), \
                ELEMENTSOF(fields)

/* Write a value as an object. */
void schema_write(const Schema *schema, const void *value, JsonOut *out);

/* Read the fields of a zeroed value. After an error, the caller still frees it with schema_done(). */
[[nodiscard]] int schema_read(const Schema *schema, const json_t *object, void *value, Diag *diag);

/* Append a copy to the array (array.h) that `slot` points to. Returns 0 or -ENOMEM. */
[[nodiscard]] int schema_add_copy(const Schema *schema, const void *value, void *slot,
                                  size_t *n_items);

/* Return the field's link, or NULL if it has none. Call it for each field of a schema in order:
 * `*links` starts as Schema.links, and is advanced past each link returned. */
const FieldLink *field_link(const Field *field, const FieldLink **links);

/* Read, write or free one field of the struct `value`. */
[[nodiscard]] int field_read(const Field *field, const FieldLink *link, const json_t *object,
                             void *value, Diag *diag);
void field_write(const Field *field, const FieldLink *link, const void *value, JsonOut *out);
void field_done(const Field *field, const FieldLink *link, void *value);

/* Is the field read and written by FieldOps? */
static inline bool field_has_ops(const Field *field) {
        return field->type == FIELD_CUSTOM || field->flags & FIELD_OWN_JSON;
}

/* The index of a word, or `n_words` if it is unknown. */
unsigned field_word_find(const FieldWord *words, unsigned n_words, const char *word);

/* Schemas and fields that several files use. */
extern const Schema usage_schema, port_record_schema, domain_claim_schema;
extern const FieldOps unit_options_ops; /* a UnitFile *, NULL if there are no options */
extern const FieldOps unit_facts_ops;   /* a UnitFacts, as several members; its key is "since" */
extern const FieldWords role_words, holder_kind_words, data_use_words, due_words, stop_cause_words,
        wait_cause_words;

/* For Schema.finish: check the names of units in the member `key`. */
[[nodiscard]] int field_check_units(const char *key, const StrList *names, Diag *diag);

/* Schema.finish of a TokenRecord. */
[[nodiscard]] int token_record_finish(void *value, Diag *diag);

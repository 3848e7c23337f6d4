/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The translation of a document into units. project.c runs the steps; each other file has the keys of
 * one subject. Faults are handled as in document.h, and a node that is only looked at may be NULL. */

#include "fleetctl/compose/document.h"
#include "lib/base/collections/foreach.h"

/* The limits of one project. */
enum { PROJECT_MAX_SERVICES = 200, PROJECT_MAX_SECRETS = 1000 };

/* The sections of a .container file, in their order. */
typedef enum Section { IN_UNIT, IN_CONTAINER, IN_SERVICE, IN_FLEET, _SECTION_MAX } Section;

typedef struct Project Project;

/* A service that is imported. */
typedef struct Container {
        Project *project;
        Document *document;
        Node *node;                         /* its key is the name of the service */
        const char *name;                   /* "PROJECT-SERVICE" */
        StrList lines[_SECTION_MAX];        /* owned */
        StrList aliases;                    /* owned; its names in all of its networks */
        StrList dns_names;                  /* owned; its names in any of its networks */
        Node *environment;                  /* a mapping, with the variables of env_file */
        bool follows[PROJECT_MAX_SERVICES]; /* by index: those that start before it */
        bool needs[PROJECT_MAX_SERVICES];   /* by index: those of them that it names and requires */
        const struct Container *joined;     /* the one whose network namespace it shares, or NULL */
        struct Container *leader;           /* one that outranks it in its group, or NULL */
        StrList places;                     /* owned; the volumes and paths that others may share */
        const char *why_tied;               /* what keeps its replicas on one machine, or NULL */
        unsigned n_replicas;                /* with more than one, its file is a template */
        bool needs_home;                    /* it depends on the address or files of one machine */
        bool is_job;                        /* it runs once for each request */
        bool is_awaited;                    /* another one waits for it to be healthy */
        bool has_data;
        bool has_secret_variables;
        bool uses_names; /* it mentions one of the cluster's names in DNS */
} Container;

/* A text that must not get into the folder. The document owns the strings. */
typedef struct Password {
        const char *name; /* of its secret, without the project's */
        const char *value;
        const char *label; /* its variable, flag, key or user; or NULL */
        const Node *place; /* where it has become a secret or a part of one; else NULL */
        bool is_doubtful;  /* it may well be written out elsewhere, with another meaning */
} Password;

/* Owns its arrays and lists. */
struct Project {
        Document *document;
        const Options *options;
        const char *name;
        bool is_spread;
        Container *containers;
        size_t n_containers;
        Password *passwords; /* each value once */
        size_t n_passwords;
        StrList public_values; /* of the variables that --plain names */
        StrList variables;     /* "NAME=VALUE", for fleet.set */
        StrList written_paths; /* paths that some container mounts writable */
        StrList used_paths;    /* values of --attach and --data that have matched a mount */
};

/* --- output.c: what the steps share. */

/* Add a line to a section, unless it is there. */
void container_add(Container *container, Section section, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* The name of its file. The document owns it. */
const char *container_file(const Container *container);

/* Note whether a text that the container gets mentions one of the cluster's names in DNS. */
void container_scan(Container *container, const char *text);

/* The imported service of this name, or NULL. */
Container *project_find(const Project *project, const char *service);

/* Is the key of a service, network, volume or secret fit for names of files? If not, it is refused. */
bool project_check_key(Project *project, Node *node);

/* Find `name` in a top-level section such as "volumes", for `place`. Returns a mapping, a null, or NULL
 * after a fault. Its keys are checked from now on. */
Node *project_use(Project *project, const char *section, const char *name, const Node *place);

/* If such a declaration says "external", return the name that it has outside; else NULL. */
const char *project_external_name(Project *project, Node *declaration);

/* Add a file to the folder, unless it has one of that name. */
void project_add_file(Project *project, const char *name, const char *bytes, size_t n_bytes);

/* Add a unit file with `n_sections` sections, of which the empty ones are left out. */
void project_add_unit(Project *project, const char *name, const char *const *headings,
                      const StrList *lines, size_t n_sections);

/* --- quote.c: writes values so that they pass fleet, Quadlet and systemd unchanged. The document owns
 * the results. */

/* Where a text is going to stand. */
typedef enum Quoting {
        QUOTE_WORD, /* in a list of words, as in Exec= and Environment= */
        QUOTE_JSON, /* in a JSON array, as in Entrypoint= and HealthCmd= */
} Quoting;

/* Append the bytes with escapes, but without quotes around them. */
void quote_append(Buf *out, const char *bytes, size_t n_bytes, Quoting quoting);

/* Complete the result of quote_append() with quotes, if it needs them. */
const char *quote_finish(Document *document, const char *escaped, Quoting quoting);

/* Both of the above, for a word. */
const char *quote_word(Document *document, const char *text);

/* For an option that has no quotes, such as User=. A text that it cannot hold is a fault at `place`. */
const char *quote_bare(Document *document, const Node *place, const char *text);

/* Split a command into words, as Compose does. */
void quote_split(Document *document, const Node *command, StrList *ret_words);

/* --- passwords.c: decides what is a password. */

/* What a search counts: only what the rules recognise, or also other values from env files. */
typedef enum Certainty { PASSWORD_RECOGNISED, PASSWORD_POSSIBLE } Certainty;

/* Note the passwords in .env and in the environments of all containers. */
void passwords_collect(Project *project);

/* Note that a password has become a secret or a part of one, at its `place`. */
void passwords_note(Project *project, Password password);

/* The same for the content of an entry of the top-level "secrets", if that is a password. */
void passwords_note_content(Project *project, const Node *declaration, const char *content);

/* The name for the secret of `value`: the one that it has elsewhere in the project, or else `own`. */
const char *passwords_share_name(const Project *project, const char *own, const char *value);

/* If the value of this variable is or has a password, note that, and return the name for its secret;
 * else NULL. */
const char *passwords_name_variable(const Container *container, const Node *variable);

/* Refuse each password that has become a secret, and is in a unit or in fleet.set all the same. */
void passwords_check_files(Project *project);

/* Find the first password in `text`, which is part of the node's. `previous` is the word before it in
 * a command, or NULL. Returns its place in the text, or NULL. Without a variable, it has no name. */
const char *passwords_find(Project *project, const Node *node, const char *previous,
                           const char *text, Certainty certainty, Password *ret_password);

/* Refuse a command in which splitting has changed a password, so that it would not be found. */
void passwords_check_words(Project *project, Node *command, const StrList *words);

/* Does a mounted file have a private key, or a password of the project? */
bool passwords_are_in_file(const Project *project, const char *bytes, size_t n_bytes);

/* List a variable that goes into the folder. */
void passwords_review_variable(const Container *container, const Node *variable);

/* Refuse `text`, the part of a command, check or label that is for the folder, if it may have one. */
void passwords_review_text(Project *project, const Node *node, const char *text);

/* If the mounted file `path` may have one, return a clause that says where; else NULL. */
const char *passwords_review_file(Project *project, const char *path, const char *bytes,
                                  size_t n_bytes);

/* --- secrets.c: keeps passwords out of the folder. */

/* Does the earlier import have the secret of this name, which is without the project's? */
bool secrets_is_former(const Project *project, const char *name);

/* Add a secret whose value stands at `place`. Returns its name in the cluster. */
const char *secrets_add(Container *container, const Node *place, const char *name,
                        const char *bytes, size_t n_bytes);

/* Quote a word of the node. Its passwords become secrets, which systemd puts back at the start. */
const char *secrets_quote(Container *container, const Node *node, const char *previous,
                          const char *text, Quoting quoting);

/* The quoted "KEY=VALUE" of a label. It can have no secret, since podman's events carry labels. */
const char *secrets_label(Project *project, Node *entry);

/* The node's text for an option that can have no secret, by quote_bare(). NULL if it is empty. */
const char *secrets_bare_text(Project *project, Node *node);

/* Check that a secret can be mounted at this path, and return the path. */
const char *secrets_target(Document *document, const Node *place, const char *path);

/* --- environment.c */

/* The text of a variable or label as Compose passes it on, which respells numbers; NULL for a null. */
const char *environment_value(Document *document, Node *node);

/* Read env_file and environment into `container->environment`. */
void environment_read(Container *container);

/* Write Environment= and Secret=. */
void environment_translate(Container *container);

/* --- order.c */

/* Read depends_on, links and network_mode of all containers, and write their order. */
void order_translate(Project *project);

/* With --spread, write WaitFor=. Call it when the jobs are known. */
void order_add_waits(Container *container);

/* --- placement.c */

/* Note a volume, as "the volume NAME", or a path that keeps all its users on one machine. The document
 * owns the text. */
void placement_share(Container *container, const char *place);

/* Note that the container needs the project's own machine. `why` is a noun, owned by the document. */
void placement_need_home(Container *container, const char *why);

/* Write MachineOf= and Instances=. Call it after all are translated. */
void placement_translate(Project *project);

/* --- process.c */

/* Decide whether a service for whose end no other waits is a job. Call it after order_translate(). */
void process_find_job(Container *container);

/* Write Image=. */
void process_translate_image(Container *container);

/* Write the command and the entry point. */
void process_translate_command(Container *container);

/* Write the health check, and how the container is restarted and stopped. */
void process_translate_supervision(Container *container);

/* --- settings.c */

/* Write the keys that each stand for one option of podman, and the limits. */
void settings_translate(Container *container);

/* Append Label= for each label of a network or volume. */
void settings_add_labels(Project *project, Node *labels, StrList *ret_lines);

/* --- networks.c, ports.c */

/* Write Network=, and the .network files. */
void networks_translate(Container *container);

/* Refuse the links that would not lead to their service. Call it after all are translated. */
void networks_check_links(const Container *container);

/* Write Names= if the container needs the cluster's resolver. Call it after all are translated. */
void networks_add_names(Container *container);

/* Refuse each --domain that is malformed, or names no imported service. */
void ports_check_domains(Project *project);

/* Does the service have ports or expose, or does a --domain name it? */
bool ports_are_named(const Container *container);

/* Write the ports and domains. */
void ports_translate(Container *container);

/* --- mounts.c, paths.c, configs.c */

/* One entry of a service's volumes. The document owns the strings. */
typedef struct Mount {
        Node *node;
        const char *type;   /* "volume", "bind" or "tmpfs" */
        const char *source; /* empty for an anonymous volume */
        const char *target;
        const char *options; /* each after a comma, without "ro" */
        bool is_read_only;
        bool must_exist; /* create_host_path: false */
} Mount;

/* Add the container's paths to `written_paths`. */
void mounts_survey(Container *container);

/* Write Volume=, and the .volume files. */
void mounts_translate(Container *container);

/* Write the line for a mount, with another source. */
void paths_add_volume(Container *container, const Mount *mount, const char *source);

/* The path without ".", repeated or final slashes, and ".." except at its beginning. */
const char *paths_simplify(Document *document, const char *path);

/* Is `path` the folder, or in it? Both are simplified. */
bool paths_is_within(const char *path, const char *folder);

/* Write a bind mount: of a path of the machine, or of attached files. */
void paths_translate(Container *container, const Mount *mount);

/* Mount this content read-only: attached under `mount->source`, or as a secret if it has a password. */
void paths_attach_content(Container *container, const Mount *mount, const char *bytes,
                          size_t n_bytes);

/* Refuse each --attach and --data that has matched no mount. */
void paths_check_flags(Project *project);

/* Write the service's secrets and configs. */
void configs_translate(Container *container);

/* The state machine: the values and the members that result from the committed entries. */
#include "store.h"

#include <search.h>
#include <string.h>

typedef struct {
    const char *key;
    Value value;
} Item;

uint64_t applied_index;

/* A tree of tsearch. */
static void *items;
static Members members;

static int compare_keys(const void *a, const void *b) {
    return strcmp(((const Item *)a)->key, ((const Item *)b)->key);
}

static Item *find(const char *key) {
    Item **found = tfind(&(Item){.key = key}, &items, compare_keys);
    return found ? *found : NULL;
}

static Item *insert(const char *key) {
    Item *item = resize(NULL, sizeof *item);
    *item = (Item){.key = strdup(key)};
    if (!item->key || !tsearch(item, &items, compare_keys)) fail("allocate memory");
    return item;
}

const Value *machine_get(const char *key) {
    const Item *item = find(key);
    return item ? &item->value : NULL;
}

/* Returns the HTTP status. */
static int apply_write(const Entry *entry) {
    Item *item = find(entry->data);
    if (!item) item = insert(entry->data);
    size_t key_size = strlen(entry->data) + 1;
    size_t kept = entry->kind == APPEND ? item->value.length : 0;
    size_t added = entry->length - key_size;
    if (kept + added > MAX_PAYLOAD) return 413;
    item->value = (Value){resize(item->value.bytes, kept + added), kept + added};
    memcpy(item->value.bytes + kept, entry->data + key_size, added);
    return 200;
}

static void apply_members(const Members *next) {
    for (size_t i = 0; i < members.count; i++) {
        Node node = members.nodes[i];
        if (raft.role == LEADER && !is_in(next, node)) network_send(node, (Message){.type = REMOVED}, NULL);
    }
    members = *next;
}

void machine_apply(void) {
    /* Only a planted bug can make the log shorter than the commit index. */
    while (applied_index < raft.commit_index && applied_index < stored.last_index) {
        const Entry *entry = entry_at(++applied_index);
        int status = 200;
        if (entry->kind == MEMBERS) apply_members((const Members *)entry->data);
        if (entry->kind == SET || entry->kind == APPEND) status = apply_write(entry);
        requests_applied(applied_index, status);
    }
}

bool machine_has_member(Node node) {
    return is_in(&members, node);
}

bool machine_has_removed(Node node) {
    return !machine_has_member(node) && was_member(node, applied_index);
}

/* The durable state, in one file of records with checksums. The file only grows: a record for an index that the log
 * already has replaces that entry and all later ones. There are no snapshots. */
#include "store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LATE_SYNC_MS = 100 };

/* Each record repeats the small state. Unless its index is 0, an entry follows it. */
typedef struct {
    uint64_t checksum;
    uint64_t size;
    uint64_t incarnation;
    uint64_t term;
    uint64_t vote;
    uint64_t index;
} Record;

Stored stored;

static int file;
/* The entry with index 1 is the first. */
static Entry **entries;
static Value unwritten;
static bool has_unsynced_term, has_unsynced_entries;
static uint64_t unsynced_since;

size_t entry_size(const Entry *entry) {
    return sizeof *entry + ((size_t)entry->length + 7) / 8 * 8;
}

Entry *new_entry(Kind kind, const void *data, size_t length) {
    Entry header = {.kind = kind, .length = length};
    Entry *entry = memset(resize(NULL, entry_size(&header)), 0, entry_size(&header));
    *entry = header;
    memcpy(entry->data, data, length);
    return entry;
}

const Entry *entry_at(uint64_t index) {
    return entries[index - 1];
}

uint64_t term_at(uint64_t index) {
    return index == 0 ? 0 : entry_at(index)->term;
}

bool is_in(const Members *members, Node node) {
    for (size_t i = 0; i < members->count; i++) {
        if (members->nodes[i].incarnation == node.incarnation) return true;
    }
    return false;
}

bool was_member(Node node, uint64_t index) {
    for (uint64_t i = 1; i <= index && i <= stored.last_index; i++) {
        if (entry_at(i)->kind == MEMBERS && is_in((const Members *)entry_at(i)->data, node)) return true;
    }
    return false;
}

static void find_members(void) {
    uint64_t index = stored.last_index;
    while (index > 0 && entry_at(index)->kind != MEMBERS) index--;
    stored.members_index = index;
    stored.members = index ? *(const Members *)entry_at(index)->data : (Members){0};
}

static void put_in_memory(uint64_t index, const Entry *entry) {
    while (stored.last_index >= index) free(entries[--stored.last_index]);
    entries = resize(entries, index * sizeof *entries);
    entries[stored.last_index++] = memcpy(resize(NULL, entry_size(entry)), entry, entry_size(entry));
    if (entry->kind == MEMBERS || index <= stored.members_index) find_members();
}

/* FNV-1a of all that follows the checksum. */
static uint64_t checksum_of(const Record *record) {
    uint64_t hash = 0xcbf29ce484222325;
    for (size_t i = sizeof record->checksum; i < record->size; i++) {
        hash = (hash ^ ((const unsigned char *)record)[i]) * 0x100000001b3;
    }
    return hash;
}

static void add_record(uint64_t index) {
    size_t size = sizeof(Record) + (index ? entry_size(entry_at(index)) : 0);
    unwritten.bytes = resize(unwritten.bytes, unwritten.length + size);
    Record *record = (Record *)(unwritten.bytes + unwritten.length);
    *record = (Record){0, size, stored.self.incarnation, stored.term, stored.vote, index};
    if (index) memcpy(record + 1, entry_at(index), size - sizeof *record);
    record->checksum = checksum_of(record);
    unwritten.length += size;
}

void storage_set_term(uint64_t term, uint64_t vote) {
    stored.term = term;
    stored.vote = vote;
    add_record(0);
    has_unsynced_term = true;
}

void storage_put(uint64_t index, const Entry *entry) {
    put_in_memory(index, entry);
    add_record(index);
    if (!has_unsynced_entries) unsynced_since = now_ms();
    has_unsynced_entries = true;
}

void storage_sync(void) {
    for (size_t done = 0; done < unwritten.length;) {
        ssize_t written = write(file, unwritten.bytes + done, unwritten.length - done);
        if (written < 0 && errno != EINTR) fail("write the log");
        if (written > 0) done += written;
    }
    unwritten.length = 0;
    if (!has_unsynced_term && !has_unsynced_entries) return;
    /* The bug collects entries for one sync, but their acknowledgements do not wait for it. */
    if (options.has[BUG_LATE_SYNC] && !has_unsynced_term && now_ms() < unsynced_since + LATE_SYNC_MS) return;
    if (fdatasync(file) < 0) fail("sync the log");
    has_unsynced_term = has_unsynced_entries = false;
}

/* Returns the size of the intact records. What follows them was never synced. */
static size_t replay(const char *bytes, size_t size) {
    size_t offset = 0;
    while (size - offset >= sizeof(Record)) {
        const Record *record = (const Record *)(bytes + offset);
        if (record->size < sizeof *record || record->size > size - offset) break;
        if (record->checksum != checksum_of(record)) break;
        stored.self.incarnation = record->incarnation;
        stored.term = record->term;
        stored.vote = options.has[BUG_FORGET_VOTE] ? 0 : record->vote;
        /* The bug overlooks that a record can replace entries. */
        uint64_t index = options.has[BUG_REPLAY_APPENDS] ? stored.last_index + 1 : record->index;
        if (record->index) put_in_memory(index, (const Entry *)(record + 1));
        offset += record->size;
    }
    return offset;
}

static void recover(void) {
    struct stat status;
    if (fstat(file, &status) < 0) fail("examine the log");
    size_t size = status.st_size;
    char *bytes = resize(NULL, size);
    for (size_t done = 0; done < size;) {
        ssize_t count = read(file, bytes + done, size - done);
        if (count <= 0) fail("read the log");
        done += count;
    }
    size_t intact = replay(bytes, size);
    free(bytes);
    if (intact < size && ftruncate(file, intact) < 0) fail("truncate the log");
    /* A killed process may have left records that are not durable yet. */
    if (fsync(file) < 0) fail("sync the log");
}

void storage_open(void) {
    char name[32];
    snprintf(name, sizeof name, "raft-%u.data", options.port);
    file = open(name, O_RDWR | O_CREAT | O_APPEND, 0644);
    if (file < 0) fail(name);
    int directory = open(".", O_RDONLY | O_DIRECTORY);
    if (directory < 0 || fsync(directory) < 0) fail("sync the directory");
    close(directory);
    recover();
    stored.self.port = options.port;
    if (stored.self.incarnation == 0) {
        stored.self.incarnation = random_number() | 1;
        storage_set_term(0, 0);
    }
}

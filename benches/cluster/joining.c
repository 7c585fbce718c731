/* How a node with an empty disk becomes a member.
 *
 * The first of the initial members founds the cluster: it writes their incarnations into the first entry of its log.
 * It does so only if none of them has seen a term, so it cannot found a second cluster after a wipe. Any other node
 * waits until a leader contacts it. With --join, it also asks to be added. */
#include "store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The initial members that have never been in a cluster. */
static Members founders;

static bool may_found(void) {
    const Ports *initial = &options.initial_members;
    if (initial->count == 0 || initial->ports[0] != options.port) return false;
    /* A sole initial member has nobody to ask, so --join tells it that the cluster exists. */
    if (initial->count == 1 && options.join.count > 0) return false;
    return stored.term == 0 && stored.last_index == 0;
}

static void add_founder(Node node) {
    founders.count = options.initial_members.count;
    bool is_complete = true;
    for (size_t i = 0; i < founders.count; i++) {
        if (options.initial_members.ports[i] == node.port) founders.nodes[i] = node;
        if (founders.nodes[i].incarnation == 0) is_complete = false;
    }
    if (!is_complete) return;
    Entry *entry = new_entry(MEMBERS, &founders, sizeof founders);
    storage_put(1, entry);
    free(entry);
}

void joining_receive_identity(const Message *reply) {
    if (may_found() && reply->term == 0) add_founder(reply->from);
}

static void ask_to_be_added(void) {
    char port[8];
    snprintf(port, sizeof port, "%u", options.port);
    Entry *command = new_entry(ADD_MEMBER, port, strlen(port) + 1);
    Message request = {.type = FORWARDED_REQUEST, .token = random_number(), .length = entry_size(command)};
    for (size_t i = 0; i < options.join.count; i++) {
        network_send((Node){.port = options.join.ports[i]}, request, command);
    }
    free(command);
}

void joining_tick(void) {
    if (may_found()) {
        add_founder(stored.self);
        for (size_t i = 1; i < options.initial_members.count; i++) {
            network_send((Node){.port = options.initial_members.ports[i]}, (Message){.type = IDENTITY_REQUEST}, NULL);
        }
    }
    if (options.join.count > 0 && !machine_has_member(stored.self)) ask_to_be_added();
}

/* Elections and replication, as in the Raft paper. There is no pre-vote, and a leader that is cut off keeps its role
 * until it hears of a later term. */
#include "store.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { HEARTBEAT_MS = 100, SHORTEST_TIMEOUT_MS = 300, LONGEST_TIMEOUT_MS = 600, MAX_BATCH_BYTES = 32000 };

/* What a candidate or a leader knows about a member in this term. */
typedef struct {
    Node node;
    bool has_voted;
    uint64_t next_index;
    uint64_t match_index;
    /* The tokens of the last APPEND_REQUEST, and of the last one that was answered. */
    uint64_t sent;
    uint64_t answered;
} Peer;

Raft raft;

static Peer peers[MAX_MEMBERS];
/* Tokens count up. Each follower must get a request whose token is at least `wanted_token`. */
static uint64_t last_token, wanted_token;
static uint64_t leader_heard_at;

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static bool is_self(Node node) {
    return node.incarnation == stored.self.incarnation;
}

/* The node must be a member. A new one takes the slot of a node that is none. */
static Peer *peer_of(Node node) {
    Peer *vacant = NULL;
    for (Peer *peer = peers; peer < peers + MAX_MEMBERS; peer++) {
        if (peer->node.incarnation == node.incarnation) return peer;
        if (!is_in(&stored.members, peer->node)) vacant = peer;
    }
    *vacant = (Peer){.node = node, .next_index = stored.last_index};
    return vacant;
}

/* This node agrees with itself, but counts only if it is a member. */
static bool has_majority(bool (*agrees)(const Peer *, uint64_t), uint64_t argument) {
    size_t count = 0;
    for (size_t i = 0; i < stored.members.count; i++) {
        Node node = stored.members.nodes[i];
        count += is_self(node) || agrees(peer_of(node), argument);
    }
    return 2 * count > stored.members.count;
}

static bool has_voted(const Peer *peer, uint64_t unused) {
    (void)unused;
    return peer->has_voted;
}

static bool has_entry(const Peer *peer, uint64_t index) {
    return peer->match_index >= index;
}

static bool has_answered(const Peer *peer, uint64_t token) {
    return peer->answered >= token;
}

static void restart_election_timer(void) {
    raft.deadline = now_ms() + SHORTEST_TIMEOUT_MS + random_number() % (LONGEST_TIMEOUT_MS - SHORTEST_TIMEOUT_MS + 1);
}

static void enter_term(uint64_t term, Role role) {
    if (raft.role == LEADER) restart_election_timer();
    storage_set_term(term, role == CANDIDATE ? stored.self.incarnation : 0);
    raft.role = role;
    raft.leader = (Node){0};
    memset(peers, 0, sizeof peers);
}

uint64_t raft_propose(Entry *entry) {
    entry->term = stored.term;
    storage_put(stored.last_index + 1, entry);
    return stored.last_index;
}

static void lead_if_elected(void) {
    if (!has_majority(has_voted, 0)) return;
    storage_sync();
    if (!options.has[QUIET]) printf("became leader in term %" PRIu64 "\n", stored.term);
    raft.role = LEADER;
    raft.leader = stored.self;
    raft.deadline = now_ms() + HEARTBEAT_MS;
    memset(peers, 0, sizeof peers);
    raft.term_start = raft_propose(&(Entry){.kind = NO_OP});
    /* The bug resumes at the last applied entry, and not after it. */
    if (options.has[BUG_APPLY_TWICE] && applied_index > 0) applied_index--;
}

static void start_election(void) {
    enter_term(stored.term + 1, CANDIDATE);
    Message request = {.type = VOTE_REQUEST, .index = stored.last_index, .index_term = term_at(stored.last_index)};
    for (size_t i = 0; i < stored.members.count; i++) {
        if (!is_self(stored.members.nodes[i])) network_send(stored.members.nodes[i], request, NULL);
    }
    lead_if_elected();
}

static bool is_up_to_date(const Message *request) {
    uint64_t last_term = term_at(stored.last_index);
    if (options.has[BUG_LONGEST_LOG] || request->index_term == last_term) return request->index >= stored.last_index;
    return request->index_term > last_term;
}

static void receive_vote_request(const Message *request) {
    bool is_free = stored.vote == 0 || stored.vote == request->from.incarnation;
    bool grants = request->term == stored.term && is_free && is_up_to_date(request);
    if (grants) {
        storage_set_term(stored.term, request->from.incarnation);
        restart_election_timer();
    }
    network_send(request->from, (Message){.type = VOTE_REPLY, .result = grants}, NULL);
}

static void receive_vote_reply(const Message *reply) {
    if (raft.role != CANDIDATE || !reply->result) return;
    peer_of(reply->from)->has_voted = true;
    lead_if_elected();
}

static void send_entries(Peer *peer) {
    static char batch[MAX_BATCH_BYTES];
    uint64_t previous = smaller(peer->next_index - 1, stored.last_index);
    uint64_t last = options.has[ONE_ENTRY] ? smaller(previous + 1, stored.last_index) : stored.last_index;
    peer->sent = ++last_token;
    Message request = {
        .type = APPEND_REQUEST,
        .token = peer->sent,
        .index = previous,
        .index_term = term_at(previous),
        .commit_index = raft.commit_index,
    };
    for (uint64_t index = previous + 1; index <= last; index++) {
        size_t size = entry_size(entry_at(index));
        if (request.length + size > sizeof batch) break;
        memcpy(batch + request.length, entry_at(index), size);
        request.length += size;
    }
    network_send(peer->node, request, batch);
}

static bool has_previous_entry(const Message *request) {
    if (request->index > stored.last_index) return false;
    return options.has[BUG_NO_PREVIOUS_TERM] || term_at(request->index) == request->index_term;
}

/* The index after which the leader should try again. It skips the uncommitted entries of the conflicting term. */
static uint64_t index_before_conflict(uint64_t conflict) {
    if (conflict > stored.last_index) return stored.last_index;
    uint64_t index = conflict - 1;
    while (index > raft.commit_index && term_at(index) == term_at(conflict)) index--;
    return index;
}

/* Returns the index of the request's last entry. */
static uint64_t accept_entries(const Message *request) {
    uint64_t index = request->index;
    for (size_t offset = 0; offset < request->length;) {
        const Entry *entry = (const Entry *)(payload_of(request) + offset);
        index++;
        if (index > stored.last_index || term_at(index) != entry->term) storage_put(index, entry);
        offset += entry_size(entry);
    }
    uint64_t committed = smaller(request->commit_index, index);
    if (committed > raft.commit_index) raft.commit_index = committed;
    return index;
}

static void receive_append_request(const Message *request) {
    /* The reply to an earlier term has no token, because its receiver may lead the current term by now. */
    Message reply = {.type = APPEND_REPLY};
    if (request->term == stored.term) {
        raft.role = FOLLOWER;
        raft.leader = request->from;
        leader_heard_at = now_ms();
        restart_election_timer();
        reply.token = request->token;
        reply.result = has_previous_entry(request);
        reply.index = reply.result ? accept_entries(request) : index_before_conflict(request->index);
    }
    network_send(request->from, reply, NULL);
}

static void receive_append_reply(const Message *reply) {
    if (raft.role != LEADER) return;
    Peer *peer = peer_of(reply->from);
    if (reply->token <= peer->answered) return;
    peer->answered = reply->token;
    peer->match_index = reply->result ? reply->index : 0;
    peer->next_index = reply->index + 1;
}

static bool has_live_leader(void) {
    return raft.role == LEADER || (raft.leader.port && now_ms() < leader_heard_at + SHORTEST_TIMEOUT_MS);
}

void raft_receive(const Message *message) {
    if (machine_has_removed(message->from)) {
        network_send(message->from, (Message){.type = REMOVED}, NULL);
        return;
    }
    bool is_from_member = is_in(&stored.members, message->from);
    /* A node that wrongly takes itself for a member gets no heartbeats, and would depose every leader. */
    if (message->type == VOTE_REQUEST && !is_from_member && has_live_leader()) return;
    if (message->term > stored.term) enter_term(message->term, FOLLOWER);
    bool counts = is_from_member && message->term == stored.term;
    if (message->type == VOTE_REQUEST) receive_vote_request(message);
    if (message->type == APPEND_REQUEST) receive_append_request(message);
    if (message->type == VOTE_REPLY && counts) receive_vote_reply(message);
    if (message->type == APPEND_REPLY && counts) receive_append_reply(message);
}

void raft_commit(void) {
    storage_sync();
    if (raft.role != LEADER) return;
    for (uint64_t index = stored.last_index; index > raft.commit_index; index--) {
        /* A later leader can replace an entry of an earlier term although a majority has it (Figure 8). */
        if (term_at(index) != stored.term && !options.has[BUG_COMMIT_OLD_TERM]) return;
        if (has_majority(has_entry, index)) raft.commit_index = index;
    }
}

void raft_replicate(void) {
    if (raft.role != LEADER) return;
    bool is_heartbeat = now_ms() >= raft.deadline;
    if (is_heartbeat) raft.deadline = now_ms() + HEARTBEAT_MS;
    for (size_t i = 0; i < stored.members.count; i++) {
        if (is_self(stored.members.nodes[i])) continue;
        Peer *peer = peer_of(stored.members.nodes[i]);
        /* A follower has one open request at a time. The heartbeat repeats what was lost. */
        bool has_news = peer->next_index <= stored.last_index || peer->sent < wanted_token;
        if (is_heartbeat || (has_news && peer->answered == peer->sent)) send_entries(peer);
    }
}

uint64_t raft_ask_for_confirmation(void) {
    wanted_token = last_token + 1;
    return wanted_token;
}

bool raft_is_confirmed(uint64_t token) {
    return has_majority(has_answered, token);
}

void raft_tick(void) {
    if (raft.role == LEADER || now_ms() < raft.deadline) return;
    restart_election_timer();
    joining_tick();
    /* A node whose removal is not committed yet may be the only one that can win. */
    if (was_member(stored.self, stored.last_index)) start_election();
}

void raft_start(void) {
    restart_election_timer();
    joining_tick();
}

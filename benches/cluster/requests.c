/* Requests that wait for their answers: writes, reads, changes of membership, and what was forwarded to the leader.
 *
 * 503 means that a request had no effect. After 504, it may still take effect. */
#include "store.h"

#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 4000, IDENTITY_RETRY_MS = 200 };

typedef enum { WRITING, READING, CHANGING, FORWARDED, ANSWERED } Stage;

/* A client's connection, or else the node that has forwarded the request. */
typedef struct {
    uint64_t connection;
    Node node;
    uint64_t token;
} Origin;

typedef struct Request {
    struct Request *next;
    Stage stage;
    Origin origin;
    Entry *command;
    uint64_t term;
    uint64_t deadline;
    /* The token of the messages that this node sends for the request. */
    uint64_t token;
    /* Of a write: its place in the log. */
    uint64_t index;
    /* Of a read or a change: the token for raft_is_confirmed. */
    uint64_t confirmation;
    /* Of a read: its result, once the status is not 0. */
    int status;
    Value value;
    /* Of an addition: the node, once it has told its incarnation, and when to ask it again. */
    Node newcomer;
    uint64_t ask_at;
} Request;

/* In the order of arrival. */
static Request *requests;

static void reply(Origin origin, int status, Value body) {
    if (origin.connection) {
        http_answer(origin.connection, status, body.bytes, body.length);
    } else {
        Message message = {.type = FORWARDED_REPLY, .token = origin.token, .result = status, .length = body.length};
        network_send(origin.node, message, body.bytes);
    }
}

static void answer(Request *request, int status, Value body) {
    reply(request->origin, status, body);
    request->stage = ANSWERED;
}

static void answer_status(Request *request, int status) {
    answer(request, status, (Value){0});
}

static void begin_as_leader(Request *request) {
    Kind kind = request->command->kind;
    if (kind == SET || kind == APPEND) {
        request->stage = WRITING;
        request->index = raft_propose(request->command);
    } else {
        request->stage = kind == GET ? READING : CHANGING;
        request->confirmation = raft_ask_for_confirmation();
    }
}

static void begin(Origin origin, Entry *command, bool may_forward) {
    Request *request = resize(NULL, sizeof *request);
    *request = (Request){
        .origin = origin,
        .command = command,
        .term = stored.term,
        .deadline = now_ms() + TIMEOUT_MS,
        .token = random_number(),
    };
    Request **end = &requests;
    while (*end) end = &(*end)->next;
    *end = request;
    if (raft.role == LEADER) {
        begin_as_leader(request);
    } else if (may_forward && raft.leader.port) {
        request->stage = FORWARDED;
        Message message = {.type = FORWARDED_REQUEST, .token = request->token, .length = entry_size(command)};
        network_send(raft.leader, message, command);
    } else {
        answer_status(request, 503);
    }
}

void requests_submit(uint64_t connection, Entry *command) {
    begin((Origin){.connection = connection}, command, options.has[FORWARD]);
}

/* Whether this token arrives for the first time in this term. */
static bool is_new_token(uint64_t token) {
    static uint64_t term, *seen;
    static size_t count;
    if (term != stored.term) count = 0;
    term = stored.term;
    for (size_t i = 0; i < count; i++) {
        if (seen[i] == token) return false;
    }
    seen = resize(seen, (count + 1) * sizeof *seen);
    seen[count++] = token;
    return true;
}

static void receive_forwarded(const Message *message) {
    const Entry *command = (const Entry *)payload_of(message);
    /* A node that asks to join knows neither the term nor the leader. */
    bool is_join = message->to.incarnation == 0;
    /* Anything else may repeat a datagram that this node has executed, so not even 503 would be true. */
    if (!is_join && (message->term != stored.term || raft.role != LEADER)) return;
    if (!is_new_token(message->token)) return;
    Origin origin = {.node = message->from, .token = message->token};
    begin(origin, new_entry(command->kind, command->data, command->length), is_join);
}

void requests_receive(const Message *message) {
    if (message->type == FORWARDED_REQUEST) {
        receive_forwarded(message);
        return;
    }
    for (Request *request = requests; request; request = request->next) {
        if (request->token != message->token) continue;
        if (message->type == IDENTITY_REPLY) request->newcomer = message->from;
        if (message->type == FORWARDED_REPLY && request->stage == FORWARDED) {
            answer(request, message->result, (Value){(char *)payload_of(message), message->length});
        }
    }
}

void requests_applied(uint64_t index, int status) {
    for (Request *request = requests; request; request = request->next) {
        if (request->stage != WRITING || request->index != index) continue;
        /* A write outlasts its leader's term, but a later leader may have put another entry in its place. */
        bool is_same_entry = term_at(index) == request->term || options.has[BUG_ANSWER_BY_INDEX];
        answer_status(request, is_same_entry ? status : 503);
    }
}

/* Before that, a new leader does not know which entries are committed. */
static bool has_committed_in_term(void) {
    return raft.commit_index >= raft.term_start;
}

/* Looks up the value, and holds it back until a majority has confirmed that no later leader existed. */
static void advance_read(Request *request) {
    if (request->status == 0) {
        if (!has_committed_in_term() && !options.has[BUG_EARLY_READ]) return;
        const Value *value = machine_get(request->command->data);
        request->status = value ? 200 : 404;
        if (value) {
            request->value = (Value){resize(NULL, value->length), value->length};
            memcpy(request->value.bytes, value->bytes, value->length);
        }
    }
    if (raft_is_confirmed(request->confirmation) || options.has[BUG_STALE_READ]) {
        answer(request, request->status, request->value);
    }
}

/* Proposes to remove the member at this port, or else to add the newcomer. */
static void propose_change(Request *request, uint16_t port) {
    Members next = {0};
    for (size_t i = 0; i < stored.members.count; i++) {
        if (stored.members.nodes[i].port != port) next.nodes[next.count++] = stored.members.nodes[i];
    }
    if (next.count == 0 || next.count == MAX_MEMBERS) {
        answer_status(request, 409);
        return;
    }
    if (next.count == stored.members.count) next.nodes[next.count++] = request->newcomer;
    Entry *entry = new_entry(MEMBERS, &next, sizeof next);
    raft_propose(entry);
    free(entry);
}

static bool has_member_at(uint16_t port) {
    for (size_t i = 0; i < stored.members.count; i++) {
        if (stored.members.nodes[i].port == port) return true;
    }
    return false;
}

/* Takes the next step towards the requested membership. If a node was wiped without a removal, its addition takes two
 * changes: the first removes the earlier incarnation. */
static void advance_change(Request *request) {
    uint16_t port = parse_port(request->command->data);
    bool adds = request->command->kind == ADD_MEMBER;
    if (adds && request->newcomer.incarnation == 0) {
        if (now_ms() < request->ask_at) return;
        request->ask_at = now_ms() + IDENTITY_RETRY_MS;
        network_send((Node){.port = port}, (Message){.type = IDENTITY_REQUEST, .token = request->token}, NULL);
        return;
    }
    if (!has_committed_in_term()) return;
    bool is_committed = stored.members_index <= raft.commit_index;
    if (adds ? is_in(&stored.members, request->newcomer) : !has_member_at(port)) {
        if (is_committed && raft_is_confirmed(request->confirmation)) answer_status(request, 200);
    } else if (adds && was_member(request->newcomer, stored.last_index)) {
        /* A removed incarnation may exit at any time, so it must be wiped first. */
        answer_status(request, 409);
    } else if (is_committed || options.has[BUG_OVERLAPPING_CHANGES]) {
        propose_change(request, port);
    }
}

static void advance(Request *request, uint64_t now) {
    if (request->stage == ANSWERED) return;
    bool is_abandoned = request->origin.connection && !http_is_open(request->origin.connection);
    bool is_deposed = request->term != stored.term;
    if (is_abandoned || now >= request->deadline || (is_deposed && request->stage != WRITING)) {
        answer_status(request, 504);
    } else if (request->stage == READING) {
        advance_read(request);
    } else if (request->stage == CHANGING) {
        advance_change(request);
    }
}

bool requests_advance(void) {
    uint64_t last_index = stored.last_index, now = now_ms();
    for (Request **link = &requests; *link;) {
        Request *request = *link;
        advance(request, now);
        if (request->stage == ANSWERED) {
            *link = request->next;
            free(request->command);
            free(request->value.bytes);
            free(request);
        } else {
            link = &request->next;
        }
    }
    return stored.last_index > last_index;
}

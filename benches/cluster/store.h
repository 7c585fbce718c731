/* A small replicated key-value store on Raft. README.md describes its start line and its requests.
 *
 * Clients use HTTP, and nodes exchange UDP datagrams on the same port number. A node has one thread. */
#ifndef STORE_H
#define STORE_H

#define _GNU_SOURCE
#include <netinet/in.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    MAX_MEMBERS = 7,
    MAX_CONNECTIONS = 512,
    MAX_KEY = 255,
    MAX_BODY = 2048,
    /* Appends can grow a value to this size, which still fits into one datagram. */
    MAX_PAYLOAD = 60000,
};

/* main.c: the start line, and helpers. */

typedef enum {
    FORWARD,
    QUIET,
    ONE_ENTRY,
    BUG_STALE_READ,
    BUG_EARLY_READ,
    BUG_NO_PREVIOUS_TERM,
    BUG_LONGEST_LOG,
    BUG_FORGET_VOTE,
    BUG_LATE_SYNC,
    BUG_REPLAY_APPENDS,
    BUG_ANSWER_BY_INDEX,
    BUG_COMMIT_OLD_TERM,
    BUG_APPLY_TWICE,
    BUG_OVERLAPPING_CHANGES,
    WORD_COUNT,
} Word;

typedef struct {
    size_t count;
    uint16_t ports[MAX_MEMBERS];
} Ports;

typedef struct {
    uint16_t port;
    Ports initial_members;
    Ports join;
    bool has[WORD_COUNT];
} Options;

extern Options options;

/* Prints the action with errno, and exits with 1. */
_Noreturn void fail(const char *action);
/* Like realloc, but never returns NULL. */
void *resize(void *memory, size_t size);
uint64_t now_ms(void);
uint64_t random_number(void);
/* Returns 0 if the text is no port. */
uint16_t parse_port(const char *text);
struct sockaddr_in loopback(uint16_t port);

/* storage.c: the identity, the term, the vote and the log. */

/* A node draws its incarnation when it finds its disk empty. So a wiped node is a stranger to the cluster, and cannot
 * break the promises of its predecessor. Incarnation 0 stands for whoever has the port. */
typedef struct {
    uint64_t port;
    uint64_t incarnation;
} Node;

typedef struct {
    uint64_t count;
    Node nodes[MAX_MEMBERS];
} Members;

typedef enum { NO_OP, MEMBERS, SET, APPEND, GET, ADD_MEMBER, REMOVE_MEMBER } Kind;

/* An entry of the log, or the command of a request. The data is `Members`, or a key, a zero byte and a value. */
typedef struct {
    uint64_t term;
    uint32_t kind;
    uint32_t length;
    char data[];
} Entry;

typedef struct {
    Node self;
    uint64_t term;
    /* The incarnation that has this node's vote in this term, or 0. */
    uint64_t vote;
    uint64_t last_index;
    /* The latest configuration in the log, which applies even before it is committed. */
    Members members;
    uint64_t members_index;
} Stored;

extern Stored stored;

void storage_open(void);
void storage_set_term(uint64_t term, uint64_t vote);
/* Puts a copy of the entry at this index, and discards all later entries. */
void storage_put(uint64_t index, const Entry *entry);
/* Makes all changes durable. */
void storage_sync(void);
const Entry *entry_at(uint64_t index);
uint64_t term_at(uint64_t index);
Entry *new_entry(Kind kind, const void *data, size_t length);
/* The size with the header and the padding. */
size_t entry_size(const Entry *entry);
bool is_in(const Members *members, Node node);
/* Whether some configuration up to this index has the node. */
bool was_member(Node node, uint64_t index);

/* network.c: messages between nodes. They may be lost, repeated or reordered. */

typedef enum {
    VOTE_REQUEST,
    VOTE_REPLY,
    APPEND_REQUEST,
    APPEND_REPLY,
    /* Asks for the incarnation at a port. The reply's term is 0 if that node has never been in a cluster. */
    IDENTITY_REQUEST,
    IDENTITY_REPLY,
    /* A command for the leader, and its answer. */
    FORWARDED_REQUEST,
    FORWARDED_REPLY,
    /* The removal of the receiver is committed. */
    REMOVED,
} MessageType;

typedef struct {
    uint64_t type;
    Node from;
    Node to;
    uint64_t term;
    /* A reply repeats the token of its request. */
    uint64_t token;
    /* The candidate's last entry, or the entry before those in the payload. In APPEND_REPLY, the index is the last
     * one that may match the leader's log. */
    uint64_t index;
    uint64_t index_term;
    uint64_t commit_index;
    /* Whether a vote was granted or entries were accepted, or an HTTP status. */
    uint64_t result;
    uint64_t length;
} Message;

/* Returns the socket. */
int network_open(void);
/* Fills in the sender and its term. It syncs the storage first, so no message promises what a crash could undo. */
void network_send(Node to, Message message, const void *payload);
/* Returns the next message for this node, or NULL. It is valid until the next call. */
const Message *network_receive(void);
const char *payload_of(const Message *message);

/* raft.c: elections and replication. */

typedef enum { FOLLOWER, CANDIDATE, LEADER } Role;

typedef struct {
    Role role;
    /* The leader of this term. Its port is 0 while it is unknown. */
    Node leader;
    uint64_t commit_index;
    /* The index of the leader's no-op. */
    uint64_t term_start;
    /* When raft_tick has work again. */
    uint64_t deadline;
} Raft;

extern Raft raft;

void raft_start(void);
void raft_receive(const Message *message);
void raft_tick(void);
/* Appends a copy of the entry to the leader's log, and returns its index. */
uint64_t raft_propose(Entry *entry);
/* Syncs the log, and advances the leader's commit index. */
void raft_commit(void);
/* Sends what the followers lack. */
void raft_replicate(void);
/* Asks the followers whether this node still leads, and returns the token for raft_is_confirmed. */
uint64_t raft_ask_for_confirmation(void);
bool raft_is_confirmed(uint64_t token);

/* joining.c: how a node with an empty disk becomes a member. */

void joining_tick(void);
void joining_receive_identity(const Message *reply);

/* machine.c: the state machine. */

typedef struct {
    char *bytes;
    size_t length;
} Value;

extern uint64_t applied_index;

/* Applies the committed entries. */
void machine_apply(void);
/* Returns NULL if the key is missing. */
const Value *machine_get(const char *key);
bool machine_has_member(Node node);
/* Whether the removal of this incarnation is committed. It can never be a member again. */
bool machine_has_removed(Node node);

/* requests.c: requests that wait for their answers. */

/* Takes over the command, and answers it later through http_answer. */
void requests_submit(uint64_t connection, Entry *command);
void requests_receive(const Message *message);
/* Answers the write that was proposed at this index. */
void requests_applied(uint64_t index, int status);
/* Does what has become possible. Returns whether the log has grown. */
bool requests_advance(void);

/* http.c: the connections of clients. */

void http_open(void);
/* Fills in up to 1 + MAX_CONNECTIONS descriptors, and returns their number. */
size_t http_watch(struct pollfd *watched);
/* Whether a request may already be in a buffer, so that poll must not wait. */
bool http_has_backlog(void);
void http_serve(const struct pollfd *watched, size_t count);
bool http_is_open(uint64_t connection);
void http_answer(uint64_t connection, int status, const char *body, size_t length);

/* client.c: the commands `add` and `remove`. Returns the exit code. */
int change_membership(const char *method, uint16_t leader, uint16_t port);

#endif

/* The start line and the event loop. */
#include "store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

Options options;

static const char *const WORDS[WORD_COUNT] = {
    [FORWARD] = "forward",
    [QUIET] = "quiet",
    [ONE_ENTRY] = "one-entry",
    [BUG_STALE_READ] = "stale-read",
    [BUG_EARLY_READ] = "early-read",
    [BUG_NO_PREVIOUS_TERM] = "no-previous-term",
    [BUG_LONGEST_LOG] = "longest-log",
    [BUG_FORGET_VOTE] = "forget-vote",
    [BUG_LATE_SYNC] = "late-sync",
    [BUG_REPLAY_APPENDS] = "replay-appends",
    [BUG_ANSWER_BY_INDEX] = "answer-by-index",
    [BUG_COMMIT_OLD_TERM] = "commit-old-term",
    [BUG_APPLY_TWICE] = "apply-twice",
    [BUG_OVERLAPPING_CHANGES] = "overlapping-changes",
};

void fail(const char *action) {
    perror(action);
    exit(1);
}

void *resize(void *memory, size_t size) {
    memory = realloc(memory, size ? size : 1);
    if (!memory) fail("allocate memory");
    return memory;
}

uint64_t now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

uint64_t random_number(void) {
    /* Each heartbeat needs a number, so one system call fetches many. */
    static uint64_t numbers[32];
    static size_t left;
    if (left == 0) {
        if (getrandom(numbers, sizeof numbers, 0) != sizeof numbers) fail("getrandom");
        left = sizeof numbers / sizeof *numbers;
    }
    return numbers[--left];
}

uint16_t parse_port(const char *text) {
    char *end;
    long port = strtol(text, &end, 10);
    return *end == '\0' && port > 0 && port <= UINT16_MAX ? port : 0;
}

struct sockaddr_in loopback(uint16_t port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static _Noreturn void usage(const char *expected, const char *found) {
    fprintf(stderr, "expected %s, but found \"%s\"\n", expected, found);
    fputs("usage: raft PORT [MEMBER_PORT,...] [--join PORT,...] [WORD]...\n"
          "       raft add|remove LEADER_PORT PORT\n"
          "words:",
          stderr);
    for (Word word = 0; word < WORD_COUNT; word++) fprintf(stderr, " %s", WORDS[word]);
    fputs("\n", stderr);
    exit(2);
}

static uint16_t port_argument(const char *text) {
    uint16_t port = parse_port(text);
    if (!port) usage("a port", text);
    return port;
}

static Ports ports_argument(char *text) {
    Ports list = {0};
    while (text) {
        if (list.count == MAX_MEMBERS) usage("at most 7 ports", text);
        uint16_t port = port_argument(strsep(&text, ","));
        for (size_t i = 0; i < list.count; i++) {
            if (list.ports[i] == port) usage("different ports", "one of them twice");
        }
        list.ports[list.count++] = port;
    }
    return list;
}

static Word word_argument(const char *text) {
    for (Word word = 0; word < WORD_COUNT; word++) {
        if (strcmp(text, WORDS[word]) == 0) return word;
    }
    usage("one of the words below", text);
}

static void parse_options(int count, char **arguments) {
    options.port = port_argument(count > 1 ? arguments[1] : "");
    for (int i = 2; i < count; i++) {
        if (strcmp(arguments[i], "--join") == 0) {
            if (++i == count) usage("a port after --join", "");
            options.join = ports_argument(arguments[i]);
        } else if (i == 2 && arguments[i][0] >= '0' && arguments[i][0] <= '9') {
            options.initial_members = ports_argument(arguments[i]);
        } else {
            options.has[word_argument(arguments[i])] = true;
        }
    }
    if (options.initial_members.count == 0 && options.join.count == 0) {
        options.initial_members = (Ports){1, {options.port}};
    }
}

static _Noreturn void leave(void) {
    if (!options.has[QUIET]) puts("removed from the cluster");
    exit(0);
}

static void dispatch(const Message *message) {
    switch (message->type) {
    case IDENTITY_REQUEST:
        network_send(message->from, (Message){.type = IDENTITY_REPLY, .token = message->token}, NULL);
        break;
    case IDENTITY_REPLY:
        joining_receive_identity(message);
        requests_receive(message);
        break;
    case FORWARDED_REQUEST:
    case FORWARDED_REPLY:
        requests_receive(message);
        break;
    case REMOVED:
        leave();
    default:
        raft_receive(message);
    }
}

static void handle_events(int peers) {
    struct pollfd watched[2 + MAX_CONNECTIONS] = {{.fd = peers, .events = POLLIN}};
    size_t count = http_watch(watched + 1);
    uint64_t now = now_ms();
    int timeout = http_has_backlog() || raft.deadline < now ? 0 : raft.deadline - now;
    if (poll(watched, 1 + count, timeout) < 0 && errno != EINTR) fail("poll");
    const Message *message = watched[0].revents ? network_receive() : NULL;
    if (message) dispatch(message);
    http_serve(watched + 1, count);
}

int main(int count, char **arguments) {
    bool adds = count > 1 && strcmp(arguments[1], "add") == 0;
    if (adds || (count > 1 && strcmp(arguments[1], "remove") == 0)) {
        if (count != 4) usage("two ports after the command", arguments[count - 1]);
        return change_membership(adds ? "PUT" : "DELETE", port_argument(arguments[2]), port_argument(arguments[3]));
    }
    parse_options(count, arguments);
    setvbuf(stdout, NULL, _IOLBF, 0);
    int peers = network_open();
    storage_open();
    http_open();
    raft_start();
    while (!machine_has_removed(stored.self)) {
        handle_events(peers);
        raft_tick();
        do {
            raft_commit();
            machine_apply();
        } while (requests_advance());
        raft_replicate();
    }
    leave();
}

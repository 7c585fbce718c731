// A queue, a lock with a lease of 2 s, and a counter, all in the memory of one server. It is also their client.
//
//   objects PORT [FLAG]   runs the server, which takes one request from each connection
//   objects               runs the client of `cluster --client`
//
// These flags break every third operation, once the warm-up is over:
//
//   loses        an enqueue or an addition has no effect
//   invents      a dequeue returns a message that nobody has enqueued
//   repeats      a dequeue leaves its message in the queue, and an addition counts twice
//   swaps        a dequeue returns the second message
//   miscounts    an enqueue returns the position of the message before, and a grant the token before
//   forgets      a grant does not keep others from the lock
//
// And these change the queue:
//
//   hides        one message is held back for 30 s
//   stalls       it delivers nothing after ten messages
//   trickles     it then delivers one in three seconds
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SIZE = 256, MESSAGES = 4096, WARM_UP = 10 };

static const char *flag = "";
static struct message { long value, position; } queue[MESSAGES], hidden;
static long head, tail, enqueues, deliveries, grants, token, additions, count;
static double hidden_until, delivered_at, lease_ends;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static int has(const char *name) { return !strcmp(flag, name); }

static int breaks(const char *name, long number) { return has(name) && number > WARM_UP && number % 3 == 0; }

static void enqueue(long value, int peer) {
    struct message message = {value, ++enqueues};
    if (has("hides") && enqueues == 2 * WARM_UP) hidden = message, hidden_until = now() + 30;
    else if (!breaks("loses", enqueues)) queue[tail++] = message;
    dprintf(peer, "{\"type\": \"done\", \"position\": %ld}\n", enqueues - breaks("miscounts", enqueues));
}

static void dequeue(int peer) {
    if (hidden.value && now() > hidden_until) queue[tail++] = hidden, hidden.value = 0;
    int is_stuck = deliveries >= 10 && (has("stalls") || (has("trickles") && now() < delivered_at + 3));
    if (head == tail || is_stuck) {
        dprintf(peer, "{\"type\": \"done\", \"value\": null}\n");
        return;
    }
    deliveries++, delivered_at = now();
    struct message message = queue[head];
    if (breaks("swaps", deliveries) && head + 1 < tail) {
        message = queue[head + 1];
        queue[head + 1] = queue[head];
    }
    if (breaks("invents", deliveries)) message = (struct message){-1, -1};
    else if (!breaks("repeats", deliveries)) head++;
    dprintf(peer, "{\"type\": \"done\", \"value\": %ld, \"position\": %ld}\n", message.value, message.position);
}

static void acquire(int peer) {
    if (now() < lease_ends) {
        dprintf(peer, "{\"type\": \"failed\"}\n");
        return;
    }
    token += !breaks("miscounts", ++grants);
    lease_ends = breaks("forgets", grants) ? 0 : now() + 2;
    dprintf(peer, "{\"type\": \"done\", \"value\": %ld}\n", token);
}

static void carry_out(const char *f, long value, int peer) {
    if (!strcmp(f, "enqueue")) return enqueue(value, peer);
    if (!strcmp(f, "dequeue")) return dequeue(peer);
    if (!strcmp(f, "acquire")) return acquire(peer);
    if (!strcmp(f, "release") && value == token) lease_ends = 0;
    if (!strcmp(f, "add")) additions++, count += value + breaks("repeats", additions) - breaks("loses", additions);
    dprintf(peer, "{\"type\": \"done\", \"value\": %ld}\n", count);
}

static struct sockaddr_in address(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static int serve(int port) {
    struct sockaddr_in own = address(port);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&own, sizeof own) || listen(listener, 64)) return 1;
    for (;;) {
        FILE *peer = fdopen(accept(listener, NULL, NULL), "r");
        char f[SIZE];
        long value;
        if (fscanf(peer, "%99s %ld", f, &value) == 2) carry_out(f, value, fileno(peer));
        fclose(peer);
    }
}

// The text after a field's name in a line of JSON.
static const char *field(const char *line, const char *name) {
    const char *found = strstr(line, name);
    return found ? found + strlen(name) : "";
}

static int be_client(void) {
    char line[SIZE], f[SIZE], answer[SIZE] = "";
    while (fgets(line, SIZE, stdin)) {
        sscanf(field(line, "\"f\":"), "\"%99[a-z]", f);
        long value = atol(field(strcmp(f, "release") ? line : answer, "\"value\":"));
        struct sockaddr_in server = address(atoi(field(line, "\"port\":")));
        FILE *peer = fdopen(socket(AF_INET, SOCK_STREAM, 0), "r");
        if (connect(fileno(peer), (struct sockaddr *)&server, sizeof server) ||
            dprintf(fileno(peer), "%s %ld\n", f, value) < 0 || !fgets(answer, SIZE, peer))
            strcpy(answer, "{\"type\": \"unknown\"}\n");
        fclose(peer);
        dprintf(STDOUT_FILENO, "%s", answer);
    }
    return 0;
}

int main(int count, char **words) {
    if (count > 2) flag = words[2];
    signal(SIGPIPE, SIG_IGN);
    return count > 1 ? serve(atoi(words[1])) : be_client();
}

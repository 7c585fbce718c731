// A small store with a fixed leader, which has the only log. Followers forward each request to it.
//
//   store PORT LEADER [FLAG...]     runs a node; it is the leader if LEADER is PORT, and not another port or HOST:PORT
//   store ask PORT VERB [WORD...]   sends one request, and prints the answer
//
// The requests are `GET key`, `SET key value`, `CAS key old new` and `INIT`. A node takes them as a line, in the Redis
// protocol, and by HTTP as `GET /key`, `PUT /key` with the value, and `POST /key/old` with the new value.
//
//   stale        a follower answers reads from a copy that is up to a second old
//   no-sync      the leader does not sync its log
//   lock-file    a node does not start if it has run before
//   lossy-cas    after those of the trial run, a compare-and-set is acknowledged but has no effect
//   needs-init   the leader refuses requests until it gets INIT
//   read-only    the leader refuses writes
//   small        the leader refuses large values
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SIZE = 4096, KEYS = 1024 };

// An answer begins with + for success, = for a value, ? for a missing key, ! for a mismatch, or - for an error.
typedef char Text[SIZE];
static struct entry { char *key, *value; time_t copied; } entries[KEYS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int is_leader, log_file, swaps;
static char *leader, **flags;

static int has(const char *flag) {
    for (char **it = flags; *it; it++)
        if (!strcmp(*it, flag)) return 1;
    return 0;
}

static struct entry *find(const char *key) {
    struct entry *it = entries;
    while (it->key && strcmp(it->key, key)) it++;
    if (it == entries + KEYS - 1) abort();
    if (!it->key) it->key = strdup(key);
    return it;
}

static void set(const char *key, const char *value) {
    struct entry *it = find(key);
    free(it->value);
    it->value = strdup(value);
    it->copied = time(NULL);
}

static unsigned checksum(const char *key, const char *value) {
    unsigned sum = 1;
    while (*key) sum = sum * 31 + *key++;
    while (*value) sum = sum * 31 + *value++;
    return sum;
}

static void append(const char *key, const char *value) {
    dprintf(log_file, "%s %s %u\n", key, value, checksum(key, value));
    if (!has("no-sync")) fsync(log_file);
    set(key, value);
}

// Reads the log, and cuts off a record that a power failure has torn.
static void recover(void) {
    log_file = open("store.log", O_RDWR | O_CREAT | O_APPEND, 0644);
    FILE *file = fopen("store.log", "r");
    Text line, key, value;
    unsigned sum;
    long length = 0;
    while (fgets(line, SIZE, file) && strchr(line, '\n') && sscanf(line, "%s %s %u", key, value, &sum) == 3 &&
           sum == checksum(key, value)) {
        set(key, value);
        length += strlen(line);
    }
    if (ftruncate(log_file, length) || fsync(log_file) || fsync(open(".", O_RDONLY))) abort();
}

static struct sockaddr_in address(int port, in_addr_t host) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(host)}};
}

// The address of PORT or HOST:PORT. That of an unknown host has no port, so a connection fails.
static struct sockaddr_in resolve(const char *node) {
    Text host, port;
    struct addrinfo *found, hints = {.ai_family = AF_INET};
    struct sockaddr_in to = address(atoi(node), INADDR_LOOPBACK);
    if (sscanf(node, "%[^:]:%s", host, port) == 2 && !getaddrinfo(host, port, &hints, &found)) {
        to = *(struct sockaddr_in *)found->ai_addr;
        freeaddrinfo(found);
    }
    return to;
}

static void ask(const char *node, const char *request, char *answer) {
    struct sockaddr_in to = resolve(node);
    struct timeval patience = {.tv_sec = 1};
    int peer = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(peer, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    FILE *from = fdopen(peer, "r");
    if (connect(peer, (struct sockaddr *)&to, sizeof to) || dprintf(peer, "%s\n", request) < 0 ||
        !fgets(answer, SIZE, from) || !strchr(answer, '\n'))
        strcpy(answer, "-the node does not answer");
    answer[strcspn(answer, "\n")] = 0;
    fclose(from);
}

static void lead(const char *verb, const char *key, const char *first, const char *second, char *answer) {
    const char *held = find(key)->value;
    strcpy(answer, "+OK");
    if (!strcmp(verb, "INIT")) append("initialised", "yes");
    else if (has("needs-init") && !find("initialised")->value) strcpy(answer, "-the store is not initialised");
    else if (!strcmp(verb, "GET")) sprintf(answer, "%c%s", held ? '=' : '?', held ? held : "no such key");
    else if (has("read-only")) strcpy(answer, "-the store is read-only");
    else if (has("small") && strlen(first) > 100) strcpy(answer, "-the value is too large");
    else if (!strcmp(verb, "SET")) append(key, first);
    else if (strcmp(verb, "CAS")) strcpy(answer, "-unknown request");
    else if (!held || strcmp(held, first)) strcpy(answer, "!the key has another value");
    else if (!has("lossy-cas") || ++swaps <= 2) append(key, second);
}

static void carry_out(const char *request, char *answer) {
    Text verb = "", key = "", first = "", second = "";
    sscanf(request, "%s %s %s %s", verb, key, first, second);
    int may_copy = has("stale") && !strcmp(verb, "GET");
    *answer = 0;
    pthread_mutex_lock(&lock);
    if (is_leader) lead(verb, key, first, second, answer);
    else if (may_copy && find(key)->copied == time(NULL)) sprintf(answer, "=%s", find(key)->value);
    pthread_mutex_unlock(&lock);
    if (*answer) return;
    ask(leader, request, answer);
    pthread_mutex_lock(&lock);
    if (may_copy && *answer == '=') set(key, answer + 1);
    pthread_mutex_unlock(&lock);
}

static int serve_http(FILE *from, char *line) {
    Text method, path, body = "", answer;
    char request[4 * SIZE];
    size_t length = 0;
    sscanf(line, "%s /%s", method, path);
    do {
        if (!fgets(line, SIZE, from)) return 0;
        if (!strncasecmp(line, "content-length:", 15)) length = atoi(line + 15);
    } while (*line != '\r');
    if (length >= SIZE || fread(body, 1, length, from) != length) return 0;
    if (strchr(path, '/')) *strchr(path, '/') = ' ';
    sprintf(request, "%s %s %s", *method == 'G' ? "GET" : method[1] == 'U' ? "SET" : "CAS", path, body);
    carry_out(request, answer);
    int status = *answer == '?' ? 404 : *answer == '!' ? 409 : *answer == '-' ? 503 : 200;
    dprintf(fileno(from), "HTTP/1.1 %d \r\nContent-Length: %zu\r\n\r\n%s", status, strlen(answer + 1), answer + 1);
    return 1;
}

static int serve_redis(FILE *from, char *line) {
    Text request = "", answer;
    for (int words = atoi(line + 1); words > 0; words--) {
        if (!fgets(line, SIZE, from) || !fgets(line, SIZE, from) || !strchr(line, '\n')) return 0;
        strcat(strncat(request, line, strcspn(line, "\r")), " ");
    }
    carry_out(request, answer);
    if (*answer == '=') dprintf(fileno(from), "$%zu\r\n%s\r\n", strlen(answer + 1), answer + 1);
    else dprintf(fileno(from), "%s\r\n", *answer == '?' ? "$-1" : *answer == '!' ? ":0" : answer);
    return 1;
}

static int serve_line(FILE *from, char *line) {
    Text answer;
    *strchr(line, '\n') = 0;
    carry_out(line, answer);
    dprintf(fileno(from), "%s\n", answer);
    return 1;
}

static void *serve(void *from) {
    Text line;
    while (fgets(line, SIZE, from) && strchr(line, '\n'))
        if (!(*line == '*' ? serve_redis : strstr(line, " HTTP/1.") ? serve_http : serve_line)(from, line)) break;
    fclose(from);
    return NULL;
}

static int run_client(const char *node, char **words) {
    Text request = "", answer;
    while (*words) strcat(strcat(request, *words++), " ");
    ask(node, request, answer);
    int has_failed = *answer != '+' && *answer != '=';
    fprintf(has_failed ? stderr : stdout, "%s\n", answer + 1);
    return has_failed;
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    if (count < 3) return fputs("usage: store PORT LEADER [FLAG...]\n", stderr), 64;
    if (!strcmp(words[1], "ask")) return run_client(words[2], words + 3);
    leader = words[2], is_leader = !strcmp(words[1], leader), flags = words + 3;
    if (has("lock-file") && open("store.lock", O_CREAT | O_EXCL, 0644) < 0) return perror("store.lock"), 1;
    recover();
    struct sockaddr_in own = address(atoi(words[1]), INADDR_ANY);
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&own, sizeof own) || listen(listener, 64)) return perror("bind"), 1;
    for (;;) {
        pthread_t thread;
        FILE *from = fdopen(accept(listener, NULL, NULL), "r");
        if (from && !pthread_create(&thread, NULL, serve, from)) pthread_detach(thread);
    }
}

/* The HTTP that the servers of this benchmark speak, and the switch for their bugs. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { KEYS = 2, VALUE = 1900, MISDIRECTED = 421 };

/* `GET /KEY`, or `POST /KEY/NUMBER` with a text to append. Only servers give numbers to their requests. */
struct request {
    bool is_read;
    int key, number;
    char text[32];
};

static inline bool bug(const char *name) {
    return getenv("BUG") && !strcmp(getenv("BUG"), name);
}

static inline void check(bool is_ok, const char *what) {
    if (is_ok) return;
    fprintf(stderr, "fatal: %s: %s\n", what, strerror(errno));
    exit(1);
}

static inline void set_timeout(int connection) {
    struct timeval patience = {.tv_usec = 200000};
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
}

static inline int listen_for_requests(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    signal(SIGPIPE, SIG_IGN);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    check(!bind(listener, (struct sockaddr *)&address, sizeof address) && !listen(listener, 64), "listen");
    fputs("ready\n", stderr);
    return listener;
}

/* Waits for the next valid request, and returns its connection. */
static inline int next_request(int listener, struct request *request) {
    for (;;) {
        char text[512] = "", *body;
        int connection = accept(listener, NULL, NULL);
        if (connection < 0) {
            usleep(10000);
            continue;
        }
        set_timeout(connection);
        *request = (struct request){0};
        if (read(connection, text, sizeof text - 1) > 0 && (body = strstr(text, "\r\n\r\n"))) {
            request->is_read = text[0] == 'G';
            sscanf(text, "%*s /%d/%d", &request->key, &request->number);
            snprintf(request->text, sizeof request->text, "%s", body + 4);
            return connection;
        }
        close(connection);
    }
}

static inline void answer(int connection, int status, const char *body) {
    dprintf(connection, "HTTP/1.1 %d -\r\nContent-Length: %zu\r\n\r\n%s", status, strlen(body), body);
    close(connection);
}

static inline void answer_value(int connection, const char *value) {
    answer(connection, *value ? 200 : 404, value);
}

static inline void answer_length(int connection, size_t length) {
    char text[24];
    snprintf(text, sizeof text, "%zu", length);
    answer(connection, 200, text);
}

/* Sends a request to a server, and returns the connection or -1. */
static inline int send_request(const char *server, const struct request *request) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80), .sin_addr = {inet_addr(server)}};
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    set_timeout(connection);
    if (connect(connection, (struct sockaddr *)&address, sizeof address)) return close(connection), -1;
    const char *method = request->is_read ? "GET" : "POST";
    dprintf(connection, "%s /%d/%d HTTP/1.1\r\n\r\n%s", method, request->key, request->number, request->text);
    return connection;
}

/* Waits for the answer and closes the connection. Returns whether there was one. */
static inline bool await_answer(int connection, char body[VALUE]) {
    char text[VALUE + 100] = "", *start;
    size_t length = 0;
    long count;
    while ((count = read(connection, text + length, sizeof text - 1 - length)) > 0) length += count;
    close(connection);
    if (count < 0 || !(start = strstr(text, "\r\n\r\n"))) return false;
    if (body) snprintf(body, VALUE, "%s", start + 4);
    return true;
}

/* An HTTP/1.1 server with keep-alive. A connection has one open request at a time. */
#include "store.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { MAX_HEAD = 4096 };

typedef struct {
    uint64_t id;
    /* It is -1 once the connection is closed. */
    int socket;
    bool awaits_answer;
    bool closes_after_answer;
    /* Whether the input may have a complete request. */
    bool has_new_input;
    Value output;
    size_t input_length;
    char input[MAX_HEAD + MAX_BODY];
} Connection;

static int listener;
static Connection *connections[MAX_CONNECTIONS];
static size_t connection_count;

void http_open(void) {
    struct sockaddr_in address = loopback(options.port);
    int on = 1;
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (listener < 0) fail("create a socket");
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) < 0) fail("bind the TCP port");
    if (listen(listener, MAX_CONNECTIONS) < 0) fail("listen");
}

static void hang_up(Connection *connection) {
    close(connection->socket);
    connection->socket = -1;
}

static bool is_temporary(int error) {
    return error == EAGAIN || error == EINTR;
}

static void send_output(Connection *connection) {
    Value *output = &connection->output;
    ssize_t sent = send(connection->socket, output->bytes, output->length, MSG_NOSIGNAL);
    if (sent < 0) {
        if (!is_temporary(errno)) hang_up(connection);
        return;
    }
    output->length -= sent;
    memmove(output->bytes, output->bytes + sent, output->length);
    if (output->length == 0 && connection->closes_after_answer) hang_up(connection);
}

static void receive_input(Connection *connection) {
    size_t room = sizeof connection->input - connection->input_length;
    ssize_t count = recv(connection->socket, connection->input + connection->input_length, room, 0);
    if (count > 0) {
        connection->input_length += count;
        connection->has_new_input = true;
    } else if (count == 0 || !is_temporary(errno)) {
        hang_up(connection);
    }
}

static Connection *find(uint64_t id) {
    for (size_t i = 0; i < connection_count; i++) {
        if (connections[i]->id == id && connections[i]->socket >= 0) return connections[i];
    }
    return NULL;
}

bool http_is_open(uint64_t id) {
    return find(id) != NULL;
}

static const char *reason_of(int status) {
    switch (status) {
    case 200: return "OK";
    case 404: return "Not Found";
    case 409: return "Conflict";
    case 413: return "Content Too Large";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    default: return "Bad Request";
    }
}

void http_answer(uint64_t id, int status, const char *body, size_t length) {
    Connection *connection = find(id);
    if (!connection) return;
    char head[128];
    size_t head_length = snprintf(head, sizeof head, "HTTP/1.1 %d %s\r\nContent-Length: %zu\r\n%s\r\n", status,
                                  reason_of(status), length,
                                  connection->closes_after_answer ? "Connection: close\r\n" : "");
    Value *output = &connection->output;
    *output = (Value){resize(output->bytes, head_length + length), head_length + length};
    memcpy(output->bytes, head, head_length);
    if (length) memcpy(output->bytes + head_length, body, length);
    connection->awaits_answer = false;
    send_output(connection);
}

static void refuse(Connection *connection, int status) {
    connection->closes_after_answer = true;
    http_answer(connection->id, status, NULL, 0);
}

static Entry *new_command(Kind kind, const char *key, const char *body, size_t length) {
    char data[MAX_KEY + 1 + MAX_BODY];
    size_t key_size = strlen(key) + 1;
    memcpy(data, key, key_size);
    memcpy(data + key_size, body, length);
    return new_entry(kind, data, key_size + length);
}

/* Returns NULL if the request is none of the store's. */
static Entry *parse_command(const char *head, const char *body, size_t length) {
    static const char MEMBERS_PATH[] = "members/";
    char method[8], key[MAX_HEAD];
    if (sscanf(head, "%7s /%4095[^ \r]", method, key) != 2 || strlen(key) > MAX_KEY) return NULL;
    if (strncmp(key, MEMBERS_PATH, strlen(MEMBERS_PATH)) == 0) {
        const char *port = key + strlen(MEMBERS_PATH);
        if (!parse_port(port)) return NULL;
        if (strcmp(method, "PUT") == 0) return new_command(ADD_MEMBER, port, "", 0);
        if (strcmp(method, "DELETE") == 0) return new_command(REMOVE_MEMBER, port, "", 0);
        return NULL;
    }
    if (strcmp(method, "GET") == 0) return new_command(GET, key, "", 0);
    if (strcmp(method, "PUT") == 0) return new_command(SET, key, body, length);
    if (strcmp(method, "POST") == 0) return new_command(APPEND, key, body, length);
    return NULL;
}

/* Submits the first request of the input, if it is complete. */
static void parse_request(Connection *connection) {
    static const char LENGTH[] = "\r\nContent-Length:";
    connection->has_new_input = false;
    const char *end = memmem(connection->input, connection->input_length, "\r\n\r\n", 4);
    size_t head_length = end ? (size_t)(end + 4 - connection->input) : connection->input_length;
    if (head_length >= MAX_HEAD) {
        refuse(connection, 413);
        return;
    }
    if (!end) return;
    char head[MAX_HEAD];
    memcpy(head, connection->input, head_length);
    head[head_length] = '\0';
    const char *length_header = strcasestr(head, LENGTH);
    size_t length = length_header ? strtoul(length_header + strlen(LENGTH), NULL, 10) : 0;
    if (length > MAX_BODY) {
        refuse(connection, 413);
        return;
    }
    if (connection->input_length < head_length + length) return;
    bool is_chunked = strcasestr(head, "\r\nTransfer-Encoding:");
    Entry *command = is_chunked ? NULL : parse_command(head, connection->input + head_length, length);
    if (!command) {
        refuse(connection, 400);
        return;
    }
    connection->input_length -= head_length + length;
    memmove(connection->input, connection->input + head_length + length, connection->input_length);
    connection->has_new_input = connection->input_length > 0;
    connection->closes_after_answer = strcasestr(head, "\r\nConnection: close") || strstr(head, " HTTP/1.0\r\n");
    connection->awaits_answer = true;
    requests_submit(connection->id, command);
}

static bool can_parse(const Connection *connection) {
    bool is_idle = !connection->awaits_answer && connection->output.length == 0;
    return connection->socket >= 0 && is_idle && connection->has_new_input;
}

bool http_has_backlog(void) {
    for (size_t i = 0; i < connection_count; i++) {
        if (can_parse(connections[i])) return true;
    }
    return false;
}

static void forget_closed_connections(void) {
    size_t kept = 0;
    for (size_t i = 0; i < connection_count; i++) {
        if (connections[i]->socket >= 0) {
            connections[kept++] = connections[i];
        } else {
            free(connections[i]->output.bytes);
            free(connections[i]);
        }
    }
    connection_count = kept;
}

size_t http_watch(struct pollfd *watched) {
    forget_closed_connections();
    watched[0] = (struct pollfd){.fd = listener, .events = connection_count < MAX_CONNECTIONS ? POLLIN : 0};
    for (size_t i = 0; i < connection_count; i++) {
        const Connection *connection = connections[i];
        short reads = connection->input_length < sizeof connection->input ? POLLIN : 0;
        watched[1 + i] = (struct pollfd){connection->socket, connection->output.length ? POLLOUT : reads, 0};
    }
    return 1 + connection_count;
}

static void accept_connection(void) {
    static uint64_t last_id;
    int socket = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    if (socket < 0) return;
    Connection *connection = resize(NULL, sizeof *connection);
    *connection = (Connection){.id = ++last_id, .socket = socket};
    connections[connection_count++] = connection;
}

void http_serve(const struct pollfd *watched, size_t count) {
    for (size_t i = 1; i < count; i++) {
        Connection *connection = connections[i - 1];
        if (watched[i].revents && connection->socket >= 0) {
            if (connection->output.length) {
                send_output(connection);
            } else {
                receive_input(connection);
            }
        }
        if (can_parse(connection)) parse_request(connection);
    }
    if (watched[0].revents & POLLIN) accept_connection();
}

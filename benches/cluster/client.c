/* The commands `raft add` and `raft remove`. */
#include "store.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

int change_membership(const char *method, uint16_t leader, uint16_t port) {
    /* This is longer than a node keeps a request waiting. */
    struct timeval timeout = {.tv_sec = 5};
    struct sockaddr_in address = loopback(leader);
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (server < 0) fail("create a socket");
    setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(server, (struct sockaddr *)&address, sizeof address) < 0) fail("connect");

    char text[128];
    int length = snprintf(text, sizeof text, "%s /members/%u HTTP/1.1\r\nHost: localhost\r\n\r\n", method, port);
    for (int done = 0; done < length;) {
        ssize_t sent = send(server, text + done, length - done, MSG_NOSIGNAL);
        if (sent < 0) fail("send the request");
        done += sent;
    }

    FILE *answer = fdopen(server, "r");
    if (!answer || !fgets(text, sizeof text, answer)) {
        fputs("no answer, so the outcome is unknown\n", stderr);
        return 1;
    }
    printf("%.*s\n", (int)strcspn(text, "\r\n"), text);
    int status;
    return sscanf(text, "HTTP/1.1 %d", &status) == 1 && status == 200 ? 0 : 1;
}

// Uses sockets in ways whose answers must be those of the real kernel, and prints one line for each.
#include "show.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

static char buffer[4096];

static void talk(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0), one = 1;
    SHOW(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one));
    SHOW(bind(listener, (struct sockaddr *)&address, sizeof address));
    SHOW(getsockname(listener, (struct sockaddr *)&address, &length));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    SHOW(listen(listener, 8));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    close(client);
    close(accept(listener, NULL, NULL));
    client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(read(client, buffer, 1));
    SHOW(getpeername(client, (struct sockaddr *)&address, &length));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    int server = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    SHOW(read(server, buffer, 1));
    SHOW(write(client, "hello", 5));
    struct pollfd polled = {.fd = server, .events = POLLIN | POLLOUT};
    SHOW(poll(&polled, 1, -1));
    polled.events = POLLIN;
    SHOW(poll(&polled, 1, 1000));
    SHOW(recv(server, buffer, 2, MSG_PEEK));
    SHOW(recv(server, buffer, 100, 0));
    SHOW(shutdown(client, SHUT_WR));
    SHOW(write(client, "x", 1));
    SHOW(poll(&polled, 1, 1000));
    SHOW(read(server, buffer, 100));
    SHOW(write(server, "answer", 6));
    SHOW(read(client, buffer, 100));
    SHOW(close(server));
    SHOW(read(client, buffer, 100));
    close(client);
    SHOW(setsockopt(0, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one));
    close(listener);
}

// What `poll` tells without waiting.
static int events_of(int fd) {
    struct pollfd polled = {.fd = fd, .events = POLLIN | POLLOUT | POLLRDHUP};
    poll(&polled, 1, 0);
    return polled.revents;
}

// The value of an option, or the error.
static int option(int fd, int level, int name) {
    int value = 0;
    socklen_t length = sizeof value;
    return getsockopt(fd, level, name, &value, &length) == 0 ? value : -errno;
}

static int set(int fd, int level, int name, int value) {
    return setsockopt(fd, level, name, &value, sizeof value);
}

static void options(void) {
    int stream = socket(AF_INET, SOCK_STREAM, 0), datagrams = socket(AF_INET, SOCK_DGRAM, 0);
    const int names[][2] = {{SOL_SOCKET, SO_TYPE}, {SOL_SOCKET, SO_DOMAIN}, {SOL_SOCKET, SO_PROTOCOL},
        {SOL_SOCKET, SO_ERROR}, {SOL_SOCKET, SO_ACCEPTCONN}, {SOL_SOCKET, SO_KEEPALIVE}, {SOL_SOCKET, SO_REUSEADDR},
        {IPPROTO_IP, IP_TTL}, {IPPROTO_IP, IP_TOS}, {IPPROTO_IP, IP_MTU_DISCOVER}, {IPPROTO_TCP, TCP_NODELAY},
        {IPPROTO_TCP, TCP_MAXSEG}, {IPPROTO_TCP, TCP_KEEPIDLE}, {IPPROTO_TCP, TCP_KEEPINTVL},
        {IPPROTO_TCP, TCP_KEEPCNT}, {IPPROTO_TCP, TCP_USER_TIMEOUT}, {IPPROTO_TCP, TCP_QUICKACK}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        printf("option %d of level %d: ", names[i][1], names[i][0]);
        printf("%d, %d\n", option(stream, names[i][0], names[i][1]), option(datagrams, names[i][0], names[i][1]));
    }
    SHOW(set(stream, SOL_SOCKET, SO_TYPE, 1));
    SHOW(set(stream, SOL_SOCKET, SO_KEEPALIVE, 7));
    SHOW(option(stream, SOL_SOCKET, SO_KEEPALIVE));
    SHOW(set(stream, SOL_SOCKET, SO_RCVBUF, 100000));
    SHOW(option(stream, SOL_SOCKET, SO_RCVBUF));
    SHOW(set(stream, SOL_SOCKET, SO_SNDBUF, 1));
    SHOW(option(stream, SOL_SOCKET, SO_SNDBUF));
    SHOW(set(stream, IPPROTO_TCP, TCP_KEEPIDLE, 0));
    SHOW(set(stream, IPPROTO_TCP, TCP_KEEPCNT, 128));
    SHOW(set(stream, IPPROTO_TCP, TCP_KEEPCNT, 3));
    SHOW(option(stream, IPPROTO_TCP, TCP_KEEPCNT));
    SHOW(set(stream, IPPROTO_TCP, TCP_USER_TIMEOUT, -1));
    SHOW(set(stream, IPPROTO_IP, IP_TTL, 256));
    SHOW(set(datagrams, IPPROTO_TCP, TCP_NODELAY, 1));
    struct linger linger = {1, 5}, got;
    socklen_t length = 100;
    SHOW(setsockopt(stream, SOL_SOCKET, SO_LINGER, &linger, 4));
    SHOW(setsockopt(stream, SOL_SOCKET, SO_LINGER, &linger, sizeof linger));
    SHOW(getsockopt(stream, SOL_SOCKET, SO_LINGER, &got, &length));
    printf("%u bytes: %d, %d\n", length, got.l_onoff, got.l_linger);
    close(stream);
    close(datagrams);
}

// Long enough for the kernel to pass on what was sent.
static void settle(void) {
    usleep(20000);
}

// How connections end. `ends` is 0 if the server resets, 1 if it closes, 2 if it closes without having read, 3 if
// the client stops reading and writing, 4 if both stop writing.
static void endings(int listener, const struct sockaddr_in *to, int ends) {
    struct sockaddr_in peer;
    socklen_t length = sizeof peer;
    struct linger at_once = {1, 0};
    int client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(connect(client, (struct sockaddr *)to, sizeof *to));
    int server = accept(listener, NULL, NULL);
    SHOW(ends);
    SHOW(option(server, SOL_SOCKET, SO_KEEPALIVE));
    SHOW(write(server, "hello", 5));
    SHOW(write(client, "hello", ends == 2 ? 5 : 0));
    settle();
    if (ends == 0) {
        SHOW(setsockopt(server, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once));
    }
    if (ends >= 3) {
        SHOW(shutdown(client, ends == 3 ? SHUT_RDWR : SHUT_WR));
        settle();
        SHOW(events_of(server));
        SHOW(ends == 3 ? write(server, "more", 4) : shutdown(server, SHUT_WR));
    } else {
        SHOW(close(server));
    }
    settle();
    SHOW(events_of(client));
    SHOW(getpeername(client, (struct sockaddr *)&peer, &length));
    SHOW(recv(client, buffer, 3, MSG_PEEK));
    SHOW(read(client, buffer, 100));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    settle();
    SHOW(events_of(client));
    SHOW(read(client, buffer, 100));
    SHOW(send(client, "x", 1, MSG_NOSIGNAL));
    SHOW(read(client, buffer, 100));
    SHOW(events_of(client));
    SHOW(getpeername(client, (struct sockaddr *)&peer, &length));
    SHOW(shutdown(client, SHUT_RDWR));
    if (ends >= 3) {
        SHOW(events_of(server));
        SHOW(option(server, SOL_SOCKET, SO_ERROR));
        SHOW(close(server));
    }
    SHOW(close(client));
}

static void listeners(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)}, seen;
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), other = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(set(listener, SOL_SOCKET, SO_KEEPALIVE, 1));
    SHOW(bind(listener, (struct sockaddr *)&address, sizeof address));
    SHOW(getsockname(listener, (struct sockaddr *)&address, &length));
    SHOW(ntohl(address.sin_addr.s_addr));
    SHOW(listen(listener, -1));
    SHOW(listen(listener, 5));
    SHOW(option(listener, SOL_SOCKET, SO_ACCEPTCONN));
    SHOW(bind(other, (struct sockaddr *)&address, sizeof address));
    for (int ends = 0; ends < 5; ends++) {
        endings(listener, &address, ends);
    }
    // Many small messages before anything is read.
    SHOW(connect(other, (struct sockaddr *)&address, sizeof address));
    int server = accept(listener, (struct sockaddr *)&seen, &length), sent = 0, received = 0;
    SHOW(ntohl(seen.sin_addr.s_addr));
    while (sent < 5000 && send(other, "ping", 4, MSG_DONTWAIT) == 4) {
        sent++;
    }
    SHOW(sent);
    settle();
    while (received < 4 * sent) {
        received += read(server, buffer, sizeof buffer);
    }
    SHOW(received);
    SHOW(shutdown(other, 5));
    close(server);
    close(other);
    SHOW(shutdown(listener, SHUT_RD));
    SHOW(accept(listener, NULL, NULL));
    close(listener);
    int sharing[] = {socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_STREAM, 0)};
    address.sin_port = 0;
    for (int i = 0; i < 3; i++) {
        SHOW(set(sharing[i], SOL_SOCKET, SO_REUSEPORT, i < 2));
        SHOW(bind(sharing[i], (struct sockaddr *)&address, sizeof address));
        SHOW(getsockname(sharing[0], (struct sockaddr *)&address, &length));
        SHOW(listen(sharing[i], 5));
    }
    for (int i = 0; i < 3; i++) {
        close(sharing[i]);
    }
}

// Two sockets with one port: the one that is connected to the sender gets what it sends.
static void shared_datagrams(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)}, sender = address;
    socklen_t length = sizeof address;
    int client = socket(AF_INET, SOCK_DGRAM, 0);
    int servers[] = {socket(AF_INET, SOCK_DGRAM, 0), socket(AF_INET, SOCK_DGRAM, 0)};
    SHOW(bind(client, (struct sockaddr *)&sender, sizeof sender));
    SHOW(getsockname(client, (struct sockaddr *)&sender, &length));
    for (int i = 0; i < 2; i++) {
        SHOW(set(servers[i], SOL_SOCKET, SO_REUSEPORT, 1));
        SHOW(bind(servers[i], (struct sockaddr *)&address, sizeof address));
        SHOW(getsockname(servers[i], (struct sockaddr *)&address, &length));
    }
    SHOW(connect(servers[1], (struct sockaddr *)&sender, sizeof sender));
    SHOW(sendto(client, "hello", 5, 0, (struct sockaddr *)&address, sizeof address));
    settle();
    SHOW(recv(servers[0], buffer, 100, MSG_DONTWAIT));
    SHOW(recv(servers[1], buffer, 100, MSG_DONTWAIT));
    close(servers[0]);
    close(servers[1]);
    close(client);
}

// With SO_REUSEADDR, sockets share a port until one of them listens, and the newest one gets the datagrams.
static void reused_addresses(int kind) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int all[4];
    for (int i = 0; i < 4; i++) {
        all[i] = socket(AF_INET, kind, 0);
        SHOW(set(all[i], SOL_SOCKET, SO_REUSEADDR, i != 2));
        SHOW(bind(all[i], (struct sockaddr *)&address, sizeof address));
        SHOW(getsockname(all[0], (struct sockaddr *)&address, &length));
        if (i == 2) {
            SHOW(listen(all[0], 5));
            SHOW(listen(all[1], 5));
        }
    }
    if (kind == SOCK_DGRAM) {
        SHOW(sendto(all[2], "hello", 5, 0, (struct sockaddr *)&address, sizeof address));
        settle();
    }
    for (int i = 0; i < 4; i++) {
        SHOW(recv(all[i], buffer, 100, MSG_DONTWAIT));
        close(all[i]);
    }
}

// What a datagram tells about its way, with ever more room for that.
static void control_messages(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int own = socket(AF_INET, SOCK_DGRAM, 0);
    SHOW(bind(own, (struct sockaddr *)&address, sizeof address));
    SHOW(getsockname(own, (struct sockaddr *)&address, &length));
    SHOW(set(own, IPPROTO_IP, IP_PKTINFO, 1) + set(own, IPPROTO_IP, IP_RECVTTL, 1) + set(own, IPPROTO_IP, IP_RECVTOS, 1));
    for (size_t room = 0; room <= 100; room += 10) {
        unsigned control[25] = {0};
        struct msghdr message = {.msg_control = control, .msg_controllen = room};
        SHOW(sendto(own, "", 0, 0, (struct sockaddr *)&address, sizeof address));
        SHOW(recvmsg(own, &message, 0));
        printf("flags %x, %zu bytes:", message.msg_flags, message.msg_controllen);
        for (int i = 0; i < 25; i++) {
            printf(" %x", control[i]);
        }
        puts("");
    }
    close(own);
}

static void datagrams(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)}, from;
    socklen_t length = sizeof address;
    int client = socket(AF_INET, SOCK_DGRAM, 0), server = socket(AF_INET, SOCK_DGRAM, 0);
    SHOW(getsockname(client, (struct sockaddr *)&address, &length));
    SHOW(ntohl(address.sin_addr.s_addr));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    SHOW(bind(server, (struct sockaddr *)&address, sizeof address));
    SHOW(getsockname(server, (struct sockaddr *)&address, &length));
    SHOW(write(client, "x", 1));
    SHOW(shutdown(socket(AF_INET, SOCK_DGRAM, 0), SHUT_RDWR));
    SHOW(sendto(client, "hello", 5, 0, (struct sockaddr *)&address, sizeof address));
    SHOW(recvfrom(server, buffer, 100, 0, (struct sockaddr *)&from, &length));
    SHOW(ntohl(from.sin_addr.s_addr));
    close(server);
    SHOW(sendto(client, "hello", 5, 0, (struct sockaddr *)&address, sizeof address));
    settle();
    SHOW(recv(client, buffer, 100, MSG_DONTWAIT));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    SHOW(write(client, "hello", 5));
    settle();
    SHOW(events_of(client));
    SHOW(read(client, buffer, 100));
    SHOW(events_of(client));
    SHOW(write(client, "hello", 5));
    settle();
    SHOW(write(client, "hello", 5));
    SHOW(write(client, "hello", 5));
    settle();
    SHOW(option(client, SOL_SOCKET, SO_ERROR));
    SHOW(recv(client, buffer, 100, MSG_DONTWAIT));
    SHOW(shutdown(client, SHUT_RDWR));
    SHOW(events_of(client));
    SHOW(recv(client, buffer, 100, MSG_DONTWAIT));
    SHOW(read(client, buffer, 100));
    SHOW(write(client, "hello", 5));
    close(client);
}

// Another thread stops what this one waits for.
static void *stop(void *fd) {
    settle();
    shutdown(*(int *)fd, SHUT_RDWR);
    return NULL;
}

static void stopped(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(bind(listener, (struct sockaddr *)&address, sizeof address));
    SHOW(listen(listener, 5));
    SHOW(getsockname(listener, (struct sockaddr *)&address, &length));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    int server = accept(listener, NULL, NULL);
    pthread_t other;
    SHOW(pthread_create(&other, NULL, stop, &client));
    SHOW(read(client, buffer, 1));
    pthread_join(other, NULL);
    SHOW(pthread_create(&other, NULL, stop, &listener));
    SHOW(accept(listener, NULL, NULL));
    pthread_join(other, NULL);
    int datagrams = socket(AF_INET, SOCK_DGRAM, 0);
    SHOW(bind(datagrams, (struct sockaddr *)&address, sizeof address));
    SHOW(pthread_create(&other, NULL, stop, &datagrams));
    SHOW(read(datagrams, buffer, 1));
    pthread_join(other, NULL);
    close(datagrams);
    close(server);
    close(client);
    close(listener);
}

int main(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGPIPE, SIG_IGN);
    talk();
    options();
    listeners();
    stopped();
    datagrams();
    shared_datagrams();
    reused_addresses(SOCK_STREAM);
    reused_addresses(SOCK_DGRAM);
    control_messages();
    return 0;
}

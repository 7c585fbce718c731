// Unix sockets with names, descriptors that travel, and IPv6.
#include "show.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static char buffer[256];
static struct sockaddr_un name = {AF_UNIX, "stream"}, seen;
static socklen_t length;

#define AT(address) (struct sockaddr *)&(address), sizeof(address)
#define INTO(address) (struct sockaddr *)&(address), room(sizeof(address))

static socklen_t *room(socklen_t size) {
    length = size;
    return &length;
}

static int events(int fd) {
    struct pollfd asked = {fd, POLLIN | POLLOUT | POLLRDHUP, 0};
    poll(&asked, 1, 0);
    return asked.revents & ~(POLLWRNORM | POLLWRBAND);
}

static void streams(void) {
    int listener = socket(AF_UNIX, SOCK_STREAM, 0), client = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    SHOW(events(client));
    SHOW(read(client, buffer, 1));
    SHOW(write(client, "a", 1));
    SHOW(connect(client, AT(name)));
    SHOW(listen(listener, 0));
    SHOW(bind(listener, AT(name)));
    SHOW(bind(client, AT(name)));
    struct stat status;
    SHOW(stat("stream", &status));
    SHOW(S_ISSOCK(status.st_mode));
    SHOW(open("stream", O_RDONLY));
    SHOW(connect(client, AT(name)));
    SHOW(listen(listener, 0));
    SHOW(events(listener));
    SHOW(connect(socket(AF_UNIX, SOCK_DGRAM, 0), AT(name)));
    SHOW(connect(client, AT(name)));
    int second = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    SHOW(connect(second, AT(name)));
    SHOW(write(client, "early", 5));
    SHOW(events(listener));
    int server = accept(listener, INTO(seen));
    SHOW(length);
    SHOW(connect(client, AT(name)));
    SHOW(read(server, buffer, sizeof buffer));
    SHOW(getsockname(server, INTO(seen)));
    SHOW(length + strcmp(seen.sun_path, "stream"));
    SHOW(getpeername(client, INTO(seen)));
    SHOW(length);
    struct ucred who;
    length = sizeof who;
    SHOW(getsockopt(server, SOL_SOCKET, SO_PEERCRED, &who, &length));
    SHOW(who.pid == getpid() && who.uid == getuid());
    SHOW(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 30000}, sizeof(struct timeval)));
    SHOW(read(server, buffer, 1));
    SHOW(close(client) + events(server));
    SHOW(read(server, buffer, 1));
    // The name belongs to the file.
    SHOW(rename("stream", "moved"));
    strcpy(name.sun_path, "moved");
    SHOW(connect(second, AT(name)));
    SHOW(close(listener) + (events(second) & POLLHUP));
    SHOW(connect(socket(AF_UNIX, SOCK_STREAM, 0), AT(name)));
    // Another process ends the wait.
    listener = socket(AF_UNIX, SOCK_STREAM, 0);
    SHOW(unlink("moved"));
    SHOW(bind(listener, AT(name)));
    SHOW(listen(listener, 1));
    fflush(stdout);
    if (fork() == 0) {
        usleep(20000);
        _exit(shutdown(listener, SHUT_RDWR));
    }
    SHOW(accept(listener, NULL, NULL));
    wait(NULL);
    SHOW(connect(socket(AF_UNIX, SOCK_STREAM, 0), AT(name)));
    SHOW(unlink("moved"));
}

static void datagrams(void) {
    struct sockaddr_un one = {AF_UNIX, "one"}, other = {AF_UNIX};
    snprintf(other.sun_path + 1, 50, "seedstorm-%d", getpid());
    int first = socket(AF_UNIX, SOCK_DGRAM, 0), second = socket(AF_UNIX, SOCK_DGRAM, 0);
    SHOW(bind(first, AT(one)) + events(first));
    SHOW(write(second, "a", 1));
    SHOW(sendto(second, "nameless", 8, 0, AT(one)));
    SHOW(bind(second, AT(other)));
    SHOW(bind(socket(AF_UNIX, SOCK_DGRAM, 0), AT(other)));
    SHOW(recvfrom(first, buffer, 4, 0, INTO(seen)));
    SHOW(connect(second, AT(one)) + write(second, "", 0) + write(second, "named", 5));
    SHOW(read(first, buffer, sizeof buffer));
    SHOW(recvfrom(first, buffer, sizeof buffer, 0, INTO(seen)));
    SHOW(length);
    SHOW(sendto(first, "back", 4, 0, (struct sockaddr *)&seen, length) + read(second, buffer, sizeof buffer));
    int third = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0), sent = 0;
    SHOW(shutdown(second, SHUT_WR));
    while (sent < 5000 && sendto(third, "", 0, 0, AT(one)) == 0) {
        sent++;
    }
    SHOW(sent > 5 && sent < 5000);
    SHOW(connect(third, AT(one)));
    SHOW(close(first));
    SHOW(write(third, "a", 1));
    SHOW(unlink("one"));
}

static long pass(int to, const char *text, int count, const int *fds) {
    char control[CMSG_SPACE(4 * sizeof(int))] = {0};
    struct iovec part = {(void *)text, strlen(text)};
    struct msghdr message = {NULL, 0, &part, 1, control, CMSG_SPACE(count * sizeof(int)), 0};
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    *header = (struct cmsghdr){CMSG_LEN(count * sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
    memcpy(CMSG_DATA(header), fds, count * sizeof(int));
    return sendmsg(to, &message, 0);
}

static int got[4];

// Returns the numbers of bytes and of control bytes, and whether descriptors were lost, as digits.
static long take(int from, size_t space, int flags) {
    char control[CMSG_SPACE(sizeof got)] = {0};
    struct iovec part = {buffer, sizeof buffer};
    struct msghdr message = {NULL, 0, &part, 1, control, space, 0};
    long count = recvmsg(from, &message, flags);
    memcpy(got, CMSG_DATA((struct cmsghdr *)control), sizeof got);
    return count * 1000 + message.msg_controllen * 10 + !!(message.msg_flags & MSG_CTRUNC);
}

static void descriptors(void) {
    int ends[2], pipes[2], file = open("passed", O_RDWR | O_CREAT, 0600);
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    fflush(stdout);
    if (fork() == 0) {
        close(file);
        usleep(30000);
        SHOW(take(ends[1], CMSG_SPACE(sizeof got), MSG_CMSG_CLOEXEC));
        SHOW(fcntl(got[0], F_GETFD));
        SHOW(write(got[0], "b", 1) + write(got[1], "piped", 5));
        SHOW(*(char *)mmap(NULL, 2, PROT_READ, MAP_SHARED, got[0], 0));
        SHOW(take(ends[1], CMSG_SPACE(sizeof got), 0));
        fflush(stdout);
        _exit(0);
    }
    int result = pipe(pipes) + write(file, "a", 1) + write(ends[0], "before", 6);
    result += pass(ends[0], "with", 2, (int[]){file, pipes[1]}) + write(ends[0], "after", 5) + close(pipes[1]);
    wait(NULL);
    SHOW(result);
    SHOW(lseek(file, 0, SEEK_CUR));
    SHOW(read(pipes[0], buffer, sizeof buffer));
    SHOW(read(pipes[0], buffer, sizeof buffer));
    SHOW(pass(ends[0], "bad", 1, (int[]){999}));
    // What is not taken is closed.
    SHOW(pipe(pipes) + pass(ends[0], "a", 2, (int[]){file, pipes[1]}) + close(pipes[1]) + events(pipes[0]));
    SHOW(take(ends[1], CMSG_LEN(sizeof(int)), 0));
    SHOW(events(pipes[0]));
    SHOW(pipe(pipes) + pass(ends[0], "a", 1, pipes + 1) + close(pipes[1]) + close(ends[1]) + events(pipes[0]));
    SHOW(unlink("passed"));
}

// The real machine may have no IPv6, so this part is asked for by an argument.
static void version_6(void) {
    struct sockaddr_in6 address = {AF_INET6, htons(80)}, peer;
    int listener = socket(AF_INET6, SOCK_STREAM, 0);
    SHOW(bind(listener, AT(address)) + listen(listener, 5));
    const char *targets[] = {"::1", "fd00::1", "::ffff:10.0.0.1", "fd00::2", "2001:db8::1"};
    for (int index = 0; index < 5; index++) {
        inet_pton(AF_INET6, targets[index], &address.sin6_addr);
        if (connect(socket(AF_INET6, SOCK_STREAM, 0), AT(address)) == 0 && accept(listener, INTO(peer)) > 0) {
            printf("from %s\n", inet_ntop(AF_INET6, &peer.sin6_addr, buffer, sizeof buffer));
        } else {
            printf("%s\n", strerrorname_np(errno));
        }
    }
    // The C library finds its own address like this.
    int probe = socket(AF_INET6, SOCK_DGRAM, 0);
    if (connect(probe, AT(((struct sockaddr_in){AF_INET, htons(9), {htonl(INADDR_LOOPBACK)}}))) == 0 &&
        getsockname(probe, INTO(peer)) == 0) {
        printf("at %s\n", inet_ntop(AF_INET6, &peer.sin6_addr, buffer, sizeof buffer));
    }
}

int main(int count, char **arguments) {
    if (count > 1) {
        version_6();
        return 0;
    }
    streams();
    datagrams();
    descriptors();
}

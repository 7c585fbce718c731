// Shows the credentials that arrive with the messages of Unix sockets.
#include "show.h"
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static pid_t child = -1;

static void ask(int fd) { setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &(int){1}, sizeof(int)); }

static void receive(int fd, size_t most, size_t room, int flags) {
    char text[16] = "";
    long control[16];
    struct msghdr message = {0, 0, &(struct iovec){text, most}, 1, control, room};
    SHOW(recvmsg(fd, &message, flags | MSG_DONTWAIT));
    if (!*text) return;
    printf("%s, flags %x, control %zu\n", text, message.msg_flags, message.msg_controllen);
    for (struct cmsghdr *it = CMSG_FIRSTHDR(&message); it; it = CMSG_NXTHDR(&message, it)) {
        struct ucred *sender = (struct ucred *)CMSG_DATA(it);
        printf("type %d, length %zu\n", it->cmsg_type, it->cmsg_len);
        if (it->cmsg_len != CMSG_LEN(sizeof *sender)) continue;
        if (!sender->pid) printf("unknown %d\n", sender->uid);
        else printf("own %d, child %d, user %d\n", sender->pid == getpid(), sender->pid == child, sender->uid == getuid());
    }
}

static int send_with(int fd, int type, void *data, size_t length) {
    long control[16] = {0};
    struct msghdr message = {0, 0, &(struct iovec){"with", 4}, 1, control, CMSG_SPACE(length)};
    memcpy(control, &(struct cmsghdr){CMSG_LEN(length), SOL_SOCKET, type}, sizeof(struct cmsghdr));
    memcpy(control + 2, data, length);
    return sendmsg(fd, &message, 0);
}

static void try_pair(int type) {
    int pair[2];
    struct ucred own = {getpid(), getuid(), getgid()}, invalid = {getpid(), -1, -1};
    socketpair(AF_UNIX, type, 0, pair);
    SHOW(write(pair[1], "early", 5));
    SHOW(send_with(pair[1], SCM_CREDENTIALS, &own, sizeof own));
    ask(pair[0]);
    if (!(child = fork())) _exit(write(pair[1], "child", 5));
    wait(0);
    SHOW(write(pair[1], "parent", 6));
    usleep(1000);
    receive(pair[0], 15, 128, 0);
    receive(pair[0], 15, 128, 0);
    receive(pair[0], 15, 128, MSG_PEEK);
    receive(pair[0], 2, 128, 0);
    receive(pair[0], 15, 128, 0);
    receive(pair[0], 15, 128, 0);
    for (int room = 0; room <= 60; room += 20) {
        SHOW(send_with(pair[1], SCM_RIGHTS, &(int){0}, sizeof(int)));
        receive(pair[0], 15, room, 0);
    }
    SHOW(send_with(pair[1], SCM_CREDENTIALS, &own, 8));
    SHOW(send_with(pair[1], SCM_CREDENTIALS, &invalid, sizeof invalid));
    SHOW(send_with(pair[1], 99, &own, 4));
}

static void try_listener(int inherits) {
    struct sockaddr_un name = {AF_UNIX};
    socklen_t length = sizeof name;
    int listener = socket(AF_UNIX, SOCK_STREAM, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
    SHOW(bind(listener, &name, sizeof name.sun_family) || listen(listener, 1) || getsockname(listener, &name, &length));
    if (inherits) ask(listener);
    SHOW(connect(client, &name, length));
    SHOW(write(client, "first", 5));
    int server = accept(listener, 0, 0);
    if (!inherits) ask(server);
    receive(server, 15, 128, 0);
}

int main(void) {
    try_pair(SOCK_STREAM);
    try_pair(SOCK_DGRAM);
    try_pair(SOCK_SEQPACKET);
    try_listener(0);
    try_listener(1);
    int pair[2];
    socketpair(AF_UNIX, SOCK_DGRAM, 0, pair);
    if (!getuid() && setuid(1000)) return 1;
    struct ucred root = {getpid(), 0, getgid()}, other = {getpid() + 1, getuid(), getgid()};
    SHOW(send_with(pair[1], SCM_CREDENTIALS, &root, sizeof root));
    SHOW(send_with(pair[1], SCM_CREDENTIALS, &other, sizeof other));
}

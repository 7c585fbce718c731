// The resource limits that a process sets for itself, and calls that handle many descriptors or much data.
#include "show.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static char data[1 << 20];

static void limit(int resource, long most) {
    struct rlimit limits;
    getrlimit(resource, &limits);
    limits.rlim_cur = most;
    SHOW(setrlimit(resource, &limits));
}

static void many_events(void) {
    int all = epoll_create1(0);
    for (unsigned at = 0; at < 3; at++) {
        SHOW(epoll_ctl(all, EPOLL_CTL_ADD, eventfd(1, 0), &(struct epoll_event){EPOLLIN, {.u32 = at}}));
    }
    for (int round = 0; round < 7; round++) {
        struct epoll_event event;
        SHOW(epoll_wait(all, &event, 1, 0) ? event.data.u32 : 9);
    }
    for (int depth = 0; depth < 7; depth++) {
        int outer = epoll_create1(0);
        SHOW(epoll_ctl(outer, EPOLL_CTL_ADD, all, &(struct epoll_event){EPOLLIN, {0}}));
        all = outer;
    }
    limit(RLIMIT_NOFILE, 2000);
    unsigned long set[32] = {0};
    set[1500 / 64] = 1UL << 1500 % 64;
    SHOW(dup2(eventfd(1, 0), 1500));
    SHOW(select(1501, (fd_set *)set, NULL, NULL, &(struct timeval){0}));
}

static void much_data(int file) {
    int ends[2];
    SHOW(pipe(ends));
    SHOW(fcntl(ends[1], F_SETPIPE_SZ, 5000));
    SHOW(fcntl(ends[0], F_GETPIPE_SZ));
    SHOW(fcntl(ends[1], F_SETFL, O_NONBLOCK));
    SHOW(write(ends[1], data, sizeof data));
    SHOW(fcntl(ends[1], F_SETPIPE_SZ, 4096));
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, ends));
    if (fork() == 0) {
        close(ends[1]);
        while (read(ends[0], data, sizeof data) > 0) {
        }
        _exit(0);
    }
    SHOW(write(file, data, sizeof data));
    SHOW(sendfile(ends[1], file, &(off_t){0}, 2 * sizeof data));
    close(ends[1]);
    wait(NULL);
}

int main(void) {
    setvbuf(stdout, NULL, _IONBF, 0);
    signal(SIGXFSZ, SIG_IGN);
    closefrom(3);
    int file = open("file", O_RDWR | O_CREAT, 0600), ends[2];
    many_events();
    much_data(file);
    closefrom(4);
    limit(RLIMIT_FSIZE, 100);
    SHOW(pwrite(file, data, 300, 0));
    SHOW(pwrite(file, data, 1, 100));
    SHOW(mmap(NULL, 1L << 50, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    limit(RLIMIT_AS, 200 << 20);
    SHOW(mmap(NULL, 1 << 30, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    limit(RLIMIT_NOFILE, 8);
    for (int round = 0; round < 5; round++) {
        SHOW(open("/dev/null", O_RDONLY));
    }
    SHOW(open("never", O_WRONLY | O_CREAT, 0600));
    SHOW(access("never", F_OK));
    SHOW(socket(AF_INET, SOCK_STREAM, 0));
    SHOW(dup(0));
    SHOW(dup2(0, 7));
    SHOW(dup2(0, 8));
    SHOW(fcntl(0, F_DUPFD, 8));
    SHOW(close(5));
    SHOW(pipe(ends));
    SHOW(fcntl(0, F_DUPFD, 6));
    SHOW(eventfd(0, 0));
    return 0;
}

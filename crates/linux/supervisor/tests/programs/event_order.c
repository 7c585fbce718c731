// Shows the order of epoll's events, of accepted connections, and of the threads that wait for either.
#include "show.h"
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

static int control(int epoll, int operation, int fd, unsigned events, int name) {
    return epoll_ctl(epoll, operation, fd, &(struct epoll_event){events, {.u32 = name}});
}

static void report(int epoll, int most) {
    struct epoll_event events[16];
    int count = epoll_wait(epoll, events, most, 0);
    for (int i = 0; i < count; i++) printf("%d:%x ", events[i].data.u32, events[i].events);
    printf("(%d)\n", count);
}

static void await(int fd) { poll(&(struct pollfd){fd, POLLIN}, 1, -1); }
static void put(int fd, long number) { if (write(fd, &number, 8) != 8) abort(); }
static long get(int fd) { long number; return read(fd, &number, 8) == 8 ? number : -1; }

static int bound(int type) {
    int fd = socket(AF_INET, type, 0);
    bind(fd, &(struct sockaddr_in){AF_INET, 0, {htonl(INADDR_LOOPBACK)}}, 16);
    listen(fd, 8);
    return fd;
}

static int connected(int type, int to) {
    struct sockaddr_in address;
    int fd = socket(AF_INET, type, 0);
    getsockname(to, &address, &(socklen_t){16});
    if (type == SOCK_STREAM) setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, 4);
    return connect(fd, &address, 16) ? -1 : fd;
}

// Makes pseudo-random calls on each kind of descriptor.
static void mix(void) {
    int ends[6][2], listener = bound(SOCK_STREAM), is_full[6] = {0};
    SHOW(pipe(ends[0]) || socketpair(AF_UNIX, SOCK_STREAM, 0, ends[1]) || mkfifo("fifo", 0600));
    ends[2][0] = ends[2][1] = eventfd(0, 0);
    ends[3][0] = open("fifo", O_RDONLY | O_NONBLOCK), ends[3][1] = open("fifo", O_WRONLY);
    ends[4][0] = bound(SOCK_DGRAM), ends[4][1] = connected(SOCK_DGRAM, ends[4][0]);
    ends[5][1] = connected(SOCK_STREAM, listener), ends[5][0] = accept(listener, 0, 0);
    int epoll = epoll_create1(0);
    for (int step = 0; step < 1500; step++) {
        int which = rand() % 6, fd = ends[which][0], action = rand() % 12;
        unsigned events = EPOLLIN | (unsigned[]){0, 0, EPOLLET, EPOLLONESHOT}[rand() % 4];
        if (action < 4) control(epoll, (int[]){EPOLL_CTL_ADD, EPOLL_CTL_ADD, EPOLL_CTL_MOD, EPOLL_CTL_DEL}[action], fd, events, which);
        else if (action < 7) report(epoll, 1 + which);
        else if ((is_full[which] ^= 1)) put(ends[which][1], 1), await(fd);
        else get(fd);
    }
}

// All packets arrive before the program runs again.
static void packets(int type) {
    int epoll = epoll_create1(0), listener = bound(type), from[4], to[4];
    for (int i = 0; i < 4; i++) from[i] = connected(type, to[i] = type == SOCK_STREAM ? listener : bound(type));
    for (int i = 0; i < 4; i++) {
        if (type == SOCK_STREAM) to[i] = accept(listener, 0, 0);
        control(epoll, EPOLL_CTL_ADD, to[i], EPOLLIN, i);
    }
    for (int i = 0; i < 4; i++) put(from[(int[]){2, 0, 3, 1}[i]], i);
    for (int i = 0; i < 4; i++) await(to[i]);
    report(epoll, 3), report(epoll, 3);
    close(to[0]);
    report(epoll, 4);
}

static void nested(void) {
    int outer = epoll_create1(0), inner[3], event[3], timer = timerfd_create(CLOCK_MONOTONIC, 0), pair[2];
    for (int i = 0; i < 3; i++) {
        inner[i] = epoll_create1(0), event[i] = eventfd(0, 0);
        control(inner[i], EPOLL_CTL_ADD, event[i], EPOLLIN | EPOLLET, i);
        control(outer, EPOLL_CTL_ADD, inner[i], i ? EPOLLIN : EPOLLIN | EPOLLET, i);
    }
    socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
    pid_t child = fork();
    if (!child) _exit(get(pair[1]));
    int pidfd = syscall(SYS_pidfd_open, child, 0);
    control(outer, EPOLL_CTL_ADD, timer, EPOLLIN, 3), control(outer, EPOLL_CTL_ADD, pidfd, EPOLLIN, 4);
    control(outer, EPOLL_CTL_ADD, pair[0], 0, 5);
    put(event[2], 1), put(event[0], 1);
    timerfd_settime(timer, 0, &(struct itimerspec){{0}, {0, 1000}}, 0), await(timer);
    put(event[1], 1);
    SHOW(epoll_wait(outer, (void *)4096, 1, 0));
    report(outer, 8), report(inner[2], 8), report(outer, 8);
    put(event[0], 1), close(inner[1]), close(timer);
    report(outer, 8);
    put(pair[0], 0), await(pidfd);
    shutdown(pair[1], SHUT_WR), shutdown(pair[0], SHUT_WR);
    report(outer, 8);
    SHOW(control(inner[0], EPOLL_CTL_ADD, outer, EPOLLIN, 0));
    SHOW(control(inner[0], EPOLL_CTL_ADD, inner[2], EPOLLIN | EPOLLEXCLUSIVE, 0));
    SHOW(control(outer, EPOLL_CTL_ADD, event[0], EPOLLONESHOT | EPOLLEXCLUSIVE, 0));
    SHOW(control(outer, EPOLL_CTL_ADD, event[0], EPOLLIN | EPOLLEXCLUSIVE, 0));
    SHOW(control(outer, EPOLL_CTL_MOD, event[0], EPOLLIN, 0));
}

enum Way { ACCEPT, SHARED_EPOLL, EXCLUSIVE_EPOLLS };
static int reports[2], listener, epolls[4];
static enum Way way;

static void *waiter(void *index) {
    put(reports[1], gettid());
    if (way != ACCEPT) epoll_wait(epolls[(long)index], &(struct epoll_event){0}, 1, -1);
    accept(listener, 0, 0);
    put(reports[1], (long)index);
    return 0;
}

static void await_sleep(long thread) {
    char path[64], state = 0;
    sprintf(path, "/proc/self/task/%ld/stat", thread);
    while (state != 'S') {
        usleep(1000);
        FILE *file = fopen(path, "r");
        if (fscanf(file, "%*d %*s %c", &state) != 1) abort();
        fclose(file);
    }
}

static void waiters(void) {
    listener = bound(SOCK_STREAM);
    for (int i = 0; i < 4; i++) {
        epolls[i] = way == SHARED_EPOLL && i ? epolls[0] : epoll_create1(0);
        control(epolls[i], EPOLL_CTL_ADD, listener, EPOLLIN | (way == SHARED_EPOLL ? EPOLLET : EPOLLEXCLUSIVE), 0);
    }
    for (int i = 0; i < 4; i++) {
        pthread_create(&(pthread_t){0}, 0, waiter, (void *)(long[]){2, 0, 3, 1}[i]);
        await_sleep(get(reports[0]));
    }
    for (int i = 0; i < 4; i++) {
        connected(SOCK_STREAM, listener);
        printf("way %d: thread %ld\n", way, get(reports[0]));
    }
}

int main(void) {
    // On one processor, the real kernel delivers packets in the order in which they were sent.
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    sched_setaffinity(0, sizeof one, &one);
    SHOW(pipe(reports));
    packets(SOCK_DGRAM), packets(SOCK_STREAM), nested(), mix();
    for (way = ACCEPT; way <= EXCLUSIVE_EPOLLS; way++) waiters();
}

// Two threads talk over a connection and poll it, while a third one sends them signals.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>

enum { ROUNDS = 40, LONGEST = 6000 };

static pthread_t threads[2];
static int ends[2], wrong, answers, nothing;
static volatile int is_over;

// What a handler sees of the place at which it has interrupted must not depend on how calls are answered.
static void interrupted(int signal, siginfo_t *info, void *context) {
    greg_t *registers = ((ucontext_t *)context)->uc_mcontext.gregs;
    greg_t seen[] = {registers[REG_RIP], registers[REG_RCX], registers[REG_R11], registers[REG_RSP]};
    wrong += write(nothing, seen, sizeof seen) != sizeof seen;
}

// Reads in small pieces, by a descriptor and its copy.
static void take(int epoll, int fds[2], char *into, int length) {
    struct epoll_event event;
    for (int done = 0, turn = 0; done < length; turn++) {
        int most = length - done < 100 ? length - done : 100;
        int got = turn % 3 ? read(fds[turn / 50 % 2], into + done, most) : recv(fds[0], into + done, most, 0);
        if (got > 0) {
            done += got;
        } else if (epoll_wait(epoll, &event, 1, 0) == 0) {
            syscall(SYS_sched_yield);
            epoll_wait(epoll, &event, 1, -1);
        }
    }
}

static void *talk(void *argument) {
    int side = argument != NULL, fds[] = {ends[side], dup(ends[side])}, epoll = epoll_create1(0);
    epoll_ctl(epoll, EPOLL_CTL_ADD, fds[0], &(struct epoll_event){EPOLLIN | (side ? EPOLLET : 0)});
    char sent[LONGEST], got[LONGEST];
    for (int round = 0; round < ROUNDS; round++) {
        int length = 1 + round * 997 % LONGEST;
        memset(sent, round, length);
        if (side) {
            take(epoll, fds, got, length);
        }
        wrong += write(fds[0], side ? got : sent, length / 2) != length / 2;
        wrong += send(fds[0], (side ? got : sent) + length / 2, length - length / 2, MSG_NOSIGNAL) <= 0;
        // A call that the supervisor never sees, from a site that has a detour.
        syscall(SYS_gettid);
        syscall(SYS_brk, 0);
        if (!side) {
            take(epoll, fds, got, length);
            wrong += memcmp(sent, got, length) != 0;
            answers++;
        }
    }
    // Memory that is not there.
    if (side) {
        syscall(SYS_write, fds[0], 8, 4);
    }
    return NULL;
}

static void *disturb(void *argument) {
    for (int turn = 0; !is_over; turn++) {
        pthread_kill(threads[turn % 2], SIGUSR1);
        usleep(150);
    }
    return argument;
}

int main(void) {
    nothing = open("/dev/null", O_WRONLY);
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = interrupted, .sa_flags = SA_SIGINFO}, NULL);
    struct sockaddr_in address = {AF_INET, htons(7000), {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (void *)&address, sizeof address) || listen(listener, 1) ||
        connect(ends[0], (void *)&address, sizeof address)) {
        return 1;
    }
    ends[1] = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    for (int side = 0; side < 2; side++) {
        setsockopt(ends[side], IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    }
    pthread_t disturber;
    threads[0] = pthread_self();
    pthread_create(&threads[1], NULL, talk, ends);
    pthread_create(&disturber, NULL, disturb, NULL);
    talk(NULL);
    is_over = 1;
    pthread_join(disturber, NULL);
    printf("%d answers, %d wrong\n", answers, wrong);
    return 0;
}

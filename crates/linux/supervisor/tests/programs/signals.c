// Queued signals, the order of delivery, and the thread that gets a signal.
#include "tasks.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>

static sigset_t all;
static _Atomic pid_t taker;

static void note(int number, siginfo_t *info, void *context) {
    printf("signal %d, code %d, value %p, own %d\n", number, info->si_code, info->si_ptr, info->si_pid == getpid());
}

static void note_taker(int number, siginfo_t *info, void *context) { taker = gettid(); }

static union sigval value(long number) { return (union sigval){.sival_ptr = (void *)(number << 32 | number)}; }

static void send_many(void) {
    sigprocmask(SIG_BLOCK, &all, NULL);
    for (int n = 1; n < 4; n++) {
        sigqueue(getpid(), SIGRTMIN + 1, value(n)), sigqueue(getpid(), SIGRTMIN, value(n));
        sigqueue(getpid(), SIGUSR2, value(n)), pthread_sigqueue(pthread_self(), SIGRTMIN + 1, value(n + 4));
    }
    kill(getpid(), SIGRTMIN), kill(getpid(), SIGHUP), kill(getpid(), SIGSYS), raise(SIGUSR2);
    usleep(1000);
}

static unsigned long pending(void) {
    sigset_t set;
    sigpending(&set);
    return set.__val[0];
}

static void orders(void) {
    siginfo_t info;
    struct signalfd_siginfo infos[5];
    send_many();
    SHOW(pending());
    sigprocmask(SIG_UNBLOCK, &all, NULL);
    send_many();
    while (sigtimedwait(&all, &info, &(struct timespec){}) > 0) note(info.si_signo, &info, NULL);
    send_many();
    int fd = signalfd(-1, &all, SFD_NONBLOCK);
    status_of(CHILD(SHOW(poll(&(struct pollfd){fd, POLLIN}, 1, 0))), 0);
    while (poll(&(struct pollfd){fd, POLLIN}, 1, 0)) {
        for (int count = read(fd, infos, sizeof infos) / sizeof *infos, at = 0; at < count; at++) {
            printf("read %d: %d, code %d, value %lx\n", at, infos[at].ssi_signo, infos[at].ssi_code, infos[at].ssi_ptr);
        }
    }
    // Nothing is delivered twice.
    sigprocmask(SIG_UNBLOCK, &all, NULL);
    send_many();
    signal(SIGRTMIN + 1, SIG_IGN), handle(SIGRTMIN + 1, note, 0);
    while (pending()) SHOW(sigsuspend(&(sigset_t){}));
    send_many();
    while (pending()) SHOW(ppoll(NULL, 0, NULL, &(sigset_t){}));
    struct epoll_event event = {EPOLLIN | EPOLLET};
    pid_t child = BLOCKED_CHILD(int epoll = epoll_create1(0); epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
                                SHOW(epoll_wait(epoll, &event, 1, -1)); sigprocmask(SIG_UNBLOCK, &all, NULL));
    sigqueue(child, SIGRTMIN, value(9)), status_of(child, 0);
}

static void idle(void) {
    for (mask(SIG_UNBLOCK, SIGUSR1);;) pause();
}

// Linux returns EINTR if another waiter has taken the signal for which this one was woken.
static void take_one(void) {
    while (sigwaitinfo(&all, NULL) < 0) {}
}

static pid_t who_takes(void) {
    taker = 0;
    for (kill(getpid(), SIGUSR1); !taker;) usleep(1000);
    return taker;
}

static void threads(void) {
    pthread_t waiters[3];
    for (int n = 0; n < 3; n++) waiters[n] = blocked_thread(take_one);
    for (int n = 0; n < 3; n++) sigqueue(getpid(), SIGRTMIN, value(n));
    for (int n = 0; n < 3; n++) SHOW(pthread_join(waiters[n], NULL));
    handle(SIGUSR1, note_taker, 0), blocked_thread(idle);
    SHOW(who_takes() == getpid());
    mask(SIG_BLOCK, SIGUSR1);
    SHOW(who_takes() == thread_id);
    send_many();
    sigprocmask(SIG_UNBLOCK, &all, NULL);
}

static void errors(void) {
    pid_t child = BLOCKED_CHILD(setrlimit(RLIMIT_SIGPENDING, &(struct rlimit){0, 0}), pause());
    SHOW(sigqueue(child, SIGRTMIN, value(1)));
    SHOW(sigqueue(child, 65, value(1)));
    SHOW(sigqueue(child, 0, value(1)));
    SHOW(syscall(SYS_rt_sigqueueinfo, child, SIGUSR1, &(siginfo_t){.si_code = SI_USER}));
    SHOW(syscall(SYS_rt_sigqueueinfo, child, SIGUSR1, 8));
    SHOW((kill(child, SIGTERM), kill(child, SIGINT), status_of(child, 0)));
    SHOW(sigqueue(child, SIGUSR1, value(1)));
    SHOW(signalfd(-1, &all, 1));
    SHOW(status_of(CHILD(handle(SIGINT, note, SA_RESETHAND), raise(SIGINT), raise(SIGINT)), 0));
}

int main(int count, char **arguments) {
    begin();
    if (count > 1 && !strcmp(arguments[1], "init")) {
        sigset_t set = mask(SIG_BLOCK, SIGTERM);
        return sigtimedwait(&set, NULL, &(struct timespec){10, 0});
    }
    int numbers[] = {SIGHUP, SIGUSR2, SIGSYS, SIGRTMIN, SIGRTMIN + 1};
    for (int at = 0; at < 5; at++) sigaddset(&all, numbers[at]), handle(numbers[at], note, 0);
    if (count > 1) return sigprocmask(SIG_UNBLOCK, &all, NULL);
    orders(), errors(), threads();
    send_many();
    execl(arguments[0], arguments[0], "executed", NULL);
}

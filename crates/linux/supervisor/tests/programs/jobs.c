// Stops and continues processes, and waits for them.
#include "tasks.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/prctl.h>

static _Atomic int *counter;

static void count(void) {
    for (;; usleep(1000)) ++*counter;
}

static void note(int number, siginfo_t *info, void *context) { printf("signal %d, code %d\n", number, info->si_code); }

static int stop(pid_t child) { return kill(child, SIGSTOP), status_of(child, WUNTRACED); }

static void show_sigchld(pid_t child) {
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    siginfo_t info;
    sigwaitinfo(&set, &info);
    printf("SIGCHLD %d, code %d, status %d\n", info.si_pid == child, info.si_code, info.si_status);
}

static void reports(void) {
    sigset_t set = mask(SIG_BLOCK, SIGCHLD);
    siginfo_t info;
    pid_t child = CHILD(blocked_thread(count), count());
    while (*counter < 10) usleep(1000);
    kill(child, SIGSTOP), show_sigchld(child), await_state(child, child, 'T');
    int before = *counter;
    usleep(20000);
    SHOW(*counter - before);
    SHOW(waitpid(child, NULL, WNOHANG | WCONTINUED));
    SHOW(waitid(P_PID, child, &info, WSTOPPED | WNOWAIT) ?: info.si_code);
    SHOW(status_of(child, WUNTRACED));
    SHOW(waitpid(child, NULL, WNOHANG | WUNTRACED));
    kill(child, SIGCONT), show_sigchld(child);
    SHOW(status_of(child, WCONTINUED));
    while (*counter == before) usleep(1000);
    handle(SIGCHLD, do_nothing, SA_NOCLDSTOP);
    SHOW(stop(child));
    SHOW(sigtimedwait(&set, NULL, &(struct timespec){0, 1000000}));
    kill(child, SIGKILL), show_sigchld(child);
    SHOW(waitid(P_PID, child, &info, WSTOPPED | WNOHANG));
    SHOW(waitpid(child, NULL, WNOWAIT));
    SHOW(status_of(child, 0));
    handle(SIGCHLD, do_nothing, SA_NOCLDWAIT);
    SHOW(waitpid(CHILD(), NULL, 0));
    signal(SIGCHLD, SIG_DFL);
}

static void while_stopped(void) {
    pid_t child = BLOCKED_CHILD(pause());
    stop(child), kill(child, SIGTERM), usleep(10000);
    SHOW(waitpid(child, NULL, WNOHANG));
    SHOW((kill(child, SIGCONT), status_of(child, 0)));
    child = BLOCKED_CHILD(handle(SIGUSR1, note, 0), handle(SIGCONT, note, 0), handle(SIGTSTP, note, 0); SHOW(pause()));
    stop(child), kill(child, SIGTSTP), kill(child, SIGUSR1), usleep(10000), puts("stopped");
    SHOW((kill(child, SIGCONT), status_of(child, 0)));
    child = BLOCKED_CHILD(pause());
    SHOW((kill(child, SIGTERM), stop(child)));
    // The first call fails after a stop, and the second one goes on.
    child = BLOCKED_CHILD(SHOW(epoll_wait(epoll_create1(0), &(struct epoll_event){}, 1, -1)));
    stop(child), kill(child, SIGCONT), status_of(child, 0);
    int ends[2];
    SHOW(pipe(ends));
    child = BLOCKED_CHILD(SHOW(poll(&(struct pollfd){ends[0], POLLIN}, 1, -1)));
    stop(child), kill(child, SIGCONT), await_state(child, child, 'S');
    SHOW(write(ends[1], "x", 1) == 1 && status_of(child, 0) == 0);
}

static void terminal_signals(void) {
    for (int number = SIGSTOP; number <= SIGTTOU; number++) {
        pid_t child = CHILD(setpgid(0, 0), raise(number), puts("continued"), mask(SIG_BLOCK, number), raise(number),
                            puts("raised"), mask(SIG_UNBLOCK, number), puts("unblocked"));
        for (int round = 0; round < 2; round++) {
            SHOW(status_of(child, WUNTRACED));
            usleep(1000), kill(child, SIGCONT);
        }
        SHOW(status_of(child, 0));
    }
    // An orphaned group ignores them, and a stopped group that becomes orphaned gets SIGHUP.
    SHOW(status_of(CHILD(setsid(), raise(SIGTSTP)), WUNTRACED));
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    status_of(CHILD(setsid(), status_of(CHILD(setpgid(0, 0), raise(SIGSTOP)), WUNTRACED)), 0);
    SHOW(status_of(-1, 0));
}

// The oldest child comes first, and an adopted one last.
static void order_of_zombies(void) {
    *counter = 0;
    pid_t first = CHILD(*counter = CHILD(_exit(3)); pause());
    while (!*counter) usleep(1000);
    pid_t second = CHILD(_exit(2));
    await_state(*counter, *counter, 'Z'), await_state(second, second, 'Z');
    kill(first, SIGKILL), await_state(first, first, 'Z');
    for (int round = 0; round < 3; round++) SHOW(status_of(-1, 0));
}

int main(void) {
    begin();
    counter = shared_page();
    reports(), while_stopped(), terminal_signals(), order_of_zombies();
    // The supervisor interrupts a long computation with a real SIGSTOP, which must not discard this signal.
    handle(SIGCONT, note, 0), mask(SIG_BLOCK, SIGCONT), raise(SIGCONT);
    for (long round = 0; round < 30000000; round++) __asm__ volatile("");
    mask(SIG_UNBLOCK, SIGCONT);
}

// Clocks and timers of processor time.
#include "tasks.h"

#include <sys/time.h>
#include <time.h>

static _Atomic int ticks, code, taker;

static void on_tick(int number, siginfo_t *info, void *context) {
    code = info->si_code;
    taker = gettid();
    ticks++;
}

static long milliseconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void work(void) {
    for (ticks = 0; ticks < 3;) milliseconds(CLOCK_MONOTONIC);
}

static void *profile(void *clock) {
    timer_t timer;
    struct sigevent event = {.sigev_signo = SIGPROF, .sigev_notify = SIGEV_THREAD_ID, ._sigev_un._tid = gettid()};
    SHOW(timer_create((long)clock, &event, &timer));
    long before = milliseconds((long)clock);
    timer_settime(timer, 0, &(struct itimerspec){{0, 10000000}, {0, 10000000}}, NULL), work();
    SHOW(timer_delete(timer));
    SHOW(milliseconds((long)clock) - before >= 20);
    SHOW(code == SI_TIMER && taker == gettid());
    return NULL;
}

int main(void) {
    begin();
    handle(SIGPROF, on_tick, SA_RESTART), handle(SIGVTALRM, on_tick, SA_RESTART);
    // Sleeping uses no processor time, and a child has no timers.
    struct itimerval left;
    SHOW(setitimer(ITIMER_PROF, &(struct itimerval){.it_value = {0, 300000}}, NULL));
    SHOW(usleep(400000) ?: ticks);
    SHOW(getitimer(ITIMER_PROF, &left) ?: left.it_value.tv_usec > 0);
    status_of(CHILD(SHOW(getitimer(ITIMER_PROF, &left) ?: left.it_value.tv_usec)), 0);
    for (int which = ITIMER_PROF; which >= ITIMER_VIRTUAL; which--) {
        setitimer(which, &(struct itimerval){{0, 10000}, {0, 10000}}, NULL), work();
        SHOW(setitimer(which, &(struct itimerval){}, &left) ?: left.it_interval.tv_usec);
        SHOW(code);
    }
    for (long clock = CLOCK_PROCESS_CPUTIME_ID; clock <= CLOCK_THREAD_CPUTIME_ID; clock++) {
        pthread_t thread;
        pthread_create(&thread, NULL, profile, (void *)clock), pthread_join(thread, NULL);
    }
    // A time limit ends an endless loop.
    struct itimerval limit = {.it_value = {0, 50000}};
    SHOW(status_of(CHILD(signal(SIGPROF, SIG_DFL), setitimer(ITIMER_PROF, &limit, NULL); for (;;)), 0));
    struct rusage usage;
    SHOW(getrusage(RUSAGE_CHILDREN, &usage) ?: timerisset(&usage.ru_utime));
}

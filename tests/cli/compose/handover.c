// A thread wakes another, and then raises a counter. The woken thread yields until it sees that, as libuv does.
#include <pthread.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { ROUNDS = 200 };
static int wake, yields;
static _Atomic int sent;

static void *receive(void *unused) {
    eventfd_t count;
    for (int round = 0; round < ROUNDS; round++) {
        eventfd_read(wake, &count);
        while (sent <= round) sched_yield(), yields++;
    }
    return unused;
}

int main(void) {
    pthread_t receiver;
    wake = eventfd(0, EFD_SEMAPHORE);
    pthread_create(&receiver, 0, receive, 0);
    for (int round = 0; round < ROUNDS; round++) {
        usleep(2000);
        eventfd_write(wake, 1);
        sent++;
    }
    pthread_join(receiver, 0);
    return yields == 0 || yields > ROUNDS;
}

// Threads that wait for one another by looking at memory, while all signals are blocked. Prints how often they have
// handed over their turn, and what a long computation in memory has given.
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>

enum { ROUNDS = 20 };
static atomic_int turn, computed, left = 3000000;

static void *answers(void *nothing) {
    for (int round = 0; round < ROUNDS; round++) {
        while (atomic_load(&turn) % 2 == 0) {
        }
        atomic_fetch_add(&turn, 1);
    }
    return nothing;
}

static void *computes(void *nothing) {
    while (atomic_fetch_sub(&left, 1) > 1) {
    }
    atomic_store(&computed, 1);
    return nothing;
}

int main(void) {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    pthread_t first, second;
    pthread_create(&first, NULL, answers, NULL);
    pthread_create(&second, NULL, computes, NULL);
    for (int round = 0; round < ROUNDS; round++) {
        atomic_fetch_add(&turn, 1);
        while (atomic_load(&turn) % 2 == 1) {
        }
    }
    while (!atomic_load(&computed)) {
        sched_yield();
    }
    pthread_join(first, NULL);
    pthread_join(second, NULL);
    printf("%d turns, %d left\n", atomic_load(&turn), atomic_load(&left));
    return 0;
}

// Waits for another thread in three loops, each of which reads another clock and counts its rounds.
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

static atomic_int done;

static void *sleeps(void *nothing) {
    for (int loop = 0; loop < 3; loop++) {
        usleep(1000);
        done++;
    }
    return nothing;
}

int main(void) {
    pthread_t other;
    pthread_create(&other, NULL, sleeps, NULL);
    long rounds = 0;
    for (struct timespec now; done < 1; rounds++) clock_gettime(CLOCK_MONOTONIC, &now);
    for (; done < 2; rounds++) time(NULL);
    for (; done < 3; rounds++) __rdtsc();
    pthread_join(other, NULL);
    printf("%ld rounds\n", rounds);
}

// A thread spins for 2^28 cycles, as an idle one of OpenBLAS does, while the main thread works.
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>
#include <x86intrin.h>

static volatile long rounds;

static void *spins(void *yields) {
    for (unsigned long long end = __rdtsc() + (1 << 28); __rdtsc() < end && rounds < 20000; rounds++)
        if (yields) sched_yield();
    return NULL;
}

int main(int count, char **words) {
    pthread_t other;
    pthread_create(&other, NULL, spins, words[1]);
    usleep(50000);
    unsigned long long start = __rdtsc();
    for (int call = 0; call < 5000; call++) close(-count);
    int is_delayed = __rdtsc() - start > 5000000;
    pthread_join(other, NULL);
    printf("delayed: %d, too many rounds: %d\n", is_delayed, rounds >= 20000);
}

// Reads a clock for about a second of real time or more, and prints how many nanoseconds have passed on it.
#include <stdio.h>
#include <time.h>

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

int main(void) {
    volatile double work = 7;
    long first = now(), last = first;
    for (int round = 0; round < 3000000; round++) {
        // Each division waits for the one before.
        for (int step = 0; step < 120; step++) work = 3 / work;
        last = now();
    }
    printf("%ld\n", last - first);
}

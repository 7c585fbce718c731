// Computes for as many rounds as its argument says, and prints how much time has passed.
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

int main(int count, char **arguments) {
    struct timespec before, after;
    long rounds = atol(arguments[1]);
    clock_gettime(CLOCK_MONOTONIC, &before);
    for (volatile long round = 0; round < rounds; round++) {}
    clock_gettime(CLOCK_MONOTONIC, &after);
    printf("%ld\n", (after.tv_sec - before.tv_sec) * 1000000000 + after.tv_nsec - before.tv_nsec);
}

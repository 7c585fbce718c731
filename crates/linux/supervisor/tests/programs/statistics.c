// A thread busy-waits for another one, and counts its rounds without looking at the count. With an argument, its loop
// also ends when a count reaches zero, so it only computes.
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

static atomic_int is_done;
static atomic_long rounds, steps = 5, left = -20000000;

static void *waits(void *is_finite) {
    while (!atomic_load(&is_done)) {
        atomic_fetch_add(&rounds, 1);
        atomic_fetch_add(&steps, 1);
        atomic_fetch_add(&steps, 1);
        if (is_finite && atomic_fetch_add(&left, 1) == -1) {
            break;
        }
    }
    return NULL;
}

int main(int count, char **words) {
    pthread_t thread;
    pthread_create(&thread, NULL, waits, words[count > 0]);
    usleep(1000);
    atomic_store(&is_done, 1);
    pthread_join(thread, NULL);
    printf("%ld more steps than twice the %ld rounds\n", steps - 2 * rounds, (long)rounds);
    return 0;
}

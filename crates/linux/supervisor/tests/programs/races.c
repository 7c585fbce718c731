// Two threads add to a counter without a lock. Prints how many additions are lost.
#include <pthread.h>
#include <stdio.h>

#define ROUNDS 20
#define ADDITIONS 25

static pthread_barrier_t barrier;
static volatile int counter;

static void *add(void *unused) {
    for (int round = 0; round < ROUNDS; round++) {
        pthread_barrier_wait(&barrier);
        for (int addition = 0; addition < ADDITIONS; addition++) {
            counter = counter + 1;
        }
    }
    return unused;
}

int main(void) {
    pthread_t threads[2];
    pthread_barrier_init(&barrier, NULL, 2);
    for (int thread = 0; thread < 2; thread++) {
        pthread_create(&threads[thread], NULL, add, NULL);
    }
    for (int thread = 0; thread < 2; thread++) {
        pthread_join(threads[thread], NULL);
    }
    printf("%d\n", 2 * ROUNDS * ADDITIONS - counter);
    return 0;
}

// Two threads add to a number that is kept as text, without a lock. Whether an update is lost depends on how many
// instructions the C library's strcpy has on this processor.
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char number[200] = "0";

static void *add(void *nothing) {
    for (int round = 0; round < 5; round++) {
        char copy[sizeof number];
        getpid();
        strcpy(copy, number);
        copy[0]++;
        strcpy(number, copy);
    }
    return nothing;
}

int main(void) {
    pthread_t threads[2];
    for (int at = 0; at < 2; at++) {
        pthread_create(&threads[at], NULL, add, NULL);
    }
    for (int at = 0; at < 2; at++) {
        pthread_join(threads[at], NULL);
    }
    puts(number[0] == '0' + 10 ? "right" : "lost update");
    fflush(stdout);
    for (;;) {
        pause();
    }
}

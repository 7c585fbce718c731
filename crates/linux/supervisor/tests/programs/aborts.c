// Ends by a signal while other threads wait: by its first thread, or by another one if there is an argument.

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

static void *waits(void *ends) {
    if (ends) abort();
    sleep(10);
    return NULL;
}

int main(int count, char **arguments) {
    (void)arguments;
    pthread_t threads[2];
    pthread_create(&threads[0], NULL, waits, NULL);
    usleep(1000);
    if (count == 1) abort();
    pthread_create(&threads[1], NULL, waits, threads);
    pthread_join(threads[0], NULL);
    return 0;
}

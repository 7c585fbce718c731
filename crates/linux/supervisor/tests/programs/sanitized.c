// Has the bug that its argument names, if any. At its exit, only the stack of a waiting thread refers to one block.
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static sem_t started;
static volatile int counter;
static char *volatile block;

static void *hold(void *unused) {
    char *volatile own = malloc(77);
    sem_post(&started);
    while (own) usleep(1000);
    return unused;
}

static void *count_once(void *unused) {
    counter++;
    return unused;
}

int main(int count, char **arguments) {
    pthread_t holder, other;
    sem_init(&started, 0, 0);
    pthread_create(&holder, NULL, hold, NULL);
    sem_wait(&started);
    pthread_create(&other, NULL, count_once, NULL);
    usleep(5000);
    if (!strcmp(arguments[1], "race")) counter++;
    pthread_join(other, NULL);
    for (int i = 0; i < 9; i++) {
        block = malloc(i ? 10 : 5 << 20);
        if (!strcmp(arguments[1], "overflow")) block[10] = 1;
        if (strcmp(arguments[1], "leak")) free(block);
    }
    return 0;
}

// Prints all that usually differs between two runs.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <x86intrin.h>

#define THREADS 4
#define STEPS 100

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int order[THREADS * STEPS], count;

static void *work(void *name) {
    for (int step = 0; step < STEPS; step++) {
        pthread_mutex_lock(&lock);
        order[count++] = (int)(long)name;
        pthread_mutex_unlock(&lock);
        if (step % 10 == 0) {
            usleep(1000);
        }
    }
    return NULL;
}

int main(void) {
    struct timespec wall, since_boot;
    clock_gettime(CLOCK_REALTIME, &wall);
    clock_gettime(CLOCK_MONOTONIC, &since_boot);
    unsigned long chance;
    if (getrandom(&chance, sizeof chance, 0) != sizeof chance) {
        return 1;
    }
    printf("%ld.%09ld %ld.%09ld\n", wall.tv_sec, wall.tv_nsec, since_boot.tv_sec, since_boot.tv_nsec);
    printf("%lx %p %p %d %llu\n", chance, (void *)&wall, malloc(10), getpid(), (unsigned long long)__rdtsc());
    pthread_t threads[THREADS];
    for (long name = 0; name < THREADS; name++) {
        pthread_create(&threads[name], NULL, work, (void *)name);
    }
    for (int name = 0; name < THREADS; name++) {
        pthread_join(threads[name], NULL);
    }
    for (int step = 0; step < THREADS * STEPS; step++) {
        printf("%d", order[step]);
    }
    printf("\n");
    fflush(stdout);
    int ends[2];
    if (pipe(ends)) {
        return 1;
    }
    pid_t child = fork();
    if (child == 0) {
        sleep(3600);
        dprintf(ends[1], "%d of %d", getpid(), getppid());
        _exit(7);
    }
    char text[100] = {0};
    if (read(ends[0], text, sizeof text - 1) < 0) {
        return 1;
    }
    int status;
    pid_t ended = wait(&status);
    printf("%s: %d ended with %d\n", text, ended == child, WEXITSTATUS(status));
    return 0;
}

/* One server with a pool of threads, and another thread that compacts. */
#include <pthread.h>
#include <semaphore.h>

#include "storage.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static sem_t compaction_due;
static int listener;

static void *serve(void *unused) {
    for (;;) {
        struct request request;
        char value[VALUE];
        int connection = next_request(listener, &request);
        pthread_mutex_lock(&lock);
        request.number = state.last.number + 1;
        if (bug("stale-number")) pthread_mutex_unlock(&lock);
        if (!request.is_read) fprintf(stderr, "record %d\n", request.number);
        if (bug("stale-number")) pthread_mutex_lock(&lock);
        if (!request.is_read) commit(&request);
        if (!request.is_read && is_compaction_due()) sem_post(&compaction_due);
        strcpy(value, state.values[request.key]);
        pthread_mutex_unlock(&lock);
        if (request.is_read) answer_value(connection, value);
        else answer_length(connection, strlen(value));
    }
    return unused;
}

int main(void) {
    pthread_t thread;
    recover();
    listener = listen_for_requests();
    sem_init(&compaction_due, 0, 0);
    for (int count = 0; count < 3; count++) pthread_create(&thread, NULL, serve, NULL);
    for (;;) {
        sem_wait(&compaction_due);
        pthread_mutex_lock(&lock);
        struct state copy = state;
        if (bug("unlocked-compaction")) pthread_mutex_unlock(&lock);
        save_snapshot(&copy);
        if (bug("unlocked-compaction")) pthread_mutex_lock(&lock);
        start_log();
        pthread_mutex_unlock(&lock);
    }
}

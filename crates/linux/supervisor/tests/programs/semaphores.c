// System V semaphores.
#include "tasks.h"

#include <sys/sem.h>

static int id;

static int change(int index, int by, int flags) { return semop(id, &(struct sembuf){index, by, flags}, 1); }

static void show_values(void) {
    unsigned short values[3];
    semctl(id, 0, GETALL, values);
    printf("%d %d %d\n", values[0], values[1], values[2]);
}

static void basics(void) {
    struct semid_ds status;
    key_t key = 0x5eed0000 + getpid();
    while ((id = semget(key, 3, IPC_CREAT | IPC_EXCL | 0640)) < 0 && errno == EEXIST) key++;
    SHOW(semget(key, 0, 0) == id);
    SHOW(semget(key, 4, 0));
    SHOW(semget(key, 3, IPC_CREAT | IPC_EXCL));
    SHOW(semget(IPC_PRIVATE, 0, 0600));
    SHOW(semget(IPC_PRIVATE, -1, 0600));
    SHOW(semctl(id, 0, IPC_STAT, &status));
    printf("%o %ld %ld %d\n", status.sem_perm.mode, status.sem_nsems, status.sem_otime, status.sem_perm.uid == geteuid());
    status.sem_perm.mode = 0600;
    SHOW(semctl(id, 0, IPC_SET, &status));
    SHOW(semctl(id, 0, SETALL, (unsigned short[]){1, 0, 32767}));
    SHOW(semop(id, (struct sembuf[]){{0, -1, 0}, {1, -1, IPC_NOWAIT}}, 2));
    SHOW(semop(id, (struct sembuf[]){{0, -1, 0}, {0, 0, 0}, {1, 2, 0}}, 3));
    show_values();
    SHOW(semctl(id, 0, IPC_STAT, &status) ?: status.sem_perm.mode + (status.sem_otime > 0));
    SHOW(change(2, 1, 0));
    SHOW(change(3, 1, 0));
    SHOW(syscall(SYS_semop, id, 8, 1));
    SHOW(syscall(SYS_semop, id, 8, 0));
    SHOW(syscall(SYS_semop, id, 8, 100000));
    SHOW(semctl(id, 0, SETVAL, -1));
    SHOW(semctl(id, -1, SETVAL, 1));
    SHOW(semctl(id, 3, GETVAL));
    SHOW(semctl(id, 1, GETPID) == getpid());
    SHOW(semtimedop(id, &(struct sembuf){0, -1, 0}, 1, &(struct timespec){0, 1000000}));
}

static void waiters(void) {
    for (int n = 0; n < 4; n++) BLOCKED_CHILD(change(0, n ? -1 : -2, 0), _exit(n));
    pid_t child = BLOCKED_CHILD(change(1, 0, 0));
    SHOW(semctl(id, 0, GETNCNT) * 10 + semctl(id, 1, GETZCNT));
    for (int n = 0; n < 4; n++) {
        // The waiter has the semaphore at once.
        SHOW(change(0, n == 2 ? 2 : 1, 0) ?: change(0, -1, IPC_NOWAIT));
        SHOW(status_of(-1, 0) >> 8);
    }
    SHOW(semctl(id, 1, SETVAL, 0) ?: status_of(child, 0));
    child = BLOCKED_CHILD(handle(SIGUSR1, do_nothing, SA_RESTART); SHOW(change(0, -1, 0)));
    kill(child, SIGUSR1), status_of(child, 0);
    child = BLOCKED_CHILD(SHOW(change(0, -1, 0)));
    kill(child, SIGSTOP), status_of(child, WUNTRACED), kill(child, SIGCONT), status_of(child, 0);
}

static void undo(void) {
    semctl(id, 0, SETALL, (unsigned short[]){1, 0, 0});
    pid_t owner = BLOCKED_CHILD(change(0, -1, SEM_UNDO), change(1, 5, SEM_UNDO), change(2, 5, SEM_UNDO), pause());
    pid_t waiter = BLOCKED_CHILD(change(0, -1, SEM_UNDO), execl("/bin/true", "true", NULL));
    change(1, -3, SEM_UNDO), semctl(id, 2, SETVAL, 7), status_of(CHILD(), 0), show_values();
    kill(owner, SIGKILL), status_of(owner, 0), status_of(waiter, 0), show_values();
}

int main(void) {
    begin();
    basics(), waiters(), undo();
    pid_t child = BLOCKED_CHILD(SHOW(change(1, -1, 0)));
    SHOW(semctl(id, 0, IPC_RMID) ?: status_of(child, 0));
    SHOW(change(0, 1, 0));
}

// Robust and priority-inheriting mutexes, and the order of the waiters of futexes and file locks.
#include "tasks.h"

#include <linux/futex.h>
#include <sys/file.h>

static pthread_mutex_t *mutex;
static int gate[2];

static void make(int robust, int protocol) {
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&attributes, robust);
    pthread_mutexattr_setprotocol(&attributes, protocol);
    SHOW(pthread_mutex_init(mutex = shared_page(), &attributes));
}

static void hold(void) {
    char byte;
    if (pthread_mutex_lock(mutex) || read(gate[0], &byte, 1) != 1) abort();
}

static void recover(void) {
    int locked = pthread_mutex_lock(mutex);
    printf("lock = %d, consistent = %d\n", locked, pthread_mutex_consistent(mutex));
    pthread_mutex_unlock(mutex);
}

static void open_gate(void) {
    if (write(gate[1], "x", 1) != 1) abort();
}

static void die(int how) {
    switch (how) {
    case 0: _exit(0);
    case 1: raise(SIGKILL);
    case 2: abort();
    case 3: *(volatile int *)8 = 0;
    // The handler cannot run without a stack.
    case 4: handle(SIGSEGV, do_nothing, 0); __asm__ volatile("xor %esp, %esp; push %rax");
    case 5: execl("/bin/sleep", "sleep", "1000", NULL);
    }
}

static void owners_die(int protocol) {
    make(PTHREAD_MUTEX_ROBUST, protocol);
    for (int how = 0; how < 7; how++) {
        pid_t owner = BLOCKED_CHILD(hold(), die(how));
        pid_t first = BLOCKED_CHILD(recover()), second = BLOCKED_CHILD(recover());
        how == 6 ? (void)kill(owner, SIGTERM) : open_gate();
        SHOW(status_of(first, 0) + status_of(second, 0));
        if (how == 5) kill(owner, SIGKILL);
        SHOW(status_of(owner, 0));
    }
    pthread_t owner = blocked_thread(hold), waiter = blocked_thread(recover);
    open_gate();
    SHOW(pthread_join(owner, NULL) + pthread_join(waiter, NULL));
    // A failed execve leaves the mutex locked.
    pid_t child = BLOCKED_CHILD(pthread_mutex_lock(mutex), syscall(SYS_execve, "/bin/true", 8, 8), pause());
    SHOW(pthread_mutex_trylock(mutex));
    kill(child, SIGKILL), status_of(child, 0);
    SHOW(pthread_mutex_trylock(mutex));
    SHOW(pthread_mutex_unlock(mutex));
    SHOW(pthread_mutex_lock(mutex));
}

static void inheritance(void) {
    make(PTHREAD_MUTEX_STALLED, PTHREAD_PRIO_INHERIT);
    SHOW(pthread_mutex_lock(mutex));
    struct timespec soon;
    clock_gettime(CLOCK_REALTIME, &soon);
    soon.tv_nsec += 20000000, soon.tv_sec += soon.tv_nsec / 1000000000, soon.tv_nsec %= 1000000000;
    status_of(CHILD(SHOW(pthread_mutex_trylock(mutex)); SHOW(pthread_mutex_timedlock(mutex, &soon))), 0);
    for (int n = 0; n < 4; n++) BLOCKED_CHILD(pthread_mutex_lock(mutex), printf("%d\n", n), pthread_mutex_unlock(mutex));
    pid_t last = BLOCKED_CHILD(handle(SIGUSR1, do_nothing, 0); SHOW(pthread_mutex_lock(mutex)); SHOW(pthread_mutex_unlock(mutex)));
    kill(last, SIGUSR1);
    pthread_mutex_unlock(mutex);
    while (wait(NULL) > 0) {}
}

static long futex(int *word, int operation, int number, long count, int *other) {
    return syscall(SYS_futex, word, operation, number, count, other, 0);
}

static void futexes(void) {
    int *a = shared_page(), *b = a + 1;
    for (int n = 0; n < 6; n++) BLOCKED_CHILD(futex(n < 4 ? a : b, FUTEX_WAIT, 0, 0, NULL), _exit(n));
    SHOW(futex(a, FUTEX_CMP_REQUEUE, 1, 2, b));
    SHOW(status_of(-1, 0) >> 8);
    for (int n = 0; n < 5; n++) {
        SHOW(futex(n < 4 ? b : a, FUTEX_WAKE, n % 3 - 1, 0, NULL));
        SHOW(status_of(-1, 0) >> 8);
    }
    // A stopped waiter does not use up a wake-up.
    pid_t first = BLOCKED_CHILD(futex(a, FUTEX_WAIT, 0, 0, NULL)), second = BLOCKED_CHILD(futex(a, FUTEX_WAIT, 0, 0, NULL));
    kill(first, SIGSTOP), status_of(first, WUNTRACED);
    SHOW(futex(a, FUTEX_WAKE, 1, 0, NULL));
    SHOW(wait(NULL) == second);
    kill(first, SIGKILL), wait(NULL);
    SHOW(futex(a, FUTEX_WAKE_BITSET, 1, 0, NULL));
    SHOW(futex(a, FUTEX_REQUEUE, -1, 0, b));
    SHOW(futex(a, 99, 0, 0, NULL));
    SHOW(futex(b, FUTEX_UNLOCK_PI, 0, 0, NULL));
    SHOW(futex(b, FUTEX_TRYLOCK_PI, 0, 0, NULL));
    SHOW(futex(b, FUTEX_LOCK_PI, 0, 0, NULL));
    for (int n = 0; n < 3; n++) {
        BLOCKED_CHILD(SHOW(futex(a, FUTEX_WAIT_REQUEUE_PI, 0, 0, b) + n); futex(b, FUTEX_UNLOCK_PI, 0, 0, NULL));
    }
    SHOW(futex(a, FUTEX_CMP_REQUEUE_PI, 1, 9, b));
    futex(b, FUTEX_UNLOCK_PI, 0, 0, NULL);
    while (wait(NULL) > 0) {}
    SHOW(*b);
    *b = FUTEX_TID_MASK;
    SHOW(futex(b, FUTEX_LOCK_PI, 0, 0, NULL));
    // A robust list with a cycle.
    static struct robust_list cycle = {&cycle};
    static struct robust_list_head head = {{&cycle}, 1, (void *)8};
    SHOW(status_of(CHILD(syscall(SYS_set_robust_list, &head, sizeof head)), 0));
}

static void lock_file(int is_record) {
    int fd = open("lock", O_RDWR | O_CREAT, 0600);
    if (is_record ? lockf(fd, F_LOCK, 0) : flock(fd, LOCK_EX)) abort();
}

static void file_locks(int is_record) {
    pid_t owner = BLOCKED_CHILD(lock_file(is_record), pause());
    for (int n = 0; n < 5; n++) BLOCKED_CHILD(lock_file(is_record), printf("waiter %d\n", n));
    kill(owner, SIGKILL);
    while (wait(NULL) > 0) {}
}

// Keeps a robust mutex locked in a file.
static void hold_in_file(void) {
    make(PTHREAD_MUTEX_ROBUST, PTHREAD_PRIO_NONE);
    int fd = open("/tmp/mutex", O_RDWR | O_CREAT, 0600);
    SHOW(write(fd, mutex, sizeof *mutex));
    SHOW(pthread_mutex_lock(mmap(NULL, sizeof *mutex, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)));
    pause();
}

int main(int count, char **arguments) {
    begin();
    if (count > 1) hold_in_file();
    SHOW(pipe(gate));
    owners_die(PTHREAD_PRIO_NONE), owners_die(PTHREAD_PRIO_INHERIT);
    inheritance(), futexes(), file_locks(0), file_locks(1);
}

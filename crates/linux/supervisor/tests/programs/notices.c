// What a program is told without asking: changes of files, timers, and words in memory that it shares.
#include "show.h"

#include <fcntl.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static char buffer[4096] __attribute__((aligned(8)));

static void show_events(int watcher) {
    long length = read(watcher, buffer, sizeof buffer);
    unsigned cookie = 0;
    for (char *at = buffer; at < buffer + length;) {
        struct inotify_event *event = (struct inotify_event *)at;
        int is_pair = event->cookie != 0 && event->cookie == cookie;
        printf("  %d: %#x %d %s\n", event->wd, event->mask, is_pair, event->len ? event->name : "");
        cookie = event->cookie;
        at += sizeof *event + event->len;
    }
}

#define WATCHED(call)                                                                                                  \
    SHOW(call);                                                                                                        \
    show_events(watcher)

static void files(void) {
    int watcher = inotify_init1(IN_NONBLOCK), file;
    SHOW(read(watcher, buffer, sizeof buffer));
    SHOW(inotify_add_watch(watcher, "folder", IN_ALL_EVENTS));
    SHOW(mkdir("folder", 0700) + inotify_add_watch(watcher, "folder", IN_ALL_EVENTS));
    WATCHED((file = open("folder/a", O_RDWR | O_CREAT, 0600)) > 0);
    WATCHED(write(file, "a", 1) + write(file, "b", 1));
    SHOW(inotify_add_watch(watcher, "folder/a", IN_MODIFY | IN_ONLYDIR));
    SHOW(inotify_add_watch(watcher, "folder/a", IN_MODIFY));
    SHOW(inotify_add_watch(watcher, "folder/a", IN_MOVE_SELF | IN_DELETE_SELF | IN_MASK_ADD));
    SHOW(ftruncate(file, 1) + read(watcher, buffer, 8));
    WATCHED(pread(file, buffer, 1, 0));
    WATCHED(fchmod(file, 0640) + close(file));
    WATCHED(rename("folder/a", "folder/a longer name than fits"));
    WATCHED(unlink("folder/a longer name than fits"));
    SHOW(inotify_rm_watch(watcher, 2));
    WATCHED(mkdir("folder/inner", 0700) + inotify_add_watch(watcher, "folder/inner", IN_CREATE | IN_ONESHOT));
    WATCHED(symlink("a", "folder/inner/b") + symlink("a", "folder/inner/c"));
    WATCHED(unlink("folder/inner/b") + unlink("folder/inner/c") + rmdir("folder/inner"));
    // It waits for another process.
    fcntl(watcher, F_SETFL, 0);
    fflush(stdout);
    if (fork() == 0) {
        usleep(20000);
        _exit(mkdir("folder/late", 0700));
    }
    show_events(watcher);
    wait(NULL);
    WATCHED(inotify_rm_watch(watcher, 1));
    SHOW(rmdir("folder/late") + rmdir("folder"));
}

static volatile int code, value, ticks, ends[2];
static sem_t called;

static void on_timer(int number, siginfo_t *info, void *context) {
    code = info->si_code;
    value = info->si_value.sival_int;
    if (++ticks == 3) {
        code += write(ends[1], "", 1) - 1;
    }
}

static void on_thread(union sigval given) {
    value = given.sival_int;
    sem_post(&called);
}

static void timers(void) {
    struct itimerspec often = {{0, 20000000}, {0, 20000000}}, once = {{0, 0}, {0, 20000000}}, left;
    timer_t timer, other;
    SHOW(pipe((int *)ends));
    SHOW(fcntl(ends[0], F_GETPIPE_SZ));
    SHOW(timer_create(CLOCK_MONOTONIC, &(struct sigevent){{42}, SIGUSR1, SIGEV_SIGNAL}, &timer));
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = on_timer, .sa_flags = SA_SIGINFO | SA_RESTART}, NULL);
    SHOW(timer_settime(timer, 0, &often, NULL));
    // The call begins anew behind each signal, until the third has written.
    SHOW(read(ends[0], buffer, 1));
    SHOW(ticks >= 3 && code == SI_TIMER && value == 42);
    sigaction(SIGUSR1, &(struct sigaction){.sa_sigaction = on_timer, .sa_flags = SA_SIGINFO}, NULL);
    SHOW(read(ends[0], buffer, 1));
    sigset_t both;
    sigemptyset(&both);
    sigaddset(&both, SIGUSR1);
    sigaddset(&both, SIGUSR2);
    sigprocmask(SIG_BLOCK, &both, NULL);
    usleep(110000);
    siginfo_t info;
    SHOW(sigwaitinfo(&both, &info));
    SHOW(info.si_overrun >= 3 && timer_getoverrun(timer) == info.si_overrun);
    SHOW(sigwaitinfo(&both, NULL) + sigwaitinfo(&both, NULL));
    SHOW(timer_gettime(timer, &left));
    SHOW(left.it_interval.tv_nsec);
    SHOW(timer_delete(timer));
    SHOW(timer_gettime(timer, &left));
    sigdelset(&both, SIGUSR1);
    // Two timers with one signal.
    SHOW(timer_create(CLOCK_REALTIME, &(struct sigevent){{1}, SIGUSR2, SIGEV_SIGNAL}, &timer));
    SHOW(timer_create(CLOCK_REALTIME, &(struct sigevent){{2}, SIGUSR2, SIGEV_SIGNAL}, &other));
    clock_gettime(CLOCK_REALTIME, &left.it_value);
    left.it_interval.tv_nsec = 0;
    SHOW(timer_settime(timer, TIMER_ABSTIME, &left, NULL) + timer_settime(other, 0, &once, NULL) + usleep(50000));
    for (int round = 0; round < 2; round++) {
        SHOW(sigwaitinfo(&both, &info));
        SHOW(info.si_value.sival_int);
    }
    struct sigevent by_thread = {.sigev_value = {7}, .sigev_notify = SIGEV_THREAD, .sigev_notify_function = on_thread};
    SHOW(sem_init(&called, 0, 0) + timer_create(CLOCK_MONOTONIC, &by_thread, &timer));
    SHOW(timer_settime(timer, 0, &once, NULL) + sem_wait(&called));
    SHOW(value);
    int fd = timerfd_create(CLOCK_MONOTONIC, 0);
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){{5, 0}, {100, 0}}, NULL) + timerfd_gettime(fd, &left));
    SHOW(left.it_interval.tv_sec + (left.it_value.tv_sec > 90));
}

// A child posts a semaphore that it has at another address.
static int meet(sem_t *here, sem_t *there) {
    sem_init(here, 1, 0);
    fflush(stdout);
    if (fork() == 0) {
        usleep(20000);
        _exit(sem_post(there));
    }
    return sem_wait(here) + (wait(NULL) > 0) + (here != there);
}

static void *map(int file) {
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
}

static void memory(void) {
    int piece = shmget(IPC_PRIVATE, 5000, 0600);
    char *first = shmat(piece, NULL, 0), *second = shmat(piece, NULL, 0);
    SHOW(meet((sem_t *)first, (sem_t *)second));
    struct shmid_ds status;
    SHOW(shmctl(piece, IPC_STAT, &status) + status.shm_nattch + status.shm_segsz);
    first[4999] = 9;
    SHOW(shmdt(first) + shmdt(second) + usleep(20000));
    SHOW(shmdt(first));
    SHOW(((char *)shmat(piece, NULL, SHM_RDONLY))[4999]);
    SHOW(shmctl(piece, IPC_RMID, NULL));
    snprintf(buffer, 50, "/seedstorm-%d", getpid());
    int named = shm_open(buffer, O_RDWR | O_CREAT, 0600), nameless = memfd_create("nameless", 0);
    SHOW(ftruncate(named, 4096) + ftruncate(nameless, 4096));
    SHOW(meet(map(named), map(shm_open(buffer, O_RDWR, 0))));
    SHOW(meet(map(nameless), map(nameless)));
    char *moved = mmap(NULL, 4096, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    SHOW(meet(mremap(map(named), 4096, 4096, MREMAP_MAYMOVE | MREMAP_FIXED, moved), map(named)));
    int made = 0;
    while (made < 300 && shmctl(shmget(IPC_PRIVATE, 1, 0600), IPC_RMID, NULL) == 0) {
        made++;
    }
    SHOW(made);
    struct stat in_memory, on_disk;
    SHOW(fstat(named, &in_memory) + stat("/", &on_disk));
    SHOW(in_memory.st_dev != on_disk.st_dev);
    SHOW(shm_unlink(buffer));
}

int main(void) {
    files();
    memory();
    timers();
}

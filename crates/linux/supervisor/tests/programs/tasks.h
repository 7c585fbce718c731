// Starts processes and threads, and waits for their states, so that no test depends on how long anything takes.
#include "show.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

// Runs statements in a child process. The second form returns when the child is blocked.
#define CHILD(...) ({ pid_t forked = fork(); if (!forked) { __VA_ARGS__; _exit(0); } forked; })
#define BLOCKED_CHILD(...) ({ pid_t blocked = CHILD(__VA_ARGS__); await_state(blocked, blocked, 'S'); blocked; })

static inline void begin(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    for (int number = 1; number < 32; number++) signal(number, SIG_DFL);
}

static inline void await_state(pid_t process, pid_t thread, char state) {
    char path[64], text[512] = "";
    sprintf(path, "/proc/%d/task/%d/stat", process, thread);
    for (int tries = 0; tries < 20000; tries++) {
        usleep(2000);
        int fd = open(path, O_RDONLY);
        if (read(fd, text, sizeof text - 1) <= 0) break;
        close(fd);
        if (strrchr(text, ')')[2] == state) return;
    }
    printf("the state is not %c: %s\n", state, text);
    exit(1);
}

static void (*thread_body)(void);
static _Atomic pid_t thread_id;

static inline void *run_body(void *unused) {
    thread_id = gettid();
    thread_body();
    return NULL;
}

// Starts a thread, and returns when it is blocked. Its id is then in `thread_id`.
static inline pthread_t blocked_thread(void (*body)(void)) {
    pthread_t thread;
    thread_body = body, thread_id = 0;
    pthread_create(&thread, NULL, run_body, NULL);
    while (!thread_id) usleep(1000);
    await_state(getpid(), thread_id, 'S');
    return thread;
}

// The status of a child. Whether it has dumped core depends on the host.
static inline int status_of(pid_t child, int options) {
    int status = -1;
    while (waitpid(child, &status, options) < 0 && errno == EINTR) {}
    return WIFSIGNALED(status) ? WTERMSIG(status) : status;
}

static inline void *shared_page(void) {
    return mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

static inline sigset_t mask(int how, int number) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    pthread_sigmask(how, &set, NULL);
    return set;
}

static inline void handle(int number, void (*handler)(int, siginfo_t *, void *), int flags) {
    struct sigaction action = {.sa_sigaction = handler, .sa_flags = SA_SIGINFO | flags};
    sigfillset(&action.sa_mask);
    sigaction(number, &action, NULL);
}

static inline void do_nothing(int number, siginfo_t *info, void *context) {}

// Orphans, sessions, pidfd, execve, scheduling attributes, and what /proc says about processes.
#include "show.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static char text[4096];

static int status_of(int child) {
    int status;
    return waitpid(child, &status, 0) < 0 ? -1 : status;
}

static char *proc(int id, const char *name) {
    snprintf(text, sizeof text, "/proc/%d/%s", id, name);
    int file = open(text, O_RDONLY), length = file < 0 ? 0 : read(file, text, sizeof text - 1);
    close(file);
    for (int at = 0; at < length; at++) text[at] = text[at] ? text[at] : '|';
    text[length < 0 ? 0 : length] = 0;
    return text;
}

static void *waits(void *nothing) {
    for (;;) pause();
    return nothing;
}

static void *executes(void *nothing) {
    execl("/proc/self/exe", "again", "thread", NULL);
    return nothing;
}

static int run(const char *path, const char *content, int mode) {
    if (content) {
        int file = creat(path, mode);
        dprintf(file, "%s", content), close(file);
    }
    int child = fork();
    if (child == 0) execl(path, "name", "first", "second word", NULL), _exit(100 + errno);
    return status_of(child) >> 8;
}

static void programs(void) {
    SHOW(run("./script", "#!/bin/sh -e\necho $0 $# $2; exit 3\n", 0700));
    SHOW(run("./nested", "#! ./script  one argument \n", 0700));
    SHOW(run("./lost", "#!/nowhere\n", 0700));
    SHOW(run("./plain", "echo\n", 0700));
    SHOW(run("./closed", "#!/bin/sh\n", 0600));
    SHOW(run("./loop", "#!./loop\n", 0700));
    SHOW(run(".", NULL, 0));
    int from = open("/proc/self/exe", O_RDONLY), to = creat("copy", 0700);
    while (sendfile(to, from, NULL, 1 << 20) > 0) {}
    close(from), close(to);
    SHOW(run("./copy", NULL, 0));
    for (int by_first = 0; by_first < 2; by_first++) {
        pthread_t thread;
        int child = fork();
        if (child == 0) {
            pthread_create(&thread, NULL, waits, NULL);
            execl("/nowhere", "fails", NULL);
            if (by_first) executes(NULL);
            pthread_create(&thread, NULL, executes, NULL), waits(NULL);
        }
        SHOW(status_of(child) >> 8);
    }
}

static void families(void) {
    int own = getpid(), value, child;
    SHOW(prctl(PR_SET_CHILD_SUBREAPER, 1) + prctl(PR_GET_CHILD_SUBREAPER, &value) + value);
    if ((child = fork()) == 0) {
        if (fork() == 0) usleep(50000), _exit(getppid() == own ? 7 : 8);
        if (fork() == 0) prctl(PR_SET_PDEATHSIG, SIGUSR1), waits(NULL);
        usleep(20000), _exit(0);
    }
    SHOW(status_of(child));
    SHOW(status_of(-1) + status_of(-1));
    SHOW(status_of(-1));
    if ((child = fork()) == 0) {
        SHOW(setsid() == getpid() && getsid(0) == getpid() && getpgrp() == getpid());
        SHOW(setsid());
        SHOW(setpgid(own, 0));
        _exit(0);
    }
    status_of(child);
    if ((child = fork()) == 0) waits(NULL);
    SHOW(setpgid(child, 0));
    SHOW(waitpid(0, NULL, WNOHANG));
    SHOW(waitpid(-child, NULL, WNOHANG));
    int fd = syscall(SYS_pidfd_open, child, 0);
    struct pollfd entry = {fd, POLLIN, 0};
    siginfo_t info;
    SHOW(poll(&entry, 1, 20));
    SHOW(strstr(proc(child, "stat"), "(processes) S") != NULL);
    SHOW(atoi(strstr(proc(child, "status"), "PPid:") + 5) == own);
    SHOW(syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0));
    SHOW(poll(&entry, 1, -1));
    SHOW(strstr(proc(child, "stat"), ") Z") != NULL);
    SHOW(kill(-child, SIGKILL));
    SHOW(waitid(P_PIDFD, fd, &info, WEXITED) + info.si_status);
    SHOW(syscall(SYS_pidfd_send_signal, fd, 0, NULL, 0));
    SHOW(strlen(proc(child, "stat")));
    SHOW(kill(child, 0));
    signal(SIGCHLD, SIG_IGN);
    if (fork() == 0) _exit(0);
    SHOW(wait(NULL));
    signal(SIGCHLD, SIG_DFL);
}

static void attributes(void) {
    struct sched_param parameter = {1};
    unsigned char resident[2];
    char *pages = mmap(NULL, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    cpu_set_t none = {0};
    SHOW(sched_get_priority_max(SCHED_FIFO) + sched_get_priority_min(SCHED_RR));
    SHOW(sched_get_priority_max(77));
    SHOW(sched_setscheduler(0, SCHED_BATCH, &parameter));
    parameter.sched_priority = 0;
    SHOW(sched_setscheduler(0, SCHED_BATCH, &parameter) + sched_getscheduler(0));
    SHOW(sched_setaffinity(0, sizeof none, &none));
    SHOW(setpriority(PRIO_PROCESS, 0, 19) + getpriority(PRIO_PROCESS, 0));
    SHOW(mlock(pages, 4096) + munlock(pages, 4096));
    SHOW(mlockall(0));
    SHOW(mincore(pages, 8192, resident) + (resident[1] & 1));
    SHOW(mincore(pages + 1, 1, resident));
    SHOW(prctl(PR_SET_NAME, "a name that is too long"));
    printf("%s", proc(getpid(), "comm"));
    SHOW(strlen(proc(1, "cgroup")) > 0);
    SHOW(strstr(proc(getpid(), "limits"), "Max open files  ") != NULL);
    SHOW(strstr(proc(getpid(), "environ"), "PATH=") != NULL);
    int fields = 1;
    for (char *at = strrchr(proc(getpid(), "stat"), ')'); (at = strchr(at + 1, ' '));) fields++;
    SHOW(fields);
}

// Without address randomisation, a child has its words at the addresses of its parent. Only shared ones are the same.
static void futexes(void) {
    static int own;
    int *shared = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    for (int *word = &own; word; word = word == &own ? shared : NULL) {
        if (fork() == 0) {
            _exit(syscall(SYS_futex, word, FUTEX_WAIT, 0, &(struct timespec){.tv_sec = word == shared ? 60 : 1}) != 0);
        }
        int status, woken = 0;
        while (waitpid(-1, &status, WNOHANG) == 0) {
            woken += syscall(SYS_futex, word, FUTEX_WAKE, 1);
            usleep(10000);
        }
        SHOW(woken);
        SHOW(WEXITSTATUS(status));
    }
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IONBF, 0);
    if (count > 1) {
        printf("%s %d", proc(getpid(), "cmdline"), getpid() == gettid());
        printf(" %s %.10s\n", strrchr(realpath("/proc/self/exe", NULL), '/'), strstr(proc(getpid(), "status"), "Threads:"));
        return 5;
    }
    futexes(), programs(), families(), attributes();
}

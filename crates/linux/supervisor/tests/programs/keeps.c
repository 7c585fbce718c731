// Has much that a fork shares or loses, and goes on using it between sleeps. An argument adds what can't be copied.
#include "show.h"
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <xmmintrin.h>

static char other_stack[1 << 16];
static volatile int is_on_other_stack, how_child_ended;

static void note_stack(int signal) {
    char here;
    is_on_other_stack = (size_t)&here - (size_t)other_stack < sizeof other_stack;
}

static void note_child(int signal, siginfo_t *info, void *context) {
    how_child_ended = info->si_code * 100 + info->si_status;
}

static void rest(void) {
    fflush(stdout);
    usleep(20000);
}

static void *follow(void *argument) {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &one, NULL);
    raise(SIGUSR1);
    sigaltstack(&(stack_t){.ss_sp = other_stack, .ss_size = sizeof other_stack}, NULL);
    prctl(PR_SET_NAME, "follower");
    _MM_SET_ROUNDING_MODE(_MM_ROUND_UP);
    rest();
    char name[16];
    prctl(PR_GET_NAME, name);
    SHOW(strcmp(name, "follower"));
    SHOW(_MM_GET_ROUNDING_MODE() == _MM_ROUND_UP);
    SHOW(is_on_other_stack);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
    SHOW(is_on_other_stack);
    return argument;
}

static int begins_a_mapping(void *address) {
    FILE *maps = fopen("/proc/self/maps", "r");
    int found = 0;
    for (char line[512]; fgets(line, sizeof line, maps);) {
        found |= strtoul(line, NULL, 16) == (size_t)address;
    }
    fclose(maps);
    return found;
}

int main(int count, char **arguments) {
    const char *also = count > 1 ? arguments[1] : "";
    char path[] = "/tmp/keeps-XXXXXX", bytes[4];
    int file = mkstemp(path), locked = open(path, O_RDWR), installed = open("/bin/sh", O_RDONLY);
    SHOW(ftruncate(file, 4096));
    int *mapped = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    int *shared = mmap(NULL, 1 << 20, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int nameless = memfd_create("nameless", 0);
    SHOW(ftruncate(nameless, 1 << 30));
    int *unnamed = mmap(NULL, 1 << 30, PROT_READ | PROT_WRITE, MAP_SHARED, nameless, 0);
    char *own = mmap(NULL, 8192, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    own[0] = own[4096] = 1;
    SHOW(madvise(own, 4096, MADV_WIPEONFORK) + madvise(own + 4096, 4096, MADV_DONTFORK));
    char *grows = mmap(NULL, 8192, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    SHOW(mprotect(grows, 4096, PROT_READ | PROT_WRITE));
    grows[0] = 1;
    // As libffi does: code in a file that stays open, and has no name.
    char code_path[] = "/tmp/keeps-code-XXXXXX";
    int code = mkstemp(code_path);
    SHOW(unlink(code_path) + write(code, "a", 1));
    char *first_code = mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE, code, 0);
    if (!strcmp(also, "private")) {
        mmap(NULL, 4096, PROT_READ, MAP_PRIVATE, file, 0);
    }
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = note_stack, .sa_flags = SA_ONSTACK}, NULL);
    sigaction(SIGCHLD, &(struct sigaction){.sa_sigaction = note_child, .sa_flags = SA_SIGINFO | SA_RESTART}, NULL);
    struct flock part = {.l_type = F_WRLCK, .l_start = 10, .l_len = 5};
    SHOW(flock(locked, LOCK_EX));
    SHOW(fcntl(file, F_SETLK, &part));
    SHOW(fcntl(file, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_len = 1}));
    fflush(stdout);
    if (fork() == 0) {
        close(locked);
        for (int round = 0; round < 3; round++) {
            rest();
            shared[round * 5000] += 7;
            mapped[0] += 1;
            unnamed[5000] += 2;
            lseek(installed, 1, SEEK_CUR);
        }
        // The parent has the same open file, and loses the lock too.
        SHOW(fcntl(file, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK, .l_len = 1}));
        SHOW(fcntl(file, F_GETLK, &part));
        SHOW(part.l_type == F_WRLCK && part.l_pid == getppid() && part.l_start == 10 && part.l_len == 5);
        SHOW(flock(open(path, O_RDWR), LOCK_EX | LOCK_NB));
        fflush(stdout);
        _exit(3);
    }
    int copy = dup(installed), status;
    SHOW(read(installed, bytes, 2));
    wait(&status);
    SHOW(how_child_ended);
    SHOW(fcntl(locked, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_len = 1}));
    SHOW(shared[0] + shared[5000] + shared[10000] + mapped[0]);
    SHOW(unnamed[5000] + pread(nameless, bytes, 1, 20000) + bytes[0]);
    pthread_t follower;
    pthread_create(&follower, NULL, follow, NULL);
    pthread_join(follower, NULL);
    SHOW(read(copy, bytes, 2));
    SHOW(lseek(installed, 0, SEEK_CUR));
    SHOW(pread(file, bytes, 1, 0) + bytes[0]);
    // In a fork, the real kernel would not join these two pages.
    SHOW(mprotect(grows + 4096, 4096, PROT_READ | PROT_WRITE) + begins_a_mapping(grows + 4096));
    // No copy sees what another one writes to the code, and a new mapping has what was written.
    SHOW(first_code[0]);
    SHOW(pwrite(code, "b", 1, 0));
    SHOW(*(char *)mmap(NULL, 4096, PROT_READ | PROT_EXEC, MAP_PRIVATE, code, 0));
    // The lock goes with its last descriptor.
    close(locked);
    rest();
    SHOW(flock(file, LOCK_EX | LOCK_NB));
    // It has kept this memory, and its forks still don't get it.
    SHOW(own[0] + own[4096]);
    fflush(stdout);
    if (fork() == 0) {
        _exit(own[0] + 2 * (madvise(own + 4096, 4096, MADV_NORMAL) == 0));
    }
    wait(&status);
    SHOW(status);
    return unlink(path);
}

// Prints addresses of every kind, makes calls that containers refuse, and does both again after `execve`.
#include "show.h"

#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static char uninitialized[1 << 20];

static void *map(size_t length, int flags) {
    void *start = mmap(NULL, length, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
    if (start == MAP_FAILED) abort();
    return start;
}

static __attribute__((noinline)) int use_stack(void) {
    volatile char deep[7 << 20];
    deep[0] = 0;
    return deep[0];
}

static void *refused_calls(void *unused) {
    static const int CALLS[] = {SYS_clone3, SYS_io_uring_setup, SYS_get_mempolicy, SYS_kcmp, SYS_pidfd_getfd,
                                SYS_unshare, SYS_chroot, SYS_move_pages, SYS_perf_event_open, 452, 9999};
    for (size_t i = 0; i < sizeof CALLS / sizeof *CALLS; i++) {
        sched_yield();
        SHOW(syscall(CALLS[i], 0, 0, 0, 0, 0, 0));
    }
    usleep(1000);
    SHOW(syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0));
    SHOW(syscall(SYS_personality, 0x40000));
    SHOW(socket(AF_ALG, SOCK_SEQPACKET, 0));
    return unused;
}

int main(int count, char **arguments) {
    pthread_t other;
    pthread_create(&other, NULL, refused_calls, NULL);
    refused_calls(NULL);
    pthread_join(other, NULL);
    printf("%p %p %p %p %p %p\n", main, uninitialized, printf, &count, arguments[0], &errno);
    printf("%lx %lx %lx\n", getauxval(AT_BASE), getauxval(AT_PHDR), getauxval(AT_ENTRY));
    printf("%p %p %p %p %p\n", sbrk(4096), map(4096, 0), map(4 << 20, 0), map(4096, MAP_32BIT), map(9, MAP_32BIT));
    printf("%p\n", mremap(map(4096, 0), 4096, 1 << 20, MREMAP_MAYMOVE));
    // These use up the first region for large mappings.
    for (int i = 0; count == 1 && i < 300; i++) munmap(map(4L << 30, 0), 4L << 30);
    printf("%p\n", mremap(map(4096, 0), 4096, 8 << 20, MREMAP_MAYMOVE));
    FILE *maps = fopen("/proc/self/maps", "r");
    for (int byte; (byte = getc(maps)) != EOF;) putchar(byte);
    fflush(stdout);
    return count == 1 ? execl(arguments[0], arguments[0], "again", NULL) : use_stack();
}

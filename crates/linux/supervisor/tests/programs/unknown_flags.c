// Passes a bit that no version of Linux defines to each call that has flags. All other arguments are valid.
#include "show.h"

#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define UNKNOWN 0x10000000L
#define CALL(name, ...) SHOW(outcome(syscall(SYS_##name, __VA_ARGS__)))

static long outcome(long result) { return result < 0 ? -1 : 0; }

static char buffer[512];
static struct iovec part = {buffer, 1};

static void descriptors(int file) {
    int ends[2];
    CALL(pipe2, ends, UNKNOWN);
    CALL(pipe2, ends, O_CLOEXEC | O_NONBLOCK);
    CALL(pwritev2, file, &part, 1L, 0L, 0L, UNKNOWN);
    CALL(preadv2, file, &part, 1L, 0L, 0L, UNKNOWN);
    CALL(splice, file, NULL, ends[1], NULL, 1L, UNKNOWN);
    CALL(copy_file_range, file, NULL, file, NULL, 0L, UNKNOWN);
    CALL(close_range, 90, 99, UNKNOWN);
    CALL(dup3, file, 90, UNKNOWN);
    CALL(dup3, file, 90, 1L << 40);
    CALL(flock, file, LOCK_SH | UNKNOWN);
    CALL(fcntl, file, F_SETFD, UNKNOWN);
    CALL(fcntl, file, F_SETFL, UNKNOWN);
    CALL(eventfd2, 0, UNKNOWN);
    CALL(epoll_create1, UNKNOWN);
    CALL(epoll_ctl, epoll_create1(0), EPOLL_CTL_ADD, ends[0], &(struct epoll_event){EPOLLIN | 1 << 22});
    CALL(signalfd4, -1, buffer, 8L, UNKNOWN);
    CALL(fallocate, file, UNKNOWN, 0L, 1L);
    CALL(sync_file_range, file, 0L, 0L, UNKNOWN);
    CALL(fadvise64, file, 0L, 0L, UNKNOWN);
    CALL(lseek, file, 0L, UNKNOWN);
    CALL(fsetxattr, file, "user.a", "b", 1L, UNKNOWN);
}

static void paths(char *path) {
    CALL(open, path, UNKNOWN);
    CALL(openat, AT_FDCWD, path, UNKNOWN);
    CALL(linkat, AT_FDCWD, path, AT_FDCWD, path, UNKNOWN);
    CALL(unlinkat, AT_FDCWD, path, UNKNOWN);
    CALL(renameat2, AT_FDCWD, path, AT_FDCWD, path, UNKNOWN);
    CALL(newfstatat, AT_FDCWD, path, buffer, UNKNOWN);
    CALL(newfstatat, AT_FDCWD, path, buffer, AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH);
    CALL(statx, AT_FDCWD, path, UNKNOWN, 0, buffer);
    CALL(statx, AT_FDCWD, path, AT_STATX_DONT_SYNC, UNKNOWN, buffer);
    CALL(statx, AT_FDCWD, path, 0, 1L << 31, buffer);
    CALL(access, path, UNKNOWN);
    CALL(faccessat, AT_FDCWD, path, UNKNOWN);
    CALL(faccessat2, AT_FDCWD, path, UNKNOWN, 0);
    CALL(faccessat2, AT_FDCWD, path, R_OK, UNKNOWN);
    CALL(faccessat2, AT_FDCWD, path, R_OK, AT_EACCESS);
    // This is `fchmodat2`, which Linux has since 6.6.
    SHOW(syscall(452, AT_FDCWD, path, 0600, UNKNOWN) < 0 && (errno == EINVAL || errno == ENOSYS));
    CALL(fchownat, AT_FDCWD, path, -1, -1, UNKNOWN);
    CALL(utimensat, AT_FDCWD, path, NULL, UNKNOWN);
    CALL(setxattr, path, "user.a", "b", 1L, UNKNOWN);
    CALL(lsetxattr, path, "user.a", "b", 1L, UNKNOWN);
    CALL(inotify_init1, UNKNOWN);
    CALL(inotify_add_watch, inotify_init(), path, IN_OPEN | 1 << 22);
    CALL(execveat, AT_FDCWD, "/bin/true", (char *[]){"true", NULL}, environ, UNKNOWN);
}

static void memory(int file) {
    void *page = mmap(NULL, 4096, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CALL(mmap, NULL, 4096L, PROT_READ, MAP_SHARED | 1 << 23, file, 0L);
    CALL(mmap, NULL, 4096L, PROT_READ, MAP_SHARED_VALIDATE | 1 << 23, file, 0L);
    CALL(mremap, page, 4096L, 4096L, UNKNOWN);
    CALL(msync, page, 4096L, UNKNOWN);
    CALL(madvise, page, 4096L, UNKNOWN);
    CALL(mlock2, page, 4096L, UNKNOWN);
    CALL(mlockall, MCL_CURRENT | UNKNOWN);
    CALL(memfd_create, "", -1);
    CALL(memfd_create, "", UNKNOWN);
    CALL(memfd_create, "", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    CALL(membarrier, 0, UNKNOWN, 0);
    CALL(futex, page, FUTEX_WAKE | UNKNOWN, 1);
    int segment = shmget(IPC_PRIVATE, 4096, 0600 | 1 << 22);
    CALL(shmat, segment, NULL, UNKNOWN);
    CALL(shmctl, segment, IPC_RMID, NULL);
}

static void sockets(void) {
    int ends[2], listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct mmsghdr message = {{.msg_iov = &part, .msg_iovlen = 1}};
    CALL(socket, AF_INET, SOCK_STREAM | UNKNOWN, 0);
    CALL(socketpair, AF_UNIX, SOCK_STREAM | UNKNOWN, 0, ends);
    CALL(socketpair, AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends);
    CALL(listen, listener, 1);
    CALL(accept4, listener, NULL, NULL, UNKNOWN);
    CALL(sendto, ends[0], buffer, 1L, UNKNOWN, NULL, 0L);
    CALL(sendmsg, ends[0], &message, UNKNOWN);
    CALL(sendmmsg, ends[0], &message, 1, UNKNOWN);
    CALL(recvfrom, ends[1], buffer, 1L, UNKNOWN, NULL, NULL);
    CALL(recvmsg, ends[1], &message, UNKNOWN);
    CALL(recvmmsg, ends[1], &message, 1, UNKNOWN, NULL);
    CALL(shutdown, ends[0], UNKNOWN);
}

static void timers_and_processes(void) {
    struct itimerspec never = {0};
    int timer;
    CALL(clock_nanosleep, CLOCK_MONOTONIC, UNKNOWN, &never.it_value, NULL);
    CALL(timer_create, CLOCK_MONOTONIC, NULL, &timer);
    CALL(timer_settime, timer, UNKNOWN, &never, NULL);
    CALL(timerfd_create, CLOCK_MONOTONIC, UNKNOWN);
    CALL(timerfd_settime, timerfd_create(CLOCK_MONOTONIC, 0), UNKNOWN, &never, NULL);
    CALL(wait4, -1, NULL, UNKNOWN, NULL);
    CALL(wait4, -1, NULL, WNOHANG | WUNTRACED | WCONTINUED | __WALL, NULL);
    CALL(waitid, P_ALL, 0, buffer, WEXITED | UNKNOWN, NULL);
    CALL(waitid, P_ALL, 0, buffer, WEXITED | WSTOPPED | WNOWAIT, NULL);
    CALL(pidfd_open, getpid(), UNKNOWN);
    CALL(pidfd_send_signal, syscall(SYS_pidfd_open, getpid(), 0), 0, NULL, UNKNOWN);
    CALL(sched_setscheduler, 0, UNKNOWN, &(int){0});
    CALL(seccomp, 1, UNKNOWN, NULL);
    CALL(getrandom, buffer, 1L, UNKNOWN);
}

int main(void) {
    char path[] = "/tmp/flags-XXXXXX";
    int file = mkstemp(path);
    descriptors(file);
    paths(path);
    memory(file);
    sockets();
    timers_and_processes();
    return unlink(path);
}

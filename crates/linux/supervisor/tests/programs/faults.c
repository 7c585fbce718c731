// Bad pointers, descriptors and lengths.
#include "show.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define BAD 8L
#define CALL(name, ...) SHOW(syscall(SYS_##name, __VA_ARGS__))

int main(void) {
    char buffer[256] = {0};
    long negative[] = {-1, 0, 0, 0}, long_fraction[] = {0, 1000000000};
    int file = open("file", O_RDWR | O_CREAT, 0600), stream = socket(AF_INET, SOCK_STREAM, 0), poller = epoll_create(1);
    int timer = timerfd_create(CLOCK_MONOTONIC, 0), here = open(".", O_RDONLY), length = -1;
    struct iovec endless = {buffer, -1};
    struct sockaddr_in address = {AF_INET};
    CALL(write, file, "data", 4); CALL(lseek, file, 0, SEEK_SET);
    CALL(read, file, BAD, 4); CALL(lseek, file, 0, SEEK_CUR); CALL(write, file, BAD, 4); CALL(pread64, file, buffer, 1, -1L);
    CALL(readv, file, BAD, 1); CALL(readv, file, &endless, 1); CALL(readv, file, &endless, 5000); CALL(pread64, stream, buffer, 1, 0);
    CALL(lseek, file, -5L, SEEK_SET); CALL(ftruncate, file, -1L); CALL(fallocate, file, 0, -1L, 1L); CALL(fsync, stream);
    CALL(openat, AT_FDCWD, BAD, 0); CALL(openat, file, "a", 0); CALL(openat, 99, "a", 0); CALL(mkdir, BAD, 0); CALL(chdir, BAD);
    CALL(stat, "file", BAD); CALL(stat, BAD, buffer); CALL(fstat, 99, buffer); CALL(fstat, AT_FDCWD, buffer); CALL(statfs, ".", BAD);
    CALL(getcwd, BAD, 999); CALL(getcwd, buffer, 1); CALL(getdents64, here, BAD, 999); CALL(getdents64, file, buffer, 99);
    CALL(rename, "file", BAD); CALL(symlink, BAD, "link"); CALL(readlink, "file", buffer, -1); CALL(utimensat, AT_FDCWD, "file", BAD, 0);
    CALL(pipe, BAD); CALL(dup, -1); CALL(close, -1); CALL(fcntl, 99, F_GETFL); CALL(flock, here, 0); CALL(fcntl, file, F_SETLK, BAD);
    CALL(bind, stream, BAD, 16); CALL(bind, stream, &address, 3); CALL(connect, stream, BAD, 16); CALL(listen, file, 1);
    CALL(getsockname, stream, buffer, BAD); CALL(getsockname, stream, buffer, &length); CALL(sendmsg, stream, BAD, 0);
    CALL(setsockopt, stream, SOL_SOCKET, SO_REUSEADDR, BAD, 4); CALL(setsockopt, stream, SOL_SOCKET, SO_REUSEADDR, buffer, -1);
    CALL(epoll_ctl, poller, EPOLL_CTL_ADD, stream, BAD); CALL(epoll_ctl, poller, EPOLL_CTL_ADD, poller, buffer);
    CALL(epoll_ctl, poller, 9, stream, buffer); CALL(epoll_wait, poller, buffer, -1, 0); CALL(epoll_wait, file, buffer, 1, 0);
    CALL(poll, BAD, 1, 0); CALL(select, -1, 0, 0, 0, 0); CALL(select, 1, BAD, 0, 0, buffer); CALL(select, 0, 0, 0, 0, negative);
    CALL(nanosleep, BAD, 0); CALL(nanosleep, negative, 0); CALL(nanosleep, long_fraction, 0); CALL(clock_gettime, 0, BAD);
    CALL(clock_gettime, 99, buffer); CALL(timerfd_settime, timer, 0, BAD, 0); CALL(timerfd_settime, file, 0, buffer, 0);
    CALL(setitimer, 0, negative, 0); CALL(timer_delete, 7); CALL(futex, BAD, 0, 0, 0); CALL(futex, buffer + 1, 1, 1);
    CALL(rt_sigaction, 10, BAD, 0, 8); CALL(rt_sigaction, 99, buffer, 0, 8); CALL(kill, getpid(), 99); CALL(rt_sigsuspend, BAD, 8);
    CALL(execve, BAD, 0, 0); CALL(execve, "/bin/true", BAD, 0); CALL(wait4, -1, 0, 0, 0); CALL(uname, BAD); CALL(sysinfo, BAD);
    CALL(getrandom, BAD, 9, 0); CALL(getrlimit, 99, buffer); CALL(getrlimit, 0, BAD); CALL(getresuid, BAD, BAD, BAD);
    CALL(sched_getaffinity, 0, 1, buffer); CALL(capget, BAD, buffer); CALL(io_setup, 1, BAD); CALL(getxattr, "file", BAD, 0, 0);
}

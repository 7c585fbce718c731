// Makes calls whose answers must be those of the real kernel, and prints one line for each.
#include "show.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

static char buffer[4096];

static void files(void) {
    struct stat status;
    SHOW(open("missing", O_RDONLY));
    SHOW(open("missing/file", O_RDWR | O_CREAT, 0600));
    SHOW(mkdir("folder", 0700));
    SHOW(mkdir("folder", 0700));
    int file = open("folder/file", O_RDWR | O_CREAT | O_EXCL, 0600);
    SHOW(open("folder/file", O_RDWR | O_CREAT | O_EXCL, 0600));
    SHOW(write(file, "hello world", 11));
    SHOW(lseek(file, 0, SEEK_CUR));
    SHOW(pwrite(file, "W", 1, 6));
    SHOW(lseek(file, 3, SEEK_SET));
    SHOW(read(file, buffer, 100));
    SHOW(memcmp(buffer, "lo World", 8));
    SHOW(read(file, buffer, 100));
    SHOW(pread(file, buffer, 4, 100));
    struct iovec parts[] = {{"abc", 3}, {"de", 2}};
    SHOW(writev(file, parts, 2));
    SHOW(fstat(file, &status));
    SHOW(status.st_size);
    SHOW(S_ISREG(status.st_mode));
    SHOW(ftruncate(file, 5000));
    SHOW(lseek(file, 0, SEEK_END));
    SHOW(lseek(file, -1, SEEK_SET));
    SHOW(fsync(file));
    char *mapped = mmap(NULL, 5000, PROT_READ, MAP_SHARED, file, 0);
    SHOW(memcmp(mapped, "hello World", 11));
    SHOW(pwrite(file, "J", 1, 0));
    SHOW(mapped[0]);
    SHOW(open("folder", O_RDWR));
    SHOW(open("folder/file", O_RDONLY | O_DIRECTORY));
    SHOW(rmdir("folder"));
    SHOW(unlink("folder"));
    SHOW(rename("folder/file", "folder/other"));
    SHOW(access("folder/file", F_OK));
    SHOW(stat("folder/other", &status));
    SHOW(status.st_size);
    int copy = dup(file);
    SHOW(lseek(file, 7, SEEK_SET));
    SHOW(lseek(copy, 0, SEEK_CUR));
    SHOW(close(copy));
    SHOW(close(copy));
    int append = open("folder/other", O_WRONLY | O_APPEND);
    SHOW(write(append, "end", 3));
    SHOW(read(append, buffer, 1));
    SHOW(lseek(append, 0, SEEK_CUR));
    SHOW(flock(file, LOCK_EX | LOCK_NB));
    SHOW(flock(append, LOCK_EX | LOCK_NB));
    SHOW(flock(file, LOCK_UN));
    SHOW(flock(append, LOCK_EX | LOCK_NB));
    SHOW(close(append));
    SHOW(unlink("folder/other"));
    SHOW(pread(file, buffer, 1, 0));
    SHOW(close(file));
    SHOW(rmdir("folder"));
    SHOW(write(99, "x", 1));
}

static void mapped_files(void) {
    int file = open("mapped", O_RDWR | O_CREAT, 0600), writes = open("mapped", O_WRONLY);
    SHOW(ftruncate(file, 100000));
    SHOW(mmap(NULL, 1, PROT_WRITE, MAP_SHARED, writes, 0));
    char *mapped = mmap(NULL, 1 << 20, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    memcpy(mapped + 4094, "abcd", 4);
    SHOW(pwrite(writes, "B", 1, 4095));
    SHOW(pread(file, buffer, 4, 4094) + memcmp(buffer, "aBcd", 4));
    if (fork() == 0) {
        mapped[99999] = 7;
        _exit(0);
    }
    wait(NULL);
    SHOW(msync(mapped, 100000, MS_SYNC));
    SHOW(msync(mapped + 1, 1, MS_SYNC));
    mapped[99998] = 8;
    int late = open("late", O_RDWR | O_CREAT, 0600);
    SHOW(ftruncate(late, 1));
    char *guarded = mmap(NULL, 1, PROT_READ, MAP_SHARED, late, 0);
    SHOW(mprotect(guarded, 1, PROT_WRITE));
    *guarded = 9;
    SHOW(msync(guarded, 1, MS_SYNC));
    SHOW(pread(late, buffer, 1, 0));
    SHOW(buffer[0]);
    SHOW(munmap(mapped, 1 << 20));
    SHOW(msync(mapped, 1, MS_SYNC));
    SHOW(pread(file, buffer, 10, 99998));
    SHOW(buffer[0] * buffer[1]);
    SHOW(close(file) + close(writes) + unlink("mapped"));
}

static void *name_thread(void *other) {
    SHOW(pthread_setname_np(*(pthread_t *)other, "named"));
    return NULL;
}

// What RocksDB does when it begins.
static void hints(void) {
    pthread_t first = pthread_self(), second;
    pthread_create(&second, NULL, name_thread, &first);
    pthread_join(second, NULL);
    for (int index = 0; index < 2; index++) {
        int uuid = open("/proc/sys/kernel/random/uuid", O_RDONLY);
        SHOW(read(uuid, buffer + 100 * index, 100));
        close(uuid);
    }
    SHOW(memcmp(buffer, buffer + 100, 36) != 0 && memcmp(buffer + 13, "-4", 2) == 0);
    int file = creat("hinted", 0600);
    SHOW(fcntl(file, F_SET_RW_HINT, &(uint64_t){RWH_WRITE_LIFE_SHORT}));
    SHOW(close(file) + unlink("hinted"));
}

static volatile int caught;

static void on_signal(int number) {
    caught = number;
}

static void pipes(void) {
    int ends[2];
    SHOW(pipe2(ends, O_NONBLOCK));
    SHOW(read(ends[0], buffer, 10));
    SHOW(write(ends[1], "abc", 3));
    SHOW(read(ends[0], buffer, 2));
    SHOW(read(ends[0], buffer, 10));
    memset(buffer, 0, sizeof buffer);
    int written = 0;
    for (ssize_t more; (more = write(ends[1], buffer, sizeof buffer)) > 0;) {
        written += more;
    }
    SHOW(written);
    SHOW(errno == EAGAIN);
    SHOW(write(ends[0], "x", 1));
    close(ends[1]);
    while (read(ends[0], buffer, sizeof buffer) > 0) {
    }
    SHOW(read(ends[0], buffer, 1));
    close(ends[0]);
    SHOW(pipe(ends));
    close(ends[0]);
    signal(SIGPIPE, on_signal);
    SHOW(write(ends[1], "x", 1));
    SHOW(caught);
    close(ends[1]);
}

static void events(void) {
    int counter = eventfd(0, EFD_NONBLOCK), epoll = epoll_create1(0), file = open("/dev/null", O_RDONLY);
    uint64_t value = 3;
    struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.u64 = 7}, got[4];
    SHOW(read(counter, &value, 8));
    SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &event));
    SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, counter, &event));
    SHOW(epoll_ctl(epoll, EPOLL_CTL_ADD, file, &event));
    SHOW(epoll_ctl(epoll, EPOLL_CTL_MOD, 99, &event));
    SHOW(epoll_wait(epoll, got, 4, 0));
    value = 3;
    SHOW(write(counter, &value, 8));
    SHOW(epoll_wait(epoll, got, 4, 0));
    SHOW(got[0].data.u64);
    SHOW(epoll_wait(epoll, got, 4, 0));
    SHOW(write(counter, &value, 8));
    SHOW(epoll_wait(epoll, got, 4, -1));
    SHOW(read(counter, &value, 8));
    SHOW(value);
    SHOW(epoll_ctl(epoll, EPOLL_CTL_DEL, counter, NULL));
    SHOW(epoll_ctl(epoll, EPOLL_CTL_DEL, counter, NULL));
    int timer = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec spec = {.it_value.tv_nsec = 1000000};
    SHOW(timerfd_settime(timer, 0, &spec, NULL));
    SHOW(read(timer, &value, 8));
    SHOW(value);
    struct pollfd polled[] = {{.fd = counter, .events = POLLIN}, {.fd = 99, .events = POLLIN}, {.fd = -1}};
    SHOW(poll(polled, 1, 5));
    SHOW(poll(polled, 3, 5));
    SHOW(polled[1].revents);
    fd_set set;
    FD_ZERO(&set);
    FD_SET(counter, &set);
    SHOW(select(counter + 1, NULL, &set, NULL, NULL));
    close(counter);
    close(epoll);
    close(file);
    close(timer);
}

static void interfaces(void) {
    struct ifaddrs *all;
    SHOW(getifaddrs(&all));
    for (struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        if (one->ifa_addr != NULL && one->ifa_addr->sa_family == AF_INET && strcmp(one->ifa_name, "lo") == 0) {
            SHOW(ntohl(((struct sockaddr_in *)one->ifa_addr)->sin_addr.s_addr));
            SHOW(one->ifa_flags & (IFF_UP | IFF_LOOPBACK | IFF_BROADCAST));
        }
    }
    freeifaddrs(all);
    char name[IF_NAMESIZE];
    SHOW(if_nametoindex("lo"));
    SHOW(strcmp(if_indextoname(1, name), "lo"));
    int asks = socket(AF_INET, SOCK_DGRAM, 0);
    struct ifreq request = {.ifr_name = "lo"};
    SHOW(ioctl(asks, SIOCGIFNETMASK, &request));
    SHOW(ntohl(((struct sockaddr_in *)&request.ifr_netmask)->sin_addr.s_addr));
    struct ifreq several[8];
    struct ifconf list = {.ifc_len = sizeof several, .ifc_req = several};
    SHOW(ioctl(asks, SIOCGIFCONF, &list));
    SHOW(list.ifc_len >= (int)sizeof *several && strcmp(several[0].ifr_name, "lo") == 0);
    close(asks);
}

static void processes(void) {
    int status;
    pthread_attr_t own;
    size_t stack = 0;
    SHOW(pthread_getattr_np(pthread_self(), &own));
    pthread_attr_getstacksize(&own, &stack);
    SHOW(stack > 1 << 20);
    SHOW(wait(&status));
    pid_t child = fork();
    if (child == 0) {
        _exit(3);
    }
    SHOW(waitpid(child, &status, 0) == child);
    SHOW(WEXITSTATUS(status));
    child = fork();
    if (child == 0) {
        _exit(4);
    }
    siginfo_t info = {0};
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    SHOW(info.si_pid == child && info.si_code == CLD_EXITED && info.si_signo == SIGCHLD);
    SHOW(info.si_status);
    SHOW(waitid(P_PID, child, &info, WEXITED));
    SHOW(waitid(P_PID, child, &info, WEXITED));
    child = fork();
    if (child == 0) {
        pause();
    }
    SHOW(waitpid(child, &status, WNOHANG));
    SHOW(kill(child, SIGTERM));
    SHOW(waitpid(child, &status, 0) == child);
    SHOW(WTERMSIG(status));
    SHOW(kill(child, 0));
    SHOW(system("exit 5") >> 8);
    sigset_t usual, block;
    sigemptyset(&block);
    sigaddset(&block, SIGUSR2);
    struct sigaction action = {.sa_handler = on_signal};
    sigaction(SIGUSR2, &action, NULL);
    sigprocmask(SIG_BLOCK, &block, &usual);
    raise(SIGUSR2);
    SHOW(caught == SIGUSR2);
    SHOW(sigsuspend(&usual));
    SHOW(caught == SIGUSR2);
    child = fork();
    if (child == 0) {
        usleep(10000);
        kill(getppid(), SIGUSR2);
        _exit(0);
    }
    int number = 0;
    SHOW(sigwait(&block, &number));
    SHOW(number);
    SHOW(waitpid(child, &status, 0) == child);
    struct timespec soon = {0, 1000000};
    SHOW(sigtimedwait(&block, NULL, &soon));
    sigprocmask(SIG_SETMASK, &usual, NULL);
    sigaction(SIGALRM, &action, NULL);
    alarm(1);
    SHOW(usleep(2000000));
    SHOW(caught);
}

int main(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    char folder[] = "/tmp/calls-XXXXXX";
    SHOW(mkdtemp(folder) != NULL);
    SHOW(chdir(folder));
    files();
    mapped_files();
    hints();
    SHOW(access("/proc/'", F_OK));
    SHOW(access("/sys/*/x", F_OK));
    pipes();
    events();
    interfaces();
    processes();
    SHOW(rmdir(folder));
    return 0;
}

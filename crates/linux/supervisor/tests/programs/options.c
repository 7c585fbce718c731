// Makes calls with flags, masks and limits that are easy to overlook, and prints one line for each.
#include "show.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/select.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

static char buffer[4096];
static volatile int caught, sender;

static void on_signal(int number, siginfo_t *info, void *context) {
    (void)context;
    caught = number;
    sender = info->si_pid;
}

// A child that sends this signal soon, or only ends for 0.
static pid_t soon(int signal) {
    pid_t child = fork();
    if (child == 0) {
        usleep(20000);
        kill(getppid(), signal);
        _exit(0);
    }
    return child;
}

static void masks(void) {
    struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART};
    sigset_t none, both, now;
    sigemptyset(&none);
    sigemptyset(&both);
    sigaddset(&both, SIGCHLD);
    sigaddset(&both, SIGUSR1);
    sigaction(SIGCHLD, &action, NULL);
    sigaction(SIGUSR1, &action, NULL);
    sigprocmask(SIG_BLOCK, &both, NULL);
    struct epoll_event event;
    int epoll = epoll_create1(0);
    for (int way = 0; way < 3; way++) {
        caught = 0;
        pid_t child = soon(0);
        SHOW(way == 0   ? ppoll(NULL, 0, NULL, &none)
             : way == 1 ? pselect(0, NULL, NULL, NULL, NULL, &none)
                        : epoll_pwait(epoll, &event, 1, -1, &none));
        SHOW(caught == SIGCHLD && sender == child);
        sigprocmask(SIG_BLOCK, NULL, &now);
        SHOW(sigismember(&now, SIGCHLD));
        wait(NULL);
    }
    siginfo_t info;
    pid_t child = soon(SIGUSR1);
    SHOW(sigwaitinfo(&both, &info));
    SHOW(info.si_pid == child && info.si_uid == getuid());
    wait(NULL);
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    // A signal that the call blocks comes after it.
    caught = 0;
    child = soon(SIGUSR1);
    SHOW(ppoll(NULL, 0, &(struct timespec){0, 200000000}, &both));
    SHOW(wait(NULL) == child);
    SHOW(caught == SIGUSR1 && sender == child);
    close(epoll);
}

static void *wait_for_ever(void *nothing) {
    // As the JVM does.
    char own[30];
    sprintf(own, "/proc/%d", gettid());
    caught = access(own, F_OK) == 0;
    for (;;) {
        pause();
    }
    return nothing;
}

static void processes(void) {
    pthread_t other;
    void *ended;
    pthread_create(&other, NULL, wait_for_ever, NULL);
    usleep(10000);
    SHOW(pthread_cancel(other));
    SHOW(pthread_join(other, &ended));
    SHOW(ended == PTHREAD_CANCELED);
    SHOW(caught);
    int status, file = open("locked", O_RDWR | O_CREAT, 0600);
    struct flock lock = {.l_type = F_WRLCK};
    SHOW(fcntl(file, F_SETLK, &lock));
    if (fork() == 0) {
        SHOW(fcntl(file, F_GETLK, &lock));
        SHOW(lock.l_pid == getppid());
        syscall(SYS_exit, 6);
    }
    wait(&status);
    SHOW(WEXITSTATUS(status));
    SHOW(close(file) + unlink("locked"));
    struct rlimit limit = {100, 200};
    SHOW(setrlimit(RLIMIT_NOFILE, &limit));
    SHOW(setrlimit(RLIMIT_NOFILE, &(struct rlimit){200, 100}));
    SHOW(getrlimit(RLIMIT_NOFILE, &limit) + limit.rlim_cur + limit.rlim_max);
    struct statfs disk;
    SHOW(statfs("missing", &disk));
    SHOW(alarm(100));
    struct itimerval timer;
    SHOW(getitimer(ITIMER_REAL, &timer) + (timer.it_value.tv_sec > 90));
    SHOW(alarm(0) > 90);
    struct timeval left = {0, 1000};
    SHOW(select(0, NULL, NULL, NULL, &left) + left.tv_usec);
    struct shmid_ds facts;
    int shared = shmget(IPC_PRIVATE, 5000, 0600);
    SHOW(shmctl(shared, IPC_STAT, &facts) + facts.shm_segsz);
    SHOW(shmctl(shared, IPC_RMID, NULL));
    SHOW(shmget(0x5eed5704, 1, 0));
}

static int events_of(int fd) {
    struct pollfd polled = {.fd = fd, .events = POLLIN | POLLOUT | POLLRDHUP};
    poll(&polled, 1, 0);
    return polled.revents;
}

static int unread(int fd) {
    int count;
    return ioctl(fd, FIONREAD, &count) < 0 ? -1 : count;
}

// The flags that come with a message of which two bytes are read.
static int flags_of_next(int fd) {
    struct msghdr header = {.msg_iov = &(struct iovec){buffer, 2}, .msg_iovlen = 1};
    return recvmsg(fd, &header, 0) < 0 ? -1 : header.msg_flags;
}

static void pairs(int type) {
    int ends[2], value;
    struct sockaddr_storage address;
    struct stat status;
    socklen_t length = sizeof address;
    SHOW(socketpair(AF_UNIX, type, 0, ends));
    SHOW(getsockname(ends[0], (struct sockaddr *)&address, &length) + address.ss_family + length);
    length = sizeof value;
    SHOW(getsockopt(ends[0], SOL_SOCKET, SO_TYPE, &value, &length) + value);
    SHOW(fstat(ends[0], &status) + S_ISSOCK(status.st_mode));
    SHOW(fcntl(ends[0], F_GETFL) & O_ACCMODE);
    SHOW(write(ends[0], "abc", 3) + write(ends[0], "de", 2) + write(ends[0], "fgh", 3));
    SHOW(recv(ends[1], buffer, 100, MSG_PEEK));
    SHOW(flags_of_next(ends[1]));
    SHOW(read(ends[1], buffer, 100));
    SHOW(buffer[0]);
    SHOW(recv(ends[0], buffer, 1, MSG_DONTWAIT));
    if (type != SOCK_DGRAM) {
        SHOW(shutdown(ends[1], SHUT_WR));
        SHOW(events_of(ends[0]));
        SHOW(read(ends[0], buffer, 1));
        SHOW(send(ends[1], "x", 1, MSG_NOSIGNAL));
        recv(ends[1], buffer, 100, MSG_DONTWAIT);
    }
    SHOW(close(ends[1]));
    SHOW(events_of(ends[0]));
    SHOW(send(ends[0], "x", 1, MSG_NOSIGNAL));
    close(ends[0]);
}

static void *write_late(void *fd) {
    usleep(20000);
    send(*(int *)fd, "5678ab", 6, 0);
    return NULL;
}

static int state_of(int fd) {
    struct tcp_info info;
    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) < 0 ? -1 : info.tcpi_state;
}

static void limits(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    struct timeval limit = {0, 20000};
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(bind(listener, (struct sockaddr *)&address, sizeof address) + listen(listener, 5));
    SHOW(getsockname(listener, (struct sockaddr *)&address, &length));
    SHOW(state_of(listener));
    SHOW(state_of(client));
    SHOW(connect(client, (struct sockaddr *)&address, sizeof address));
    int server = accept(listener, NULL, NULL);
    SHOW(state_of(client));
    for (int option = IP_RECVTTL; option <= IP_RECVTOS; option++) {
        int value = 0;
        SHOW(setsockopt(server, IPPROTO_IP, option, &(int){1}, sizeof value));
        SHOW(getsockopt(server, IPPROTO_IP, option, &value, &(socklen_t){sizeof value}));
        SHOW(value);
    }
    SHOW(setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 1000000}, sizeof limit));
    SHOW(setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit));
    SHOW(accept(listener, NULL, NULL));
    pthread_t other;
    SHOW(write(client, "1234", 4));
    pthread_create(&other, NULL, write_late, &client);
    SHOW(recv(server, buffer, 8, MSG_WAITALL));
    SHOW(memcmp(buffer, "12345678", 8));
    pthread_join(other, NULL);
    SHOW(unread(server));
    SHOW(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit));
    SHOW(recv(server, buffer, 8, MSG_WAITALL));
    SHOW(read(server, buffer, 8));
    // Signals end such calls, although others would begin again.
    struct itimerval often = {{0, 20000}, {0, 20000}};
    sigaction(SIGALRM, &(struct sigaction){.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_RESTART}, NULL);
    SHOW(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){100, 0}, sizeof limit));
    SHOW(setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 0}, sizeof limit));
    SHOW(write(client, "1234", 4) + setitimer(ITIMER_REAL, &often, NULL));
    SHOW(recv(server, buffer, 8, MSG_WAITALL));
    SHOW(read(client, buffer, 8));
    alarm(0);
    SHOW(setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit));
    while (write(client, buffer, sizeof buffer) > 0) {
    }
    int is_timed_out = errno == EAGAIN;
    SHOW(is_timed_out);
    int datagrams = socket(AF_INET, SOCK_DGRAM, 0);
    address.sin_port = 0;
    SHOW(bind(datagrams, (struct sockaddr *)&address, sizeof address));
    SHOW(getsockname(datagrams, (struct sockaddr *)&address, &length));
    SHOW(sendto(datagrams, "hello", 5, 0, (struct sockaddr *)&address, sizeof address));
    SHOW(recv(datagrams, buffer, 1, MSG_PEEK | MSG_TRUNC));
    SHOW(unread(datagrams));
    SHOW(state_of(datagrams));
    SHOW(flags_of_next(datagrams));
}

static void devices(void) {
    int zeros = open("/dev/zero", O_RDWR), ends[2];
    buffer[9] = 1;
    SHOW(read(zeros, buffer, 10) + buffer[9]);
    SHOW(*(char *)mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_SHARED, zeros, 0));
    SHOW(write(open("/dev/stdout", O_WRONLY | O_CREAT | O_APPEND, 0600), "by name\n", 8));
    SHOW(pipe(ends) + write(ends[1], "abc", 3));
    sprintf(buffer, "/dev/fd/%d", ends[0]);
    struct stat status;
    SHOW(stat(buffer, &status) + S_ISFIFO(status.st_mode));
    SHOW(read(open(buffer, O_RDONLY), buffer, 10));
}

int main(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    masks();
    pairs(SOCK_STREAM);
    pairs(SOCK_SEQPACKET);
    pairs(SOCK_DGRAM);
    limits();
    devices();
    processes();
    return 0;
}

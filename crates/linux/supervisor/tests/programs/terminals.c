// Uses pseudo-terminals: their line discipline, their files, and sessions.
#include "show.h"
#include <fcntl.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

static int master, slave;

static void put(int fd, const char *text) { if (write(fd, text, strlen(text)) < 0) abort(); }

static int events(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT | POLLPRI};
    poll(&entry, 1, 0);
    return entry.revents;
}

// Before a read fails with EAGAIN, the real kernel finishes processing what was written.
static void drain(int fd, const char *between) {
    unsigned char bytes[256];
    fcntl(fd, F_SETFL, O_NONBLOCK);
    for (int count; (count = read(fd, bytes, sizeof bytes)) >= 0; printf("%s", between))
        for (int i = 0; i < count; i++) printf(bytes[i] < 32 || bytes[i] > 126 ? "<%d>" : "%c", bytes[i]);
    printf(" %s\n", strerrorname_np(errno));
    fcntl(fd, F_SETFL, 0);
}

static void toggle(int input, int output, int local, int least, int tenths) {
    struct termios it;
    tcgetattr(slave, &it);
    it.c_iflag ^= input, it.c_oflag ^= output, it.c_lflag ^= local;
    it.c_cc[VMIN] = least, it.c_cc[VTIME] = tenths, it.c_cc[VEOL] = ';';
    tcsetattr(slave, TCSANOW, &it);
}

static void type_with(int input, int output, int local) {
    const char *texts[] = {"one\rtwo\n", "ab\177\177\177c\n", "a b_c. \027d\025e\n", "x\004\004y;z\n", "a\001\tb\177\177\177\n",
                           "\026\003\026\177Q\022\n", "\303\244\177\n", "lost", "\003kept\n"};
    printf("flags %x %x %x\n", input, output, local);
    openpty(&master, &slave, 0, 0, 0);
    toggle(input, output, local, 1, 0);
    for (int i = 0; i < 9; i++) {
        for (const char *key = texts[i]; *key; key++) {
            put(master, (char[]){*key, 0});
            drain(slave, "|"), drain(master, "");
        }
    }
    put(slave, "\rab\tc\r\r\n");
    drain(master, "");
    close(master), close(slave);
}

static void files_and_modes(void) {
    static char bytes[8192];
    struct termios it;
    struct stat status;
    master = posix_openpt(O_RDWR | O_NOCTTY);
    SHOW(open(ptsname(master), O_RDWR | O_NOCTTY));
    SHOW(grantpt(master) || unlockpt(master) || (slave = open(ptsname(master), O_RDWR | O_NOCTTY)) < 0);
    SHOW(strcmp(ttyname(slave), ptsname(master)));
    SHOW(tcgetattr(master, &it) || fchmod(slave, 0640) || fstat(slave, &status));
    printf("%x %x %x %x %o %d\n", it.c_iflag, it.c_oflag, it.c_cflag, it.c_lflag, status.st_mode, major(status.st_rdev));
    SHOW(tcgetpgrp(slave)); SHOW(tcgetpgrp(master)); SHOW(lseek(slave, 0, SEEK_SET)); SHOW(tcflush(slave, 9));
    SHOW(ioctl(slave, TCSETS, 8));
    toggle(0, 0, ECHO, 1, 0);
    put(master, memset(bytes, 'a', 5000)), put(master, "\nb\n");
    SHOW(read(slave, bytes, 10)); SHOW(read(slave, bytes, 8000)); SHOW(read(slave, bytes, 8000));
    put(master, "half");
    SHOW(events(slave));
    toggle(0, 0, ICANON, 5, 0);
    SHOW(events(slave)); SHOW(read(slave, bytes, 1));
    toggle(0, 0, 0, 5, 1);
    SHOW(read(slave, bytes, 9));
    toggle(0, 0, 0, 0, 1);
    SHOW(read(slave, bytes, 9));
    toggle(0, 0, 0, 0, 0);
    SHOW(read(slave, bytes, 9));
    SHOW(ioctl(master, TIOCPKT, &(int){1}) || tcflow(slave, TCOOFF));
    SHOW(events(slave)); SHOW(events(master));
    SHOW(tcflow(slave, TCOON) || tcflush(slave, TCIFLUSH));
    put(slave, "x"), drain(master, "|");
    ioctl(master, TIOCPKT, &(int){0});
    if (!fork()) _exit(write(slave, calloc(1, 200000), 200000) < 0);
    close(slave);
    int epoll = epoll_create1(0), total = 0, count;
    struct epoll_event event = {EPOLLIN};
    epoll_ctl(epoll, EPOLL_CTL_ADD, master, &event);
    while (epoll_wait(epoll, &event, 1, -1) && (count = read(master, bytes, 8000)) > 0) total += count;
    wait(0);
    SHOW(total); SHOW(events(master)); SHOW(read(master, bytes, 1));
    slave = open(ptsname(master), O_RDWR | O_NOCTTY);
    SHOW(events(master));
    close(master);
    SHOW(events(slave)); SHOW(read(slave, bytes, 1)); SHOW(write(slave, bytes, 1)); SHOW(tcgetattr(slave, &it));
}

static void handle(int signal) { printf("signal %d\n", signal); }

static void background(void) {
    char byte;
    setpgid(0, 0);
    for (int signal = SIGTTIN; signal <= SIGTTOU; signal++) sigaction(signal, &(struct sigaction){{handle}}, 0);
    SHOW(ioctl(slave, TIOCSCTTY, 0)); SHOW(read(slave, &byte, 1)); SHOW(write(slave, "a", 1));
    SHOW(tcsetpgrp(slave, getpid()));
    signal(SIGTTIN, SIG_IGN), signal(SIGTTOU, SIG_IGN);
    SHOW(read(slave, &byte, 1)); SHOW(tcsetpgrp(slave, getpid())); SHOW(tcgetpgrp(slave) == getpid());
    SHOW(ioctl(slave, TIOCNOTTY)); SHOW(open("/dev/tty", O_RDWR));
}

static void session(int hangs_up) {
    sigset_t set;
    sigemptyset(&set);
    for (int i = 0; i < 5; i++) sigaddset(&set, (int[]){SIGINT, SIGQUIT, SIGTSTP, SIGWINCH, SIGHUP}[i]);
    sigprocmask(SIG_SETMASK, &set, 0);
    setsid();
    openpty(&master, &slave, 0, 0, 0);
    SHOW(open("/dev/tty", O_RDWR));
    SHOW(hangs_up ? ioctl(slave, TIOCSCTTY, 0) : close(open(ptsname(master), O_RDWR)));
    SHOW(tcgetsid(open("/dev/tty", O_RDWR)) == getpid());
    for (int i = 0; i < 3; i++) {
        put(master, (char[]){"\003\034\032"[i], 0});
        SHOW(sigwaitinfo(&set, 0));
    }
    SHOW(ioctl(master, TIOCSWINSZ, &(struct winsize){24, 80})); SHOW(sigwaitinfo(&set, 0));
    SHOW(tcsetpgrp(slave, getppid())); SHOW(tcsetpgrp(slave, -1));
    if (hangs_up) {
        if (!fork()) background(), _exit(0);
        wait(0);
        close(master);
    } else if (fork()) return;
    SHOW(sigwaitinfo(&set, 0));
    if (hangs_up) SHOW(open("/dev/tty", O_RDWR));
}

int main(void) {
    setlinebuf(stdout);
    type_with(0, 0, 0);
    type_with(IUTF8 | IGNCR, XTABS | ONOCR, ECHOKE | NOFLSH);
    type_with(ICRNL | IUCLC, ONLCR | OCRNL | OLCUC, ECHOE | ECHOCTL);
    type_with(ISTRIP, OPOST, ECHO | ECHONL | IEXTEN);
    type_with(0, 0, ICANON);
    type_with(INLCR, 0, ICANON | ISIG);
    files_and_modes();
    for (int hangs_up = 0; hangs_up < 2; hangs_up++) {
        int done[2];
        SHOW(pipe(done));
        if (!fork()) session(hangs_up), _exit(0);
        close(done[1]);
        SHOW(read(done[0], done, 1));
    }
}

// Descriptors that get their stand-ins late: by a mapping, a lock, a copy, a fork, or an installed file above them.
#include "show.h"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static int create(const char *name, const char *text) {
    int fd = open(name, O_CREAT | O_RDWR, 0600);
    SHOW(write(fd, text, strlen(text)));
    return fd;
}

static int first_byte(int fd, int flags) {
    char *mapped = mmap(NULL, 4096, PROT_READ, flags, fd, 0);
    return mapped == MAP_FAILED ? -1 : *mapped;
}

// Whether another process can take a record lock, or else a lock of flock, on a file.
static int is_free(const char *name, int is_record) {
    int status;
    fflush(stdout);
    if (fork() == 0) {
        int fd = open(name, O_RDWR);
        _exit(0 == (is_record ? lockf(fd, F_TLOCK, 0) : flock(fd, LOCK_EX | LOCK_NB)));
    }
    wait(&status);
    return WEXITSTATUS(status);
}

static void numbers(void) {
    char text[4];
    for (int round = 0; round < 3; round++) {
        for (int count = 0; count < 3; count++) SHOW(socket(AF_INET, SOCK_STREAM | (count % 2 ? SOCK_CLOEXEC : 0), 0));
        SHOW(close(3 + round));
        SHOW(open("/bin/sh", O_RDONLY));
        SHOW(open("/bin/sh", O_RDONLY));
        SHOW(read(3 + round, text, sizeof text));
        SHOW(fcntl(3 + round, F_DUPFD, 20));
        SHOW(fcntl(5, F_DUPFD_CLOEXEC, 20));
        SHOW(fcntl(21 + 2 * round, F_GETFD));
    }
    SHOW(fcntl(25, F_SETFD, 0));
    SHOW(fcntl(25, F_GETFD));
    SHOW(dup2(3, 25));
    SHOW(read(25, text, sizeof text));
    SHOW(close_range(3, 99, 0));
    SHOW(close(25));
}

static void mappings(void) {
    int gap = eventfd(0, 0), fd = create("mapped", "a");
    SHOW(first_byte(gap, MAP_PRIVATE));
    SHOW(close(gap));
    SHOW(first_byte(gap, MAP_PRIVATE));
    SHOW(first_byte(fd, MAP_PRIVATE));
    int other = open("mapped", O_WRONLY);
    SHOW(write(other, "b", 1));
    SHOW(first_byte(fd, MAP_SHARED));
    SHOW(first_byte(open("mapped", O_RDONLY), MAP_PRIVATE));
    SHOW(close_range(3, 99, 0));
}

static void locks(void) {
    int fd = create("records", "r"), before = open("records", O_RDONLY);
    SHOW(lockf(fd, F_LOCK, 0));
    SHOW(close(before));
    SHOW(is_free("records", 1));
    SHOW(lockf(fd, F_LOCK, 0));
    SHOW(close(open("records", O_RDONLY)));
    SHOW(is_free("records", 1));
    SHOW(lockf(fd, F_LOCK, 0));
    SHOW(is_free("records", 1));

    // The child locks the open file that it shares with its parent.
    int shared = create("whole", "w");
    fflush(stdout);
    if (fork() == 0) _exit(flock(shared, LOCK_EX));
    wait(NULL);
    SHOW(is_free("whole", 0));
    SHOW(close(shared));
    SHOW(is_free("whole", 0));

    int original = create("copied", "c"), copy = dup(original);
    SHOW(flock(copy, LOCK_EX));
    SHOW(close(copy));
    SHOW(is_free("copied", 0));
}

int main(void) {
    close_range(3, 99, 0);
    numbers();
    mappings();
    locks();
}

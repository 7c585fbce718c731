// Named pipes, copies between descriptors, extended attributes, AIO, locks of directories, and odd names.
#include "show.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

static char buffer[256];

static int events(int fd) {
    struct pollfd entry = {fd, POLLIN | POLLOUT, 0};
    poll(&entry, 1, 0);
    return entry.revents;
}

static void named_pipes(void) {
    struct stat status;
    SHOW(mkfifo("pipe", 0600));
    SHOW(mkfifo("pipe", 0600));
    SHOW(stat("pipe", &status) == 0 && S_ISFIFO(status.st_mode));
    SHOW(open("pipe", O_WRONLY | O_NONBLOCK));
    int reader = open("pipe", O_RDONLY | O_NONBLOCK);
    SHOW(events(reader));
    SHOW(read(reader, buffer, 9));
    int writer = open("pipe", O_WRONLY);
    SHOW(read(reader, buffer, 9));
    SHOW(write(writer, "abc", 3));
    SHOW(events(reader));
    SHOW(events(writer));
    SHOW(lseek(reader, 0, SEEK_SET));
    SHOW(read(writer, buffer, 1));
    SHOW(read(reader, buffer, 2));
    close(writer);
    SHOW(events(reader));
    SHOW(read(reader, buffer, 9));
    SHOW(read(reader, buffer, 9));
    writer = open("pipe", O_WRONLY);
    close(reader);
    SHOW(events(writer));
    SHOW(write(writer, "a", 1));
    close(writer);
    // Each side waits for the other, whichever comes first.
    for (int first = 0; first < 2; first++) {
        if (fork() == 0) {
            usleep(first * 20000);
            _exit(write(open("pipe", O_WRONLY), "late", 4));
        }
        usleep(10000);
        reader = open("pipe", O_RDONLY);
        SHOW(read(reader, buffer, 9));
        SHOW(read(reader, buffer, 9));
        close(reader);
        wait(NULL);
    }
}

static void copies(void) {
    int from = open("from", O_RDWR | O_CREAT, 0600), to = open("to", O_RDWR | O_CREAT, 0600), ends[2], pair[2];
    off_t at = 2, there = 20;
    SHOW(write(from, "0123456789", 10));
    SHOW(sendfile(to, from, NULL, 5));
    SHOW(sendfile(to, from, &at, 5));
    SHOW(at);
    SHOW(copy_file_range(from, &at, to, &there, 99, 0));
    SHOW(at + there + lseek(to, 0, SEEK_CUR));
    SHOW(pipe(ends) + socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    SHOW(lseek(from, 1, SEEK_SET));
    SHOW(splice(from, NULL, ends[1], NULL, 4, 0));
    SHOW(lseek(from, 0, SEEK_CUR));
    SHOW(splice(ends[0], NULL, pair[0], NULL, 3, 0));
    SHOW(splice(ends[0], &at, to, NULL, 3, 0));
    SHOW(splice(ends[0], NULL, to, NULL, 3, 0));
    SHOW(splice(ends[0], NULL, to, NULL, 3, SPLICE_F_NONBLOCK));
    SHOW(splice(from, NULL, to, NULL, 3, 0));
    SHOW(copy_file_range(ends[0], NULL, to, NULL, 3, 0));
    SHOW(read(pair[1], buffer, 9) == 3 && memcmp(buffer, "123", 3) == 0);
    SHOW(pread(to, buffer, 99, 0) == 23 && memcmp(buffer, "234564", 6) == 0);
    int installed = open("/bin/sh", O_RDONLY);
    SHOW(sendfile(pair[0], installed, NULL, 4));
    SHOW(read(installed, buffer, 1) == 1 && buffer[0] == 2 && read(pair[1], buffer, 9) == 4 && buffer[1] == 'E');
    SHOW(sendfile(99, from, NULL, 1));
    SHOW(fallocate(from, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 1, 2));
    SHOW(pread(from, buffer, 99, 0) == 10 && memcmp(buffer, "0\0\0" "3", 4) == 0);
    struct iovec part = {buffer, 2};
    SHOW(pwritev2(from, &part, 1, -1, RWF_DSYNC));
    SHOW(preadv2(from, &part, 1, 9, 0));
    SHOW(posix_fadvise(99, 0, 0, POSIX_FADV_NORMAL));
}

static void attributes(void) {
    SHOW(setxattr("from", "user.a", "one", 3, 0));
    SHOW(setxattr("from", "user.a", "two", 3, XATTR_CREATE));
    SHOW(setxattr("from", "user.b", "two", 3, XATTR_REPLACE));
    SHOW(setxattr("from", "other.b", "two", 3, 0));
    SHOW(getxattr("from", "user.a", NULL, 0));
    SHOW(getxattr("from", "user.a", buffer, 2));
    SHOW(rename("from", "moved") == 0 && getxattr("moved", "user.a", buffer, 9) == 3 && buffer[2] == 'e');
    SHOW(memmem(buffer, listxattr("moved", buffer, sizeof buffer), "user.a", 7) != NULL);
    SHOW(removexattr("moved", "user.a"));
    SHOW(getxattr("moved", "user.a", buffer, 9));
    SHOW(getxattr("from", "user.a", buffer, 9));
}

static void asynchronous(void) {
    aio_context_t context = 0;
    int file = open("log", O_RDWR | O_CREAT, 0600), done = eventfd(0, 0);
    struct iocb write = {.aio_data = 7, .aio_lio_opcode = IOCB_CMD_PWRITE, .aio_rw_flags = RWF_DSYNC, .aio_fildes = file,
                         .aio_buf = (long)"data", .aio_nbytes = 4, .aio_flags = IOCB_FLAG_RESFD, .aio_resfd = done};
    struct iocb read = {.aio_data = 8, .aio_fildes = file, .aio_buf = (long)buffer, .aio_nbytes = 9, .aio_offset = 1};
    struct iocb bad = {.aio_fildes = 99}, *blocks[] = {&write, &read, &bad};
    struct io_event event;
    struct timespec none = {0};
    eventfd_t count;
    SHOW(syscall(SYS_io_setup, 8, &context));
    SHOW(syscall(SYS_io_submit, context, 1, blocks));
    SHOW(eventfd_read(done, &count) + count);
    SHOW(syscall(SYS_io_getevents, context, 1, 1, &event, NULL) * 100 + event.data * 10 + event.res);
    SHOW(syscall(SYS_io_submit, context, 2, blocks + 1));
    SHOW(syscall(SYS_io_getevents, context, 1, 1, &event, NULL) * 100 + event.data * 10 + event.res);
    SHOW(syscall(SYS_io_getevents, context, 1, 1, &event, &none));
    SHOW(syscall(SYS_io_submit, context, 1, blocks + 2));
    SHOW(syscall(SYS_io_destroy, context));
    SHOW(syscall(SYS_io_destroy, context));
}

static void names(void) {
    struct stat status;
    mkdir("one", 0700), mkdir("other", 0700);
    int one = open("one", O_RDONLY), again = open("one", O_RDONLY), other = open("other", O_RDONLY);
    SHOW(flock(one, LOCK_EX | LOCK_NB));
    SHOW(flock(other, LOCK_EX | LOCK_NB));
    SHOW(flock(again, LOCK_SH | LOCK_NB));
    SHOW(close(one) + flock(again, LOCK_SH | LOCK_NB));
    SHOW(close(creat("one/\xfe", 0600)) + close(creat("one/\xff", 0600)));
    int sum = 0;
    DIR *listing = opendir("one");
    for (struct dirent *entry; (entry = readdir(listing));) sum += (unsigned char)entry->d_name[0];
    SHOW(sum);
    SHOW(lstat("/bin/sh", &status) == 0 ? status.st_mode & S_IFMT : -1);
    SHOW(strlen(realpath("/bin/sh", NULL)));
    SHOW(open("/bin/sh/x", O_RDONLY));
}

int main(void) {
    setvbuf(stdout, NULL, _IONBF, 0);
    signal(SIGPIPE, SIG_IGN);
    named_pipes(), copies(), attributes(), asynchronous(), names();
}

// Exchanges names, and uses files that are deleted or have holes.
#include "show.h"
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static int rename_with(const char *one, const char *other, int flags) {
    return renameat2(AT_FDCWD, one, AT_FDCWD, other, flags);
}

static int create(const char *path, const char *text) {
    int fd = open(path, O_CREAT | O_RDWR, 0600);
    SHOW(write(fd, text, strlen(text)));
    return fd;
}

static long size_at(int directory, const char *path) {
    struct stat status;
    return fstatat(directory, path, &status, 0) ? -1 : S_ISDIR(status.st_mode) ? 0 : status.st_size;
}

static int byte_at(int fd, off_t offset) {
    char byte;
    return pread(fd, &byte, 1, offset) == 1 ? byte : 256;
}

int main(void) {
    SHOW(mkdir("a", 0700) + mkdir("b", 0700) + mkdir("b/c", 0700));
    int fd = create("f", "1"), a = open("a", O_RDONLY), watcher = inotify_init1(IN_NONBLOCK);
    close(create("a/x", "22"));
    close(create("b/x", "333"));
    SHOW(link("f", "same"));
    SHOW(inotify_add_watch(watcher, ".", IN_MOVE));
    SHOW(rename_with("a", "b", RENAME_EXCHANGE | RENAME_NOREPLACE));
    SHOW(rename_with("a", "b", 64));
    const char *pairs[][2] = {
        {"a", "none"}, {"none", "a"}, {"b", "b/c"}, {"b/c", "b"}, {"a", "f/"}, {"a/.", "b"},
        {"a", "a"}, {"f", "same"}, {"a/x", "b/x"}, {"a", "b"}, {"f", "b/"}, {"f", "b"},
    };
    for (unsigned i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        char events[999];
        printf("%s and %s\n", pairs[i][0], pairs[i][1]);
        SHOW(rename_with(pairs[i][0], pairs[i][1], RENAME_EXCHANGE));
        SHOW(size_at(AT_FDCWD, "a/x"));
        SHOW(size_at(AT_FDCWD, "b/x"));
        SHOW(size_at(AT_FDCWD, "f"));
        SHOW(size_at(a, "x"));
        SHOW(read(watcher, events, sizeof events));
    }

    SHOW(unlink("f") + unlink("same"));
    SHOW(byte_at(fd, 0));
    SHOW(pwrite(fd, "far", 3, 1L << 30));
    SHOW(byte_at(fd, 1L << 29));
    SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 1, 1L << 30));
    char *mapped = mmap(0, 4096, PROT_READ, MAP_SHARED, fd, 1L << 30);
    SHOW(byte_at(fd, 0));
    SHOW(close(fd));
    SHOW(mapped[0]);
    SHOW(mapped[1]);
}

// Stores to a file long after its first mapping is gone: through that of a child, and through a new one.
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LENGTH = 1 << 20 };

static void idle(void) {
    for (int turn = 0; turn < 600; turn++) usleep(2000);
}

int main(void) {
    int fd = open("/tmp/file", O_RDWR | O_CREAT, 0600);
    if (ftruncate(fd, LENGTH)) return 1;
    char *view = mmap(NULL, LENGTH, PROT_WRITE, MAP_SHARED, fd, 0), text[4] = "";
    if (!fork()) {
        idle();
        view[0] = 'a';
        return 0;
    }
    munmap(view, LENGTH);
    wait(NULL);
    idle();
    if (pread(fd, text, 1, 0) != 1 || pwrite(fd, "b", 1, 1) != 1) return 1;
    view = mmap(NULL, LENGTH, PROT_WRITE, MAP_SHARED, fd, 0);
    view[2] = 'c';
    if (pread(fd, text + 1, 2, 1) == 2) puts(text);
}

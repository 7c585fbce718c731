// Tries each change of a memfd under each seal.
#include "show.h"
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

static int map(int fd, int protection, int flags) {
    void *memory = mmap(0, 4096, protection, flags, fd, 0);
    return memory == MAP_FAILED ? -1 : munmap(memory, 4096);
}

static void try_seal(int seal) {
    int fd = memfd_create("sealed", MFD_ALLOW_SEALING);
    char path[32], text[8] = "";
    sprintf(path, "/proc/self/fd/%d", fd);
    SHOW(ftruncate(fd, 4096));
    char *memory = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    SHOW(fcntl(fd, F_ADD_SEALS, seal));
    strcpy(memory, "mapped");
    munmap(memory, 4096);
    SHOW(fcntl(fd, F_ADD_SEALS, seal));
    usleep(1000);
    int reader = open(path, O_RDONLY);
    SHOW(fcntl(reader, F_GET_SEALS));
    SHOW(fcntl(reader, F_GETFL) & O_ACCMODE);
    SHOW(fcntl(reader, F_ADD_SEALS, F_SEAL_GROW));
    SHOW(read(reader, text, 7));
    puts(text);
    SHOW(map(reader, PROT_READ, MAP_SHARED));
    SHOW(map(reader, PROT_WRITE, MAP_SHARED));
    SHOW(map(fd, PROT_WRITE, MAP_SHARED));
    SHOW(map(fd, PROT_WRITE, MAP_PRIVATE));
    SHOW(write(fd, "", 0));
    SHOW(write(fd, "a", 1));
    SHOW(ftruncate(fd, 4096));
    SHOW(pwrite(fd, "a", 1, 4096));
    SHOW(ftruncate(fd, 8192));
    SHOW(fallocate(fd, 0, 0, 100));
    SHOW(fallocate(fd, 0, 0, 10000));
    SHOW(fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, 20000));
    SHOW(fallocate(fd, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, 0, 10));
    SHOW(ftruncate(fd, 100));
    SHOW(truncate(path, 50));
    SHOW(open(path, O_RDWR | O_TRUNC) < 0 ? -1 : 0);
    close(fd);
    SHOW(lseek(reader, 0, SEEK_END));
    SHOW(fcntl(reader, F_GET_SEALS));
}

int main(void) {
    for (int seal = F_SEAL_SEAL; seal <= F_SEAL_FUTURE_WRITE; seal *= 2) try_seal(seal);
    SHOW(memfd_create("", ~0u));
    SHOW(fcntl(memfd_create("", 0), F_GET_SEALS));
    SHOW(fcntl(memfd_create("", 0), F_ADD_SEALS, F_SEAL_GROW));
    SHOW(fcntl(memfd_create("", MFD_ALLOW_SEALING), F_ADD_SEALS, 1 << 20));
    SHOW(fcntl(1, F_GET_SEALS));
    SHOW(fcntl(1, F_ADD_SEALS, F_SEAL_GROW));
}

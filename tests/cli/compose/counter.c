// Counts in a second thread, ten times a second. At the count in its argument, it writes through a null pointer.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int total, limit, own_id(void);

void store(int *place, int value) {
    *place = value;
}

void *count(void *unused) {
    for (int round = 1;; round++) {
        usleep(100000);
        printf("round %d\n", round);
        fflush(stdout);
        store(round == limit ? NULL : &total, round);
        own_id();
    }
    return unused;
}

// A system call whose site gets patched. `first_byte` is what the program itself sees there.
asm(".text; .balign 16; get_pid: mov $39, %eax; site: syscall; ret; .balign 16, 0xcc");
extern unsigned char site, get_pid;
int first_byte;

int own_id(void) {
    first_byte = site;
    return ((int (*)(void))&get_pid)();
}

int main(int argc, char **argv) {
    pthread_t thread;
    limit = argc > 1 ? atoi(argv[1]) : 0;
    pthread_create(&thread, NULL, count, NULL);
    return pthread_join(thread, NULL);
}

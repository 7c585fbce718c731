// Wakes threads that wait on a futex, and prints how many each call has found.
#include <linux/futex.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

static int words[3];

// The padding behind it lets the supervisor patch it.
long futex(int *word, int operation, int value);
__asm__(".p2align 4\nfutex: xor %r10d, %r10d\nmov $202, %eax\nsyscall\nret\n.p2align 5, 0xcc");

static void *wait_on(void *word) {
    for (;;) futex(word, FUTEX_WAIT_PRIVATE, 0);
    return NULL;
}

int main(void) {
    pthread_t thread;
    for (int count = 0; count < 3; count++) pthread_create(&thread, NULL, wait_on, &words[count % 2]);
    for (int round = 0; round < 600; round++) {
        for (int call = 0; call < 5; call++) printf("%ld", futex(&words[call % 3], FUTEX_WAKE_PRIVATE, 1 + (round % 7 == 0)));
        if (round % 3 == 0) usleep(1000);
    }
}

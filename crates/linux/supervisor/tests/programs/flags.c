// Two threads save and restore their flags, as a JVM does. Prints how often they have seen the one for single steps.
#include <pthread.h>
#include <sched.h>
#include <stdio.h>

static _Atomic int seen;

static void *work(void *unused) {
    for (int round = 0; round < 50; round++) {
        unsigned long flags;
        sched_yield();
        __asm__ volatile("pushfq; mov (%%rsp), %0; popfq" : "=r"(flags) : : "memory", "cc");
        seen += flags >> 8 & 1;
    }
    return unused;
}

int main(void) {
    pthread_t other;
    pthread_create(&other, NULL, work, NULL);
    work(NULL);
    pthread_join(other, NULL);
    printf("%d\n", seen);
    return 0;
}

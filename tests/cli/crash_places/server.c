/* A server that crashes in `load_snapshot` or in `drop_peer`, as its seed decides.
 * Usage: server BUG HANDLER [thread | child | recovers] */
#include <assert.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#define FUNCTION __attribute__((noipa))
#define IS(word, text) (strcmp(word, text) == 0)

static const char *bug, *handler;
static unsigned char drawn[3];
static char *volatile nowhere, *volatile beyond_file;
static volatile int zero, sink;
static sigjmp_buf recovery;

FUNCTION static void end_report(void) { abort(); }
FUNCTION static void server_panic(void) { end_report(); }

/* The length of the copy selects different instructions of `memcpy`. */
#define CRASH(again)                                                  \
    char own[300] = "";                                               \
    if (IS(bug, "null")) *nowhere = 1;                                \
    if (IS(bug, "memcpy")) memcpy(nowhere, own, 1 + drawn[1]);        \
    if (IS(bug, "strlen")) sink = strlen(nowhere);                    \
    if (IS(bug, "bus")) *beyond_file = 1;                             \
    if (IS(bug, "divide")) sink = sink / zero;                        \
    if (IS(bug, "trap")) __builtin_trap();                            \
    if (IS(bug, "pointer")) ((void (*)(void))nowhere)();              \
    if (IS(bug, "abort")) abort();                                    \
    if (IS(bug, "panic")) server_panic();                             \
    if (IS(bug, "overflow")) again();                                 \
    assert(!IS(bug, "assert"));                                       \
    sink = own[zero]

FUNCTION void load_snapshot(void) { CRASH(load_snapshot); }
FUNCTION void drop_peer(void) { CRASH(drop_peer); }

static void report(int number) {
    if (IS(handler, "jump")) siglongjmp(recovery, 1);
    fprintf(stderr, "fatal error during %s\n", drawn[1] & 1 ? "GET" : "SET");
    signal(number, SIG_DFL);
    if (IS(handler, "raise")) raise(number);
    if (IS(handler, "kill")) kill(getpid(), number), pause();
    if (IS(handler, "sigkill")) raise(SIGKILL);
    if (IS(handler, "abort")) abort();
    if (IS(handler, "exit")) exit(1);
    if (IS(handler, "crash")) *nowhere = 3;
}

FUNCTION static void *work(void *unused) {
    /* Neither the caller nor the depth of the stack makes another bug. */
    volatile char room[16 + 16 * drawn[2]];
    void (*function)(void) = drawn[0] & 1 ? load_snapshot : drop_peer;
    room[0] = 0;
    if (drawn[2] & 1) function(), sink = 1;
    else function(), sink = room[0];
    return unused;
}

/* Its buffer keeps what earlier signal handlers have left on the stack. */
FUNCTION static void give_up(void) {
    volatile char unused[1 << 15];
    unused[0] = 0;
    fputs("fatal: the disk is full\n", stderr);
    exit(1 + unused[0]);
}

int main(int count, char **words) {
    static char other_stack[1 << 16];
    const char *how = count > 3 ? words[3] : "";
    const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
    bug = words[1], handler = words[2];
    struct sigaction action = {.sa_handler = report, .sa_flags = IS(handler, "raise") ? 0 : SA_NODEFER};
    if (IS(handler, "exit")) {
        sigaltstack(&(stack_t){.ss_sp = other_stack, .ss_size = sizeof other_stack}, NULL);
        action.sa_flags |= SA_ONSTACK;
    }
    for (int n = 0; n < 5 && !IS(handler, "none"); n++) sigaction(signals[n], &action, NULL);
    if (IS(bug, "bus")) beyond_file = mmap(NULL, 4096, PROT_WRITE, MAP_SHARED, fileno(tmpfile()), 0);
    sleep(3);
    getrandom(drawn, sizeof drawn, 0);
    if (IS(how, "thread")) {
        pthread_t thread;
        pthread_create(&thread, NULL, work, NULL);
        pthread_join(thread, NULL);
    } else if (IS(how, "child") || IS(how, "recovers")) {
        if (fork() == 0) work(NULL);
        wait(NULL);
        if (IS(how, "recovers")) usleep(1500000);
    } else if (sigsetjmp(recovery, 1) == 0) {
        work(NULL);
    }
    give_up();
}

// Makes system calls with arguments that are drawn from its first one, each in a process of its own. The other
// arguments are the path of a file and the id of a process, which must not be affected.
#include "show.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

int main(int count, char **arguments) {
    static char zeros[8192], noise[8192];
    int ends[2], made = 0;
    srandom(atoi(arguments[1]));
    for (unsigned at = 0; at < sizeof noise; at++) noise[at] = random();
    long values[] = {0, 0, 1, 1, 2, -1, 8, 4096, 0x7fffffff, 0x7fffffffffffffff, AT_FDCWD, O_RDWR | O_TRUNC, SIGKILL,
                     (long)zeros, (long)zeros, (long)noise, (long)"name", (long)arguments[2], (long)arguments[2],
                     atoi(arguments[3]), open(arguments[2], O_RDONLY), open("file", O_RDWR | O_CREAT, 0600),
                     open(".", O_RDONLY), socket(AF_INET, SOCK_STREAM, 0), socket(AF_UNIX, SOCK_DGRAM, 0),
                     socket(AF_NETLINK, SOCK_RAW, 0), epoll_create(1), pipe(ends) + ends[0], ends[1]};
    for (long number = 0; number < 470; number++) {
        // These would end the test itself, or continue in it.
        if (number == SYS_rt_sigreturn || (number >= SYS_clone && number <= SYS_vfork)) continue;
        int seed = random(), child = fork();
        if (child == 0) {
            long a[6];
            setsid(), alarm(1), srandom(seed), close(1), close(2);
            for (int round = 0; round < 6; round++) {
                for (int at = 0; at < 6; at++) a[at] = values[random() % (sizeof values / sizeof *values)];
                if (number != SYS_kill || (int)a[0] != -1) syscall(number, a[0], a[1], a[2], a[3], a[4], a[5]);
            }
            _exit(0);
        }
        for (int tries = 0; waitpid(child, NULL, WNOHANG) == 0; tries++) tries < 3 ? usleep(1000) : kill(child, SIGKILL);
        made++;
    }
    printf("%d\n", made);
}

// Uses something that the simulation does not know, as its argument says, and exits with the error.
#include "show.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static int use(char what) {
    int one = 1, stream = socket(AF_INET, SOCK_STREAM, 0);
    switch (what) {
    case 'c':
        return syscall(SYS_acct, NULL);
    case 'o':
        return setsockopt(stream, SOL_SOCKET, SO_TIMESTAMP, &one, sizeof one);
    case 'f':
        return recv(stream, &one, 1, MSG_OOB);
    case 'i':
        return ioctl(stream, 0x7777);
    default:
        return open("/proc/interrupts", O_RDONLY);
    }
}

int main(int count, char **arguments) { return use(arguments[1][0]) < 0 ? errno : 0; }

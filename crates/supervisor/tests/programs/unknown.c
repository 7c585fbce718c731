// Asks for something that the simulation does not know, as its argument says.
#include "show.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int main(int count, char **arguments) {
    int one = 1, stream = socket(AF_INET, SOCK_STREAM, 0);
    switch (count > 1 ? arguments[1][0] : 0) {
    case 'c':
        return syscall(SYS_acct, NULL);
    case 'o':
        return setsockopt(stream, SOL_SOCKET, SO_TIMESTAMP, &one, sizeof one);
    case 'f':
        return recv(stream, &one, 1, MSG_OOB);
    default:
        return open("/proc/interrupts", O_RDONLY);
    }
}

// Asks the system as often as its argument says. With a second argument, it asks what the board can answer.
#include <stdlib.h>
#include <unistd.h>

int main(int count, char **arguments) {
    for (int left = count > 1 ? atoi(arguments[1]) : 0; left > 0; left--) {
        count > 2 ? getpid() : getppid();
    }
    return 0;
}

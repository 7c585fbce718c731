#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>

// Prints a call with its result and, if it failed, the name of the error.
#define SHOW(call)                                                                                                     \
    do {                                                                                                               \
        errno = 0;                                                                                                     \
        long result = (long)(call);                                                                                    \
        printf("%s = %ld %s\n", #call, result, result < 0 ? strerrorname_np(errno) : "");                              \
    } while (0)


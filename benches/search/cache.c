/* An owner of the values, and a cache with leases. The owner waits with an append until all leases are over. */
#include "storage.h"

enum { LEASE_US = 30000 };

static long now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void own(void) {
    struct request request;
    recover();
    long leased_until = now_us() + LEASE_US;
    for (int listener = listen_for_requests();;) {
        int connection = next_request(listener, &request);
        if (request.is_read) {
            if (request.number) leased_until = now_us() + LEASE_US;
            answer_value(connection, state.values[request.key]);
            continue;
        }
        long left = leased_until - now_us();
        if (left > 0) usleep(left);
        request.number = state.last.number + 1;
        commit(&request);
        answer_length(connection, strlen(state.values[request.key]));
        if (is_compaction_due()) compact();
    }
}

static void cache(const char *owner) {
    struct request request;
    long valid_until[KEYS] = {0};
    for (int listener = listen_for_requests();;) {
        int connection = next_request(listener, &request);
        long asked = now_us();
        request.number = 1;
        bool is_valid = request.is_read && asked < valid_until[request.key];
        if (request.is_read && !is_valid && await_answer(send_request(owner, &request), state.values[request.key])) {
            valid_until[request.key] = (bug("late-lease") ? now_us() : asked) + LEASE_US;
            is_valid = true;
        }
        if (is_valid) answer_value(connection, state.values[request.key]);
        else answer(connection, MISDIRECTED, "");
    }
}

/* Arguments: its index, and both addresses with a comma between them. */
int main(int argc, char **argv) {
    check(argc == 3, "arguments");
    if (atoi(argv[1])) cache(strtok(argv[2], ","));
    else own();
}

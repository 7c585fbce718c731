/* Chain replication. The head takes appends, and answers once the tail has them. The tail takes reads. */
#include "storage.h"

static void pass_on(const char *tail) {
    while (!await_answer(send_request(tail, &state.last), NULL)) {
        fputs("the tail does not answer\n", stderr);
        usleep(20000);
    }
}

static void append_at_head(int connection, struct request *request, const char *tail) {
    request->number = state.last.number + 1;
    int early = bug("send-first") ? send_request(tail, request) : -1;
    commit(request);
    if (!await_answer(early, NULL)) pass_on(tail);
    answer_length(connection, strlen(state.values[request->key]));
    if (is_compaction_due()) compact();
}

/* The number of the last request that the tail has seen. */
static int last_seen(int number) {
    int seen = state.last.number;
    if (!bug("number-first")) return seen;
    int file = open("number", O_RDWR | O_CREAT, 0600), stored;
    check(file >= 0, "open the number");
    if (read(file, &stored, sizeof stored) == sizeof stored && stored > seen) seen = stored;
    check(number <= seen || pwrite(file, &number, sizeof number, 0) == sizeof number, "write the number");
    close(file);
    return seen;
}

static void append_at_tail(int connection, struct request *request) {
    bool is_new = request->number > last_seen(request->number) || bug("no-deduplication");
    if (is_new) commit(request);
    answer(connection, 200, "");
    if (is_new && is_compaction_due()) compact();
}

/* Arguments: its index, and both addresses with a comma between them. */
int main(int argc, char **argv) {
    check(argc == 3, "arguments");
    const char *tail = strchr(argv[2], ',') + 1;
    bool is_head = !atoi(argv[1]);
    struct request request;
    recover();
    int listener = listen_for_requests();
    if (is_head && state.last.number && !bug("no-resend")) pass_on(tail);
    for (;;) {
        int connection = next_request(listener, &request);
        if (is_head && !request.is_read) append_at_head(connection, &request, tail);
        else if (!is_head && request.is_read) answer_value(connection, state.values[request.key]);
        else if (!is_head && request.number) append_at_tail(connection, &request);
        else answer(connection, MISDIRECTED, "");
    }
}

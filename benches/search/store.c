/* One server with one thread. */
#include "storage.h"

int main(void) {
    struct request request;
    recover();
    for (int listener = listen_for_requests();;) {
        int connection = next_request(listener, &request);
        char *value = state.values[request.key];
        if (request.is_read) {
            answer_value(connection, value);
            continue;
        }
        request.number = state.last.number + 1;
        if (bug("answer-first")) answer_length(connection, strlen(value) + strlen(request.text));
        commit(&request);
        if (!bug("answer-first")) answer_length(connection, strlen(value));
        if (is_compaction_due()) compact();
    }
}

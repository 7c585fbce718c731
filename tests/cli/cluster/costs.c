// Follows store.c, and replaces its main function with that of a single node with these flags:
//
//   serial    it serves one connection at a time
//   drops     it carries out the third request of a connection, but closes the connection without an answer
//   forgets   it loses all values when it restarts, and again whenever it has run for 20 seconds
//
// It aborts if it is sent a value twice.
#undef main

static void check_log(void) {
    static Text lines[KEYS];
    int count = 0;
    pthread_mutex_lock(&lock);
    FILE *file = fopen("store.log", "r");
    while (count < KEYS && fgets(lines[count], SIZE, file)) count++;
    fclose(file);
    for (int other = 0; other < count - 1; other++)
        if (!strcmp(lines[other], lines[count - 1])) abort();
    pthread_mutex_unlock(&lock);
}

static void forget(void) {
    for (struct entry *it = entries; it->key; it++) it->value = NULL;
}

static void *serve_requests(void *from) {
    Text line;
    for (int number = 1; fgets(line, SIZE, from); number++) {
        int is_dropped = has("drops") && number == 3, is_write = *line == 'P';
        if (is_dropped) dprintf(1, "dropped a %s\n", is_write ? "write" : "read"), shutdown(fileno(from), SHUT_WR);
        if (!serve_http(from, line)) break;
        if (is_write && has("drops")) check_log();
        if (is_dropped) break;
    }
    fclose(from);
    return NULL;
}

int main(int count, char **words) {
    signal(SIGPIPE, SIG_IGN);
    is_leader = 1, flags = words + 1;
    recover();
    if (has("forgets")) forget();
    struct sockaddr_in own = address(7000, INADDR_ANY);
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&own, sizeof own) || listen(listener, 64)) return perror("bind"), 1;
    for (time_t started = time(NULL);;) {
        pthread_t thread;
        FILE *from = fdopen(accept(listener, NULL, NULL), "r");
        if (has("forgets") && time(NULL) > started + 20) forget(), started = time(NULL);
        if (from && has("serial")) serve_requests(from);
        else if (from && !pthread_create(&thread, NULL, serve_requests, from)) pthread_detach(thread);
    }
}

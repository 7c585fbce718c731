/* Values on disk: a snapshot, and a log of the appends since. Each record of the log fills one page. */
#include "http.h"

enum { COMPACT_EVERY = 64, PAGE = 4096 };

struct state {
    struct request last;
    char values[KEYS][VALUE];
};

struct record {
    char start[8];
    struct request request;
    char padding[PAGE - 16 - sizeof(struct request)], end[8];
};

static struct state state;
static int log_file = -1, directory;

static inline void apply(const struct request *request) {
    char *value = state.values[request->key];
    snprintf(value + strlen(value), VALUE - strlen(value), "%s", request->text);
    state.last = *request;
}

static inline void start_log(void) {
    static const char header[PAGE] = "log";
    close(log_file);
    unlink("log");
    log_file = open("log", O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (log_file < 0 && bug("ignored-open")) return;
    check(log_file >= 0, "create the log");
    check(write(log_file, header, PAGE) == PAGE, "write the header");
    check(!fsync(log_file) && !fsync(directory), "sync the log");
}

static inline void save_snapshot(const struct state *saved) {
    const char *name = bug("in-place") ? "snapshot" : "snapshot.new";
    int file = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    check(file >= 0, "create a snapshot");
    check(write(file, saved, sizeof *saved) == sizeof *saved || bug("ignored-write"), "write a snapshot");
    check(!fsync(file) && !close(file), "sync a snapshot");
    if (bug("unlink-first")) unlink("snapshot");
    if (bug("log-first")) unlink("log");
    check(!rename(name, "snapshot") && !fsync(directory), "replace the snapshot");
}

static inline void compact(void) {
    fprintf(stderr, "compacting up to record %d\n", state.last.number);
    save_snapshot(&state);
    start_log();
}

static inline void recover(void) {
    struct record record;
    check(!chdir("/var/lib") && (directory = open(".", O_RDONLY)) >= 0, "open the directory");
    int file = open("snapshot", O_RDONLY);
    check(file >= 0 || errno == ENOENT, "open the snapshot");
    if (read(file, &state, sizeof state) != sizeof state) memset(&state, 0, sizeof state);
    close(file);
    file = open("log", O_RDONLY);
    bool has_log = file >= 0, has_header = read(file, &record, PAGE) == PAGE;
    check(has_log || access("log", F_OK), "open the log");
    if (bug("empty-log") && has_log && !has_header) abort();
    while (read(file, &record, PAGE) == PAGE && !strcmp(record.start, "start") && !strcmp(record.end, "end")) {
        if (record.request.number == state.last.number + 1 || bug("replay-twice")) apply(&record.request);
    }
    close(file);
    fprintf(stderr, "recovered up to record %d\n", state.last.number);
    if (bug("torn-tail") && has_header) {
        check((log_file = open("log", O_WRONLY | O_APPEND)) >= 0, "open the log");
        return;
    }
    if (bug("recovery-order")) unlink("log");
    /* What was read may be only in the page cache, also after a failed sync. */
    compact();
}

/* Makes a request durable, and applies it. Its number is the next one. */
static inline void commit(const struct request *request) {
    struct record record = {"start", *request, "", "end"};
    if (log_file < 0) {
        apply(request);
        return;
    }
    /* As with a header and a body, a record takes two calls. */
    check(write(log_file, &record, 64) == 64 && write(log_file, (char *)&record + 64, PAGE - 64) == PAGE - 64, "append");
    while (fdatasync(log_file)) check(bug("sync-retry"), "sync the log");
    apply(request);
}

static inline bool is_compaction_due(void) {
    return state.last.number % COMPACT_EVERY == 0;
}

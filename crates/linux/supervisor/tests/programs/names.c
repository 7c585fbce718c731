// Links, permissions and times of files. The answers must be those of the real kernel.
#include "show.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utime.h>

static char buffer[4096];

static struct stat of(const char *path) {
    struct stat status = {0};
    lstat(path, &status);
    return status;
}

static int opens(const char *path, int flags) {
    int file = open(path, flags, 0666);
    return file < 0 ? file : close(file);
}

static long nanoseconds(struct timespec time) {
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static void hard_links(void) {
    struct stat status;
    int file = creat("first", 0666);
    SHOW(link("first", "second"));
    SHOW(write(file, "text", 4));
    SHOW(of("second").st_size);
    SHOW(of("second").st_nlink);
    SHOW(of("first").st_ino == of("second").st_ino);
    SHOW(rename("first", "second"));
    SHOW(of("first").st_nlink);
    SHOW(renameat2(AT_FDCWD, "first", AT_FDCWD, "file", RENAME_NOREPLACE));
    SHOW(linkat(AT_FDCWD, "first", AT_FDCWD, "third", 1));
    SHOW(unlink("first") + unlink("second"));
    SHOW(fstat(file, &status) + status.st_nlink);
    SHOW(of("folder").st_nlink);
    close(file);
}

static void symbolic_links(void) {
    SHOW(of("to-file").st_size);
    SHOW(readlink("to-file", buffer, 2));
    SHOW(readlink("to-file", buffer, 0));
    SHOW(symlink("", "empty"));
    SHOW(linkat(AT_FDCWD, "to-file", AT_FDCWD, "followed", AT_SYMLINK_FOLLOW));
    SHOW(of("followed").st_mode);
    int folder = open("to-folder", O_PATH | O_DIRECTORY);
    SHOW(symlinkat("/dev/null", folder, "nothing"));
    SHOW(opens("folder/inner/nothing", O_WRONLY));
    SHOW(rename("folder", "moved"));
    SHOW(readlinkat(folder, "nothing", buffer, 100));
    SHOW(symlink("/bin/true", "program"));
    SHOW(system("./program"));
    struct dirent **entries;
    for (int count = scandir(".", &entries, NULL, alphasort), index = 2; index < count; index++) {
        struct dirent *entry = entries[index];
        printf("%s %d %d\n", entry->d_name, entry->d_type, entry->d_ino == of(entry->d_name).st_ino);
    }
    memset(buffer, 'x', 256);
    SHOW(opens(buffer, O_CREAT));
}

static void permissions(void) {
    SHOW(umask(027));
    SHOW(mkdir("masked", 0777) + of("masked").st_mode);
    SHOW(system(": > inherited") + of("inherited").st_mode);
    SHOW(umask(022));
    int file = open("new", O_CREAT | O_WRONLY, 0400);
    SHOW(write(file, "x", 1));
    SHOW(fchmod(file, 0300) + of("new").st_mode);
    SHOW(opens("new", O_RDONLY));
    SHOW(access("new", W_OK | X_OK));
    SHOW(fchmodat(AT_FDCWD, "to-file", 0640, 0) + of("file").st_mode);
    SHOW(fchmodat(AT_FDCWD, "file", 0600, AT_SYMLINK_NOFOLLOW) + of("file").st_mode);
    SHOW(fchmodat(AT_FDCWD, "to-file", 0600, AT_SYMLINK_NOFOLLOW));
    SHOW(chdir("closed"));
    SHOW(system("cp -a file to-file folder && mv folder moved") + of("moved/file").st_mode);
}

static void times(void) {
    struct stat before = of("file"), folder = of(".");
    // The real kernel's times are coarse.
    usleep(30000);
    SHOW(link("file", "other"));
    SHOW(nanoseconds(of("file").st_mtim) == nanoseconds(before.st_mtim));
    SHOW(nanoseconds(of("file").st_ctim) > nanoseconds(before.st_ctim));
    SHOW(nanoseconds(of(".").st_mtim) > nanoseconds(folder.st_mtim));
    int file = open("other", O_WRONLY);
    SHOW(write(file, "x", 1));
    SHOW(nanoseconds(of("file").st_mtim) > nanoseconds(before.st_mtim));
    SHOW(utimensat(AT_FDCWD, "to-file", (struct timespec[]){{1, 2}, {3, 4}}, 0));
    SHOW(utimensat(AT_FDCWD, "to-file", (struct timespec[]){{5, 6}, {7, 8}}, AT_SYMLINK_NOFOLLOW));
    SHOW(futimens(file, (struct timespec[]){{0, UTIME_OMIT}, {-9, 10}}));
    SHOW(futimens(file, (struct timespec[]){{0, -1}, {0, 0}}));
    SHOW(nanoseconds(of("file").st_atim));
    SHOW(-nanoseconds(of("file").st_mtim));
    SHOW(nanoseconds(of("to-file").st_mtim));
    SHOW(utimes("folder", (struct timeval[]){{1, 2}, {3, 4}}) + nanoseconds(of("folder").st_mtim));
    struct statx more;
    SHOW(statx(AT_FDCWD, "file", 0, STATX_ALL, &more));
    printf("%o %u %llu %lld\n", more.stx_mode, more.stx_nlink, more.stx_size, more.stx_mtime.tv_sec);
    SHOW(more.stx_ino == before.st_ino && more.stx_uid == getuid() && more.stx_btime.tv_sec <= before.st_mtime);
    SHOW(utime("file", NULL));
    SHOW(of("file").st_mtime >= before.st_mtime);
}

// Goes into a new folder that has one of everything.
static void begin(void) {
    static int count;
    char name[32];
    sprintf(name, "../%d", ++count);
    if (mkdir(name, 0777) || chdir(name) || opens("file", O_CREAT) || mkdir("folder", 0777) ||
        mkdir("folder/inner", 0777) || symlink("file", "to-file") || symlink("folder/inner", "to-folder") ||
        symlink("missing", "dangling") || symlink("loop", "loop") || mkdir("closed", 0600) ||
        mkdir("fixed", 0700) || close(creat("fixed/file", 0400)) || chmod("fixed", 0500)) {
        abort();
    }
}

// Each call that changes a name has a folder of its own.
static void try_path(const char *path) {
    struct stat status;
    begin();
#define TRY(call) printf("%s: ", path); SHOW(call)
    TRY(stat(path, &status) ?: (int)status.st_mode);
    TRY(lstat(path, &status) ?: (int)status.st_mode);
    TRY(readlink(path, buffer, 100));
    TRY(access(path, W_OK));
    TRY(truncate(path, 1));
    TRY(opens(path, O_RDWR));
    TRY(opens(path, O_NOFOLLOW));
    TRY(opens(path, O_NOFOLLOW | O_DIRECTORY));
    TRY(link(path, "new"));
    TRY(opens(path, O_CREAT | O_EXCL));
    TRY(opens(path, O_CREAT));
    TRY((begin(), mkdir(path, 0777)));
    TRY((begin(), symlink("file", path)));
    TRY((begin(), unlink(path)));
    TRY((begin(), rmdir(path)));
    TRY((begin(), rename(path, "folder/new")));
    TRY((begin(), rename("file", path)));
    TRY((begin(), rename("folder/inner", path)));
}

int main(void) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    // Permissions do not count for root.
    if (getuid() == 0 && (setgid(65534) || setuid(65534) || prctl(PR_SET_DUMPABLE, 1))) {
        return 1;
    }
    umask(022);
    char folder[] = "/tmp/names-XXXXXX";
    if (mkdtemp(folder) == NULL || chdir(folder) || mkdir("0", 0777) || chdir("0")) {
        return 1;
    }
    void (*parts[])(void) = {hard_links, symbolic_links, permissions, times};
    for (size_t index = 0; index < sizeof parts / sizeof *parts; index++) {
        begin();
        parts[index]();
    }
    char paths[] = "file file/ file/x folder folder/ folder/inner/. missing missing/ missing/../file to-file to-folder "
                   "to-folder/ to-folder/../inner dangling loop loop/x closed/x fixed fixed/file fixed/new";
    for (char *path = strtok(paths, " "); path != NULL; path = strtok(NULL, " ")) {
        try_path(path);
    }
    sprintf(buffer, "chmod -R u+rwx %s && rm -r %s", folder, folder);
    SHOW(system(buffer));
    return 0;
}

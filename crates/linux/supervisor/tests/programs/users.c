// Users, groups, capabilities and the owners of files, for a program that starts as root.
#include "show.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

static struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
static struct __user_cap_data_struct sets[2];

// Prints the user ids, and whether CAP_SETUID is effective and permitted.
static void ids(void) {
    uid_t real, effective, saved;
    getresuid(&real, &effective, &saved), syscall(SYS_capget, &header, sets);
    printf("%d %d %d, %d %d\n", real, effective, saved, sets->effective >> CAP_SETUID & 1, sets->permitted >> CAP_SETUID & 1);
}

static int owner(const char *path) {
    struct stat status;
    return stat(path, &status) < 0 ? -1 : (int)(status.st_uid * 100 + status.st_gid);
}

static void changes_ids(void) {
    SHOW(seteuid(5)); ids();
    SHOW(seteuid(6));
    SHOW(seteuid(0)); ids();
    SHOW(setreuid(5, 6)); ids();
    SHOW(setreuid(6, 5)); ids();
    SHOW(setresuid(0, -1, -1));
    SHOW(setuid(6)); ids();
    SHOW(setgid(3));
    SHOW(setgroups(0, NULL));
    SHOW(kill(getppid(), 0));
    sets->effective = sets->permitted = 1 << CAP_SETUID;
    SHOW(syscall(SYS_capset, &header, sets));
}

static void keeps_capabilities(void) {
    SHOW(prctl(PR_SET_KEEPCAPS, 1));
    SHOW(setresuid(5, 5, 5)); ids();
    sets->effective = 1 << CAP_SETUID;
    SHOW(syscall(SYS_capset, &header, sets)); ids();
    SHOW(setuid(7)); ids();
    SHOW(prctl(PR_CAPBSET_DROP, CAP_KILL));
    SHOW(prctl(PR_CAPBSET_READ, 99));
    execl("/proc/self/exe", "users", "again", NULL);
}

static void uses_files(void) {
    gid_t groups[] = {9, 8};
    SHOW(setgroups(2, groups));
    SHOW(getgroups(1, groups));
    SHOW(getgroups(2, groups) + groups[0]);
    SHOW(setgid(7) + setuid(5));
    SHOW(open("secret", O_RDONLY));
    SHOW(open("shared", O_RDONLY) > 0);
    SHOW(open("shared", O_WRONLY));
    SHOW(access("shared", W_OK));
    SHOW(chmod("shared", 0666));
    SHOW(chown("shared", 5, -1));
    SHOW(utimes("shared", NULL));
    SHOW(mkdir("new", 0700));
    SHOW(unlink("secret"));
    SHOW(stat("closed/file", &(struct stat){0}));
    SHOW(chdir("closed"));
    SHOW(close(creat("own/file", 0600)));
    SHOW(owner("own/file"));
    SHOW(chown("own/file", -1, 8));
    SHOW(chown("own/file", -1, 4));
    SHOW(chown("own/file", 6, -1));
    SHOW(owner("own/file"));
}

int main(int count, char **arguments) {
    setvbuf(stdout, NULL, _IONBF, 0);
    ids();
    if (count > 1) return 0;
    umask(0);
    SHOW(mkdir("home", 0755) + chdir("home") + mkdir("closed", 0700) + mkdir("own", 0700) + chown("own", 5, 5));
    SHOW(close(creat("secret", 0)) + close(creat("shared", 0640)) + chown("shared", 3, 9));
    SHOW(owner("secret") + owner("shared"));
    SHOW(open("secret", O_RDWR) > 0);
    SHOW(access("secret", X_OK));
    void (*parts[])(void) = {changes_ids, keeps_capabilities, uses_files};
    for (int part = 0; part < 3; part++) {
        if (fork() == 0) parts[part](), _exit(0);
        wait(NULL);
    }
}

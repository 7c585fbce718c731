// Runs a command under a seccomp filter.
//   container docker COMMAND...   refuses what Docker's default profile does in a container without capabilities
//   container old COMMAND...      lacks `close_range`, like Linux before 5.9
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ALLOW SECCOMP_RET_ALLOW
#define REFUSE (SECCOMP_RET_ERRNO | EPERM)
#define ABSENT (SECCOMP_RET_ERRNO | ENOSYS)

// The first and the last number of each range. All calls from 449 on are refused, as by an older profile.
static const unsigned REFUSED[][2] = {
    {SYS_syslog, SYS_syslog}, {SYS_uselib, SYS_uselib}, {SYS_ustat, SYS_ustat}, {SYS_sysfs, SYS_sysfs},
    {SYS_vhangup, SYS_vhangup}, {SYS_pivot_root, SYS__sysctl}, {SYS_chroot, SYS_chroot}, {SYS_acct, SYS_security},
    {SYS_lookup_dcookie, SYS_lookup_dcookie}, {SYS_clock_settime, SYS_clock_settime}, {SYS_vserver, SYS_get_mempolicy},
    {SYS_kexec_load, SYS_kexec_load}, {SYS_add_key, SYS_keyctl}, {SYS_migrate_pages, SYS_migrate_pages},
    {SYS_unshare, SYS_unshare}, {SYS_move_pages, SYS_move_pages}, {SYS_perf_event_open, SYS_perf_event_open},
    {SYS_fanotify_init, SYS_fanotify_init}, {SYS_open_by_handle_at, SYS_open_by_handle_at}, {SYS_setns, SYS_setns},
    {SYS_kcmp, SYS_finit_module}, {SYS_kexec_file_load, SYS_bpf}, {SYS_userfaultfd, SYS_userfaultfd}, {335, 423},
    {SYS_io_uring_setup, SYS_fspick}, {SYS_pidfd_getfd, SYS_pidfd_getfd}, {440, 440}, {442, 443}, {449, -2},
};

static struct sock_filter program[256], *end = program;

static void answer(unsigned action) { *end++ = (struct sock_filter)BPF_STMT(BPF_RET, action); }
static void load(unsigned offset) { *end++ = (struct sock_filter)BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset); }
static void jump(int test, unsigned k, int yes, int no) { *end++ = (struct sock_filter)BPF_JUMP(BPF_JMP | test, k, yes, no); }

static void range(unsigned first, unsigned last, unsigned action) {
    jump(BPF_JGE, first, 0, 2);
    jump(BPF_JGT, last, 1, 0);
    answer(action);
}

static void refuse_by_first_argument(int call, int test, unsigned k) {
    jump(BPF_JEQ, call, 0, 4);
    load(16);
    jump(test, k, 0, 1);
    answer(REFUSE);
    answer(ALLOW);
}

int main(int count, char **arguments) {
    load(0);
    if (!strcmp(arguments[1], "old")) {
        range(SYS_close_range, SYS_close_range, ABSENT);
    } else {
        for (size_t i = 0; i < sizeof REFUSED / sizeof *REFUSED; i++) range(REFUSED[i][0], REFUSED[i][1], REFUSE);
        range(SYS_clone3, SYS_clone3, ABSENT);
        refuse_by_first_argument(SYS_clone, BPF_JSET, 0x7e020000);
        refuse_by_first_argument(SYS_personality, BPF_JSET, ~0x20008);
        refuse_by_first_argument(SYS_socket, BPF_JGT, 18);
    }
    answer(ALLOW);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){end - program, program})) return 1;
    return execvp(arguments[2], arguments + 2);
}

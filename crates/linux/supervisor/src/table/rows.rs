//! One row for each system call.
//!
//! A row of an emulated call has its arguments with their [types](super::Type), then optionally its traits in brackets
//! and a note on how it differs from Linux, and then its handler. In the handler, `m` is the machine and `t` the
//! calling thread.

/// Passes the rows to another macro.
macro_rules! with_rows {
    ($consumer:ident) => { $consumer! { |m, t|
emulated {
    // Reading and writing
    read(fd: Fd, buffer: Ptr, count: Size) [restarts, buffered] => m.read(t, fd, Io::one(buffer, count));
    write(fd: Fd, buffer: Ptr, count: Size) [restarts, buffered] => m.write(t, fd, Io::one(buffer, count));
    pread64(fd: Fd, buffer: Ptr, count: Size, at: Offset) => m.read(t, fd, Io::one(buffer, count).at(at)?);
    pwrite64(fd: Fd, buffer: Ptr, count: Size, at: Offset) => m.write(t, fd, Io::one(buffer, count).at(at)?);
    readv(fd: Fd, parts: Ptr, count: Size) [restarts] => m.read(t, fd, Io::vector(parts, count));
    writev(fd: Fd, parts: Ptr, count: Size) [restarts] => m.write(t, fd, Io::vector(parts, count));
    preadv(fd: Fd, parts: Ptr, count: Size, at: Offset) => m.read(t, fd, Io::vector(parts, count).at(at)?);
    pwritev(fd: Fd, parts: Ptr, count: Size, at: Offset) => m.write(t, fd, Io::vector(parts, count).at(at)?);
    preadv2(fd: Fd, parts: Ptr, count: Size, at: Offset, high: Size, flags: Flags)
        => m.read(t, fd, Io::vector(parts, count).with_file_flags(at, flags)?);
    pwritev2(fd: Fd, parts: Ptr, count: Size, at: Offset, high: Size, flags: Flags) "Its only flags are those for syncs."
        => m.write(t, fd, Io::vector(parts, count).with_file_flags(at, flags)?);
    sendfile(to: Fd, from: Fd, offset: Ptr, count: Size) [restarts] => m.sendfile(t, (from, offset), to, count);
    splice(from: Fd, from_offset: Ptr, to: Fd, to_offset: Ptr, count: Size, flags: Flags) [restarts]
        => m.splice(t, (from, from_offset), (to, to_offset), count, flags);
    copy_file_range(from: Fd, from_offset: Ptr, to: Fd, to_offset: Ptr, count: Size, flags: Flags)
        => m.copy_file_range(t, (from, from_offset), (to, to_offset), count, flags);
    io_setup(events: Uint, context: Ptr) => m.io_setup(t, events, context);
    io_destroy(context: Size) => m.io_destroy(t, context);
    io_submit(context: Size, count: Offset, blocks: Ptr) "Reads and writes happen at once; only syncs take time."
        => m.io_submit(t, context, count, blocks);
    io_getevents(context: Size, least: Offset, most: Offset, events: Ptr, timeout: Ptr)
        => m.io_getevents(t, context, [least, most], events, timeout);
    io_cancel(context: Size, block: Ptr, event: Ptr) => Err(libc::EINVAL);

    // Descriptors
    close(fd: Fd) => m.close(t, fd);
    close_range(first: Uint, last: Uint, flags: Flags) => m.close_range(t, first, last, flags);
    dup(fd: Fd) => m.duplicate(t, fd, (0, false), false);
    dup2(fd: Fd, new: Fd) => m.duplicate(t, fd, (new.0, true), false);
    dup3(fd: Fd, new: Fd, flags: Flags) => m.duplicate(t, fd, (new.0, true), flags & libc::O_CLOEXEC != 0);
    fcntl(fd: Fd, command: Int, argument: Ptr) [restarts] => m.fcntl(t, fd, command, argument);
    ioctl(fd: Fd, request: Flags, argument: Ptr) [restarts] => m.ioctl(t, fd, request, argument);
    flock(fd: Fd, operation: Flags) [restarts] => m.flock(t, fd, operation);
    pipe(fds: Ptr) => m.open_pair(t, Channel::Pipe, fds, 0);
    pipe2(fds: Ptr, flags: Flags) => m.open_pair(t, Channel::Pipe, fds, flags);
    eventfd(value: Uint) => m.eventfd(t, value, 0);
    eventfd2(value: Uint, flags: Flags) => m.eventfd(t, value, flags);

    // Open files
    lseek(fd: Fd, offset: Offset, whence: Int) "Files have no holes." => m.seek(t, fd, offset, whence).and_then(value);
    ftruncate(fd: Fd, length: Offset) => m.ftruncate(t, fd, length);
    fallocate(fd: Fd, mode: Flags, at: Offset, length: Offset) "Ranges cannot be inserted or collapsed." => m.fallocate(t, fd, mode, [at, length]);
    fsync(fd: Fd) => m.fsync(t, fd, false);
    fdatasync(fd: Fd) => m.fsync(t, fd, true);
    sync() => m.sync_all(t);
    syncfs(fd: Fd) => m.object(t, fd).and_then(|_| m.sync_all(t));
    sync_file_range(fd: Fd, at: Offset, length: Offset, flags: Flags) "It has no effect." => m.advise(t, fd);
    fadvise64(fd: Fd, at: Offset, length: Offset, advice: Int) "It only evicts pages that a failed sync has lost."
        => m.fadvise(t, fd, [at, length], advice);
    readahead(fd: Fd, at: Offset, length: Size) "It has no effect." => m.advise(t, fd);
    getdents(fd: Fd, buffer: Ptr, size: Uint) "The seed decides the order, except in installed directories."
        => m.old_getdents(t, fd, buffer, size);
    getdents64(fd: Fd, buffer: Ptr, size: Uint) "The seed decides the order, except in installed directories."
        => m.getdents(t, fd, buffer, size);

    // Paths
    open(path: Str, flags: Flags, mode: Mode) [restarts] "`O_TMPFILE` fails, as on some file systems."
        => m.open(t, (Fd::CWD, path), flags, mode);
    openat(base: Fd, path: Str, flags: Flags, mode: Mode) [restarts] "`O_TMPFILE` fails, as on some file systems."
        => m.open(t, (base, path), flags, mode);
    creat(path: Str, mode: Mode) => m.open(t, (Fd::CWD, path), libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC, mode);
    truncate(path: Str, length: Offset) => m.truncate(t, path, length);
    chroot(path: Str) "Only to the root." => m.chroot(t, Target::path(path));
    chdir(path: Str) => m.chdir(t, Target::path(path));
    fchdir(fd: Fd) => m.chdir(t, Target::fd(fd));
    getcwd(buffer: Ptr, size: Size) => m.getcwd(t, buffer, size);
    mkdir(path: Str, mode: Mode) => m.mkdir(t, (Fd::CWD, path), mode);
    mkdirat(base: Fd, path: Str, mode: Mode) => m.mkdir(t, (base, path), mode);
    mknod(path: Str, mode: Mode, device: Uint) "Devices cannot be created." => m.mknod(t, (Fd::CWD, path), mode);
    mknodat(base: Fd, path: Str, mode: Mode, device: Uint) "Devices cannot be created." => m.mknod(t, (base, path), mode);
    link(from: Str, to: Str) => m.link(t, (Fd::CWD, from), (Fd::CWD, to), 0);
    linkat(from_base: Fd, from: Str, to_base: Fd, to: Str, flags: Flags) => m.link(t, (from_base, from), (to_base, to), flags);
    symlink(target: Str, path: Str) => m.symlink(t, target, (Fd::CWD, path));
    symlinkat(target: Str, base: Fd, path: Str) => m.symlink(t, target, (base, path));
    readlink(path: Str, buffer: Ptr, size: Int) => m.readlink(t, (Fd::CWD, path), buffer, size);
    readlinkat(base: Fd, path: Str, buffer: Ptr, size: Int) => m.readlink(t, (base, path), buffer, size);
    rmdir(path: Str) => m.unlink(t, (Fd::CWD, path), libc::AT_REMOVEDIR);
    unlink(path: Str) => m.unlink(t, (Fd::CWD, path), 0);
    unlinkat(base: Fd, path: Str, flags: Flags) => m.unlink(t, (base, path), flags);
    rename(from: Str, to: Str) => m.rename(t, (Fd::CWD, from), (Fd::CWD, to), 0);
    renameat(from_base: Fd, from: Str, to_base: Fd, to: Str) => m.rename(t, (from_base, from), (to_base, to), 0);
    renameat2(from_base: Fd, from: Str, to_base: Fd, to: Str, flags: Uint) "Its only flag is `RENAME_NOREPLACE`."
        => m.rename(t, (from_base, from), (to_base, to), flags);

    // Metadata
    stat(path: Str, buffer: Ptr) => m.stat(t, Target::path(path), buffer);
    lstat(path: Str, buffer: Ptr) => m.stat(t, Target::link(path), buffer);
    fstat(fd: Fd, buffer: Ptr) => m.stat(t, Target::fd(fd), buffer);
    newfstatat(base: Fd, path: Str, buffer: Ptr, flags: Flags) => m.stat(t, Target::at(base, path, flags), buffer);
    statx(base: Fd, path: Str, flags: Flags, mask: Flags, buffer: Ptr) => m.statx(t, Target::at(base, path, flags), buffer);
    statfs(path: Str, buffer: Ptr) => m.statfs(t, Target::path(path), buffer);
    fstatfs(fd: Fd, buffer: Ptr) => m.statfs(t, Target::fd(fd), buffer);
    access(path: Str, rights: Int) => m.access(t, Target::path(path), rights);
    faccessat(base: Fd, path: Str, rights: Int) => m.access(t, Target::at(base, path, 0), rights);
    faccessat2(base: Fd, path: Str, rights: Int, flags: Flags) => m.access(t, Target::at(base, path, flags), rights);
    umask(mask: Mode) => value(std::mem::replace(&mut m.process_mut(t).umask, mask & 0o777).into());
    chmod(path: Str, mode: Mode) => m.chmod(t, Target::path(path), mode);
    fchmod(fd: Fd, mode: Mode) => m.chmod(t, Target::fd(fd), mode);
    fchmodat(base: Fd, path: Str, mode: Mode) => m.chmod(t, Target::at(base, path, 0), mode);
    fchmodat2(base: Fd, path: Str, mode: Mode, flags: Flags) => m.chmod(t, Target::at(base, path, flags), mode);
    chown(path: Str, user: Uint, group: Uint) => m.chown(t, Target::path(path), [user, group]);
    lchown(path: Str, user: Uint, group: Uint) => m.chown(t, Target::link(path), [user, group]);
    fchown(fd: Fd, user: Uint, group: Uint) => m.chown(t, Target::fd(fd), [user, group]);
    fchownat(base: Fd, path: Str, user: Uint, group: Uint, flags: Flags) => m.chown(t, Target::at(base, path, flags), [user, group]);
    utime(path: Str, times: Ptr) => m.set_times(t, Target::path(path), times, SECOND);
    utimes(path: Str, times: Ptr) => m.set_times(t, Target::path(path), times, TIMEVAL);
    futimesat(base: Fd, path: Str, times: Ptr) => m.set_times(t, Target::at_or_fd(base, path, 0), times, TIMEVAL);
    utimensat(base: Fd, path: Str, times: Ptr, flags: Flags) => m.set_times(t, Target::at_or_fd(base, path, flags), times, TIMESPEC);
    setxattr(path: Str, name: Str, data: Ptr, size: Size, flags: Flags) "Only `user.*` and `security.capability` exist."
        => m.setxattr(t, Target::path(path), name, (data, size), flags);
    lsetxattr(path: Str, name: Str, data: Ptr, size: Size, flags: Flags) "Only `user.*` and `security.capability` exist."
        => m.setxattr(t, Target::link(path), name, (data, size), flags);
    fsetxattr(fd: Fd, name: Str, data: Ptr, size: Size, flags: Flags) "Only `user.*` and `security.capability` exist."
        => m.setxattr(t, Target::fd(fd), name, (data, size), flags);
    getxattr(path: Str, name: Str, buffer: Ptr, size: Size) => m.getxattr(t, Target::path(path), name, (buffer, size));
    lgetxattr(path: Str, name: Str, buffer: Ptr, size: Size) => m.getxattr(t, Target::link(path), name, (buffer, size));
    fgetxattr(fd: Fd, name: Str, buffer: Ptr, size: Size) => m.getxattr(t, Target::fd(fd), name, (buffer, size));
    listxattr(path: Str, buffer: Ptr, size: Size) => m.listxattr(t, Target::path(path), (buffer, size));
    llistxattr(path: Str, buffer: Ptr, size: Size) => m.listxattr(t, Target::link(path), (buffer, size));
    flistxattr(fd: Fd, buffer: Ptr, size: Size) => m.listxattr(t, Target::fd(fd), (buffer, size));
    removexattr(path: Str, name: Str) => m.removexattr(t, Target::path(path), name);
    lremovexattr(path: Str, name: Str) => m.removexattr(t, Target::link(path), name);
    fremovexattr(fd: Fd, name: Str) => m.removexattr(t, Target::fd(fd), name);
    inotify_init() => m.inotify_init(t, 0);
    inotify_init1(flags: Flags) => m.inotify_init(t, flags);
    inotify_add_watch(fd: Fd, path: Str, mask: Flags) => m.inotify_add_watch(t, fd, path, mask.cast_unsigned());
    inotify_rm_watch(fd: Fd, watch: Int) => m.inotify_rm_watch(t, fd, watch);

    // Memory
    mmap(address: Ptr, length: Size, protection: Flags, flags: Flags, fd: Fd, offset: Size)
        "Small private mappings of data take no time. With `MAP_DENYWRITE`, they need an ELF file or an installed one. Mapped code does not change with its file." => m.mmap(t, address, length, [protection, flags], (fd, offset));
    mremap(address: Ptr, length: Size, new_length: Size, flags: Flags, new: Ptr) => m.mremap(t, address, [length, new_length], flags);
    msync(address: Ptr, length: Size, flags: Flags) => m.msync(t, address, length, flags);
    madvise(address: Ptr, length: Size, advice: Int) "Only advice that needs a privilege stops the program, and fails."
        => Err(if advice <= libc::MADV_SOFT_OFFLINE && advice > 0 { libc::EPERM } else { libc::EINVAL });
    mincore(address: Ptr, length: Size, vector: Ptr) "All pages are resident." => m.mincore(t, length, vector);
    mlock(address: Ptr, length: Size) "It has no effect." => DONE;
    mlock2(address: Ptr, length: Size, flags: Flags) "It has no effect." => DONE;
    munlock(address: Ptr, length: Size) "It has no effect." => DONE;
    mlockall(flags: Flags) "It has no effect." => if flags & 3 == 0 || flags & !7 != 0 { Err(libc::EINVAL) } else { DONE };
    munlockall() "It has no effect." => DONE;
    memfd_create(name: Str, flags: Flags) => m.memfd_create(t, flags.cast_unsigned());
    membarrier(command: Int) "It reports that it has no commands." => if command == 0 { DONE } else { Err(libc::EINVAL) };
    shmget(key: Uint, size: Size, flags: Flags) => m.shmget(key, size, flags);
    shmat(id: Int, address: Ptr, flags: Flags) => m.shmat(t, id, address, flags);
    shmdt(address: Ptr) => m.shmdt(t, address);
    shmctl(id: Int, command: Int, buffer: Ptr) => m.shmctl(t, id, command, buffer);
    semget(key: Uint, count: Uint, flags: Flags) => m.semget(t, key, count, flags);
    semop(id: Int, operations: Ptr, count: Uint) => m.semop(t, id, (operations, count), Ptr::NULL);
    semtimedop(id: Int, operations: Ptr, count: Uint, timeout: Ptr) => m.semop(t, id, (operations, count), timeout);
    semctl(id: Int, index: Uint, command: Int, argument: Ptr) => m.semctl(t, (id, index), command, argument);
    set_robust_list(head: Ptr, size: Size) => m.set_robust_list(t, head, size);
    get_robust_list(id: Int, head: Ptr, size: Ptr) => m.get_robust_list(t, id, [head, size]);
    futex(word: Ptr, operation: Flags, expected: Uint, timeout: Ptr, other: Ptr, last: Uint) [restarts, buffered]
        "Priorities only decide the order of waiters." => m.futex(t, operation, [word, other], [expected, last], timeout);

    // Sockets
    socket(family: Int, kind: Flags, protocol: Int) "There are TCP, UDP, Unix and `NETLINK_ROUTE` sockets."
        => m.socket(t, family, kind, protocol);
    socketpair(family: Int, kind: Flags, protocol: Int, fds: Ptr) => m.socketpair(t, family, kind, fds);
    bind(fd: Fd, address: Ptr, length: Uint) => m.bind(t, fd, (address, length));
    listen(fd: Fd, backlog: Int) => m.listen(t, fd, backlog);
    accept(fd: Fd, address: Ptr, length: Ptr) [restarts] => m.accept(t, fd, [address, length], 0);
    accept4(fd: Fd, address: Ptr, length: Ptr, flags: Flags) [restarts] => m.accept(t, fd, [address, length], flags);
    connect(fd: Fd, address: Ptr, length: Uint) [restarts] => m.connect(t, fd, (address, length));
    shutdown(fd: Fd, how: Int) => m.shutdown(t, fd, how);
    getsockname(fd: Fd, address: Ptr, length: Ptr) => m.socket_name(t, fd, false, [address, length]);
    getpeername(fd: Fd, address: Ptr, length: Ptr) => m.socket_name(t, fd, true, [address, length]);
    setsockopt(fd: Fd, level: Int, option: Int, data: Ptr, length: Int)
        "`SO_RCVBUFFORCE` and `SO_SNDBUFFORCE` need no privilege, and keep the usual limit."
        => m.setsockopt(t, fd, (level, option), data, length);
    getsockopt(fd: Fd, level: Int, option: Int, data: Ptr, length: Ptr) => m.getsockopt(t, fd, (level, option), [data, length]);
    recvfrom(fd: Fd, buffer: Ptr, count: Size, flags: Flags, address: Ptr, length: Ptr) [restarts, buffered]
        => m.read(t, fd, Io::one(buffer, count).with_address(flags, address, length.0));
    sendto(fd: Fd, buffer: Ptr, count: Size, flags: Flags, address: Ptr, length: Uint) [restarts, buffered]
        => m.write(t, fd, Io::one(buffer, count).with_address(flags, address, length.into()));
    recvmsg(fd: Fd, message: Ptr, flags: Flags) [restarts] => m.read(t, fd, Io::message(message, flags));
    sendmsg(fd: Fd, message: Ptr, flags: Flags) [restarts] => m.write(t, fd, Io::message(message, flags));
    recvmmsg(fd: Fd, messages: Ptr, count: Uint, flags: Flags, timeout: Ptr) [restarts] "It waits only for the first message."
        => m.each_message(t, (messages, count), flags & !libc::MSG_WAITFORONE, |m, io| m.read(t, fd, io));
    sendmmsg(fd: Fd, messages: Ptr, count: Uint, flags: Flags) [restarts] "It waits only for the first message."
        => m.each_message(t, (messages, count), flags, |m, io| m.write(t, fd, io));

    // Waiting for descriptors
    epoll_create(size: Int) => if size > 0 { m.epoll_create(t, 0) } else { Err(libc::EINVAL) };
    epoll_create1(flags: Flags) => m.epoll_create(t, flags);
    epoll_ctl(epoll: Fd, operation: Int, fd: Fd, event: Ptr) => m.epoll_ctl(t, epoll, operation, fd, event);
    epoll_wait(epoll: Fd, events: Ptr, most: Int, timeout: Int) [buffered]
        => m.epoll_wait(t, epoll, (events, most), timeout, Ptr::NULL);
    epoll_pwait(epoll: Fd, events: Ptr, most: Int, timeout: Int, mask: Ptr) [buffered]
        => m.epoll_wait(t, epoll, (events, most), timeout, mask);
    poll(entries: Ptr, count: Uint, timeout: Int) => m.poll(t, (entries, count), milliseconds(timeout), Ptr::NULL);
    ppoll(entries: Ptr, count: Uint, timeout: Ptr, mask: Ptr)
        => m.poll(t, (entries, count), m.load_timeout(t, timeout, TIMESPEC)?, mask);
    select(count: Int, read: Ptr, write: Ptr, except: Ptr, timeout: Ptr)
        => m.select(t, count, [read, write, except], (timeout, TIMEVAL), Ptr::NULL);
    pselect6(count: Int, read: Ptr, write: Ptr, except: Ptr, timeout: Ptr, mask: Ptr)
        => m.select(t, count, [read, write, except], (timeout, TIMESPEC), mask);

    // Time
    clock_gettime(clock: Int, time: Ptr) "Processor time counts system calls, clock readings and busy-waiting, but no computation."
        => m.clock_gettime(t, clock, time);
    clock_getres(clock: Int, time: Ptr) => m.clock_getres(t, clock, time);
    gettimeofday(time: Ptr, zone: Ptr) => m.store_optional(t, time, &encode_time(m.wall(), TIMEVAL)).and(DONE);
    time(seconds: Ptr) => m.time(t, seconds);
    times(buffer: Ptr) "Processor time counts system calls, clock readings and busy-waiting, but no computation."
        => m.times(t, buffer);
    getrusage(who: Int, usage: Ptr) "Processor time counts system calls, clock readings and busy-waiting, but no computation."
        => m.getrusage(t, who, usage);
    nanosleep(time: Ptr, remaining: Ptr) => m.clock_nanosleep(t, libc::CLOCK_MONOTONIC, 0, time, remaining);
    clock_nanosleep(clock: Int, flags: Flags, time: Ptr, remaining: Ptr) => m.clock_nanosleep(t, clock, flags, time, remaining);
    alarm(seconds: Uint) => m.alarm(t, seconds);
    setitimer(which: Int, new: Ptr, old: Ptr) "Processor time counts system calls, clock readings and busy-waiting, but no computation."
        => m.setitimer(t, which, new, old);
    getitimer(which: Int, current: Ptr) => m.getitimer(t, which, current);
    timer_create(clock: Int, event: Ptr, id: Ptr) "Processor time counts system calls, clock readings and busy-waiting, but no computation."
        => m.timer_create(t, clock, event, id);
    timer_settime(id: Int, flags: Flags, new: Ptr, old: Ptr) => m.timer_settime(t, id, flags, new, old);
    timer_gettime(id: Int, current: Ptr) => m.timer_gettime(t, id, current);
    timer_getoverrun(id: Int) => value(m.timer(t, id)?.overrun.into());
    timer_delete(id: Int) => m.timer_delete(t, id);
    timerfd_create(clock: Int, flags: Flags) => m.timerfd_create(t, clock, flags);
    timerfd_settime(fd: Fd, flags: Flags, new: Ptr, old: Ptr) => m.timerfd_settime(t, fd, flags, new, old);
    timerfd_gettime(fd: Fd, current: Ptr) => m.timerfd_gettime(t, fd, current);

    // Processes
    clone(flags: Flags, stack: Ptr, parent_id: Ptr, child_id: Ptr, tls: Ptr) "There are no namespaces."
        => m.clone_task(t, ptrace::clone_flags(flags), [parent_id, child_id]);
    fork() => m.clone_task(t, libc::SIGCHLD, [Ptr::NULL; 2]);
    vfork() => m.clone_task(t, libc::CLONE_VFORK | libc::CLONE_VM | libc::SIGCHLD, [Ptr::NULL; 2]);
    execve(path: Str, arguments: Ptr, environment: Ptr) "Set-user-ID bits have no effect."
        => m.execve(t, Target::path(path), [arguments, environment]);
    execveat(base: Fd, path: Str, arguments: Ptr, environment: Ptr, flags: Flags) "Set-user-ID bits have no effect."
        => m.execve(t, Target::at(base, path, flags), [arguments, environment]);
    exit(code: Int) => m.exit(t, code);
    exit_group(code: Int) => m.exit_group(t, code);
    wait4(which: Int, status: Ptr, options: Flags, usage: Ptr) [restarts]
        => m.wait_for_tracee(t, which, status).unwrap_or_else(|| m.wait4(t, which, options, [status, usage]));
    waitid(kind: Uint, id: Int, info: Ptr, options: Flags, usage: Ptr) [restarts] => m.waitid(t, (kind, id), options, [info, usage]);
    pidfd_open(id: Int, flags: Flags) => m.pidfd_open(t, id, flags);
    set_tid_address(address: Ptr) => m.set_tid_address(t, address);
    getpid() [buffered] => value(m.process(t).id.into());
    gettid() [buffered] => value(m.threads[t].id.into());
    getppid() => value(m.processes.parent_id(m.threads[t].process).into());
    getpgrp() => value(m.process(t).group.into());
    getpgid(id: Int) => value(m.processes[m.named_process(t, id)?].group.into());
    getsid(id: Int) => value(m.processes[m.named_process(t, id)?].session.into());
    setpgid(id: Int, group: Int) => m.setpgid(t, id, group);
    setsid() => m.setsid(t);
    prctl(option: Int, first: Size, second: Size) => m.prctl(t, option, [first, second]);
    seccomp(operation: Uint, flags: Flags, filter: Ptr) "A filter is accepted, and not applied." => m.seccomp(t, operation, flags, filter);
    ptrace(request: Size, id: Int, address: Size, data: Ptr)
        "A process can only stop threads that share its memory and read their registers, as LeakSanitizer does."
        => m.ptrace(t, request, id, address, data);
    personality(persona: Uint) "It cannot be changed." => if matches!(persona, 0 | u32::MAX) { DONE } else { Err(libc::EINVAL) };

    // Signals
    rt_sigaction(signal: Int, new: Ptr, old: Ptr, size: Size) => m.sigaction(t, signal, new, size);
    rt_sigpending(set: Ptr, size: Size) => m.sigpending(t, set, size);
    rt_sigsuspend(mask: Ptr, size: Size) => m.sigsuspend(t, mask, size);
    rt_sigtimedwait(set: Ptr, info: Ptr, timeout: Ptr, size: Size) => m.sigtimedwait(t, (set, size), info, timeout);
    pause() => Ok(Answer::Block(Wait::Signal));
    kill(which: Int, signal: Int) => m.kill_processes(t, which, signal);
    tgkill(process: Int, id: Int, signal: Int) => m.kill_thread(t, (Some(process), id), signal, None);
    tkill(id: Int, signal: Int) => m.kill_thread(t, (None, id), signal, None);
    rt_sigqueueinfo(process: Int, signal: Int, info: Ptr) => m.sigqueue(t, process, signal, info);
    rt_tgsigqueueinfo(process: Int, id: Int, signal: Int, info: Ptr) => m.kill_thread(t, (Some(process), id), signal, Some(info));
    pidfd_send_signal(fd: Fd, signal: Int, info: Ptr, flags: Flags) => m.pidfd_send_signal(t, fd, signal, info, flags);
    signalfd(fd: Fd, mask: Ptr, size: Size) => m.signalfd(t, fd, (mask, size), 0);
    signalfd4(fd: Fd, mask: Ptr, size: Size, flags: Flags) => m.signalfd(t, fd, (mask, size), flags);

    // Users and capabilities
    getuid() => value(m.credentials(t).user.real.into());
    geteuid() => value(m.credentials(t).user.effective.into());
    getgid() => value(m.credentials(t).group.real.into());
    getegid() => value(m.credentials(t).group.effective.into());
    getresuid(real: Ptr, effective: Ptr, saved: Ptr) => m.store_ids(t, IdKind::User, [real, effective, saved]);
    getresgid(real: Ptr, effective: Ptr, saved: Ptr) => m.store_ids(t, IdKind::Group, [real, effective, saved]);
    setuid(id: Uint) => m.change_credentials(t, |it| it.set_id(IdKind::User, id));
    setgid(id: Uint) => m.change_credentials(t, |it| it.set_id(IdKind::Group, id));
    setreuid(real: Uint, effective: Uint) => m.change_credentials(t, |it| it.set_real_and_effective(IdKind::User, real, effective));
    setregid(real: Uint, effective: Uint) => m.change_credentials(t, |it| it.set_real_and_effective(IdKind::Group, real, effective));
    setresuid(real: Uint, effective: Uint, saved: Uint) => m.change_credentials(t, |it| it.set_ids(IdKind::User, [real, effective, saved]));
    setresgid(real: Uint, effective: Uint, saved: Uint) => m.change_credentials(t, |it| it.set_ids(IdKind::Group, [real, effective, saved]));
    setfsuid(id: Uint) "It has no effect." => value(m.credentials(t).user.effective.into());
    setfsgid(id: Uint) "It has no effect." => value(m.credentials(t).group.effective.into());
    getgroups(room: Int, list: Ptr) => m.getgroups(t, room, list);
    setgroups(count: Uint, list: Ptr) => m.setgroups(t, count, list);
    capget(header: Ptr, sets: Ptr) => m.capget(t, header, sets);
    capset(header: Ptr, sets: Ptr) => m.capset(t, header, sets);

    // Scheduling and limits
    sched_yield() [buffered] => Ok(m.sched_yield());
    sched_getaffinity(id: Int, size: Uint, mask: Ptr) => m.sched_getaffinity(t, id, size, mask);
    sched_setaffinity(id: Int, size: Uint, mask: Ptr) "The setting is only remembered." => m.sched_setaffinity(t, id, size, mask);
    sched_getscheduler(id: Int) => value(m.task(t, id)?.policy[0] as u64);
    sched_setscheduler(id: Int, policy: Int, parameter: Ptr) "The setting is only remembered." => m.set_policy(t, id, Some(policy), parameter);
    sched_getparam(id: Int, parameter: Ptr) => m.sched_getparam(t, id, parameter);
    sched_setparam(id: Int, parameter: Ptr) "The setting is only remembered." => m.set_policy(t, id, None, parameter);
    sched_get_priority_min(policy: Int) => value(*priorities(policy)?.start() as u64);
    sched_get_priority_max(policy: Int) => value(*priorities(policy)?.end() as u64);
    sched_rr_get_interval(id: Int, interval: Ptr) => m.sched_rr_get_interval(t, id, interval);
    getpriority(kind: Uint, id: Int) => value((20 - m.prioritised(t, kind, id)?.nice) as u64);
    setpriority(kind: Uint, id: Int, nice: Int) "The setting is only remembered." => m.setpriority(t, kind, id, nice);
    ioprio_get(kind: Int, id: Int) => DONE;
    ioprio_set(kind: Int, id: Int, priority: Int) "It has no effect." => DONE;
    getcpu(processor: Ptr, node: Ptr) => m.store_optional(t, processor, &[0; 4]).and(m.store_optional(t, node, &[0; 4])).and(DONE);
    getrlimit(resource: Uint, old: Ptr) => m.prlimit(t, 0, resource, [Ptr::NULL, old]);
    setrlimit(resource: Uint, new: Ptr)
        "`NOFILE`, `NPROC`, `SIGPENDING` and `FSIZE` are enforced, and `AS` for each large mapping. The others are only remembered."
        => m.prlimit(t, 0, resource, [new, Ptr::NULL]);
    prlimit64(id: Int, resource: Uint, new: Ptr, old: Ptr)
        "`NOFILE`, `NPROC`, `SIGPENDING` and `FSIZE` are enforced, and `AS` for each large mapping. The others are only remembered."
        => m.prlimit(t, id, resource, [new, old]);

    // The machine
    getrandom(buffer: Ptr, count: Size, flags: Flags) => m.getrandom(t, buffer, count, flags);
    uname(buffer: Ptr) => m.uname(t, buffer);
    sysinfo(buffer: Ptr) => m.sysinfo(t, buffer);
}
native {
    brk(end: Ptr);
    munmap(address: Ptr, length: Size);
    mprotect(address: Ptr, length: Size, protection: Flags);
    arch_prctl(option: Flags, address: Ptr);
    rt_sigprocmask(how: Int, new: Ptr, old: Ptr, size: Size);
    rt_sigreturn();
    sigaltstack(new: Ptr, old: Ptr);
    restart_syscall();
}
refused {
    clone3 | openat2 | epoll_pwait2 | futex_waitv | io_pgetevents | sched_getattr | sched_setattr
        => ENOSYS, "Programs fall back to an older call.";
    rseq | io_uring_setup | landlock_create_ruleset | perf_event_open | pkey_alloc | get_mempolicy | set_mempolicy | mbind
        | userfaultfd | cachestat | map_shadow_stack | name_to_handle_at
        => ENOSYS, "Kernels can be built without it, so programs do without.";
    mount | umount2 | pivot_root | unshare | setns | reboot | swapon | swapoff | sethostname | setdomainname | settimeofday
        | clock_settime | init_module | finit_module | delete_module | bpf | keyctl | add_key | request_key | syslog | iopl | ioperm
        => EPERM, "A container without extra privileges does not allow it either.";
}
    } };
}

pub(crate) use with_rows;

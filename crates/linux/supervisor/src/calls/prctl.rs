//! The options of `prctl`, and `seccomp`. None of them reaches the real kernel.

use super::{CallResult, DONE, value};
use crate::abi::{Ptr, encode_path};
use crate::credentials::{Capability, LAST_CAPABILITY};
use crate::machine::Machine;
use crate::world::World;

/// `PR_GET_AUXV` and `PR_SET_PTRACER`.
const GET_AUXILIARY_VECTOR: i32 = 0x4155_5856;
const SET_TRACER: i32 = 0x5961_6d61;

/// Options that are accepted, and have no effect on what a program can see here.
const IGNORED: [i32; 6] = [
    libc::PR_SET_TSC,
    libc::PR_SET_DUMPABLE,
    libc::PR_SET_THP_DISABLE,
    libc::PR_GET_THP_DISABLE,
    libc::PR_SET_TIMERSLACK,
    SET_TRACER,
];

/// The flags of `seccomp` that need no listener: `TSYNC`, `LOG` and `SPEC_ALLOW`.
const FILTER_FLAGS: i32 = 7;
/// The bit of `PR_SET_KEEPCAPS` among the secure bits.
const KEEPS_CAPABILITIES: u64 = 1 << 4;

impl<W: World> Machine<W> {
    pub(super) fn prctl(&mut self, thread: usize, option: i32, [first, second]: [u64; 2]) -> CallResult {
        let (process, inherited) =
            (&mut self.processes[self.threads[thread].process], &mut self.threads[thread].inherited);
        let credentials = &mut inherited.credentials;
        let bit = |capability: u64| if capability <= LAST_CAPABILITY { Ok(1 << capability) } else { Err(libc::EINVAL) };
        match option {
            _ if IGNORED.contains(&option) => {}
            libc::PR_SET_NAME => {
                let name = self.load_path(thread, Ptr(first))?;
                self.threads[thread].inherited.set_name(&encode_path(&name));
            }
            libc::PR_GET_NAME => {
                let mut name = inherited.name.clone();
                name.resize(16, 0);
                self.store(thread, Ptr(first), &name)?;
            }
            libc::PR_GET_DUMPABLE => return value(1),
            libc::PR_GET_TIMERSLACK => return value(self.world.settings().timer_slack.0),
            // Linux 6.1 has no `PR_GET_AUXV`, and may be built without names for anonymous memory.
            libc::PR_SET_VMA | GET_AUXILIARY_VECTOR => return Err(libc::EINVAL),
            libc::PR_SET_PDEATHSIG if first > 64 => return Err(libc::EINVAL),
            libc::PR_SET_PDEATHSIG => process.signals.on_parent_death = first as i32,
            libc::PR_GET_PDEATHSIG => {
                self.store(thread, Ptr(first), &self.process(thread).signals.on_parent_death.to_le_bytes())?;
            }
            libc::PR_SET_CHILD_SUBREAPER => process.is_subreaper = first != 0,
            libc::PR_GET_CHILD_SUBREAPER => {
                self.store(thread, Ptr(first), &u32::from(self.process(thread).is_subreaper).to_le_bytes())?;
            }
            libc::PR_SET_NO_NEW_PRIVS => process.has_no_new_privileges = true,
            libc::PR_GET_NO_NEW_PRIVS => return value(process.has_no_new_privileges.into()),
            libc::PR_GET_SECCOMP => {
                return value(if process.has_filter { libc::SECCOMP_MODE_FILTER.into() } else { 0 });
            }
            libc::PR_SET_SECCOMP if first == u64::from(libc::SECCOMP_MODE_FILTER) => {
                return self.seccomp(thread, libc::SECCOMP_SET_MODE_FILTER, 0, Ptr(second));
            }
            libc::PR_SET_KEEPCAPS => credentials.keeps_capabilities = first != 0,
            libc::PR_GET_KEEPCAPS => return value(credentials.keeps_capabilities.into()),
            libc::PR_GET_SECUREBITS => return value(u64::from(credentials.keeps_capabilities) * KEEPS_CAPABILITIES),
            libc::PR_CAPBSET_READ => return value((credentials.bounding & bit(first)? != 0).into()),
            libc::PR_CAPBSET_DROP => {
                credentials.bounding &= !credentials.require(Capability::Setpcap).and(bit(first))?;
            }
            libc::PR_CAP_AMBIENT => match first as i32 {
                libc::PR_CAP_AMBIENT_IS_SET => return value((credentials.ambient & bit(second)? != 0).into()),
                libc::PR_CAP_AMBIENT_RAISE if credentials.permitted & credentials.inheritable & bit(second)? == 0 => {
                    return Err(libc::EPERM);
                }
                libc::PR_CAP_AMBIENT_RAISE => credentials.ambient |= bit(second)?,
                libc::PR_CAP_AMBIENT_LOWER => credentials.ambient &= !bit(second)?,
                libc::PR_CAP_AMBIENT_CLEAR_ALL => credentials.ambient = 0,
                _ => return Err(libc::EINVAL),
            },
            // Programs try an invalid one to see whether the kernel checks.
            ..=0 => return Err(libc::EINVAL),
            _ => return Err(self.unsupported(thread, &format!("the option {option} of prctl"), libc::EINVAL)),
        }
        DONE
    }

    /// Accepts a filter, and does not apply it. OpenSearch refuses to start without one.
    pub(super) fn seccomp(&mut self, thread: usize, operation: u32, flags: i32, filter: Ptr) -> CallResult {
        if operation != libc::SECCOMP_SET_MODE_FILTER || flags & !FILTER_FLAGS != 0 {
            return Err(libc::EINVAL);
        }
        self.load(thread, filter, size_of::<libc::sock_fprog>())?;
        if !self.process(thread).has_no_new_privileges && !self.credentials(thread).has(Capability::SysAdmin) {
            return Err(libc::EACCES);
        }
        self.process_mut(thread).has_filter = true;
        DONE
    }
}

//! Pins a supervisor thread and its guests to one processor, which makes ptrace stops cheaper.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::rc::{Rc, Weak};
use std::sync::{Mutex, PoisonError};

use crate::guest;

/// How many threads of this program have chosen each processor.
static CHOSEN: Mutex<BTreeMap<usize, u32>> = Mutex::new(BTreeMap::new());

thread_local! {
    static AFFINITY: RefCell<Weak<Affinity>> = const { RefCell::new(Weak::new()) };
}

/// While this exists, its thread and the guests that it starts stay on one processor: a switch between them is then
/// cheapest. All machines of a thread share it.
pub(crate) struct Affinity {
    processor: usize,
    /// Where the thread was allowed to be before.
    before: libc::cpu_set_t,
    /// Whether it has changed from the usual policy of scheduling to that for batches. With that, a thread that is
    /// woken does not interrupt the one that wakes it, which here is about to wait anyway.
    is_batch: bool,
    claim: Option<UnixDatagram>,
}

impl Affinity {
    pub(crate) fn take() -> Rc<Self> {
        AFFINITY.with_borrow_mut(|known| {
            known.upgrade().unwrap_or_else(|| {
                let affinity = Rc::new(Self::choose());
                *known = Rc::downgrade(&affinity);
                affinity
            })
        })
    }

    /// Moves a guest here that was started from another affinity, with the processes that it makes from now on.
    pub(crate) fn pin(&self, guest: libc::pid_t) {
        stay_on(guest, self.processor);
    }

    /// Takes a processor that the fewest threads of this process have chosen. Among those, it prefers one that no other
    /// seedstorm has claimed, and then the one where the kernel has put this thread.
    fn choose() -> Self {
        // SAFETY: a zeroed set is empty, and the size is that of the sets.
        unsafe {
            let mut before: libc::cpu_set_t = std::mem::zeroed();
            libc::sched_getaffinity(0, size_of_val(&before), &raw mut before);
            let mut chosen = CHOSEN.lock().unwrap_or_else(PoisonError::into_inner);
            let allowed = (0..libc::CPU_SETSIZE as usize).filter(|&processor| libc::CPU_ISSET(processor, &before));
            let here = libc::sched_getcpu() as usize;
            let threads_on = |processor: &usize| chosen.get(processor).copied().unwrap_or(0);
            let fewest = allowed.clone().map(|processor| threads_on(&processor)).min();
            let candidates: Vec<usize> = allowed.filter(|processor| Some(threads_on(processor)) == fewest).collect();
            let (processor, claim) = first_unclaimed(candidates, here);
            *chosen.entry(processor).or_default() += 1;
            stay_on(0, processor);
            let is_batch = libc::sched_getscheduler(0) == libc::SCHED_OTHER && set_policy(libc::SCHED_BATCH);
            Self { processor, before, is_batch, claim }
        }
    }
}

/// Claims the first free candidate, beginning with `preferred`. If none is free, returns the first one without a claim.
fn first_unclaimed(mut candidates: Vec<usize>, preferred: usize) -> (usize, Option<UnixDatagram>) {
    let first = candidates.iter().position(|&processor| processor == preferred).unwrap_or(0);
    candidates.rotate_left(first);
    let claimed = candidates.iter().find_map(|&processor| Some((processor, Some(claim(processor)?))));
    claimed.unwrap_or((candidates.first().copied().unwrap_or(0), None))
}

/// Tells other seedstorm processes that a processor is in use. The kernel cannot move pinned threads, so two processes
/// could otherwise share one processor while another is idle. An abstract socket name needs no file, and is released
/// when its process dies.
fn claim(processor: usize) -> Option<UnixDatagram> {
    let name = SocketAddr::from_abstract_name(format!("seedstorm-processor-{processor}")).ok()?;
    UnixDatagram::bind_addr(&name).ok()
}

/// Keeps a thread on one processor; 0 stands for this thread.
fn stay_on(thread: libc::pid_t, processor: usize) {
    // SAFETY: a zeroed set is empty, and the size is that of the set.
    unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(processor, &mut set);
        libc::sched_setaffinity(thread, size_of_val(&set), &raw const set);
    }
}

/// Sets the policy of this thread. Returns whether that is allowed.
fn set_policy(policy: i32) -> bool {
    // SAFETY: zeros are valid parameters for a policy without priorities.
    unsafe { libc::sched_setscheduler(0, policy, &std::mem::zeroed()) == 0 }
}

impl Drop for Affinity {
    fn drop(&mut self) {
        guest::stop_ticks();
        if self.is_batch {
            set_policy(libc::SCHED_OTHER);
        }
        let mut chosen = CHOSEN.lock().unwrap_or_else(PoisonError::into_inner);
        chosen.entry(self.processor).and_modify(|threads| *threads -= 1);
        drop(self.claim.take());
        // SAFETY: the size is that of the set.
        unsafe { libc::sched_setaffinity(0, size_of_val(&self.before), &raw const self.before) };
    }
}

#[cfg(test)]
mod tests {
    use super::first_unclaimed;

    #[test]
    fn a_claimed_processor_is_shared_only_if_all_are_claimed() {
        // No machine has these numbers, and no other process uses them.
        let first = 10_000 + 2 * std::process::id() as usize;
        let choose = || first_unclaimed(vec![first, first + 1], first + 1);
        let choices = [choose(), choose(), choose()];
        let seen = choices.each_ref().map(|(processor, claim)| (*processor, claim.is_some()));
        assert_eq!(seen, [(first + 1, true), (first, true), (first + 1, false)]);
    }
}

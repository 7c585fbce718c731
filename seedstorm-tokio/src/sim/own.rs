//! A server of the service as a process of its own: this program, started again, whose system calls are answered. It
//! has threads, `std::fs` and a runtime as in production.

use std::any::Any;
use std::env;
use std::ffi::CStr;
use std::fmt::Debug;
use std::panic::{self, AssertUnwindSafe};
use std::sync::OnceLock;

use libc::{c_char, c_int};
use seedstorm::process::{ClusterLayout, NodeId, Ratio};
use seedstorm_program::{POINT_PREFIX, Program, REPORT_PREFIX};
use serde::{Deserialize, Serialize};
use tokio::runtime::Builder;

use crate::report::RaftEvent;
use crate::sim::process::ServiceAddress;
use crate::sim::service::Cluster;

/// The variable that tells such a process what it is.
pub(crate) const MARK: &CStr = c"SEEDSTORM_TOKIO_SERVER";

fn mark() -> &'static str {
    MARK.to_str().expect("it is ASCII")
}

/// What such a process must know.
#[derive(Debug, Serialize, Deserialize)]
struct Role {
    service: ServiceAddress,
    /// The names of the groups, with their members and spares.
    groups: Vec<(String, u32, u32)>,
    me: u32,
    bug: Option<String>,
}

/// What it says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Report {
    /// A fact, as its `Debug` text.
    Fact(String),
    Raft(RaftEvent),
}

static BUG: OnceLock<Option<String>> = OnceLock::new();

/// The program of a server.
pub(crate) fn program(service: ServiceAddress, layout: &ClusterLayout, me: NodeId, bug: Option<&str>) -> Program {
    let size = |range: &std::ops::Range<u32>| range.end - range.start;
    let groups = layout.groups().iter().map(|group| (group.name.clone(), size(&group.members), size(&group.spares)));
    let role = Role { service, groups: groups.collect(), me: me.0, bug: bug.map(str::to_owned) };
    let role = serde_json::to_string(&role).expect("it consists of numbers and texts");
    let path = env::current_exe().expect("the system knows this program");
    Program::new(path.to_string_lossy(), [""; 0]).env(mark(), role)
}

/// The main function of such a process.
pub(crate) extern "C" fn serve(_: c_int, _: *mut *mut c_char, _: *mut *mut c_char) -> c_int {
    let role = env::var(mark()).expect("seedstorm sets it for such a process");
    let role: Role = serde_json::from_str(&role).expect("the same program has written it");
    BUG.get_or_init(|| role.bug);
    let groups: Vec<(&str, u32, u32)> =
        role.groups.iter().map(|(name, members, spares)| (name.as_str(), *members, *spares)).collect();
    let cluster = Cluster::new(&ClusterLayout::new(&groups), NodeId(role.me));
    let runtime = Builder::new_multi_thread().enable_all().build().expect("the system has threads");
    let main = AssertUnwindSafe(|| runtime.block_on((role.service.service()().server)(cluster)));
    // A panic that left this function would cause a second one, whose report would hide the place of the first.
    let reason = panic::catch_unwind(main).unwrap_or_else(|_| std::process::abort());
    eprintln!("{reason}");
    1
}

/// Whether this is such a process, and the scenario injects this bug.
pub(crate) fn has_bug(name: &str) -> bool {
    BUG.get().is_some_and(|bug| bug.as_deref() == Some(name))
}

/// Reports a fact, if this is such a process.
pub(crate) fn report<T: Debug + 'static>(fact: &T) {
    if BUG.get().is_none() {
        return;
    }
    let report = match (fact as &dyn Any).downcast_ref::<RaftEvent>() {
        Some(event) => Report::Raft(event.clone()),
        None => Report::Fact(format!("{fact:?}")),
    };
    tell(REPORT_PREFIX, &serde_json::to_vec(&report).expect("it consists of numbers and texts"));
}

/// Whether this is such a process, and hits this fault point.
pub(crate) fn is_hit(name: &str, odds: Ratio) -> bool {
    BUG.get().is_some() && tell(POINT_PREFIX, format!("{odds} {name}").as_bytes()) == 1
}

/// Prints something for the simulation, and returns its answer.
fn tell(prefix: &[u8], text: &[u8]) -> isize {
    let message = [prefix, text].concat();
    // SAFETY: the buffer is valid. One call makes one message, whatever other threads print.
    unsafe { libc::write(2, message.as_ptr().cast(), message.len()) }
}

//! The settings of the faults that act on the operating system of a machine.

use serde::{Deserialize, Serialize};

use super::{AfterSpec, Per, always, is_always, spec};
use crate::fault::explicit::default_grace;
use crate::fault::links::Shape;
use crate::fault::{Target, is_false};
use crate::process::os::LookupFault;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

fn isolate() -> Vec<Shape> {
    vec![Shape::Isolate]
}

spec! {
    /// Settings of a fault that has a duration and no other settings of its own.
    IntervalSpec {
        /// How long each fault lasts.
        lasts: Distribution,
    }
}

spec! {
    /// Settings of `dns` faults, in which lookups of the names of other machines fail, are slow or are stale.
    DnsSpec {
        /// How long DNS lookups go wrong.
        lasts: Distribution,
        /// Whether DNS lookups fail, are slow, or return stale addresses.
        #[serde(default)]
        how: LookupFault,
    }
}

spec! {
    /// Settings of `reset` faults, which break established TCP connections while both ends keep running.
    ResetSpec {
        /// The shapes from which each fault picks the affected links. By default, all connections of one node break.
        #[serde(default = "isolate")]
        shapes: Vec<Shape>,
        /// Whether the connections silently drop all further segments, as when a NAT gateway has forgotten them,
        /// instead of failing with ECONNRESET.
        #[serde(default, skip_serializing_if = "is_false")]
        silent: bool,
        /// The probability that each connection on the affected links breaks.
        #[serde(default = "always", skip_serializing_if = "is_always")]
        odds: Ratio,
    }
}

spec! {
    /// Settings of `terminate` faults, in which a program gets SIGTERM and restarts after it has exited.
    TerminateSpec {
        /// How long the program stays down after it has exited or was killed.
        down: Distribution,
        /// How long the program may take to exit after SIGTERM before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    }
}

spec! {
    /// Settings of `kill_child` faults, in which a random child process of a program gets SIGKILL.
    KillChildSpec {}
}

spec! {
    /// Settings of `new_address` faults, in which a machine restarts with a new IP address. Its host names then resolve
    /// to the new address, and all issued writes survive.
    NewAddressSpec {
        /// How long the machine stays down.
        down: Distribution,
    }
}

const fn default_instructions() -> u16 {
    500
}

spec! {
    /// Settings of `preempt` faults, which suspend one thread between two instructions while the others keep running.
    PreemptSpec {
        /// How long the thread is suspended.
        lasts: Distribution,
        /// Maximum number of instructions that the thread executes after a system call before it is suspended. The
        /// actual number is random, and small numbers are more likely.
        #[serde(default = "default_instructions")]
        instructions: u16,
    }
}

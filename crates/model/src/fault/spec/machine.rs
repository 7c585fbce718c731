//! The settings of the faults that act on the operating system of a machine.

use serde::{Deserialize, Serialize};

use super::{AfterSpec, Per, always, is_always, spec};
use crate::fault::links::Shape;
use crate::fault::{Target, default_grace, is_false};
use crate::process::os::LookupFault;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

fn isolate() -> Vec<Shape> {
    vec![Shape::Isolate]
}

spec! {
    /// A fault that lasts for a time, and has no settings of its own.
    IntervalSpec {
        /// For how long.
        lasts: Distribution,
    }
}

spec! {
    /// Lookups of the names of other machines go wrong.
    DnsSpec {
        /// For how long.
        lasts: Distribution,
        /// What happens to them.
        #[serde(default)]
        how: LookupFault,
    }
}

spec! {
    /// Established TCP connections break, while both ends keep running.
    ResetSpec {
        /// The shapes to draw from. By default, all connections of one node break.
        #[serde(default = "isolate")]
        shapes: Vec<Shape>,
        /// Whether the connections drop all segments from now on, as behind a gateway that has forgotten them, instead
        /// of failing with ECONNRESET.
        #[serde(default, skip_serializing_if = "is_false")]
        silent: bool,
        /// The probability for each connection.
        #[serde(default = "always", skip_serializing_if = "is_always")]
        odds: Ratio,
    }
}

spec! {
    /// A program gets SIGTERM, and restarts after it has ended.
    TerminateSpec {
        /// How long it is down.
        down: Distribution,
        /// How long it may take to exit before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    }
}

spec! {
    /// A random child process of a program gets SIGKILL.
    KillChildSpec {}
}

spec! {
    /// A machine restarts at a new IP address, and its names follow it. All issued writes survive.
    NewAddressSpec {
        /// How long it is down.
        down: Distribution,
    }
}

const fn default_instructions() -> u16 {
    500
}

spec! {
    /// One thread of a program stands still between two instructions, while the others go on.
    PreemptSpec {
        /// For how long.
        lasts: Distribution,
        /// After how many instructions at most, counted from a system call. Small numbers are more likely.
        #[serde(default = "default_instructions")]
        instructions: u16,
    }
}

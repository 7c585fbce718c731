//! An instance of some other service: it is registered as long as its lease lasts, and answers calls.

use super::session::{Session, UsesService};
use super::{Action, Answer, LeaseId, Name, Op, Reply};
use seedstorm_base::ids::OpId;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, MonotonicTime};

/// The keys of instances begin like this.
#[must_use]
pub fn instances() -> Name {
    "instance/".into()
}

/// A node that is registered under a lease while it runs.
pub trait Registers: UsesService {
    /// The timer after which it renews the lease.
    fn keep_alive() -> Self::Timer;

    /// How long the lease lasts, and the time between two renewals.
    fn lease(config: &Self::Config) -> [Span; 2];
}

/// An instance's memory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Instance {
    session: Session,
    /// Number of its present lease. After one has ended, it needs another.
    lease: u64,
    is_registered: bool,
    /// When it last asked for the lease, and the last time that was answered.
    asked_at: MonotonicTime,
    renewed_at: MonotonicTime,
}

impl Instance {
    /// Whether it waits for the answer to this operation.
    pub(crate) fn awaits(&self, id: OpId) -> bool {
        self.session.awaits(id)
    }

    /// Begins to register.
    pub fn boot<P: Registers>(boots: u32, io: &mut Io<'_, P>) -> Self {
        let session = Session::new(0, boots, io);
        let mut instance = Self { session, lease: 0, is_registered: false, asked_at: io.now(), renewed_at: io.now() };
        instance.begin(io);
        instance
    }

    /// Whether it is registered, as far as it knows.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        self.is_registered
    }

    /// How long ago it asked for the lease that it has now.
    #[must_use]
    pub fn renewed_since(&self, now: MonotonicTime) -> Span {
        now.since(self.renewed_at)
    }

    pub(super) fn asked(&self) -> u64 {
        self.session.asked()
    }

    fn lease(&self) -> LeaseId {
        LeaseId(self.session.unique(self.lease))
    }

    fn begin<P: Registers>(&mut self, io: &mut Io<'_, P>) {
        self.lease += 1;
        self.is_registered = false;
        self.asked_at = io.now();
        self.session.ask(Op::Grant(self.lease(), P::lease(io.config())[0]), io);
    }

    /// The service has not answered.
    pub fn ask_again<P: Registers>(&mut self, io: &mut Io<'_, P>) {
        self.session.ask_again(io);
    }

    /// The lease must be renewed.
    pub fn renew<P: Registers>(&mut self, io: &mut Io<'_, P>) {
        self.asked_at = io.now();
        self.session.ask(Op::KeepAlive(self.lease()), io);
    }

    /// Handles an answer of the service.
    pub fn on_answer<P: Registers>(&mut self, id: OpId, reply: Reply, io: &mut Io<'_, P>) {
        let answer = self.session.on_reply(id, reply, io);
        if let Some(Answer::Lease(_)) = answer {
            self.renewed_at = self.asked_at;
        }
        match answer {
            Some(Answer::Lease(_)) if !self.is_registered => {
                let key = format!("{}{}", instances().text(), io.me()).into();
                let register = Action::Put(key, io.me().0.to_string().into(), Some(self.lease()));
                self.session.ask(register.into(), io);
            }
            Some(Answer::Lease(_) | Answer::Txn { .. }) => {
                self.is_registered = true;
                io.arm(P::keep_alive(), P::lease(io.config())[1]);
            }
            Some(_) => self.begin(io),
            None => {}
        }
    }
}

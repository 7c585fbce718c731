//! Runs one protocol inside another, such as Raft inside a lock service.
//!
//! The outer process stores the inner one as a part of its state, and calls the inner handlers itself, each inside
//! [`Io::run_inner`]. The inner handler has its own [`Io`], with its own configuration and group. An [`Embed`] turns
//! the effects that it requests into effects of the outer process. They leave at the place of the call: after the
//! effects that the outer handler requested before it, and before those that it requests after it. Barriers of one
//! process therefore also hold back later effects of the other. Messages that the inner process sends to itself arrive
//! at the outer node, which passes them on.
//!
//! Both processes share the node's clock, its random draws and its write ids. The inner draws continue the outer
//! numbering. An inner [`WriteId`](super::WriteId) is also an outer one, so `on_synced` can be passed on to both
//! processes unchanged: each of them compares the id only with those of its own writes, which only grow.

use std::collections::VecDeque;

use super::{Durable, Effect, Io, NodeId, OpId, Outbox, Process};

/// Turns the effects of an inner process into effects of the outer one. Only facts and replies may be dropped. If a
/// record were dropped, the notification of its sync would never come.
pub trait Embed {
    /// The inner process.
    type Inner: Process;
    /// The outer process.
    type Outer: Process;

    /// Returns the inner configuration, which is a part of the outer one.
    fn config(config: &<Self::Outer as Process>::Config) -> &<Self::Inner as Process>::Config;

    /// Converts a message to another node, or to the node itself.
    fn msg(&mut self, to: NodeId, msg: <Self::Inner as Process>::Msg) -> <Self::Outer as Process>::Msg;

    /// Converts a timer. Different timers must stay different.
    fn timer(&mut self, timer: <Self::Inner as Process>::Timer) -> <Self::Outer as Process>::Timer;

    /// Converts a record. The outer disk must store it as the inner disk would, in separate files or in shared ones.
    fn write(&mut self, write: WriteOf<Self::Inner>) -> WriteOf<Self::Outer>;

    /// Converts a fact; `None` drops it.
    fn fact(&mut self, fact: <Self::Inner as Process>::Fact) -> Option<<Self::Outer as Process>::Fact>;

    /// Converts a reply; `None` if it is meant for the outer process, which reads it from `self`, and not for a client.
    fn reply(&mut self, id: OpId, reply: <Self::Inner as Process>::Reply) -> Option<<Self::Outer as Process>::Reply>;
}

/// The records that a process writes.
pub type WriteOf<P> = <<P as Process>::Disk as Durable>::Write;

/// Few turns request more.
const USUAL_EFFECTS: usize = 6;

impl<P: Process> Io<'_, P> {
    /// Runs a handler of an inner process as a member of the `group`-th group, and turns the effects that it requests
    /// into effects of this process.
    pub fn run_inner<W: Embed<Outer = P>, R>(
        &mut self,
        group: usize,
        embedding: &mut W,
        inner: impl FnOnce(&mut Io<'_, W::Inner>) -> R,
    ) -> R {
        let mut outbox = Outbox {
            effects: VecDeque::with_capacity(USUAL_EFFECTS),
            last_write: self.outbox.last_write,
            rng: std::mem::take(&mut self.outbox.rng),
            points: std::mem::take(&mut self.outbox.points),
        };
        let result = inner(&mut Io {
            disk_is_full: self.disk_is_full,
            machine: None,
            me: self.me,
            now: self.now,
            wall: self.wall,
            group,
            layout: self.layout,
            config: W::config(self.config),
            outbox: &mut outbox,
        });
        self.outbox.last_write = outbox.last_write;
        self.outbox.rng = outbox.rng;
        self.outbox.points = outbox.points;
        while let Some(effect) = outbox.effects.pop_front() {
            if let Some(effect) = convert_effect(embedding, effect) {
                self.outbox.effects.push_back(effect);
            }
        }
        result
    }
}

#[inline(always)]
fn convert_effect<W: Embed>(embedding: &mut W, effect: Effect<W::Inner>) -> Option<Effect<W::Outer>> {
    Some(match effect {
        Effect::Send { to, msg } => Effect::Send { to, msg: embedding.msg(to, msg) },
        Effect::Arm { timer, after } => Effect::Arm { timer: embedding.timer(timer), after },
        Effect::Disarm(timer) => Effect::Disarm(embedding.timer(timer)),
        Effect::Persist(write) => Effect::Persist(embedding.write(write)),
        Effect::Write(write, id) => Effect::Write(embedding.write(write), id),
        Effect::WriteUnforced(write) => Effect::WriteUnforced(embedding.write(write)),
        Effect::Reply { id, reply } => Effect::Reply { id, reply: embedding.reply(id, reply)? },
        // The history is that of the outer process.
        Effect::Invoke { .. } | Effect::Return { .. } => return None,
        Effect::Fact(fact) => Effect::Fact(embedding.fact(fact)?),
        Effect::Refuse(why) => Effect::Refuse(why),
        Effect::WriteRefused => Effect::WriteRefused,
        Effect::Affected(condition) => Effect::Affected(condition),
        Effect::Exit => Effect::Exit,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process::{ClusterLayout, Group, MonotonicTime, Never, SingleValueDisk, Span, WallTime, WriteId};

    const ME: NodeId = NodeId(0);
    const ID: OpId = OpId { client: seedstorm_base::ids::ClientId(1), n: 1 };

    /// Requests many kinds of effects when it receives a message.
    #[derive(Debug, PartialEq)]
    struct Inner;

    impl Process for Inner {
        type Config = u64;
        type Msg = u64;
        type Timer = u8;
        type Disk = SingleValueDisk<u64>;
        type Op = Never;
        type Reply = bool;
        type Fact = bool;

        fn boot(_disk: &SingleValueDisk<u64>, _io: &mut Io<'_, Self>) -> Self {
            Self
        }

        fn on_message(&mut self, _from: NodeId, _msg: u64, io: &mut Io<'_, Self>) {
            let id = io.write(1);
            io.persist(id.0);
            let drawn = io.choose(1_000_000);
            io.send(io.me(), drawn);
            io.broadcast(*io.config());
            io.fact(true);
            io.fact(false);
            io.reply(ID, true);
            io.reply(ID, false);
            io.disarm(7);
        }
    }

    #[derive(Debug, PartialEq)]
    struct Outer;

    impl Process for Outer {
        type Config = (u8, u64);
        type Msg = (char, u64);
        type Timer = (char, u8);
        type Disk = SingleValueDisk<(char, u64)>;
        type Op = Never;
        type Reply = ();
        type Fact = ();

        fn boot(_disk: &Self::Disk, _io: &mut Io<'_, Self>) -> Self {
            Self
        }

        fn on_message(&mut self, from: NodeId, msg: Self::Msg, io: &mut Io<'_, Self>) {
            let before = io.choose(1_000_000);
            io.send(ME, ('o', before));
            io.write(('o', 0));
            let mut embedding = DropFalse(Vec::new());
            io.run_inner(1, &mut embedding, |io| Inner.on_message(from, msg.1, io));
            assert_eq!(embedding.0, [false]);
            let id = io.write(('o', 0));
            assert_eq!(id, WriteId(3));
            let after = io.choose(1_000_000);
            io.send(ME, ('o', after));
        }
    }

    /// Drops false facts and replies, and stores the dropped replies.
    struct DropFalse(Vec<bool>);

    impl Embed for DropFalse {
        type Inner = Inner;
        type Outer = Outer;

        fn config(config: &(u8, u64)) -> &u64 {
            &config.1
        }

        fn msg(&mut self, _to: NodeId, msg: u64) -> (char, u64) {
            ('i', msg)
        }

        fn timer(&mut self, timer: u8) -> (char, u8) {
            ('i', timer)
        }

        fn write(&mut self, write: u64) -> (char, u64) {
            ('i', write)
        }

        fn fact(&mut self, fact: bool) -> Option<()> {
            fact.then_some(())
        }

        fn reply(&mut self, _id: OpId, reply: bool) -> Option<()> {
            if !reply {
                self.0.push(reply);
            }
            reply.then_some(())
        }
    }

    #[test]
    fn inner_effects_leave_at_the_place_of_the_call_and_share_draws_and_write_ids() {
        let layout = ClusterLayout::new(&[("outer", 1, 0), ("inner", 2, 0)]);
        assert_eq!(layout.groups()[1], Group { name: "inner".to_owned(), members: 1..3, spares: 3..3, is_named: true });
        let (config, clocks) = ((0, 42), (MonotonicTime(0), WallTime(0)));
        let mut outbox = Outbox::default();
        Outer.on_message(ME, ('o', 0), &mut Io::new(ME, clocks, &layout, &config, &mut outbox));

        let mut alone = Outbox::default();
        let mut io: Io<'_, Outer> = Io::new(ME, clocks, &layout, &config, &mut alone);
        let [first, second, third] = [(); 3].map(|()| io.choose(1_000_000));
        let send = |to: u32, layer: char, number: u64| Effect::Send { to: NodeId(to), msg: (layer, number) };
        let expected: [Effect<Outer>; 12] = [
            send(0, 'o', first),
            Effect::Write(('o', 0), WriteId(1)),
            Effect::Write(('i', 1), WriteId(2)),
            Effect::Persist(('i', 2)),
            send(0, 'i', second),
            send(1, 'i', 42),
            send(2, 'i', 42),
            Effect::Fact(()),
            Effect::Reply { id: ID, reply: () },
            Effect::Disarm(('i', 7)),
            Effect::Write(('o', 0), WriteId(3)),
            send(0, 'o', third),
        ];
        assert_eq!(outbox.effects, expected);
        assert_eq!((outbox.rng.in_turn, outbox.rng.since_boot), (3, 3));
    }

    #[test]
    fn a_timer_is_armed_for_the_same_time() {
        let layout = ClusterLayout::single("node", 1);
        let mut outbox = Outbox::default();
        let mut io: Io<'_, Outer> = Io::new(ME, (MonotonicTime(0), WallTime(0)), &layout, &(0, 42), &mut outbox);
        let me = io.run_inner(0, &mut DropFalse(Vec::new()), |io| {
            io.arm(3, Span::ms(5));
            io.me()
        });
        assert_eq!(me, ME);
        assert_eq!(outbox.effects, [Effect::Arm { timer: ('i', 3), after: Span::ms(5) }]);
    }
}

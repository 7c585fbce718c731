//! Messages, timers, facts, and what the disks hold.

use std::collections::BTreeMap;

use super::entry::Entry;
use super::placement::Place;
use super::view::View;
use crate::coordination::{self, Revision};
use crate::primary_backup::CopyId;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_model::process::{Durable, Names, Shared};

/// Entries with their places.
pub type Entries = Vec<(Place, Shared<Entry>)>;

/// A part of the ring: the places that begin with the same digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Part {
    /// Its first place.
    pub start: Place,
    /// Number of digits, each of four bits.
    pub digits: u32,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// One between monitors, or between them and a member.
    Monitor(coordination::Message),
    /// What does this copy have?
    Get {
        /// The client's operation.
        id: OpId,
        /// The view of the sender.
        epoch: Revision,
        /// The key.
        place: Place,
    },
    /// This.
    Got {
        /// The client's operation.
        id: OpId,
        /// The view of the question.
        epoch: Revision,
        /// The entry.
        entry: Shared<Entry>,
    },
    /// To store an entry, together with what is there.
    Put {
        /// The client's operation, or none if copies are repaired.
        id: Option<OpId>,
        /// The view of the sender.
        epoch: Revision,
        /// The key.
        place: Place,
        /// The entry.
        entry: Shared<Entry>,
        /// The node that it is meant for, if that one did not answer. Another receiver passes it on.
        meant_for: Option<NodeId>,
    },
    /// It is stored.
    Stored {
        /// The client's operation, or none if it was passed on.
        id: Option<OpId>,
        /// The view of the request.
        epoch: Revision,
        /// The key.
        place: Place,
        /// The hash of the entry that was sent.
        hash: u64,
        /// The node that it was meant for, if not for this one.
        meant_for: Option<NodeId>,
    },
    /// There is a newer view.
    Outdated {
        /// Its number.
        epoch: Revision,
    },
    /// Of which keys does the sender have copies in this view?
    Fetch {
        /// The view.
        epoch: Revision,
        /// The name of the sender, which is another one after it has lost its disk.
        by: CopyId,
    },
    /// These.
    Fetched {
        /// The view.
        epoch: Revision,
        /// The name in the question. An answer to an earlier disk may lack what was confirmed since.
        to: CopyId,
        /// The entries.
        entries: Entries,
        /// Whether the sender has all keys of which it has copies.
        is_complete: bool,
    },
    /// The hashes of what the sender has in each part of a part, of the keys that both have.
    Compare {
        /// The part.
        part: Part,
        /// The hashes.
        hashes: Vec<u64>,
    },
    /// All that the sender has in a part that differs, of the keys that both have.
    Differs {
        /// The part.
        part: Part,
        /// The entries.
        entries: Entries,
        /// Whether the receiver answers with its own.
        asks: bool,
    },
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// One of the monitor.
    Monitor(coordination::Timer),
    /// The monitors have not answered: the session with this number asks again.
    Again(u8),
    /// The lease must be renewed.
    KeepAlive,
    /// The member looks at the view.
    Look,
    /// Some copies have not answered.
    Late(OpId),
    /// The member passes on what it has stored for others, and compares its copies with those of the next member.
    Repair,
    /// The member removes tombstones that have expired.
    Collect,
}

/// What a member reports.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// It confirms a write next.
    Written {
        /// The key.
        place: Place,
        /// The entry.
        entry: Shared<Entry>,
        /// The nodes that have stored it, and the nodes that others have stored it for.
        by: Vec<NodeId>,
    },
    /// It follows a new view.
    Viewed(Shared<View>),
    /// It has got all keys that it has in a new view.
    Arrived {
        /// Their number.
        keys: u64,
    },
    /// It has stored something for a node that did not answer.
    Hinted {
        /// The node.
        node: NodeId,
    },
    /// It has found keys of which copies differed.
    Repaired {
        /// Their number.
        keys: u64,
    },
    /// It has forgotten a key that was deleted.
    Purged {
        /// The key.
        place: Place,
        /// Its tombstones.
        entry: Shared<Entry>,
    },
}

/// A node's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    /// That of the monitor.
    pub monitor: coordination::Disk,
    /// The keys.
    pub entries: BTreeMap<Place, Shared<Entry>>,
    /// What is meant for other nodes.
    pub hints: BTreeMap<(NodeId, Place), Shared<Entry>>,
    /// The last view that it knew.
    pub view: Shared<View>,
    /// The name under which it counts.
    pub name: CopyId,
    /// The highest number that it has given to a write of a key that it has forgotten.
    pub numbered: u64,
    /// The number of the last boot.
    pub boots: u32,
    /// Whether it has all keys of which it has copies.
    pub is_complete: bool,
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write {
    /// One of the monitor.
    Monitor(coordination::Write),
    /// Replaces entries.
    Entries(Entries),
    /// Keeps entries only for these nodes, and replaces the name.
    Remove(Vec<(NodeId, Place)>, CopyId),
    /// Replaces what is meant for another node, or removes it.
    Hint(NodeId, Place, Option<Shared<Entry>>),
    /// Replaces the view.
    View(Shared<View>),
    /// Replaces the name, the number of the last boot, and whether all keys are there.
    Boot(CopyId, u32, bool),
    /// All keys are there.
    Complete,
    /// Removes entries, and replaces [`Disk::numbered`].
    Purge(Vec<Place>, u64),
}

impl Durable for Disk {
    type Write = Write;

    fn apply(&mut self, write: Write) {
        match write {
            Write::Monitor(write) => self.monitor.apply(write),
            Write::Entries(entries) => self.entries.extend(entries),
            Write::Remove(others, name) => {
                for (receiver, place) in others {
                    self.hints.extend(self.entries.remove(&place).map(|entry| ((receiver, place), entry)));
                }
                self.name = name;
            }
            Write::Hint(node, place, Some(entry)) => drop(self.hints.insert((node, place), entry)),
            Write::Hint(node, place, None) => drop(self.hints.remove(&(node, place))),
            Write::View(view) => self.view = view,
            Write::Boot(name, boots, is_complete) => {
                (self.name, self.boots, self.is_complete) = (name, boots, is_complete);
            }
            Write::Complete => self.is_complete = true,
            Write::Purge(places, numbered) => {
                places.iter().for_each(|place| drop(self.entries.remove(place)));
                self.numbered = numbered;
            }
        }
    }

    fn file(write: &Write) -> u8 {
        match write {
            Write::Monitor(write) => coordination::Disk::file(write),
            _ => 4,
        }
    }
}

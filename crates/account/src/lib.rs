//! The account of a run of programs or services: who asked whom, what each logged and wrote, and what the faults did.
//!
//! A [`Recorder`] gets the trace and the capture of a run, and makes an [`Account`] of them. [`Story`] selects the few
//! entries that explain a violation. [`Pcap`] writes the packets for Wireshark.

mod connections;
pub mod difference;
mod entry;
mod faults;
mod payload;
mod pcap;
mod recorder;
mod story;
mod subject;
mod text;
mod timeline;

pub use entry::{Account, Entry, Exchange, Impact, Kind, Response, TestRun};
pub use pcap::Pcap;
pub use recorder::Recorder;
pub use story::{FaultStory, Story, StoryLine};

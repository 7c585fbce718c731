//! Records a run while it is traced: an [`excerpt`] of the events before a violation, and the data of its HTML report.

mod cluster;
pub mod excerpt;
mod payload;
mod recorder;
mod states;

pub use cluster::ClusterRecording;
pub use payload::RecordedRun;
pub use recorder::Recorder;

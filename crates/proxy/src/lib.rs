//! Follows the calls between the services of an application, and breaks single ones.

mod notice;

pub use notice::{CallId, Notice, Origin, SeenCall};

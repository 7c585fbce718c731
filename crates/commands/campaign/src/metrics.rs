//! The metrics of a sweep: those of one run ([`sample`], [`course`]), and their estimates over many seeds ([`cell`]).

pub mod cell;
pub mod course;
pub mod sample;
pub mod wire;

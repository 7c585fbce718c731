//! Tests of HTML pages in a real browser. Without a browser, they print a note and are skipped.

mod account;
mod cluster;
mod commands;
mod database;
mod diagram;
mod driver;
mod history;
mod play;
mod run;
mod store;
mod sweep;

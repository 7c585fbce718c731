//! A place that the crates for programs and services can fill, since the general code cannot import them.

use std::sync::OnceLock;

/// An implementation of `T` that is chosen once, when the program starts.
pub struct Slot<T: ?Sized + 'static> {
    general: &'static T,
    installed: OnceLock<&'static T>,
}

/// Implements each trait of an extension with its defaults, which are all that state machines need.
#[derive(Clone, Copy, Debug)]
pub struct General;

impl<T: ?Sized> Slot<T> {
    /// A slot that has this implementation until another one is installed.
    pub const fn new(general: &'static T) -> Self {
        Self { general, installed: OnceLock::new() }
    }

    /// The first call counts.
    pub fn install(&self, implementation: &'static T) {
        self.installed.get_or_init(|| implementation);
    }

    /// The implementation of this program.
    pub fn get(&self) -> &'static T {
        self.installed.get().unwrap_or(&self.general)
    }
}

//! Puts the user's terminal into raw mode, so that each key reaches the simulated terminal unchanged.

#[cfg(unix)]
use std::io::{self, IsTerminal};

#[cfg(unix)]
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};

/// The user's terminal in raw mode. Dropping it restores the settings.
pub(super) struct RawTerminal {
    /// The former settings.
    #[cfg(unix)]
    saved: Termios,
}

impl RawTerminal {
    /// Returns `None` if a standard stream is redirected, because a terminal would change the bytes of the output, or
    /// if seedstorm runs in the background.
    #[cfg(unix)]
    pub(super) fn enter() -> Option<Self> {
        if !(io::stdin().is_terminal() && io::stdout().is_terminal() && io::stderr().is_terminal())
            || is_in_background()
        {
            return None;
        }
        let saved = tcgetattr(io::stdin()).ok()?;
        let mut raw = saved.clone();
        raw.make_raw();
        tcsetattr(io::stdin(), OptionalActions::Drain, &raw).ok()?;
        Some(Self { saved })
    }

    /// Only Unix has a raw mode.
    #[cfg(not(unix))]
    pub(super) fn enter() -> Option<Self> {
        None
    }

    /// Its rows and columns.
    pub(super) fn size(&self) -> (u16, u16) {
        terminal_size::terminal_size().map_or((24, 80), |(columns, rows)| (rows.0, columns.0))
    }
}

#[cfg(unix)]
impl Drop for RawTerminal {
    fn drop(&mut self) {
        _ = tcsetattr(io::stdin(), OptionalActions::Drain, &self.saved);
    }
}

/// Whether another process group has the terminal. Changing its settings would then stop this process.
#[cfg(unix)]
fn is_in_background() -> bool {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    matches!(fields[..], [_, _, group, _, _, foreground, ..] if foreground != "-1" && foreground != group)
}

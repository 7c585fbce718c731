//! The line discipline of a terminal: line editing, echo, signal characters and output processing.

use std::collections::VecDeque;

use libc::{ECHO, ECHOCTL, ICANON, IEXTEN};

use super::termios::Termios;

/// How many bytes of processed input a terminal holds. The rest of a longer line is dropped.
const INPUT: usize = 4095;
/// How many bytes can wait in each direction before a writer blocks.
const BUFFER: usize = 16 << 10;
const BACKSPACE: u8 = 8;
const TAB_WIDTH: usize = 8;

/// The status bits of packet mode (`TIOCPKT`).
const FLUSHED_INPUT: u8 = 1;
const FLUSHED_OUTPUT: u8 = 2;
const STOPPED: u8 = 4;
const STARTED: u8 = 8;

const SIGNAL_CHARACTERS: [(usize, i32); 3] =
    [(libc::VINTR, libc::SIGINT), (libc::VQUIT, libc::SIGQUIT), (libc::VSUSP, libc::SIGTSTP)];

/// Linux changes the case of letters as in ISO 8859-1.
fn lowercase(byte: u8) -> u8 {
    if matches!(byte, b'A'..=b'Z' | 0xc0..=0xd6 | 0xd8..=0xde) { byte + 32 } else { byte }
}

fn uppercase(byte: u8) -> u8 {
    if matches!(byte, b'a'..=b'z' | 0xdf..=0xf6 | 0xf8..) { byte - 32 } else { byte }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LineDiscipline {
    pub(crate) settings: Termios,
    /// What the master has written, until there is room to process it.
    pub(crate) typed: VecDeque<u8>,
    /// The complete lines in canonical mode. An empty one is an end of file.
    lines: VecDeque<Vec<u8>>,
    /// How much room they take. Each takes at least one byte.
    held: usize,
    /// The line that is being edited, or all input in raw mode.
    line: Vec<u8>,
    /// Whether the last character was `VLNEXT`.
    takes_literally: bool,
    /// What the master can read.
    pub(crate) output: VecDeque<u8>,
    /// The column of the cursor, and the one at which the edited line begins.
    column: usize,
    line_column: usize,
    /// Whether flow control has stopped the output.
    is_stopped: bool,
    /// What a master in packet mode has not been told yet.
    pub(crate) status: u8,
}

impl LineDiscipline {
    pub(crate) fn is_canonical(&self) -> bool {
        self.settings.has_local(ICANON)
    }

    /// Changes the settings. Input that has not been read stays readable in the new mode.
    pub(crate) fn configure(&mut self, settings: Termios) {
        let old = std::mem::replace(&mut self.settings, settings);
        if old.has_input(libc::IXON) && !settings.has_input(libc::IXON) {
            self.set_stopped(false);
        }
        if old.has_local(ICANON) != self.is_canonical() {
            self.line = self.lines.drain(..).flatten().chain(self.line.drain(..)).collect();
            (self.held, self.takes_literally) = (0, false);
            if self.is_canonical() && !self.line.is_empty() {
                self.end_line();
            }
        }
    }

    pub(crate) fn set_stopped(&mut self, is_stopped: bool) {
        if std::mem::replace(&mut self.is_stopped, is_stopped) != is_stopped {
            self.status = self.status & !(STOPPED | STARTED) | if is_stopped { STOPPED } else { STARTED };
        }
    }

    /// Discards the processed input.
    pub(crate) fn flush_input(&mut self) {
        self.lines.clear();
        self.line.clear();
        self.held = 0;
        self.status |= FLUSHED_INPUT;
    }

    /// Discards the output that has not reached the master's own input buffer.
    pub(crate) fn flush_output(&mut self) {
        self.output.truncate(INPUT);
        self.status |= FLUSHED_OUTPUT;
    }

    /// How many bytes the slave can read.
    pub(crate) fn unread(&self) -> usize {
        if self.is_canonical() { self.lines.iter().map(Vec::len).sum() } else { self.line.len() }
    }

    /// Whether `poll` reports input for the slave.
    pub(crate) fn is_readable(&self) -> bool {
        let characters = &self.settings.characters;
        let least = if characters[libc::VTIME] == 0 { characters[libc::VMIN].max(1) } else { 1 };
        if self.is_canonical() { !self.lines.is_empty() } else { self.line.len() >= least.into() }
    }

    /// Takes up to `most` bytes for the slave, and in canonical mode at most one line.
    pub(crate) fn read(&mut self, most: usize) -> Vec<u8> {
        let Some(first) = self.lines.front_mut() else {
            return self.line.drain(..most.min(self.unread())).collect();
        };
        let bytes =
            if most < first.len() { first.drain(..most).collect() } else { self.lines.pop_front().unwrap_or_default() };
        self.held = self.held.saturating_sub(bytes.len().max(1));
        bytes
    }

    /// How many bytes the master can write.
    pub(crate) fn input_room(&self) -> usize {
        BUFFER.saturating_sub(self.typed.len())
    }

    /// How many bytes the slave can write.
    pub(crate) fn output_room(&self) -> usize {
        if self.is_stopped { 0 } else { BUFFER.saturating_sub(self.output.len()) }
    }

    /// Processes output of the slave, or an echo.
    pub(crate) fn write(&mut self, bytes: &[u8]) {
        // Only an echo can pass the limit by this much. Linux drops it too if the master does not read.
        if self.output.len() > 4 * BUFFER {
            return;
        }
        if !self.settings.has_output(libc::OPOST) {
            self.output.extend(bytes);
            return;
        }
        for &byte in bytes {
            self.process_output(byte);
        }
    }

    fn process_output(&mut self, mut byte: u8) {
        let settings = &self.settings;
        match byte {
            b'\r' if settings.has_output(libc::ONOCR) && self.column == 0 => return,
            b'\r' | b'\n' => {
                let adds_return = byte == b'\n' && settings.has_output(libc::ONLCR);
                if adds_return {
                    self.output.push_back(b'\r');
                } else if settings.has_output(libc::OCRNL) {
                    byte = b'\n';
                }
                if adds_return || byte == b'\r' || settings.has_output(libc::ONLRET) {
                    self.column = 0;
                }
                self.line_column = self.column;
            }
            b'\t' => {
                let width = TAB_WIDTH - self.column % TAB_WIDTH;
                self.column += width;
                if settings.has_output(libc::XTABS) {
                    self.output.extend(std::iter::repeat_n(b' ', width));
                    return;
                }
            }
            BACKSPACE => self.column = self.column.saturating_sub(1),
            _ if byte.is_ascii_control() || settings.is_continuation(byte) => {}
            _ => self.column += 1,
        }
        self.output.push_back(if settings.has_output(libc::OLCUC) { uppercase(byte) } else { byte });
    }

    /// Processes as much typed input as there is room for. Returns the signals for the foreground process group.
    pub(crate) fn process_input(&mut self) -> Vec<i32> {
        let mut signals = Vec::new();
        while (self.held + self.line.len() < INPUT || self.is_canonical() && self.lines.is_empty())
            && let Some(byte) = self.typed.pop_front()
        {
            signals.extend(self.receive(byte));
        }
        signals
    }

    fn receive(&mut self, mut byte: u8) -> Option<i32> {
        let settings = self.settings;
        if settings.has_input(libc::ISTRIP) {
            byte &= 0x7f;
        }
        if settings.has_input(libc::IUCLC) && settings.has_local(IEXTEN) {
            byte = lowercase(byte);
        }
        if std::mem::take(&mut self.takes_literally) {
            self.insert(byte);
            return None;
        }
        let special = SIGNAL_CHARACTERS.iter().find(|(index, _)| settings.is(byte, *index));
        let signal = special.filter(|_| settings.has_local(libc::ISIG)).map(|&(_, signal)| signal);
        if settings.has_input(libc::IXON) {
            if settings.is(byte, libc::VSTART) || settings.is(byte, libc::VSTOP) {
                self.set_stopped(!settings.is(byte, libc::VSTART));
                return None;
            }
            if signal.is_some() || settings.has_input(libc::IXANY) {
                self.set_stopped(false);
            }
        }
        match byte {
            _ if signal.is_some() => {
                if !settings.has_local(libc::NOFLSH) {
                    self.flush_input();
                    self.flush_output();
                }
                self.echo(byte);
            }
            b'\r' if settings.has_input(libc::IGNCR) => {}
            b'\r' if settings.has_input(libc::ICRNL) => self.insert_newline(),
            b'\n' if settings.has_input(libc::INLCR) => self.edit(b'\r'),
            _ => self.edit(byte),
        }
        signal
    }

    fn edit(&mut self, byte: u8) {
        let settings = self.settings;
        let is_extended = |index: usize| settings.has_local(IEXTEN) && settings.is(byte, index);
        if !self.is_canonical() {
            self.insert(byte);
        } else if settings.is(byte, libc::VERASE) {
            self.erase_character(Some(byte).filter(|_| !settings.has_local(libc::ECHOE)));
        } else if is_extended(libc::VWERASE) {
            self.erase_word();
        } else if settings.is(byte, libc::VKILL) {
            self.erase_line(byte);
        } else if is_extended(libc::VLNEXT) {
            self.takes_literally = true;
            if settings.has_local(ECHO | ECHOCTL) {
                self.write(&[b'^', BACKSPACE]);
            }
        } else if is_extended(libc::VREPRINT) && settings.has_local(ECHO) {
            self.echo(byte);
            self.write(b"\n");
            for byte in self.line.clone() {
                self.echo(byte);
            }
        } else if byte == b'\n' {
            self.insert_newline();
        } else if settings.is(byte, libc::VEOF) {
            self.end_line();
        } else if settings.is(byte, libc::VEOL) || is_extended(libc::VEOL2) {
            self.echo(byte);
            self.line.push(byte);
            self.end_line();
        } else {
            self.insert(byte);
        }
    }

    fn insert(&mut self, byte: u8) {
        if self.line.is_empty() {
            self.line_column = self.column;
        }
        self.echo(byte);
        if self.line.len() < INPUT {
            self.line.push(byte);
        }
    }

    fn insert_newline(&mut self) {
        if self.settings.has_local(ECHO) || self.settings.has_local(ICANON | libc::ECHONL) {
            self.write(b"\n");
        }
        self.line.push(b'\n');
        if self.is_canonical() {
            self.end_line();
        }
    }

    fn end_line(&mut self) {
        self.held += self.line.len().max(1);
        self.lines.push_back(std::mem::take(&mut self.line));
    }

    fn echo(&mut self, byte: u8) {
        if self.settings.has_local(ECHO | ECHOCTL) && byte.is_ascii_control() && byte != b'\t' {
            self.write(&[b'^', byte ^ 0x40]);
        } else if self.settings.has_local(ECHO) {
            self.write(&[byte]);
        }
    }

    /// How many columns the echo of a byte takes if it begins at this column.
    fn width(&self, byte: u8, column: usize) -> usize {
        match byte {
            b'\t' => TAB_WIDTH - column % TAB_WIDTH,
            _ if byte.is_ascii_control() => 2 * usize::from(self.settings.has_local(ECHOCTL)),
            _ => usize::from(!self.settings.is_continuation(byte)),
        }
    }

    /// Removes the last character of the line. It is wiped off the screen, unless a byte is to be echoed instead.
    fn erase_character(&mut self, echoed: Option<u8>) {
        let start = self.line.iter().rposition(|&byte| !self.settings.is_continuation(byte)).unwrap_or(0);
        let Some(&erased) = self.line.get(start) else { return };
        self.line.truncate(start);
        match echoed {
            _ if !self.settings.has_local(ECHO) => {}
            Some(byte) => self.echo(byte),
            None if erased == b'\t' => {
                let column = self.line.iter().fold(self.line_column, |column, &byte| column + self.width(byte, column));
                self.write(&[BACKSPACE].repeat(self.width(erased, column)));
            }
            None => self.write(&[BACKSPACE, b' ', BACKSPACE].repeat(self.width(erased, 0))),
        }
    }

    fn erase_word(&mut self) {
        let is_of_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii();
        for in_word in [false, true] {
            while self.line.last().is_some_and(|&byte| is_of_word(byte) == in_word) {
                self.erase_character(None);
            }
        }
    }

    fn erase_line(&mut self, typed: u8) {
        if self.settings.has_local(libc::ECHOE | libc::ECHOK | libc::ECHOKE) {
            while !self.line.is_empty() {
                self.erase_character(None);
            }
        } else if !self.line.is_empty() {
            self.line.clear();
            self.echo(typed);
            if self.settings.has_local(ECHO | libc::ECHOK) {
                self.write(b"\n");
            }
        }
    }
}

//! Call sites: a family of system calls, and the file or the port that the call acts on.
//!
//! Scenarios and routes store a site as text inside an [`Anchor`], such as `fsync /data/wal-#` or `send :5432 COMMIT`.
//! Only this module writes that text and converts it back into a [`Site`].

use std::fmt;

use super::anchor::{Anchor, CALLS, without_numbers};

/// The largest number of letters from the start of a message that become part of its site.
pub const LONGEST_WORD: usize = 16;

/// A family of system calls. For example, `Write` stands for `write`, `pwrite64` and `writev` on a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "each variant has the name of its system call")]
pub enum Call {
    Accept,
    Close,
    Connect,
    Fsync,
    Link,
    Mkdir,
    Open,
    Read,
    Recv,
    Rename,
    Send,
    Truncate,
    Unlink,
    Write,
}

impl Call {
    /// All families, in the order of their names in [`CALLS`].
    #[rustfmt::skip]
    const ALL: [Self; CALLS.len()] = [
        Self::Accept, Self::Close, Self::Connect, Self::Fsync, Self::Link, Self::Mkdir, Self::Open, Self::Read,
        Self::Recv, Self::Rename, Self::Send, Self::Truncate, Self::Unlink, Self::Write,
    ];

    /// The name of the family in scenarios and reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        CALLS[self as usize]
    }

    /// The family with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|call| call.name() == name)
    }

    /// Whether the call sends or receives data on a socket.
    #[must_use]
    pub fn is_message(self) -> bool {
        matches!(self, Self::Send | Self::Recv)
    }
}

/// What a call acts on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    /// The absolute path of a file or a directory.
    Path(String),
    /// A socket.
    Socket {
        /// The server's port, on both sides of a connection.
        port: u16,
        /// The letters at the start of the data that the call sends, if any. Many protocols put the message type there.
        word: String,
    },
}

/// A place in a program at which a fault can begin.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Site {
    /// The family of the system call.
    pub call: Call,
    /// What it acts on.
    pub target: Target,
    /// The client's port, if version 0.4 named the site by it: it used the lower port of a connection, and the own port
    /// of a socket without one. The anchors in its reproducers still match.
    pub former_port: Option<u16>,
}

impl Site {
    /// The site of a call on a file or a directory.
    #[must_use]
    pub fn on_file(call: Call, path: impl Into<String>) -> Self {
        Self { call, target: Target::Path(path.into()), former_port: None }
    }

    /// The site of a call on a socket whose server has this port. `sent` is the data that the call sends.
    #[must_use]
    pub fn on_socket(call: Call, port: u16, sent: &[u8]) -> Self {
        let letters = sent.iter().take(LONGEST_WORD).take_while(|byte| byte.is_ascii_alphabetic());
        let word = letters.copied().map(char::from).collect();
        Self { call, target: Target::Socket { port, word }, former_port: None }
    }

    /// The text of this site in the anchors of version 0.4, if that differs.
    #[must_use]
    pub fn former_text(&self) -> Option<String> {
        let Target::Socket { word, .. } = &self.target else { return None };
        Some(Self::on_socket(self.call, self.former_port?, word.as_bytes()).anchor_text())
    }

    /// The path that the call acts on, unless it acts on a socket.
    #[must_use]
    pub fn path(&self) -> Option<&str> {
        match &self.target {
            Target::Path(path) => Some(path),
            Target::Socket { .. } => None,
        }
    }

    /// The pattern that matches this call on all files of the same directory, or with all messages on the same port.
    #[must_use]
    pub fn widened(&self) -> Self {
        match &self.target {
            Target::Path(path) => {
                let directory = path.rfind('/').map_or("", |slash| &path[..slash]);
                Self::on_file(self.call, format!("{directory}/*"))
            }
            Target::Socket { port, .. } => Self::on_socket(self.call, *port, &[]),
        }
    }

    /// The text of this site in an anchor. The numbers in a path become `#`, since they differ between runs.
    #[must_use]
    pub fn anchor_text(&self) -> String {
        match &self.target {
            Target::Path(path) => [self.call.name(), &without_numbers(path)].join(" "),
            Target::Socket { .. } => self.to_string(),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let (name, target) = text.split_once(' ')?;
        let call = Call::from_name(name)?;
        let Some(socket) = target.strip_prefix(':') else { return Some(Self::on_file(call, target)) };
        let (port, word) = socket.split_once(' ').unwrap_or((socket, ""));
        Some(Self {
            call,
            target: Target::Socket { port: port.parse().ok()?, word: word.to_owned() },
            former_port: None,
        })
    }
}

impl Anchor {
    /// The site of a call or a return. Log lines have none, nor do patterns that leave the target or the port open.
    #[must_use]
    pub fn site(&self) -> Option<Site> {
        match self {
            Self::Call(text) | Self::Return(text) => Site::parse(text),
            Self::Line(_) | Self::NewLine => None,
        }
    }

    /// The site of a return.
    #[must_use]
    pub fn returned_site(&self) -> Option<Site> {
        if matches!(self, Self::Return(_)) { self.site() } else { None }
    }

    /// Whether it matches only calls on files. Unlike [`site`](Self::site), this allocates nothing.
    #[must_use]
    pub fn is_on_file(&self) -> bool {
        matches!(self, Self::Call(text) | Self::Return(text) if text.contains(" /"))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => f.write_str(path),
            Self::Socket { port, word } if word.is_empty() => write!(f, ":{port}"),
            Self::Socket { port, word } => write!(f, ":{port} {word}"),
        }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.call.name(), self.target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_call_has_its_own_name() {
        for call in Call::ALL {
            assert_eq!(call.name(), format!("{call:?}").to_lowercase());
        }
    }

    #[test]
    fn a_site_keeps_the_text_that_scenarios_store() {
        for (site, text, widened) in [
            (Site::on_file(Call::Fsync, "/"), "fsync /", "fsync /*"),
            (Site::on_file(Call::Rename, "/my data/a :1"), "rename /my data/a :1", "rename /my data/*"),
            (Site::on_socket(Call::Recv, 8080, b""), "recv :8080", "recv :8080"),
            (Site::on_socket(Call::Send, 80, b"GET /a"), "send :80 GET", "send :80"),
            (Site::on_socket(Call::Send, 80, b"*1"), "send :80", "send :80"),
            (Site::on_socket(Call::Send, 80, &[b'a'; 20]), "send :80 aaaaaaaaaaaaaaaa", "send :80"),
        ] {
            assert_eq!(site.to_string(), text);
            assert_eq!(site.widened().to_string(), widened);
            assert_eq!(Anchor::Return(text.to_owned()).site(), Some(site));
        }
        assert_eq!(Site::on_file(Call::Write, "/wal-12").anchor_text(), "write /wal-#");
        assert_eq!(Site::on_socket(Call::Send, 80, b"").anchor_text(), "send :80");
    }
}

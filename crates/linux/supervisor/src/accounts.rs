//! The users and groups of a machine without an image: three fixed ones, and then the system accounts of the host,
//! which installed servers switch to. The accounts of people are left out.

use std::sync::LazyLock;

/// The ids that Linux distributions give to people.
const PEOPLE: std::ops::RangeInclusive<u32> = 1_000..=60_000;

/// The content of `/etc/passwd` or `/etc/group`.
#[derive(Debug)]
pub struct Accounts {
    /// The lines that are the same on every host.
    pub(crate) fixed: &'static str,
    /// These lines, and then those of the host.
    pub(crate) text: String,
}

/// The users.
pub static USERS: LazyLock<Accounts> = LazyLock::new(|| {
    let fixed = "root:x:0:0::/root:/bin/sh\nuser:x:1000:1000::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n";
    Accounts::new(fixed, &std::fs::read_to_string("/etc/passwd").unwrap_or_default())
});

/// The groups.
pub static GROUPS: LazyLock<Accounts> = LazyLock::new(|| {
    let fixed = "root:x:0:\nuser:x:1000:\nnogroup:x:65534:\n";
    Accounts::new(fixed, &std::fs::read_to_string("/etc/group").unwrap_or_default())
});

impl Accounts {
    fn new(fixed: &'static str, of_host: &str) -> Self {
        let mut accounts = Self { fixed, text: fixed.to_owned() };
        for line in of_host.lines() {
            let fields: Vec<&str> = line.split(':').collect();
            let id = fields.get(2).and_then(|id| id.parse::<u32>().ok());
            let is_of_system = id.is_some_and(|id| (1..65_534).contains(&id) && !PEOPLE.contains(&id));
            // Passwords, descriptions and the members of groups stay private.
            match fields[..] {
                _ if !is_of_system || accounts.id(fields[0]).is_some() => {}
                [name, _, id, group, _, home, shell] => {
                    accounts.text += &format!("{name}:x:{id}:{group}::{home}:{shell}\n");
                }
                [name, _, id, _] => accounts.text += &format!("{name}:x:{id}:\n"),
                _ => {}
            }
        }
        accounts
    }

    /// The accounts in the file at this path.
    pub(crate) fn at(path: &str) -> Option<&'static Self> {
        match path {
            "/etc/passwd" => Some(&USERS),
            "/etc/group" => Some(&GROUPS),
            _ => None,
        }
    }

    fn number(&self, name: &str, field: usize) -> Option<u32> {
        self.text.lines().find(|line| line.split(':').next() == Some(name))?.split(':').nth(field)?.parse().ok()
    }

    /// The id of the account with this name.
    #[must_use]
    pub fn id(&self, name: &str) -> Option<u32> {
        self.number(name, 2)
    }

    /// The primary group of the user with this name.
    #[must_use]
    pub fn group_of(&self, name: &str) -> Option<u32> {
        self.number(name, 3)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_system_accounts_of_the_host_are_added() {
        let of_host = "root:secret:0:0:Root:/root:/bin/zsh\nweb:secret:33:34:Web:/var/www:/bin/false\n\n+::::::\n\
                       ann:x:1001:1001:Ann:/home/ann:/bin/sh\nuser:x:99:99::/:/bin/sh\n";
        let users = Accounts::new("user:x:1000:1000::/:/bin/sh\n", of_host);
        assert_eq!(users.text, "user:x:1000:1000::/:/bin/sh\nweb:x:33:34::/var/www:/bin/false\n");
        assert_eq!([users.id("web"), users.group_of("web"), users.id("ann")], [Some(33), Some(34), None]);
        assert_eq!(Accounts::new("", "sudo:x:27:ann\nann:x:1001:\n").text, "sudo:x:27:\n");
    }
}

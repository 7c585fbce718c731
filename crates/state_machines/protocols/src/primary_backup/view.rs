//! Views: who is primary, and who has a complete copy.

use crate::coordination::{Item, Name, Revision};
use crate::kv::Value;
use seedstorm_base::ids::NodeId;

/// The key of the view.
pub(super) fn view() -> Name {
    "view".into()
}

/// The key that exists as long as a primary may serve.
pub(super) fn serving() -> Name {
    "serving".into()
}

/// The key under which a primary reports how far it has confirmed writes.
pub(super) fn position() -> Name {
    "position".into()
}

/// A copy of the data: the server that has it, and the number that its disk got when it was empty. A server that has
/// lost its disk has another copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CopyId {
    /// The server.
    pub server: NodeId,
    /// The number of its disk.
    pub disk: u32,
}

/// A view. Its number is the revision in which the monitors recorded it; 0 stands for none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct View {
    /// Its number.
    pub number: Revision,
    /// The copies that take part. The first is the primary's. With synchronous replication, each has all confirmed
    /// writes; otherwise only some of them do.
    pub copies: Vec<CopyId>,
}

impl View {
    /// How the monitors store it, such as `3:17 4:99`.
    pub(super) fn text(copies: &[CopyId]) -> Value {
        let copies: Vec<String> = copies.iter().map(|copy| format!("{}:{}", copy.server.0, copy.disk)).collect();
        copies.join(" ").into()
    }

    pub(super) fn stored(item: &Item) -> Self {
        let copy = |text: &str| {
            let (server, disk) = text.split_once(':')?;
            Some(CopyId { server: NodeId(server.parse().ok()?), disk: disk.parse().ok()? })
        };
        Self { number: item.modified, copies: item.value.text().split(' ').filter_map(copy).collect() }
    }

    /// Whether this is a complete copy.
    pub(super) fn has(&self, copy: CopyId) -> bool {
        self.copies.contains(&copy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_is_read_as_it_was_stored() {
        let copies = vec![CopyId { server: NodeId(3), disk: 17 }, CopyId { server: NodeId(4), disk: 99 }];
        let value = View::text(&copies);
        assert_eq!(value.text(), "3:17 4:99");
        let item = Item { value, created: 2, modified: 5, version: 2, lease: None };
        assert_eq!(View::stored(&item), View { number: 5, copies });
    }
}

//! The one list of differences that usually harm nobody. They give the warning `minor_difference`, and no violation.

/// Why a difference is no violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harmless {
    /// An audit log or a table of versions truthfully records both requests.
    Log,
    /// A revision only has to change.
    Revision,
    /// Two items with the same position are still both listed.
    Position,
    /// No request reads the value, and it is no quantity.
    Unread,
    /// New rows have other values, but none twice. A sequence has gaps after a rollback, for example.
    NewValues,
    /// The pair has deleted the resource to which the rows belong.
    Deleted,
    /// The client has been told that its request has failed.
    Refused,
    /// A message only tells listeners to look, a worker has recognised it, or the call only asks for a token.
    Repeatable,
    /// A request has repeated a POST of its own, as a retry after a conflict does with a call that only calculates.
    Retried,
    /// Both requests succeed although only one should, but they want the same and get it.
    SameWish,
    /// An idempotency key keeps its first answer, even an error. The client then uses a new key.
    StoredAnswer,
}

impl Harmless {
    /// It follows "but" in a sentence.
    pub(crate) const fn reason(self) -> &'static str {
        match self {
            Self::Log => "only a log differs",
            Self::Revision => "only a revision differs",
            Self::Position => "only a position differs",
            Self::Unread => "no request reads what differs",
            Self::NewValues => "only new rows differ, and have no duplicate",
            Self::Deleted => "the damage is beneath a deleted resource",
            Self::Refused => "one of them is refused",
            Self::Repeatable => "only a repeatable call differs",
            Self::Retried => "one of them has only repeated a call",
            Self::SameWish => "no data is lost",
            Self::StoredAnswer => "the request has an idempotency key",
        }
    }
}

/// The words of a name such as `lock_version`, `body.lockVersion` or `POST /oauth/token`, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for char in name.chars() {
        if char.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(char);
    }
    spaced.split(|char: char| !char.is_alphanumeric()).filter(|it| !it.is_empty()).map(str::to_lowercase).collect()
}

fn has_word(name: &str, list: &str) -> bool {
    words(name).iter().any(|word| list.split(' ').any(|it| it == word))
}

fn ends_with_word(name: &str, list: &str) -> bool {
    words(name).last().is_some_and(|word| list.split(' ').any(|it| it == word))
}

pub(crate) fn is_revision(column: &str) -> bool {
    has_word(column, "etag generation rev revision revisions version")
}

/// Whether a column is meant to grow with each attempt, so that a retry may change it again.
pub(crate) fn counts_attempts(column: &str) -> bool {
    let name = column.to_ascii_lowercase();
    is_revision(column)
        || ["attempt", "retry", "revision", "sequence", "tries", "version"].iter().any(|it| name.contains(it))
}

pub(crate) fn is_position(column: &str) -> bool {
    has_word(column, "sort")
        || ends_with_word(column, "idx index ord order ordering ordinal place pos position priority rank weight")
}

/// Whether a call only publishes a message, or asks for a token.
pub(crate) fn is_repeatable(call: &str) -> bool {
    call.contains("PUBLISH ") || ends_with_word(call, "auth authenticate login token")
}

pub(crate) fn is_reference(column: &str) -> bool {
    ends_with_word(column, "id")
}

pub(crate) fn is_state(column: &str) -> bool {
    ends_with_word(column, "phase stage state status")
}

/// Whether a number in this column is probably a time.
pub(crate) fn is_time(column: &str) -> bool {
    let name = column.to_ascii_lowercase();
    let parts = ["creat", "date", "epoch", "expir", "modif", "stamp", "time", "unix"];
    parts.iter().any(|part| name.contains(part)) || has_word(column, "at last on seen since ts until")
}

/// Whether a number in this column is probably an amount. Mappers also store flags and states as numbers.
pub(crate) fn is_quantity(column: &str) -> bool {
    let is_flag = has_word(column, "active by can deleted done enabled flag has is kind level read role type")
        || ends_with_word(column, "action event op operation");
    !(is_flag
        || is_state(column)
        || is_reference(column)
        || is_revision(column)
        || is_position(column)
        || is_time(column))
}

/// Whether a number has changed as a flag does. MySQL stores booleans as numbers, but a stock also goes from 1 to 0.
pub(crate) fn is_flag(column: &str, [before, after]: [&str; 2]) -> bool {
    let is_participle = words(column).last().is_some_and(|word| word.ends_with("ed"));
    [before, after] == ["0", "1"] || [before, after] == ["1", "0"] && is_participle
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_judged_by_their_words() {
        assert!(is_revision("body.lockVersion") && is_revision("_rev") && !is_revision("revenue"));
        assert!(
            is_position("place")
                && is_position("article_ord")
                && is_position("sort_key")
                && !is_position("order_number")
        );
        assert!(is_time("updatedAt") && is_time("mtime") && !is_time("used_bytes"));
        assert!(is_quantity("balance") && !is_quantity("is_used") && !is_quantity("owner_id"));
        assert!(is_repeatable("POST /oauth/token") && !is_repeatable("POST /tokens/#/charges"));
    }
}

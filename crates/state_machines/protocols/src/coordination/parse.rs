//! Operations as people write them, such as `if lock/a created = 0 then put lock/a me l1 else get lock/a`.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use super::op::{Action, Compare, Field, LeaseId, Op, Relation, Txn};
use seedstorm_base::time::Span;

const FORMS: &str = "\"put K V\", \"put K V LEASE\", \"delete K\", \"add K N\", \"get K\", \"list PREFIX\", several of these separated \
                     by \";\", \"if K created|modified|version|value =|!=|<|> X then … else …\", \"grant LEASE TIME\", \
                     \"keep LEASE\", \"revoke LEASE\", \"watch PREFIX REVISION\" or \"compact REVISION\"";

/// The words for the fields and relations.
const FIELDS: [(Field, &str); 4] =
    [(Field::Value, "value"), (Field::Created, "created"), (Field::Modified, "modified"), (Field::Version, "version")];
const RELATIONS: [(Relation, &str); 4] =
    [(Relation::Equal, "="), (Relation::Different, "!="), (Relation::Less, "<"), (Relation::Greater, ">")];

fn named<T: Copy>(table: &[(T, &str)], word: &str) -> Option<T> {
    table.iter().find(|(_, name)| *name == word).map(|&(value, _)| value)
}

fn name_of<T: PartialEq>(table: &[(T, &'static str)], value: &T) -> &'static str {
    table.iter().find(|(other, _)| other == value).map_or("", |&(_, name)| name)
}

impl FromStr for LeaseId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix('l').and_then(|number| number.parse().ok());
        number.map(Self).ok_or_else(|| format!("{text:?} is not a lease; leases are l0, l1, l2 and so on"))
    }
}

impl FromStr for Op {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let number = |text: &str| text.parse().map_err(|_| format!("{text:?} is not a revision, which is a number"));
        match *words.as_slice() {
            ["grant", lease, lasts] => {
                let lasts: Span = lasts.parse().map_err(|error| format!("{lasts:?}: {error}"))?;
                Ok(Self::Grant(lease.parse()?, lasts))
            }
            ["keep", "all"] => Ok(Self::KeepAllAlive),
            ["keep", lease] => Ok(Self::KeepAlive(lease.parse()?)),
            ["revoke", lease] => Ok(Self::Revoke(lease.parse()?)),
            ["watch", prefix, from] => Ok(Self::Watch(prefix.into(), number(from)?)),
            ["compact", upto] => Ok(Self::Compact(number(upto)?)),
            _ => txn(&words).map(Self::Txn),
        }
        .map_err(|error| {
            if error.is_empty() { format!("{text:?} is not an operation; expected {FORMS}") } else { error }
        })
    }
}

/// Reads a transaction. An error without text stands for words in an unknown order.
fn txn(words: &[&str]) -> Result<Txn, String> {
    let Some((&"if", rest)) = words.split_first() else {
        return Ok(Txn { then: actions(words)?, ..Txn::default() });
    };
    let place = |word: &str| rest.iter().position(|other| *other == word);
    let then = place("then").ok_or("")?;
    let otherwise = place("else").unwrap_or(rest.len());
    let compare = rest[..then].split(|word| *word == "and").map(|words| match *words {
        [key, field, relation, with] => {
            let (field, relation) = (named(&FIELDS, field).ok_or("")?, named(&RELATIONS, relation).ok_or("")?);
            if field != Field::Value && with.parse::<u64>().is_err() {
                return Err(format!("{with:?} is not a number; only values are compared with other texts"));
            }
            Ok(Compare { key: key.into(), field, relation, with: with.into() })
        }
        _ => Err(String::new()),
    });
    Ok(Txn {
        compare: compare.collect::<Result<_, String>>()?,
        then: actions(rest.get(then + 1..otherwise).ok_or("")?)?,
        otherwise: if otherwise < rest.len() { actions(&rest[otherwise + 1..])? } else { Vec::new() },
    })
}

fn actions(words: &[&str]) -> Result<Vec<Action>, String> {
    let action = |words: &[&str]| match *words {
        ["put", key, value] => Ok(Action::Put(key.into(), value.into(), None)),
        ["put", key, value, lease] => Ok(Action::Put(key.into(), value.into(), Some(lease.parse()?))),
        ["delete", key] => Ok(Action::Delete(key.into())),
        ["add", key, more] => {
            Ok(Action::Add(key.into(), more.parse().map_err(|_| format!("{more:?} is not a number"))?))
        }
        ["get", key] => Ok(Action::Get(key.into())),
        ["list", prefix] => Ok(Action::List(prefix.into())),
        _ => Err(String::new()),
    };
    words.split(|word| *word == ";").map(action).collect()
}

impl Display for Op {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Txn(txn) => txn.fmt(f),
            Self::Grant(lease, lasts) => write!(f, "grant {lease} {lasts}"),
            Self::KeepAlive(lease) => write!(f, "keep {lease}"),
            Self::KeepAllAlive => f.write_str("keep all"),
            Self::Revoke(lease) => write!(f, "revoke {lease}"),
            Self::Watch(prefix, from) => write!(f, "watch {prefix} {from}"),
            Self::Compact(upto) => write!(f, "compact {upto}"),
        }
    }
}

impl Display for Txn {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        for (n, Compare { key, field, relation, with }) in self.compare.iter().enumerate() {
            let (field, relation) = (name_of(&FIELDS, field), name_of(&RELATIONS, relation));
            write!(f, "{} {key} {field} {relation} {with} ", if n == 0 { "if" } else { "and" })?;
        }
        if !self.compare.is_empty() {
            f.write_str("then ")?;
        }
        write_actions(&self.then, f)?;
        if !self.otherwise.is_empty() {
            f.write_str(" else ")?;
            write_actions(&self.otherwise, f)?;
        }
        Ok(())
    }
}

fn write_actions(actions: &[Action], f: &mut Formatter<'_>) -> fmt::Result {
    for (n, action) in actions.iter().enumerate() {
        if n > 0 {
            f.write_str(" ; ")?;
        }
        match action {
            Action::Put(key, value, lease) => {
                write!(f, "put {key} {value}")?;
                lease.iter().try_for_each(|lease| write!(f, " {lease}"))?;
            }
            Action::Delete(key) => write!(f, "delete {key}")?,
            Action::Add(key, more) => write!(f, "add {key} {more}")?,
            Action::Get(key) => write!(f, "get {key}")?,
            Action::List(prefix) => write!(f, "list {prefix}")?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_parse_from_their_displayed_form() {
        for text in [
            "put a v",
            "add a 3",
            "put a v l3 ; delete b ; list lock/",
            "if a created = 0 and b value != x then put a v l1 else get a",
            "if a version > 2 then delete a",
            "grant l7 2s",
            "keep l7",
            "keep all",
            "revoke l7",
            "watch lock/ 12",
            "compact 9",
        ] {
            assert_eq!(text.parse::<Op>().map(|op| op.to_string()).as_deref(), Ok(text));
        }
    }

    #[test]
    fn what_is_wrong_is_said() {
        let error = |text: &str| text.parse::<Op>().unwrap_err();
        assert!(error("put a").contains("expected \"put K V\""));
        assert!(error("if a then put a v").contains("is not an operation"));
        assert!(error("put a v x1").contains("leases are l0, l1"));
        assert!(error("keep 7").contains("leases are l0, l1"));
        assert!(error("if a created = none then put a v").contains("\"none\" is not a number"));
        assert!(error("add a b").contains("is not a number"));
        assert!(error("watch a now").contains("is not a revision"));
    }
}

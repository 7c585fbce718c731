//! The queries that read tables through a borrowed connection. Names are quoted in all of them.

use std::collections::VecDeque;
use std::sync::Arc;

use seedstorm_wire::{Protocol, Table};

use crate::rows::{MOST_ROWS, NULL, Rows, State};

/// How many columns of a table are read. The decoder keeps no more.
const MOST_COLUMNS: usize = 128;

type Reply = Option<Vec<Vec<Option<String>>>>;

/// The query whose reply is awaited.
#[derive(Clone)]
enum Asked {
    Rollback,
    Columns,
    /// It has the quoted name of the table, and its columns, of which the first few are its key.
    Rows(String, Vec<Arc<str>>, usize),
    Count,
}

#[derive(Clone)]
pub(super) struct RowReader {
    is_mysql: bool,
    /// The first one is being read.
    tables: VecDeque<Table>,
    asked: Asked,
}

impl RowReader {
    /// Also returns its first query. The service may have left a transaction open, which would see old rows.
    pub(super) fn new(protocol: Protocol, tables: VecDeque<Table>) -> (Self, String) {
        (Self { is_mysql: protocol == Protocol::Mysql, tables, asked: Asked::Rollback }, "ROLLBACK".to_owned())
    }

    fn quoted(&self, name: &str) -> String {
        let quote = if self.is_mysql { "`" } else { "\"" };
        format!("{quote}{}{quote}", name.replace(quote, &quote.repeat(2)))
    }

    fn path(&self, Table { schema, name }: &Table) -> String {
        Vec::from_iter(schema.iter().chain([name]).map(|part| self.quoted(part))).join(".")
    }

    pub(super) fn ask_for_columns(&mut self) -> Option<String> {
        let path = self.path(self.tables.front()?);
        self.asked = Asked::Columns;
        if self.is_mysql {
            return Some(format!("SHOW COLUMNS FROM {path}"));
        }
        // A name that had no quotes is in lower case. This form of a string does not depend on the server's settings.
        let literal = |path: &str| format!("to_regclass(E'{}')", path.replace('\\', "\\\\").replace('\'', "''"));
        let (exact, folded) = (literal(&path), literal(&path.to_ascii_lowercase()));
        Some(format!(
            "SELECT attname, attrelid::regclass::text, NULL, CASE WHEN attnum = ANY (indkey) THEN 'PRI' END \
             FROM pg_attribute LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary \
             WHERE attrelid = coalesce({exact}, {folded}) AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
        ))
    }

    fn ask_for_rows(&mut self, mut columns: Vec<Vec<Option<String>>>) -> Option<String> {
        let path = if self.is_mysql { self.path(self.tables.front()?) } else { columns.first()?.get(1)?.clone()? };
        let is_key = |column: &Vec<Option<String>>| column.get(3).is_some_and(|it| it.as_deref() == Some("PRI"));
        columns.sort_by_key(|column| !is_key(column));
        let keys = columns.iter().filter(|column| is_key(column)).count();
        let names = columns.iter().take(MOST_COLUMNS).map(|column| column.first()?.as_deref().map(Arc::from));
        let names: Vec<Arc<str>> = names.collect::<Option<_>>()?;
        let list = Vec::from_iter(names.iter().map(|name| self.quoted(name))).join(", ");
        let query = format!("SELECT {list} FROM {path} LIMIT {}", MOST_ROWS + 1);
        self.asked = Asked::Rows(path, names, keys);
        Some(query)
    }

    /// Takes a reply. Returns the next query, unless all tables have been read.
    pub(super) fn on_reply(&mut self, reply: Reply, state: &mut State) -> Option<String> {
        let rows = match (self.asked.clone(), reply) {
            (Asked::Rollback, _) => return self.ask_for_columns(),
            (Asked::Columns, Some(columns)) => match self.ask_for_rows(columns) {
                Some(query) => return Some(query),
                None => None,
            },
            (Asked::Rows(path, ..), Some(rows)) if rows.len() > MOST_ROWS => {
                self.asked = Asked::Count;
                return Some(format!("SELECT count(*) FROM {path}"));
            }
            (Asked::Rows(_, names, keys), Some(rows)) => {
                let keyed = |row: &Vec<Option<String>>| {
                    let values = || row.iter().map(|value| value.clone().unwrap_or_else(|| NULL.to_owned()));
                    (Vec::from_iter(values().take(keys)).join(", "), names.iter().cloned().zip(values()).collect())
                };
                let (all, count) = (rows.iter().map(keyed), rows.len());
                Some(match keys {
                    0 => Rows { count, unkeyed: all.map(|(_, row)| row).collect(), ..Rows::default() },
                    _ => Rows {
                        count,
                        by_key: Some(all.collect()),
                        key: names.iter().take(keys).cloned().collect(),
                        ..Rows::default()
                    },
                })
            }
            (Asked::Count, Some(rows)) => {
                let count = rows.concat().pop().flatten().and_then(|count| count.parse().ok());
                count.map(|count| Rows { count, ..Rows::default() })
            }
            (_, None) => None,
        };
        state.tables.extend(self.tables.pop_front().map(|table| table.name).zip(rows));
        self.ask_for_columns()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reply(rows: &[&[&str]]) -> Reply {
        Some(rows.iter().map(|row| row.iter().map(|it| Some((*it).to_owned())).collect()).collect())
    }

    fn reader(protocol: Protocol, names: &[&str]) -> RowReader {
        RowReader::new(protocol, names.iter().map(|&name| Table { schema: None, name: name.into() }).collect()).0
    }

    #[test]
    fn a_table_without_a_key_or_with_too_many_rows_is_counted_and_one_that_fails_is_left_out() {
        let (mut reader, mut state) = (reader(Protocol::Mysql, &["a`b", "log", "big", "gone"]), State::default());
        let columns = reply(&[&["order", "", "", ""], &["id", "", "", "PRI"]]);
        for (reply, next) in [
            (reply(&[]), Some("SHOW COLUMNS FROM `a``b`")),
            (columns.clone(), Some("SELECT `id`, `order` FROM `a``b` LIMIT 2001")),
            (reply(&[&["7", "x"]]), Some("SHOW COLUMNS FROM `log`")),
            (reply(&[&["text", "", "", ""]]), Some("SELECT `text` FROM `log` LIMIT 2001")),
            (reply(&[&["3"]]), Some("SHOW COLUMNS FROM `big`")),
            (columns, Some("SELECT `id`, `order` FROM `big` LIMIT 2001")),
            (reply(&[["1", "x"].as_slice(); MOST_ROWS + 1]), Some("SELECT count(*) FROM `big`")),
            (reply(&[&["5000"]]), Some("SHOW COLUMNS FROM `gone`")),
            (None, None),
        ] {
            assert_eq!(reader.on_reply(reply, &mut state).as_deref(), next);
        }
        let counts = Vec::from_iter(state.tables.iter().map(|(name, it)| (&**name, it.count, it.by_key.is_some())));
        assert_eq!(counts, [("a`b", 1, true), ("big", 5000, false), ("log", 1, false)]);
        assert_eq!(state.tables["a`b"].by_key.as_ref().unwrap()["7"]["order"], "x");
    }

    #[test]
    fn a_name_stays_inside_its_quotes_in_postgres() {
        let query = reader(Protocol::Postgres, &[r#"A"'\"#]).on_reply(None, &mut State::default()).unwrap();
        assert!(query.contains(r#"(to_regclass(E'"A""''\\"'), to_regclass(E'"a""''\\"'))"#), "{query}");
    }
}

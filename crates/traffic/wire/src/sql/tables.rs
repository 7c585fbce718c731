//! Finds the tables that a statement names.

use super::tokens::{Class, Token, syntax_at};
use crate::call::{Table, TableUse, WriteKind};
use crate::shape::is_among;

/// How many tables of a statement are kept.
const MAX_TABLES: usize = 32;

/// The table at the start of these tokens, and the tokens after it.
fn table_at(tokens: &[Token]) -> Option<(Table, &[Token])> {
    let is_modifier = |token: &&Token| is_among(&token.text.to_ascii_uppercase(), "IGNORE LOW_PRIORITY ONLY");
    let tokens = &tokens[tokens.iter().take_while(is_modifier).count()..];
    let (schema, tokens) = if syntax_at(tokens, 1) == "." { (tokens.first(), &tokens[2..]) } else { (None, tokens) };
    let (name, rest) = tokens.split_first().filter(|(name, _)| name.class == Class::Name)?;
    Some((Table { schema: schema.map(|it| it.text.as_str().into()), name: name.text.as_str().into() }, rest))
}

/// The keywords that end a list of tables.
const AFTER_TABLES: &str = "DO EXCEPT FOR GROUP HAVING INTERSECT LIMIT ORDER RETURNING SELECT SET UNION VALUES WHERE";

/// The result may have other names too, such as that of a `WITH` clause.
pub(super) fn named_in(tokens: &[Token]) -> Vec<TableUse> {
    let mut all = Vec::new();
    // Whether a comma would begin another table, here and outside of each open parenthesis.
    let (mut is_in_list, mut outer) = (false, Vec::new());
    for (index, token) in tokens.iter().enumerate() {
        let before = |distance: usize| syntax_at(tokens, index.wrapping_sub(distance));
        match token.syntax() {
            "(" => outer.push(std::mem::take(&mut is_in_list)),
            ")" => is_in_list = outer.pop().unwrap_or_default(),
            "FROM" | "USING" if before(1) != "DISTINCT" => is_in_list = true,
            "" => {}
            word => is_in_list &= !is_among(word, AFTER_TABLES) && (word, before(1)) != ("CONFLICT", "ON"),
        }
        let write = match (before(1), token.syntax()) {
            ("DELETE", "FROM") => Some(WriteKind::Delete),
            ("DISTINCT", "FROM") => continue,
            (_, "FROM" | "JOIN" | "USING") => None,
            (_, ",") if is_in_list => None,
            (_, "INTO") => Some(WriteKind::Insert),
            // `ON DUPLICATE KEY UPDATE` is followed by a column, and `FOR NO KEY UPDATE` perhaps by `NOWAIT`.
            (_, "UPDATE") if before(2) == "DUPLICATE" || before(1) == "FOR" || before(3) == "FOR" => continue,
            (_, "UPDATE") => Some(WriteKind::Update),
            _ => continue,
        };
        let is_function = |rest: &[Token]| write.is_none() && syntax_at(rest, 0) == "(";
        let found = table_at(&tokens[index + 1..]).filter(|(_, rest)| !is_function(rest));
        let is_nested = write.is_some() && !outer.is_empty();
        let found = found.map(|(table, _)| TableUse { table, write, is_nested }).filter(|it| !all.contains(it));
        all.extend(found.filter(|_| all.len() < MAX_TABLES));
    }
    all
}

#[cfg(test)]
mod tests {
    use crate::sql::{Dialect, statements};

    #[test]
    fn a_statement_names_its_tables_with_their_use() {
        for (sql, expected) in [
            (r#"SELECT * FROM app."Odd ""one""" JOIN b ON 1, unnest(x) FOR UPDATE"#, r#"app.Odd "one" None, b None"#),
            ("INSERT INTO a (x) SELECT x FROM b ON CONFLICT (x) DO UPDATE SET x = 1", "a Some(Insert), b None"),
            ("INSERT INTO a VALUES (1) ON DUPLICATE KEY UPDATE x = 1", "a Some(Insert)"),
            ("UPDATE ONLY a SET x = 1 FROM f(1)", "a Some(Update)"),
            ("DELETE FROM a WHERE x IN (SELECT x FROM a)", "a Some(Delete), a None"),
            ("SELECT x, y FROM a t, b JOIN c USING (x, y), d ORDER BY x, y", "a None, b None, c None, d None"),
            ("SELECT 1 FROM (SELECT x, y FROM a WHERE f(x, y)) t, b FOR UPDATE SKIP LOCKED", "a None, b None"),
            ("DELETE FROM a USING b, c WHERE x IS DISTINCT FROM y RETURNING x, y", "a Some(Delete), b None, c None"),
            ("WITH t AS (UPDATE a SET x = 1, y = 2) INSERT INTO b VALUES (1)", "a Some(Update) nested, b Some(Insert)"),
        ] {
            let text = |it: &crate::TableUse| {
                let schema = it.table.schema.as_ref().map(|schema| format!("{schema}.")).unwrap_or_default();
                format!("{schema}{} {:?}{}", it.table.name, it.write, if it.is_nested { " nested" } else { "" })
            };
            assert_eq!(
                Vec::from_iter(statements(sql, Dialect::Postgres)[0].tables.iter().map(text)).join(", "),
                expected
            );
        }
    }
}

//! Finds the tables that a statement names.

use super::tokens::{Class, Dialect, Token, syntax_at};
use crate::call::{Table, TableUse, WriteKind};
use crate::shape::is_among;

/// How many tables of a statement are kept.
const MAX_TABLES: usize = 32;

/// The keywords that end a list of tables.
const AFTER_TABLES: &str = "DO EXCEPT FOR GROUP HAVING INTERSECT LIMIT ORDER RETURNING SELECT SET UNION VALUES WHERE";

fn without_modifiers(tokens: &[Token]) -> &[Token] {
    let is_modifier = |token: &&Token| is_among(&token.text.to_ascii_uppercase(), "IGNORE LOW_PRIORITY ONLY");
    &tokens[tokens.iter().take_while(is_modifier).count()..]
}

/// The table at the start of these tokens, and the tokens after it.
pub(super) fn table_at(tokens: &[Token]) -> Option<(Table, &[Token])> {
    let (mut schema, mut tokens) = (None, without_modifiers(tokens));
    while syntax_at(tokens, 1) == "." {
        (schema, tokens) = (tokens.first(), &tokens[2..]);
    }
    let (name, rest) = tokens.split_first().filter(|(name, _)| name.class == Class::Name)?;
    Some((Table { schema: schema.map(|it| it.text.as_str().into()), name: name.text.as_str().into() }, rest))
}

/// The alias in the tokens after a table.
fn alias(tokens: &[Token]) -> Option<&str> {
    let next = tokens.iter().find(|token| token.syntax() != "AS").filter(|token| token.class == Class::Name)?;
    (!is_among(&next.text.to_ascii_uppercase(), "FORCE NATURAL PARTITION STRAIGHT_JOIN USE")).then_some(&next.text)
}

/// The aliases or tables before the columns that an `UPDATE` sets. That of a bare column is empty.
fn updated(tokens: &[Token]) -> Option<Vec<&str>> {
    let mut depth = 0_isize;
    let assignments = tokens[tokens.iter().position(|token| token.syntax() == "SET")? + 1..].split(|token| {
        depth += isize::from(token.syntax() == "(") - isize::from(token.syntax() == ")");
        depth == 0 && token.syntax() == ","
    });
    let qualifiers = assignments.map(|assignment| {
        let length = assignment.iter().take_while(|token| matches!(token.syntax(), "" | ".")).count();
        length.checked_sub(3).map_or("", |place| &assignment[place].text)
    });
    Some(qualifiers.collect())
}

/// For the tokens after `DELETE`: those that name its targets if it has a join, and how many precede its tables.
/// MySQL has `DELETE a FROM a JOIN b` and `DELETE FROM a USING a JOIN b`. PostgreSQL only reads what follows `USING`.
fn deleted(tokens: &[Token], dialect: Dialect) -> Option<(Option<Vec<&str>>, usize)> {
    let mut end = tokens.iter().position(|token| !matches!(token.syntax(), "" | "." | "*" | "," | "IGNORE" | "FROM"));
    end = end.filter(|&end| dialect == Dialect::Mysql && tokens[end].syntax() == "USING");
    let end = end.or(tokens.iter().position(|token| token.syntax() == "FROM"))?;
    let names = without_modifiers(&tokens[..end]).iter().map(|token| &*token.text);
    let names = Vec::from_iter(names.skip_while(|name| is_among(&name.to_ascii_uppercase(), "IGNORE QUICK")));
    Some(((!names.is_empty()).then_some(names), end + 1))
}

/// The result may have other names too, such as that of a `WITH` clause.
pub(super) fn named_in(tokens: &[Token], dialect: Dialect) -> Vec<TableUse> {
    let (mut all, mut targets, mut next) = (Vec::new(), None, 0);
    // How the statement uses the list of tables that a comma would continue, here and outside of each open parenthesis.
    let (mut list, mut outer) = (None, Vec::new());
    // Where the latest table was expected, and whether `USING` would begin the columns of a join.
    let (mut expected, mut has_join) = (None, false);
    let mut is_first = true;
    while let Some(token) = tokens.get(next) {
        let index = next;
        let before = |distance: usize| syntax_at(tokens, index.wrapping_sub(distance));
        next += 1;
        let is_join = token.syntax() == "JOIN" || list.is_some() && token.text.eq_ignore_ascii_case("STRAIGHT_JOIN");
        has_join = is_join || has_join && !is_among(token.syntax(), "DELETE MERGE");
        match (before(1), token.syntax()) {
            (_, "(") if expected == Some(index) && matches!(syntax_at(tokens, next), "" | "(") => outer.push(list),
            (_, "(") => outer.push(list.take()),
            (_, ")") => list = outer.pop().flatten(),
            (_, "USING") if has_join => continue,
            // `ON DUPLICATE KEY UPDATE` is followed by a column, and `FOR NO KEY UPDATE` perhaps by `NOWAIT`.
            (_, "UPDATE") if before(2) == "DUPLICATE" || before(1) == "FOR" || before(3) == "FOR" => list = None,
            ("DISTINCT", "FROM") | ("ON" | "THEN", "UPDATE" | "DELETE") => continue,
            (_, "FROM" | "USING") => list = Some(None),
            (_, "INTO") => (list, targets, is_first) = (Some(Some(WriteKind::Insert)), None, true),
            (_, "UPDATE") => {
                (list, is_first) = (Some(Some(WriteKind::Update)), true);
                targets = updated(&tokens[next..]).filter(|_| dialect == Dialect::Mysql);
            }
            (_, "DELETE") => {
                let Some((names, skipped)) = deleted(&tokens[next..], dialect) else { continue };
                (list, targets, is_first, next) = (Some(Some(WriteKind::Delete)), names, true, next + skipped);
            }
            pair if is_among(pair.1, AFTER_TABLES) || pair == ("ON", "CONFLICT") => list = None,
            (_, ",") => {}
            _ if is_join => list = list.or(Some(None)),
            _ => continue,
        }
        let Some(write) = list.filter(|_| token.syntax() != ")") else { continue };
        let start = tokens.len() - without_modifiers(&tokens[next..]).len();
        expected = Some(start).filter(|_| write != Some(WriteKind::Insert));
        let is_function = |rest: &[Token]| write != Some(WriteKind::Insert) && syntax_at(rest, 0) == "(";
        let Some((table, rest)) = table_at(&tokens[next..]).filter(|(_, rest)| !is_function(rest)) else { continue };
        // Only the schema says to which table a bare column belongs, so the first is assumed.
        let own = alias(rest).unwrap_or(&table.name);
        let is_target = |name: &&str| name.eq_ignore_ascii_case(own) || name.is_empty() && is_first;
        let write = write.filter(|_| targets.as_ref().map_or(is_first, |names| names.iter().any(is_target)));
        is_first &= write.is_none();
        let found = TableUse { table, write, is_nested: write.is_some() && outer.contains(&None) };
        if all.len() < MAX_TABLES && !all.contains(&found) {
            all.push(found);
        }
        list = list.filter(|&write| write != Some(WriteKind::Insert));
    }
    all
}

#[cfg(test)]
mod tests {
    use crate::sql::{Dialect, statements};

    fn tables(sql: &str, dialect: Dialect) -> String {
        let text = |it: &crate::TableUse| {
            let schema = it.table.schema.as_ref().map(|schema| format!("{schema}.")).unwrap_or_default();
            let write = it.write.map(|write| format!(" {write:?}")).unwrap_or_default();
            format!("{schema}{}{write}{}", it.table.name, if it.is_nested { " nested" } else { "" })
        };
        Vec::from_iter(statements(sql, dialect)[0].tables.iter().map(text)).join(", ")
    }

    #[test]
    fn a_statement_names_its_tables_with_their_use() {
        for (sql, expected) in [
            (r#"SELECT * FROM app."Odd ""one""" JOIN b ON 1, unnest(x) FOR UPDATE"#, r#"app.Odd "one", b"#),
            ("INSERT INTO a (x) SELECT x FROM b ON CONFLICT (x) DO UPDATE SET x = 1", "a Insert, b"),
            ("INSERT INTO a VALUES (1) ON DUPLICATE KEY UPDATE x = 1", "a Insert"),
            ("UPDATE ONLY a SET c.x = 1 FROM f(1), b JOIN c ON 1", "a Update, b, c"),
            ("DELETE FROM a WHERE x IN (SELECT x FROM a)", "a Delete, a"),
            ("SELECT x, y FROM a t, b JOIN c USING (x, y), d ORDER BY x, y", "a, b, c, d"),
            ("SELECT 1 FROM (SELECT x, y FROM a WHERE f(x, y)) t, b FOR UPDATE SKIP LOCKED", "a, b"),
            ("SELECT 1 FROM ((a JOIN b ON (x)) JOIN (c JOIN d USING (x)) ON 1), (e CROSS JOIN f)", "a, b, c, d, e, f"),
            ("DELETE FROM a USING (b JOIN c ON 1), d WHERE x IS DISTINCT FROM y RETURNING x, y", "a Delete, b, c, d"),
            ("WITH t AS (UPDATE a SET x = 1, y = 2) INSERT INTO b VALUES (1)", "a Update nested, b Insert"),
        ] {
            assert_eq!(tables(sql, Dialect::Postgres), expected);
        }
    }

    #[test]
    fn mysql_changes_only_the_targets_of_a_join() {
        for (sql, expected) in [
            ("UPDATE a JOIN b USING (id) SET b.x = IF(y, a.x = 1, 0)", "a, b Update"),
            ("UPDATE IGNORE (a AS t, s.b) STRAIGHT_JOIN c SET t.x = 1, s.b.x=@y", "a Update, s.b Update, c"),
            ("UPDATE a, b JOIN (SELECT id FROM c) t SET x = 1", "a Update, b, c"),
            ("UPDATE a JOIN b t ON 1 SET t.x = 1, y = 2", "a Update, b Update"),
            ("UPDATE quick JOIN JSON_TABLE(x) j SET y = 1", "quick Update"),
            ("DELETE a.*, b FROM a JOIN b USING (id) JOIN c", "a Delete, b Delete, c"),
            ("DELETE x FROM t JOIN t AS x ON 1", "t, t Delete"),
            ("DELETE FROM b, x USING (a JOIN b USE INDEX (i)), c x", "a, b Delete, c Delete"),
            ("SELECT 1 FROM a FOR SYSTEM_TIME ALL JOIN b", "a, b"),
            ("DELETE QUICK IGNORE FROM a ORDER BY x, y", "a Delete"),
        ] {
            assert_eq!(tables(sql, Dialect::Mysql), expected);
        }
    }
}

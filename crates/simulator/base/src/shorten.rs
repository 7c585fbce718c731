//! Shortens statements, routes and values in the middle, so that the parts which matter stay visible.

const GAP: &str = "…";
/// The keywords that begin a part of a statement.
const CLAUSES: &str = "AND FOR FROM GROUP INNER JOIN LEFT LIMIT LOCK ON OR ORDER RETURNING VALUES WHERE";
/// The rank of the parts that are kept only as long as there is room for each in turn.
const FILLER: usize = 4;

fn length(text: &str) -> usize {
    text.chars().count()
}

/// The first characters of a text, and an ellipsis if it has more.
#[must_use]
pub fn clipped(text: impl AsRef<str>, most: usize) -> String {
    let text = text.as_ref();
    text.char_indices().nth(most).map_or_else(|| text.to_owned(), |(end, _)| format!("{}{GAP}", &text[..end]))
}

/// A text with at most this many characters. It keeps its start and its end.
#[must_use]
pub fn middle(text: &str, most: usize) -> String {
    let Some(omitted @ 1..) = length(text).checked_sub(most) else { return text.to_owned() };
    let start = most * 2 / 3;
    text.chars().take(start).chain(GAP.chars()).chain(text.chars().skip(start + omitted + 1)).collect()
}

/// Joins the parts with the lowest ranks that fit. Those with the rank 0 are always kept.
fn best_parts(parts: &[(usize, String)], separator: &str, most: usize) -> String {
    let joined = |is_kept: &[bool]| {
        let mut shown = Vec::from_iter(parts.iter().zip(is_kept).map(|(part, &is)| if is { &*part.1 } else { GAP }));
        shown.dedup_by(|one, other| *one == GAP && *other == GAP);
        shown.join(separator)
    };
    let mut is_kept = Vec::from_iter(parts.iter().map(|part| part.0 == 0));
    let mut others = Vec::from_iter((0..parts.len()).filter(|&index| !is_kept[index]));
    others.sort_by_key(|&index| parts[index].0);
    for index in others {
        is_kept[index] = true;
        is_kept[index] = length(&joined(&is_kept)) <= most;
        if !is_kept[index] && parts[index].0 >= FILLER {
            break;
        }
    }
    middle(&joined(&is_kept), most)
}

/// Whether a statement or a part of one names a column.
#[must_use]
pub fn names(text: &str, column: &str) -> bool {
    text.split(|char: char| !char.is_alphanumeric() && char != '_').any(|word| word.eq_ignore_ascii_case(column))
}

/// A word without the table that a mapper puts before each column.
fn unqualified(word: &str) -> String {
    match word.rsplit_once('.').filter(|(table, name)| !table.ends_with('.') && !name.is_empty()) {
        Some((table, name)) => {
            format!("{}{name}", table.trim_end_matches(|it: char| it.is_alphanumeric() || "_.".contains(it)))
        }
        None => word.to_owned(),
    }
}

/// The clauses of a statement, and the items of its lists.
fn clauses(text: &str) -> Vec<String> {
    let has_one_table = !text.contains(" JOIN ") && !text.contains("(SELECT ");
    let mut parts: Vec<String> = Vec::new();
    for word in text.split(' ').map(|word| if has_one_table { unqualified(word) } else { word.to_owned() }) {
        let goes_on = |last: &&mut String| {
            let is_head = last.ends_with("SELECT")
                || last.ends_with(" SET")
                || last.starts_with("INSERT") && word.starts_with('(');
            let is_expression = last.ends_with(" =") && (word == "CASE" || word.contains('('));
            !is_head && !is_expression && !last.ends_with([',', ';']) && !CLAUSES.split(' ').any(|it| it == word)
        };
        match parts.last_mut().filter(goes_on) {
            Some(last) => *last += &format!(" {word}"),
            None => parts.push(word),
        }
    }
    parts
}

/// A statement with at most this many characters. It keeps its table, its lock, these columns and its condition.
#[must_use]
pub fn statement(text: &str, columns: &[String], most: usize) -> String {
    if length(text) <= most {
        return text.to_owned();
    }
    let parts = clauses(text);
    let first = |keyword: &str| parts.iter().position(|part| part.starts_with(keyword));
    let (table, condition) = (first("FROM "), first("WHERE "));
    let ranked = |(index, part): (usize, &String)| {
        let rank = match () {
            () if index == 0 || Some(index) == table => 0,
            () if part.starts_with("FOR ") || columns.iter().any(|column| names(part, column)) => 1,
            () if Some(index) == condition => 2,
            () if part.starts_with("AND ") || names(part, "count") => 3,
            () => FILLER,
        };
        (rank, part.clone())
    };
    best_parts(&Vec::from_iter(parts.iter().enumerate().map(ranked)), " ", most)
}

/// A route with at most this many characters. It keeps its method, and the words that another route does not have.
#[must_use]
pub fn route(text: &str, other: &str, most: usize) -> String {
    let count = text.split('/').count();
    let ranked = |(index, word): (usize, &str)| {
        let is_own = index + 1 == count || other.split('/').all(|it| it != word);
        (
            if index == 0 {
                0
            } else if is_own {
                1
            } else {
                FILLER + count - index
            },
            word.to_owned(),
        )
    };
    if length(text) <= most {
        text.to_owned()
    } else {
        best_parts(&Vec::from_iter(text.split('/').enumerate().map(ranked)), "/", most)
    }
}

/// At most this many characters of a value, around a position.
fn excerpt(value: &str, position: usize, most: usize) -> String {
    if length(value) <= most {
        return value.to_owned();
    }
    let skipped = if position < most * 2 / 3 { 0 } else { position - most / 2 };
    let rest: String = GAP.chars().take(skipped).chain(value.chars().skip(skipped)).collect();
    if length(&rest) <= most { rest } else { rest.chars().take(most.saturating_sub(1)).chain(GAP.chars()).collect() }
}

/// Values with at most this many characters each. They show the place at which the first differs from most others.
#[must_use]
pub fn values(values: &[&str], most: usize) -> Vec<String> {
    let common = |other: &&str| values[0].chars().zip(other.chars()).take_while(|(one, other)| one == other).count();
    let partings = values.iter().filter(|other| **other != values[0]).map(common);
    let excerpts =
        |position: usize| Vec::from_iter(values.iter().map(|value| excerpt(value, position.min(common(value)), most)));
    let lookalikes = |all: &Vec<String>| all.iter().filter(|it| **it == all[0]).count();
    partings.map(excerpts).min_by_key(lookalikes).unwrap_or_else(|| excerpts(0))
}

/// The first few of these names, and how many more there are.
#[must_use]
pub fn some_of(names: &[String]) -> String {
    const SHOWN: usize = 3;
    let more = if names.len() > SHOWN { format!(" and {} more", names.len() - SHOWN) } else { String::new() };
    names[..names.len().min(SHOWN)].join(", ") + &more
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_at_most_three_names() {
        let names = ["a", "b", "c", "d"].map(str::to_owned);
        assert_eq!(some_of(&names[..3]), "a, b, c");
        assert_eq!(some_of(&names), "a, b, c and 1 more");
    }

    #[test]
    fn a_statement_keeps_its_table_its_lock_and_the_damaged_column() {
        let update = "UPDATE shop.cards SET updated_at = ?, name = ?, is_done = ?, text = ? WHERE shop.cards.id = ?";
        let select =
            "SELECT cards.id, cards.name FROM cards WHERE cards.board = ? ORDER BY cards.id LIMIT ? FOR UPDATE";
        let insert = "INSERT INTO cards (board, name, is_done, text, position) VALUES (?) RETURNING id";
        let short = |text: &str, most| statement(text, &["is_done".to_owned()], most);
        assert_eq!(short(update, 46), "UPDATE cards SET … is_done = ?, … WHERE id = ?");
        assert_eq!(short(update, 36), "UPDATE cards SET … is_done = ?, …");
        assert_eq!(short(select, 50), "SELECT … FROM cards WHERE board = ? … FOR UPDATE");
        assert_eq!(short(insert, 40), "INSERT INTO cards (board, … is_done, …");
        let computed = "UPDATE cards SET is_done = CASE WHEN (a + ? >= ?) THEN a ELSE ? END WHERE id = ?";
        assert_eq!(short(computed, 45), "UPDATE cards SET is_done = … WHERE id = ?");
        for most in 1..100 {
            assert!([update, select, insert, &"é".repeat(200)].iter().all(|text| length(&short(text, most)) <= most));
        }
    }

    #[test]
    fn a_route_keeps_what_the_other_does_not_have() {
        let [one, other] =
            ["cards/#/labels", "lists/#/labels"].map(|end| format!("PUT /api/v1/projects/#/boards/#/{end}"));
        assert_eq!(
            [route(&one, &other, 28), route(&other, &one, 28)],
            ["PUT /…/#/cards/#/labels", "PUT /…/#/lists/#/labels"]
        );
    }

    #[test]
    fn long_values_show_where_they_differ() {
        let [one, other] = ["1", "2"].map(|digit| format!("{0}{digit}{0}", "x".repeat(50)));
        assert_eq!(values(&[&one, &other, &one], 9), ["…xxxx1xx…", "…xxxx2xx…", "…xxxx1xx…"]);
        assert_eq!(values(&[&one, "NULL"], 9), ["xxxxxxxx…", "NULL"]);
        assert_eq!(values(&[&one, "NULL", &other], 9), ["…xxxx1xx…", "NULL", "…xxxx2xx…"]);
        assert_eq!(values(&[&one, &"y".repeat(20), &other], 9)[1], "yyyyyyyy…");
    }
}

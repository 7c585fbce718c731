//! The kill matrix as text: how quickly each injected bug is detected.

use crate::kill::{Cell, Matrix, Profile, SeedsToDetect};
use crate::report::TextFormat;
use crate::report::terminal::{Table, TextReport, TextStyle, count, plural, short_duration};

/// Formats the matrix as text.
#[must_use]
pub fn text(matrix: &Matrix, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    matrix.profiles.iter().for_each(|profile| profile_table(&mut out, profile));
    let fastest = matrix.fastest_detections();
    if matrix.profiles.len() > 1 {
        out.heading("Fastest detection of each injected bug");
        let mut table = Table::new(&["<bug", "<protocol", "seeds to detect", "virtual time", "<scenario"]);
        for (profile, cell) in &fastest {
            let Cell { bug, found, seeds_until_found, virtual_time, .. } = cell;
            let time = virtual_time.map_or_else(|| "-".to_owned(), short_duration);
            let (style, scenario) =
                if *found == 0 { (TextStyle::Warning, "none") } else { (TextStyle::Plain, profile.file.as_str()) };
            let protocol = profile.protocol.clone();
            table.row(style, vec![bug.clone(), protocol, seeds_text(*seeds_until_found), time, scenario.to_owned()]);
        }
        out.table("", &table);
    }
    let survivors = matrix.survivors();
    out.raw("");
    if matrix.has_false_positives() {
        let line = "FAILS: the correct protocol violates a property, so detections here may be false positives";
        out.line(TextStyle::Bad, line);
    } else if survivors.is_empty() {
        out.line(TextStyle::Good, "Every injected bug is detected, and the correct protocol passes on the same seeds.");
    } else {
        let line = format!("Not detected: {}. The correct protocol passes on the same seeds.", survivors.join(", "));
        out.line(TextStyle::Warning, &line);
    }
    out.into_text()
}

/// Adds the results of all bugs under one scenario.
fn profile_table(out: &mut TextReport, profile: &Profile) {
    out.heading(&format!("{} ({})", profile.file, profile.protocol));
    let mut table = Table::new(&["<bug", "detected", "first seed", "seeds to detect", "virtual time", "<property"]);
    for cell in profile.cells.iter().filter(|cell| cell.found > 0) {
        let by: Vec<String> = cell.by.iter().map(|by| format!("{}×{}", count(by.count), by.name)).collect();
        table.row(
            TextStyle::Plain,
            vec![
                cell.bug.clone(),
                format!("{} of {}", count(cell.found), count(cell.runs)),
                cell.first.map_or_else(|| "-".to_owned(), |seed| seed.to_string()),
                seeds_text(cell.seeds_until_found),
                cell.virtual_time.map_or_else(|| "-".to_owned(), short_duration),
                by.join(", "),
            ],
        );
    }
    if !table.is_empty() {
        out.table("", &table);
    }
    let missed: Vec<&Cell> = profile.cells.iter().filter(|cell| cell.found == 0).collect();
    if let Some(first) = missed.first() {
        let names: Vec<&str> = missed.iter().map(|cell| cell.bug.as_str()).collect();
        let least = seeds_text(first.seeds_until_found);
        out.row_in(TextStyle::Warning, "not detected", &format!("{}: needs {least} seeds", names.join(", ")));
    }
    let style = if profile.correct == 0 { TextStyle::Good } else { TextStyle::Bad };
    let failed = format!("{} of {} failed", count(profile.correct), plural(profile.runs, "seed"));
    out.row_in(style, "correct code", &failed);
}

fn seeds_text(SeedsToDetect { low, mean, high }: SeedsToDetect) -> String {
    match (mean, high) {
        (Some(mean), Some(high)) => format!("{} ({} to {})", seed_count(mean), seed_count(low), seed_count(high)),
        _ => format!("more than {}", seed_count(low)),
    }
}

/// Formats a number of seeds, with one decimal if it is below ten.
fn seed_count(seeds: f64) -> String {
    if seeds < 9.95 { format!("{seeds:.1}") } else { count(seeds.round() as u64) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_to_detect_are_shown_with_their_interval() {
        assert_eq!(seeds_text(SeedsToDetect { low: 1.0, mean: Some(1.04), high: Some(1.1) }), "1.0 (1.0 to 1.1)");
        assert_eq!(
            seeds_text(SeedsToDetect { low: 310.2, mean: Some(666.6), high: Some(3_200.0) }),
            "667 (310 to 3,200)"
        );
        assert_eq!(seeds_text(SeedsToDetect { low: 667.8, mean: None, high: None }), "more than 668");
    }
}

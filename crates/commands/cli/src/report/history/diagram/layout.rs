//! The layout of bars and points.
//!
//! Each event has a column, in the order of events. The space between two columns is wide enough for the points between
//! them, and a bar is wide enough for its label.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_history::Value;
use seedstorm_history::checker::Operation;
use seedstorm_history::explain::Possible;

/// Height of a lane.
pub(super) const LANE_HEIGHT: u32 = 44;
/// Height of a bar: the label is in its upper part, the points are in its lower part.
pub(super) const BAR_HEIGHT: u32 = 32;
/// Top of the first lane.
pub(super) const LANES_TOP: u32 = 24;
/// Width of the names of lanes.
pub(super) const NAMES_WIDTH: u32 = 110;

/// Position of the first column.
const FIRST_COLUMN: u32 = 14;

/// Minimum distance between two columns.
const MIN_COLUMN_DISTANCE: u32 = 14;
/// Distance between two points.
const POINT_DISTANCE: u32 = 13;
/// Width of a letter.
const LETTER_WIDTH: u32 = 8;
/// Space after the last column.
const END_SPACE: u32 = 60;

/// The position of a bar.
pub(super) struct Bar {
    pub(super) start: u32,
    pub(super) end: u32,
    pub(super) y: u32,
}

/// The positions of all parts of a diagram.
pub(super) struct Layout {
    pub(super) width: u32,
    pub(super) lanes: Vec<Value>,
    pub(super) bars: Vec<Bar>,
    /// The points of each order: the index of the step, x and y.
    pub(super) points: Vec<Vec<(usize, u32, u32)>>,
    /// The position of the column of each event.
    columns: BTreeMap<u64, u32>,
}

impl Layout {
    /// Lays out these operations, each given with its index and its label, up to the event `until`.
    pub(super) fn new(shown: &[(usize, &Operation)], labels: &[String], until: u64, orders: &[Possible]) -> Self {
        let lanes: BTreeSet<Value> = shown.iter().map(|(_, operation)| operation.process.clone()).collect();
        let lanes: Vec<Value> = lanes.into_iter().collect();
        let end = |operation: &Operation| operation.returned.filter(|&at| at <= until);
        let events: BTreeSet<u64> =
            shown.iter().flat_map(|(_, operation)| [Some(operation.invoked), end(operation)]).flatten().collect();
        let events: Vec<u64> = events.into_iter().collect();
        let column = |at: u64| events.partition_point(|&event| event < at);
        let spans: Vec<(usize, usize)> = shown
            .iter()
            .map(|(_, operation)| (column(operation.invoked), end(operation).map_or(events.len(), column)))
            .collect();
        let which: BTreeMap<usize, usize> = shown.iter().enumerate().map(|(n, (place, _))| (*place, n)).collect();
        let gaps: Vec<Vec<(usize, usize, usize)>> =
            orders.iter().map(|order| place_steps(order, &which, &spans)).collect();
        let mut room = vec![MIN_COLUMN_DISTANCE; events.len() + 1];
        for gaps in &gaps {
            for points in gaps.chunk_by(|a, b| a.2 == b.2) {
                let gap = points[0].2;
                room[gap] = room[gap].max((points.len() as u32 + 1) * POINT_DISTANCE);
            }
        }
        let places = columns(&spans, labels, &room);
        let y = |n: usize| {
            let lane = lanes.iter().position(|lane| *lane == shown[n].1.process).unwrap_or(0);
            LANES_TOP + lane as u32 * LANE_HEIGHT + 6
        };
        let bar = |(n, &(from, to)): (usize, &(usize, usize))| Bar { start: places[from], end: places[to], y: y(n) };
        let points = |gaps: &Vec<(usize, usize, usize)>| {
            let of_gap = |points: &[(usize, usize, usize)]| {
                let (from, to) = (places[points[0].2], places[points[0].2 + 1]);
                let share = (to - from) / (points.len() as u32 + 1);
                let point = |(k, &(step, n, _)): (usize, &(usize, usize, usize))| {
                    (step, from + share * (k as u32 + 1), y(n) + 23)
                };
                points.iter().enumerate().map(point).collect::<Vec<_>>()
            };
            gaps.chunk_by(|a, b| a.2 == b.2).flat_map(of_gap).collect()
        };
        Self {
            width: places.last().copied().unwrap_or(FIRST_COLUMN) + 16,
            bars: spans.iter().enumerate().map(bar).collect(),
            points: gaps.iter().map(points).collect(),
            columns: events.iter().copied().zip(places.iter().copied()).collect(),
            lanes,
        }
    }

    pub(super) fn height(&self) -> u32 {
        LANES_TOP + self.lanes.len() as u32 * LANE_HEIGHT + 8
    }

    /// Returns the position of an event's column.
    pub(super) fn column_position(&self, event: u64) -> u32 {
        self.columns.get(&event).copied().unwrap_or(FIRST_COLUMN)
    }
}

/// Returns for each step that is shown: its index, its bar, and the column after which its point is placed. A point
/// comes as early as its bar and the steps before it allow.
fn place_steps(
    order: &Possible,
    which: &BTreeMap<usize, usize>,
    spans: &[(usize, usize)],
) -> Vec<(usize, usize, usize)> {
    let mut gap = 0;
    let shown = order.order.iter().enumerate().filter_map(|(step, of)| Some((step, *which.get(&of.place)?)));
    shown
        .map(|(step, bar)| {
            gap = gap.max(spans[bar].0);
            (step, bar, gap)
        })
        .collect()
}

/// Returns the positions of the columns, and the end after the last one.
fn columns(spans: &[(usize, usize)], labels: &[String], room: &[u32]) -> Vec<u32> {
    let mut places = vec![FIRST_COLUMN];
    for column in 1..=room.len() {
        let mut place = places[column - 1] + room[column - 1];
        if column == room.len() {
            place = place.max(places[column - 1] + END_SPACE);
        }
        for ((from, _), label) in spans.iter().zip(labels).filter(|((_, to), _)| *to == column) {
            place = place.max(places[*from] + label.chars().count() as u32 * LETTER_WIDTH + 14);
        }
        places.push(place);
    }
    places
}

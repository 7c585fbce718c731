//! The charts of a sweep: which figure is drawn over which setting, and what is shown with it.

use super::design::Design;
use super::theory::{THEORIES, Theory, theory};
use seedstorm_base::suggest::unknown_name;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A chart in a sweep file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ChartSpec {
    /// The name of the chart, which is used for its SVG and PNG files.
    pub name: String,
    /// The title of the chart. Default: the question that the metric answers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// An additional sentence for the caption.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// The metric on the vertical axis, such as `availability` or `latency.p99`. For a distribution, name the metric
    /// without a statistic, such as `latency`.
    pub figure: String,
    /// The kind of chart.
    #[serde(default, skip_serializing_if = "Kind::is_lines")]
    pub kind: Kind,
    /// The horizontal axis: the name of an axis of the sweep, or another metric. Default: the numeric axis with the
    /// most points.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub x: Option<String>,
    /// Restricts the chart to some points of the grid. Maps the name of an axis to the labels of the points to show.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub only: BTreeMap<String, Vec<String>>,
    /// The axes with a logarithmic scale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<Side>,
    /// Shows the vertical axis in nines, so that 90 %, 99 %, 99.9 % and so on are evenly spaced. This works only in
    /// line charts, and for metrics that are a share, such as `availability`. Where 100 % was measured, the chart marks
    /// the lower end of the confidence interval instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub nines: bool,
    /// For a line chart of an application: adds a line for each of the five busiest routes. Routes that call the
    /// service of the horizontal axis are preferred.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_route: bool,
    /// The name of a theoretical prediction to plot for comparison.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub theory: Option<String>,
    /// Published values to show for comparison.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marks: Vec<Published>,
}

/// The kind of a chart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A line chart, with one line for each combination of the other axes.
    #[default]
    Lines,
    /// A heat map over two axes of the sweep: the axis `x` runs from left to right, and the next axis runs upwards.
    Heat,
    /// Cumulative distribution functions, one for each cell. A second chart, `NAME-tail`, shows their tails: the share
    /// of values that exceed each value, on a logarithmic axis.
    Cdf,
    /// A timeline, with one line over virtual time for each cell. The background shows how many runs had an active
    /// fault. The available metrics are `throughput`, `latency.p50`, `latency.p99`, `leader` and `faults`.
    Course,
    /// The tail chart that comes with a `cdf` chart. It cannot be requested on its own.
    #[serde(skip)]
    Tail,
}

impl Kind {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires this signature")]
    fn is_lines(&self) -> bool {
        *self == Self::Lines
    }
}

/// An axis of a chart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Side {
    /// The horizontal axis.
    X,
    /// The vertical axis; in a heat map, the colours.
    Y,
}

/// A value from a publication, which a chart shows for comparison.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Published {
    /// The series that the value belongs to. Maps the name of each other axis to the label of a point.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub at: BTreeMap<String, String>,
    /// The horizontal position of the value, as a label of the horizontal axis.
    pub x: String,
    /// The value, in the unit of the metric.
    pub y: f64,
    /// The publication that the value comes from.
    pub source: String,
}

impl ChartSpec {
    /// Returns the metric whose distribution is drawn, if this is a chart of distributions.
    #[must_use]
    pub fn distribution(&self) -> Option<&str> {
        (self.kind == Kind::Cdf).then_some(self.figure.as_str())
    }

    /// Returns the chart of the tails that belongs to a chart of distributions.
    #[must_use]
    pub fn tail(&self) -> Option<Self> {
        let log = self.log.iter().copied().filter(|side| *side == Side::X).chain([Side::Y]).collect();
        let tail = || Self { name: format!("{}-tail", self.name), kind: Kind::Tail, log, ..self.clone() };
        (self.kind == Kind::Cdf).then(tail)
    }
}

impl ChartSpec {
    /// Checks everything that can be checked before the first run.
    ///
    /// # Errors
    /// The name cannot be used for a file, or an axis, a point or a theory does not exist.
    pub fn check(&self, design: &Design) -> Result<(), String> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
        let is_file = !self.name.is_empty() && self.name.chars().all(is_plain);
        if !is_file || self.name == "index" || self.name == "cells" {
            return Err(format!("the chart {:?}: its name is used for files: letters, digits, '-' and '_'", self.name));
        }
        self.visible_points(design)?;
        self.known_theory()?;
        if self.kind == Kind::Heat && design.vary.len() < 2 {
            return Err(format!("the chart {:?}: a heat map needs two axes", self.name));
        }
        if self.by_route && (self.kind != Kind::Lines || design.application.is_none()) {
            let message = "\"by_route\" is for charts of lines in the sweep of an application";
            return Err(format!("the chart {:?}: {message}", self.name));
        }
        if self.nines && (self.kind != Kind::Lines || self.log.contains(&Side::Y)) {
            let message = "\"nines\" is for charts of lines, without \"y\" in \"log\"";
            return Err(format!("the chart {:?}: {message}", self.name));
        }
        Ok(())
    }

    /// Returns the points of each axis that are shown.
    pub(crate) fn visible_points(&self, design: &Design) -> Result<Vec<Vec<usize>>, String> {
        let of = |message: String| format!("the chart {:?}: {message}", self.name);
        let mut shown: Vec<Vec<usize>> = design.vary.iter().map(|axis| (0..axis.points.len()).collect()).collect();
        for (name, labels) in &self.only {
            let known = design.vary.iter().map(|axis| axis.name.as_str());
            let axis = design.vary.iter().position(|axis| axis.name == *name);
            let axis = axis.ok_or_else(|| of(unknown_name("there is no such axis", name, known)))?;
            let points = &design.vary[axis].points;
            let place = |label: &String| {
                let found = points.iter().position(|point| point.label == *label);
                let known = points.iter().map(|point| point.label.as_str());
                found.ok_or_else(|| of(unknown_name(&format!("{name} has no such point"), label, known)))
            };
            shown[axis] = labels.iter().map(place).collect::<Result<_, _>>()?;
            if labels.is_empty() {
                return Err(of(format!("\"only\" lists no point of {name}")));
            }
        }
        Ok(shown)
    }

    pub(crate) fn known_theory(&self) -> Result<Option<&'static Theory>, String> {
        let known = THEORIES.iter().map(|theory| theory.name);
        let missing = |name: &String| {
            format!("the chart {:?}: {}", self.name, unknown_name("there is no such theory", name, known.clone()))
        };
        self.theory.as_ref().map(|name| theory(name).ok_or_else(|| missing(name))).transpose()
    }
}

//! Draws the services of an application and their links as an SVG, in layers from the load on the left.
//!
//! The layout follows Sugiyama's method. Links that close a cycle are laid out backwards, and a link that skips layers
//! gets a waypoint in each of them, so that it crosses no box.

use std::fmt::{self, Write};

use seedstorm_cli::report::html::Escaped;
use seedstorm_cli::report::sweep::application::short_name;
use seedstorm_cli::sweep::results::Results;
use seedstorm_cli::sweep::wire::{Part, calls_to};

const LINKS_MAX: usize = 400;
const NAME_MAX: usize = 24;

/// Lengths in pixels.
const LETTER: usize = 8;
const BOX_HEIGHT: usize = 30;
const ROW_GAP: usize = 16;
const LAYER_GAP: usize = 48;
const MARGIN: usize = 10;

/// A service, or a waypoint of the links to one.
#[derive(Clone, Copy, Default)]
struct Node<'a> {
    /// `None` for a waypoint.
    name: Option<&'a str>,
    /// The service itself, or the one that the waypoint leads to.
    service: usize,
    is_load: bool,
    is_visited: bool,
    layer: usize,
    left: usize,
    right: usize,
    y: usize,
}

#[derive(Default)]
struct Map<'a> {
    nodes: Vec<Node<'a>>,
    /// For each link, the nodes from its caller to its callee.
    links: Vec<Vec<usize>>,
    width: usize,
    height: usize,
}

/// Writes the map, unless no service had any traffic.
pub(super) fn write(page: &mut String, results: &Results) -> fmt::Result {
    let (mut map, mut all) = (Map::default(), 0);
    for part in results.parts() {
        let Part::Link([caller, callee]) = part else { continue };
        all += 1;
        if all <= LINKS_MAX {
            let link = vec![map.service(caller, results), map.service(callee, results)];
            map.nodes[link[1]].is_load = false;
            map.links.push(link);
        }
    }
    if all == 0 {
        return Ok(());
    }
    map.assign_layers();
    map.add_waypoints();
    map.place();
    writeln!(page, "<section><h2>Which service calls which?</h2>\n<div class=\"wide map\" tabindex=\"0\">")?;
    map.write(page)?;
    write!(page, "</div>\n<p class=\"dim\">An arrow points to the service that is called.")?;
    if map.nodes.iter().any(|node| node.is_load) {
        write!(page, " A dashed box is the load or a job.")?;
    }
    if all > LINKS_MAX {
        write!(page, " {LINKS_MAX} of {all} links are drawn.")?;
    }
    writeln!(page, "</p></section>")
}

impl Node<'_> {
    fn height(&self) -> usize {
        ROW_GAP + if self.name.is_some() { BOX_HEIGHT } else { 0 }
    }

    fn label(&self) -> String {
        short_name(self.name.unwrap_or_default(), NAME_MAX)
    }
}

impl<'a> Map<'a> {
    /// Returns the number of a node. It is added unless an equal one exists.
    fn node(&mut self, new: Node<'a>) -> usize {
        for n in 0..self.nodes.len() {
            let old = self.nodes[n];
            if old.name == new.name && (new.name.is_some() || old.service == new.service && old.layer == new.layer) {
                return n;
            }
        }
        self.nodes.push(new);
        self.nodes.len() - 1
    }

    fn service(&mut self, name: &'a str, results: &Results) -> usize {
        // Every server has a metric for the calls to it.
        let is_load = results.header.design.metrics.is_empty() && results.metric(&calls_to(name)).is_none();
        self.node(Node { name: Some(name), service: self.nodes.len(), is_load, ..Node::default() })
    }

    /// Puts a service into `order` before those that it calls, except for calls that close a cycle.
    fn visit(&mut self, service: usize, order: &mut Vec<usize>) {
        if !std::mem::replace(&mut self.nodes[service].is_visited, true) {
            for n in 0..self.links.len() {
                if self.links[n][0] == service {
                    self.visit(self.links[n][1], order);
                }
            }
            order.insert(0, service);
        }
    }

    fn is_called(&self, service: usize) -> bool {
        self.links.iter().any(|link| link[1] == service && link[0] != service)
    }

    fn assign_layers(&mut self) {
        let mut order = Vec::new();
        for round in 0..3 {
            for n in 0..self.nodes.len() {
                if [self.nodes[n].is_load, !self.is_called(n), true][round] {
                    self.visit(n, &mut order);
                }
            }
        }
        for n in 0..order.len() {
            for other in self.neighbours(order[n]) {
                if order[..n].contains(&other) {
                    self.nodes[order[n]].layer = self.nodes[order[n]].layer.max(self.nodes[other].layer + 1);
                }
            }
        }
        // A worker that nobody calls stands next to the services that it calls.
        for service in order {
            let mut nearest = usize::MAX;
            for other in self.neighbours(service) {
                nearest = nearest.min(self.nodes[other].layer);
            }
            if nearest < usize::MAX && !self.is_called(service) && !self.nodes[service].is_load {
                self.nodes[service].layer = nearest.saturating_sub(1);
            }
        }
    }

    /// Returns the other nodes that come just before or after a node on some link.
    fn neighbours(&self, node: usize) -> Vec<usize> {
        let mut all = Vec::new();
        for link in &self.links {
            for n in 1..link.len() {
                if (link[n - 1] == node) != (link[n] == node) {
                    all.push(if link[n] == node { link[n - 1] } else { link[n] });
                }
            }
        }
        all
    }

    fn add_waypoints(&mut self) {
        for n in 0..self.links.len() {
            let (from, to) = (self.nodes[self.links[n][0]].layer, self.nodes[self.links[n][1]]);
            for step in 1..from.abs_diff(to.layer) {
                let layer = if from < to.layer { from + step } else { from - step };
                let waypoint = self.node(Node { service: to.service, layer, ..Node::default() });
                self.links[n].insert(step, waypoint);
            }
        }
    }

    /// Returns the mean height of a node's neighbours in the layer before it. A node without any goes to the bottom.
    fn preferred_y(&self, node: usize) -> usize {
        let (mut sum, mut count) = (0, 0);
        for other in self.neighbours(node) {
            if self.nodes[other].layer < self.nodes[node].layer {
                (sum, count) = (sum + self.nodes[other].y, count + 1);
            }
        }
        usize::checked_div(sum, count).unwrap_or(usize::MAX)
    }

    fn place(&mut self) {
        let mut heights = Vec::new();
        for node in &self.nodes {
            heights.resize(heights.len().max(node.layer + 1), 2 * MARGIN);
            heights[node.layer] += node.height();
            self.height = self.height.max(heights[node.layer]);
        }
        let mut left = MARGIN;
        for (layer, height) in heights.iter().enumerate() {
            let (mut column, mut right) = (Vec::<usize>::new(), left);
            for n in 0..self.nodes.len() {
                if self.nodes[n].layer == layer {
                    self.nodes[n].y = self.preferred_y(n);
                    let below = column.iter().position(|&other| self.nodes[other].y > self.nodes[n].y);
                    column.insert(below.unwrap_or(column.len()), n);
                    right = right.max(left + LETTER * (self.nodes[n].label().chars().count() + 3));
                }
            }
            let mut top = MARGIN + (self.height - height) / 2;
            for n in column {
                let node = &mut self.nodes[n];
                (node.left, node.right, node.y) = (left, right, top + node.height() / 2);
                top += node.height();
            }
            // The links of a tall layer are steep, and need more room.
            let tallest = *height.max(heights.get(layer + 1).unwrap_or(height));
            (left, self.width) = (right + LAYER_GAP.max(tallest / 8), right + MARGIN);
        }
    }

    /// Returns the SVG path of a link.
    fn path(&self, link: &[usize]) -> String {
        let Node { right, y, .. } = self.nodes[link[0]];
        if link[0] == link[1] {
            return format!("M{} {}v-5c0 -11 18 -11 18 0v5", right - 26, y - BOX_HEIGHT / 2);
        }
        let mut path = String::new();
        for n in 1..link.len() {
            let (from, to) = (self.nodes[link[n - 1]], self.nodes[link[n]]);
            // A link that leads back runs below the others. Each curve ends in a straight piece for the arrowhead.
            let (start, bend, end, lower) = if from.layer < to.layer {
                (from.right, to.left - 8, to.left, 0)
            } else {
                (from.left, to.right + 8, to.right, 8)
            };
            let (command, middle) = (if n == 1 { 'M' } else { 'L' }, (start + bend) / 2);
            let (y0, y1) = (from.y + lower, to.y + lower);
            path += &format!("{command}{start} {y0}C{middle} {y0} {middle} {y1} {bend} {y1}H{end}");
        }
        path
    }

    fn write(&self, page: &mut String) -> fmt::Result {
        let (width, height, least) = (self.width, self.height, self.width * 3 / 4);
        writeln!(
            page,
            "<svg width=\"{width}\" viewBox=\"0 0 {width} {height}\" style=\"min-width: {least}px\" \
            aria-label=\"Map of the services\">\n<marker id=\"map.arrow\" markerUnits=\"userSpaceOnUse\" \
            markerWidth=\"8\" markerHeight=\"8\" refX=\"8\" refY=\"4\" orient=\"auto\">\
            <polygon points=\"0,0 8,4 0,8\"/></marker>"
        )?;
        let name = |node: usize| Escaped(self.nodes[node].name.unwrap_or_default());
        for link in &self.links {
            let (path, caller, callee) = (self.path(link), name(link[0]), name(link[link.len() - 1]));
            writeln!(
                page,
                "<path d=\"{path}\" marker-end=\"url(#map.arrow)\"><title>{caller} calls {callee}</title></path>"
            )?;
        }
        for node in &self.nodes {
            let &Node { name: Some(name), left, right, y, is_load, .. } = node else { continue };
            let (class, top) = (if is_load { " class=\"load\"" } else { "" }, y - BOX_HEIGHT / 2);
            let (name, label, width, middle) = (Escaped(name), Escaped(node.label()), right - left, (left + right) / 2);
            writeln!(
                page,
                "<g{class}><title>{name}</title><rect x=\"{left}\" y=\"{top}\" width=\"{width}\" \
                height=\"{BOX_HEIGHT}\" rx=\"6\"/><text x=\"{middle}\" y=\"{y}\">{label}</text></g>"
            )?;
        }
        write!(page, "</svg>")
    }
}

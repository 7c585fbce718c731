//! The names of nodes in reports.

use super::{NodeId, NodeSet};

/// The name of each node, such as `db` or `worker-2`. By default, nodes are called `n0`, `n1` and so on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeNames(pub Vec<String>);

impl NodeNames {
    /// The name of a node.
    #[must_use]
    pub fn of(&self, node: NodeId) -> String {
        self.0.get(node.index()).cloned().unwrap_or_else(|| node.to_string())
    }

    /// Replaces `n3`, and ranges such as `n1-n3`, with names. The text must be seedstorm's own: one that a program has
    /// printed may mean something else by them.
    #[must_use]
    pub fn replace_in(&self, text: &str) -> String {
        let is_inner = |char: char| char.is_ascii_alphanumeric() || char == '_';
        let (mut named, mut rest) = (String::new(), text);
        while let Some(first) = rest.chars().next() {
            let begins_word = !named.ends_with(|last: char| is_inner(last) || last == '-');
            let found = begins_word.then(|| self.nodes_at(rest)).flatten();
            match found.filter(|(_, after)| !after.starts_with(is_inner)) {
                Some((nodes, after)) => {
                    named += &nodes.iter().map(|node| self.of(node)).collect::<Vec<_>>().join(" ");
                    rest = after;
                }
                None => {
                    named.push(first);
                    rest = &rest[first.len_utf8()..];
                }
            }
        }
        named
    }

    /// The node or the range at the start of a text, and the rest of the text.
    fn nodes_at<'a>(&self, text: &'a str) -> Option<(NodeSet, &'a str)> {
        let number = |text: &'a str| {
            let digits = text.strip_prefix('n')?;
            let (number, rest) = digits.split_at(digits.bytes().take_while(u8::is_ascii_digit).count());
            Some((number.parse::<u32>().ok().filter(|&node| (node as usize) < self.0.len())?, rest))
        };
        let (first, rest) = number(text)?;
        let (last, rest) = rest.strip_prefix('-').and_then(number).unwrap_or((first, rest));
        Some((NodeSet::range(first..last + 1), rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_for_known_nodes_are_replaced() {
        let names = NodeNames(["api", "db", "worker-1", "worker-2"].map(str::to_owned).into());
        let text = "kill-n1-2 of n1 on {n0}->{n1-n3}, n0->n3, not n4, an1 or n1x";
        let named = "kill-n1-2 of db on {api}->{db worker-1 worker-2}, api->worker-2, not n4, an1 or n1x";
        assert_eq!(names.replace_in(text), named);
        assert_eq!(NodeNames::default().replace_in(text), text);
    }
}

//! Fills in `{index}`, `{address}` and `{each …}` in commands, variables and files.

use seedstorm_base::ids::NodeId;
use seedstorm_machine::net::{address_after, address6_of, place_after};
use seedstorm_model::process::os::Moves;
use seedstorm_model::process::{ClusterLayout, Group};

/// A node in its cluster, at a time when machines have had these moves.
#[derive(Clone)]
pub(crate) struct Placement<'a> {
    pub(crate) node: NodeId,
    pub(crate) layout: &'a ClusterLayout,
    pub(crate) moves: Moves,
}

impl<'a> Placement<'a> {
    /// At the start of a run.
    pub(crate) fn first(node: NodeId, layout: &'a ClusterLayout) -> Self {
        Self { node, layout, moves: Moves::default() }
    }
}

/// Puts the facts about a node into a text.
fn fill(text: &str, &Placement { node, layout, ref moves }: &Placement<'_>) -> String {
    let index = node.0 - layout.groups()[layout.group_of(node)].members.start;
    text.replace("{index}", &index.to_string())
        .replace("{address}", &address_after(moves, node, 0).ip().to_string())
        .replace("{address6}", &address6_of(place_after(moves, node)).to_string())
}

/// Puts the facts about a node and its cluster into a text.
pub(crate) fn expand(text: &str, at: &Placement<'_>) -> Result<String, String> {
    const EACH: &str = "{each ";
    let Some((before, rest)) = text.split_once(EACH) else { return Ok(fill(text, at)) };
    let layout = at.layout;
    let mut depth = 1;
    let end = rest.char_indices().find(|&(_, char)| {
        depth += match char {
            '{' => 1,
            '}' => -1,
            _ => 0,
        };
        depth == 0
    });
    let Some((end, _)) = end else { return Err(format!("the placeholder {EACH:?} is not closed: a }} is missing")) };
    let named = |group: &Group| Some((group.members.clone(), rest[..end].strip_prefix(&format!("{}: ", group.name))?));
    let of_servers = (layout.groups()[1].members.clone(), &rest[..end]);
    let (members, each) = layout.groups().iter().find_map(named).unwrap_or(of_servers);
    let all: Vec<String> =
        members.map(|member| fill(each, &Placement { node: NodeId(member), ..at.clone() })).collect();
    Ok(fill(before, at) + &all.join(",") + &expand(&rest[end + 1..], at)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_knows_its_server_and_all_others() {
        let layout = ClusterLayout::new(&[("client", 1, 0), ("server", 2, 0), ("sentinel", 2, 0)]);
        let text = "n{index} at {address} in {each n{index}=http://{address}:2380} now";
        let whole = "n1 at 10.0.0.3 in n0=http://10.0.0.2:2380,n1=http://10.0.0.3:2380 now";
        assert_eq!(expand(text, &Placement::first(NodeId(2), &layout)).unwrap(), whole);
        assert_eq!(
            expand("{index} of {each sentinel: {address}}", &Placement::first(NodeId(3), &layout)).unwrap(),
            "0 of 10.0.0.4,10.0.0.5"
        );
        assert!(expand("{each {index}", &Placement::first(NodeId(2), &layout)).is_err());
    }
}

//! A node for Maelstrom's workload `broadcast`: it tells its neighbours what is new until they confirm it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use serde_json::{Value, json};

#[derive(Default)]
struct Node {
    name: String,
    known: BTreeSet<u64>,
    unconfirmed: BTreeMap<String, BTreeSet<u64>>,
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

impl Node {
    fn send(&self, dest: &str, body: &Value) {
        let line = json!({ "src": self.name, "dest": dest, "body": body }).to_string();
        println!("{line}");
    }

    fn learn<'a>(&mut self, sender: &str, values: impl IntoIterator<Item = &'a Value>) {
        for value in values.into_iter().filter_map(Value::as_u64).filter(|&value| self.known.insert(value)) {
            for (_, waiting) in self.unconfirmed.iter_mut().filter(|(neighbour, _)| *neighbour != sender) {
                waiting.insert(value);
            }
        }
    }

    fn handle(&mut self, message: &Value) -> Option<()> {
        let (src, body) = (message["src"].as_str()?, &message["body"]);
        let kind = body["type"].as_str()?;
        let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": body["msg_id"] });
        match kind {
            "init" => body["node_id"].as_str()?.clone_into(&mut self.name),
            "topology" => {
                let neighbours = items(&body["topology"][&self.name]).filter_map(Value::as_str);
                self.unconfirmed = neighbours.map(|neighbour| (neighbour.to_owned(), BTreeSet::new())).collect();
            }
            "broadcast" => self.learn(src, [&body["message"]]),
            "read" => reply["messages"] = json!(self.known),
            "gossip" => {
                self.learn(src, items(&body["messages"]));
                reply["messages"] = body["messages"].clone();
            }
            _ => {
                let waiting = self.unconfirmed.get_mut(src)?;
                items(&body["messages"]).filter_map(Value::as_u64).for_each(|value| _ = waiting.remove(&value));
                return Some(());
            }
        }
        self.send(src, &reply);
        Some(())
    }

    fn tell_neighbours(&self) {
        for (neighbour, waiting) in self.unconfirmed.iter().filter(|(_, waiting)| !waiting.is_empty()) {
            self.send(neighbour, &json!({ "type": "gossip", "messages": waiting }));
        }
    }
}

fn main() -> io::Result<()> {
    let node = Arc::new(Mutex::new(Node::default()));
    let shared = Arc::clone(&node);
    thread::spawn(move || {
        loop {
            thread::sleep(Duration::from_millis(200));
            shared.lock().unwrap().tell_neighbours();
        }
    });
    for line in io::stdin().lines() {
        let message = serde_json::from_str(&line?)?;
        node.lock().unwrap().handle(&message).ok_or(io::ErrorKind::InvalidData)?;
    }
    Ok(())
}

#!/usr/bin/env node
// A node for the workload broadcast: it tells its neighbours what is new until they confirm it.
"use strict";

let name;
const known = new Set();
const unconfirmed = new Map();

function send(dest, body) {
  console.log(JSON.stringify({ src: name, dest, body }));
}

function learn(sender, values) {
  for (const value of values.filter((value) => !known.has(value))) {
    known.add(value);
    unconfirmed.forEach((waiting, neighbour) => neighbour !== sender && waiting.add(value));
  }
}

require("node:readline")
  .createInterface({ input: process.stdin })
  .on("line", (line) => {
    const { src, body } = JSON.parse(line);
    const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id };
    switch (body.type) {
      case "init":
        name = body.node_id;
        break;
      case "topology":
        body.topology[name].forEach((neighbour) => unconfirmed.set(neighbour, new Set()));
        break;
      case "broadcast":
        learn(src, [body.message]);
        break;
      case "read":
        reply.messages = [...known];
        break;
      case "gossip":
        learn(src, body.messages);
        reply.messages = body.messages;
        break;
      case "gossip_ok":
        body.messages.forEach((value) => unconfirmed.get(src).delete(value));
        return;
    }
    send(src, reply);
  });

setInterval(() => {
  unconfirmed.forEach((waiting, neighbour) => {
    if (waiting.size > 0) send(neighbour, { type: "gossip", messages: [...waiting] });
  });
}, 200).unref();

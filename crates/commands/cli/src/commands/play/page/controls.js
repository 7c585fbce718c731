// The buttons that `play` adds to the nodes, links and messages of the cluster view.

/** A lane as one end of a link: the number of a node, or a client. */
function link_end({ id, is_client }) {
  const number = Number(id.slice(1));
  return is_client ? { client: number } : number;
}

class Controls {
  /** `move` sends what the user does at the cursor. */
  constructor({ run, state, player }, move) {
    Object.assign(this, { run, state, cluster: player.cluster, move });
    by_id("traffic").before(by_id("link-bar"));
    this.ends = ["link-from", "link-to"].map(by_id);
    this.ends.forEach((select, k) => {
      select.append(...this.cluster.frames.map((_, lane) => new Option(run.lane_name(lane), lane, false, lane === k)));
      select.addEventListener("change", () => this.cluster.draw());
    });
    by_id("link-move").addEventListener("click", () => move(this.link_move(...this.chosen_link())));
    this.cluster.network.most_listed = MOST_MESSAGES;
    this.cluster.for_earlier = "To play all of a run, shorten it with --set run_for=TIME.";
    this.cluster.decorate = (nodes) => this.draw(nodes);
  }

  /** Adds the buttons to what the view has just drawn of these nodes. */
  draw(nodes) {
    this.nodes = nodes;
    for (const row of by_id("nodes").querySelectorAll("tr + tr:not(:has(.moves))")) {
      row.firstChild.append(element("span", "moves", ...this.node_buttons(nodes.find(({ lane }) => lane === row.lane))));
    }
    for (const line of by_id("network").querySelectorAll("line")) if (line.ends) this.add_handle(line);
    for (const [k, item] of [...by_id("traffic").children].entries()) {
      if (item.message && !item.message.is_lost && item.message.share < 1) item.prepend(...this.message_buttons(item.message, k));
    }
    by_id("link-move").textContent = Object.keys(this.link_move(...this.chosen_link()))[0];
  }

  /** The id lets a button keep the focus when it is drawn anew. */
  button(id, label, subject, what) {
    const made = Object.assign(element("button", "move", label), { id, ariaLabel: `${label} ${subject}` });
    made.addEventListener("click", (event) => { event.stopPropagation(); this.move(what()); });
    return made;
  }

  node_buttons({ lane, condition, cut }) {
    const is_isolated = cut.length > 0 && cut.length >= this.cluster.frames.length - 1, node = link_end(this.run.lanes[lane]);
    const labels = { power: { up: "crash", paused: "crash", down: "restart" }[condition], pause: { up: "pause", paused: "resume" }[condition],
      links: is_isolated ? "rejoin" : "isolate" };
    const offered = Object.entries(labels).filter(([, label]) => label);
    return offered.map(([place, label]) => this.button(`${place}-${lane}`, label, this.run.lane_name(lane), () => ({ [label]: node })));
  }

  chosen_link() { return this.ends.map((select) => Number(select.value)); }

  /** Heals a link that is cut or clogged in any direction, and cuts any other. */
  link_move(a, b) {
    const is_broken = (from, to) => this.nodes.some(({ lane, cut, clogged }) => lane === from && [...cut, ...clogged].includes(to));
    return { [is_broken(a, b) || is_broken(b, a) ? "heal" : "cut"]: [a, b].map((lane) => link_end(this.run.lanes[lane])) };
  }

  /** A wide line above a link, which takes the clicks. */
  add_handle(line) {
    const handle = line.cloneNode(), what = this.link_move(...line.ends), names = line.ends.map((lane) => this.run.lane_name(lane));
    handle.setAttribute("class", "handle");
    handle.id = `link-${line.ends.join("-")}`;
    handle.append(shape("title", {}, `${Object.keys(what)[0]} ${names.join(" ↔ ")}`));
    handle.addEventListener("click", () => this.move(what));
    line.after(handle);
  }

  message_buttons({ record, sender, receiver }, k) {
    const { run } = this, subject = `the message from ${run.lane_name(sender)} to ${run.lane_name(receiver)}`;
    if (receiver < 0) return [];
    const message = () => {
      const is_beside = (i) => i < record && run.at[i] === run.at[record] && run.lane[i] === sender && run.peer[i] === receiver;
      return { from: link_end(run.lanes[sender]), to: link_end(run.lanes[receiver]), sent_at: format_instant(run.at[record]),
        place: new Set(run.messages.from.filter(is_beside)).size };
    };
    return [this.button(`drop-${k}`, "drop", subject, () => ({ drop: message() })),
      this.button(`delay-${k}`, "delay", subject, () => ({ delay: [message(), by_id("delay-by").value] }))];
  }
}

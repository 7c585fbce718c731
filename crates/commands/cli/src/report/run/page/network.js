// The picture in the cluster view: the nodes in a ring, their cut links, and the messages between them.

const RING_RADIUS = 100, NODE_RADIUS = 21;
const MOST_MESSAGES = 200, MOST_LISTED = 7;

/** Creates an SVG element with these attributes and this text. */
function shape(tag, attributes, text = "") {
  const made = document.createElementNS(by_id("network").namespaceURI, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

const line_between = ([x1, y1], [x2, y2], name) => shape("line", { x1, y1, x2, y2, class: name });
const text_at = ([x, y], name, text) => shape("text", { x, y, class: name }, text);
const point_between = ([x1, y1], [x2, y2], share) => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share];

/** An arrowhead at a point, in the direction from `a` to `b`. */
function arrowhead([x, y], [a, b], name) {
  const angle = (Math.atan2(b[1] - a[1], b[0] - a[0]) * 180) / Math.PI;
  return shape("path", { d: "M6 0L-5 5L-5 -5Z", transform: `translate(${x} ${y}) rotate(${angle})`, class: name });
}

class Network {
  constructor(run, svg) {
    Object.assign(this, { run, svg, most_listed: MOST_LISTED });
    const { from, to } = run.messages, [lost, cut, dropped] = ["lost", "cut", "dropped"].map((name) => run.code(name));
    this.sent = Float64Array.from(from, (i) => run.at[i]);
    this.is_lost = (i) => run.what[i] === lost || run.what[i] === cut || (run.what[i + 1] === dropped && run.sending[i + 1] === i);
    const latencies = this.sent.map((sent, k) => (to[k] < 0 ? 0 : run.at[to[k]] - sent)).filter((latency) => latency > 0).sort();
    this.unfinished = [...to.keys()].filter((k) => to[k] < 0);
    this.usual_latency = latencies[latencies.length >> 1] ?? 1e6;
  }

  /** The messages that are in flight or arrive at an instant, and those that were just lost, the latest first. */
  messages_at(at) {
    const { run, sent, usual_latency } = this, { from, to } = run.messages, found = [];
    // A loss takes no time, so it stays visible for a while.
    const lingers = 2 * usual_latency, earliest = at - run.longest_latency - lingers;
    const [first, end] = [count_until(sent, earliest - 1), count_until(sent, at)];
    const recent = Array.from({ length: end - first }, (_, k) => first + k);
    // A clog may hold a message from any earlier instant until the run ends.
    for (const k of [...this.unfinished.filter((k) => k < first), ...recent].reverse()) {
      const is_open = to[k] < 0, ends = is_open ? sent[k] + 2 * Math.max(usual_latency, run.end - sent[k]) : run.at[to[k]];
      const is_lost = !is_open && ends <= at && this.is_lost(to[k]);
      if (at > ends + (is_lost ? lingers : 0)) continue;
      const share = is_lost ? 0.5 : ends === sent[k] ? 1 : (at - sent[k]) / (ends - sent[k]);
      found.push({ record: from[k], sender: run.lane[from[k]], receiver: run.peer[from[k]], text: run.detail(from[k]), share, is_lost });
    }
    return found;
  }

  /** Draws these nodes at an instant. Of the `hidden` ones, only cut links are listed. Returns a list item for each of the first messages. */
  draw(nodes, hidden, at) {
    const angle = (k) => (2 * Math.PI * k) / nodes.length, radius = nodes.length > 1 ? RING_RADIUS : 0;
    const places = new Map(nodes.map(({ lane }, k) => [lane, [radius * Math.sin(angle(k)), -radius * Math.cos(angle(k))]]));
    const is_shown = ({ sender, receiver }) => places.has(sender) || places.has(receiver);
    const messages = this.messages_at(at).filter(is_shown), labels = [];
    const links = nodes.flatMap((a, k) => nodes.slice(k + 1).flatMap((b) => this.link(a, b, places)));
    const flights = messages.slice(0, MOST_MESSAGES).flatMap((message) => this.flight(message, places, labels));
    this.svg.replaceChildren(...links, ...nodes.map((node) => this.node(node, places.get(node.lane))), ...flights);
    const to_shown = (lanes) => lanes.filter((lane) => places.has(lane));
    return this.list([...nodes, ...hidden.map(({ lane, cut, clogged }) => ({ lane, cut: to_shown(cut), clogged: to_shown(clogged) }))], messages, at);
  }

  /** The ends of the way between two lanes, at the rims of their nodes. Clients and hidden nodes are outside the ring. */
  way(sender, receiver, places) {
    const beside = ([x, y]) => (x === 0 && y === 0 ? [90, 0] : [x * 1.2 - y * 0.8, y * 1.2 + x * 0.8]);
    const [a, b] = [places.get(sender) ?? beside(places.get(receiver)), places.get(receiver) ?? beside(places.get(sender))];
    const rim = (NODE_RADIUS + 6) / Math.max(4 * NODE_RADIUS, Math.hypot(b[0] - a[0], b[1] - a[1]));
    return [point_between(a, b, rim), point_between(a, b, 1 - rim)];
  }

  /** A link. If only one direction is cut or clogged, an arrowhead points in that direction. */
  link(a, b, places) {
    const way = this.way(a.lane, b.lane, places), shapes = [];
    for (const name of ["clogged", "cut"]) {
      const [there, back] = [a[name].includes(b.lane), b[name].includes(a.lane)], ends = there ? way : way.toReversed();
      if (there || back) shapes.push(line_between(...way, name));
      if (there !== back) shapes.push(arrowhead(point_between(...ends, 0.85), ends, `${name} head`));
    }
    if (shapes.length === 0) shapes.push(line_between(...way, "open"));
    shapes[0].ends = [a.lane, b.lane];
    return shapes;
  }

  node({ lane, condition, role, colour, is_violating }, [x, y]) {
    const is_leader = role !== "" && role === this.run.leader_role;
    const group = shape("g", { transform: `translate(${x} ${y})`, class: `node ${condition}${is_leader ? " leader" : ""}` });
    group.style.setProperty("--own", colour);
    if (is_violating) group.append(shape("circle", { r: NODE_RADIUS + 5, class: "violating" }));
    const about = text_at([0, y < -1 ? -NODE_RADIUS - 13 : NODE_RADIUS + 14], "about", CONDITIONS[condition] ?? role);
    group.append(shape("circle", { r: NODE_RADIUS }), text_at([0, 0], "name", this.run.lane_name(lane)), about);
    return group;
  }

  /** A message on its way. It gets a label if none of the `labels` so far is near. */
  flight({ sender, receiver, text, share, is_lost }, places, labels) {
    if (sender === receiver) return [];
    const way = this.way(sender, receiver, places), place = point_between(...way, 0.1 + 0.9 * share), name = is_lost ? "lost" : "message";
    const shapes = [line_between(way[0], place, name), is_lost ? text_at(place, "lost cross", "✕") : arrowhead(place, way, "message head")];
    const outsider = [sender, receiver].find((lane) => !places.has(lane));
    const [x, y] = outsider === undefined ? point_between(...way, Math.max(0.3, Math.min(0.7, share))) : way[outsider === sender ? 0 : 1];
    if (labels.some((other) => Math.abs(other[0] - x) < 56 && Math.abs(other[1] - y) < 12)) return shapes;
    labels.push([x, y]);
    return [...shapes, text_at([x, y - 12], `${name} label`, (outsider === undefined ? kind_of(text) : this.run.lane_name(outsider)).slice(0, 24))];
  }

  /** Says in words which links are cut, which timer fires, and what the messages are. Arrivals and losses come first. */
  list(nodes, messages, at) {
    const { run } = this, name = (lane) => run.lane_name(lane) || "another node", items = [];
    for (const kind of ["cut", "clogged"]) {
      const senders = new Map();
      for (const node of nodes.filter((node) => node[kind].length > 0)) {
        const receivers = node[kind].slice(0, MOST_NODES).map(name).join(" ") + (node[kind].length > MOST_NODES ? " …" : "");
        senders.set(receivers, `${senders.get(receivers) ?? ""}${name(node.lane)} `);
      }
      const links = [...senders].map(([receivers, names]) => `${names}→ ${receivers}`);
      if (links.length > 0) items.push(element("li", kind, `${kind}: ${links.join("; ")}`));
    }
    const first = run.records_until(at - 1), timer = run.what.subarray(first, run.records_until(at)).indexOf(run.code("timer"));
    if (timer >= 0) items.push(element("li", "", `${name(run.lane[first + timer])} ${run.describe(first + timer)}`));
    const fate = ({ share, is_lost }) => (is_lost ? "lost" : share === 1 ? "arrives" : "in flight"), room = this.most_listed - items.length;
    for (const message of messages.toSorted((a, b) => (fate(a) === "in flight") - (fate(b) === "in flight")).slice(0, room)) {
      const text = `${name(message.sender)} → ${name(message.receiver)} ${fate(message)}: ${message.text.slice(0, 600)}`;
      items.push(Object.assign(element("li", message.is_lost ? "lost" : "", text), { title: text, message }));
    }
    if (messages.length > room) items.push(element("li", "dim", `and ${count(messages.length - room)} more`));
    return items;
  }
}

// The cluster view: all nodes at the cursor, with the rows that their protocol gives them. It knows no protocol.

const MOST_NODES = 9, MOST_COLUMNS = 24, ALIGNED_CHARS = 8;

/** The bits of a cell's flags, with their classes and their meanings. */
const CELL_FLAGS = [["final", "committed or decided"], ["unsynced", "not on the disk"], ["wrong", "a false belief"], ["marked", "part of the violation"]];

/** The view shows a node that restarts at once as down this many nanoseconds before that instant. */
const BEFORE_RESTART = 0.5;

const CONDITIONS = { not_started: "not started", paused: "paused", down: "down", stopped: "stopped permanently" };

/** Creates an element with these classes and children. Strings become text. */
function element(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
}

/** The number of sorted values that are at most `value`. */
function count_until(sorted, value) {
  let [low, high] = [0, sorted.length];
  while (low < high) { const middle = (low + high) >> 1; if (sorted[middle] <= value) low = middle + 1; else high = middle; }
  return low;
}

class Cluster {
  constructor(run, state, go, { from, subject, parts, nodes, panic }) {
    Object.assign(this, { run, state, go, subject, parts, frames: nodes, panic, columns: new Map(), flags: 0 });
    this.times = nodes.map((frames) => { let at = 0; return frames.map(([since]) => (at += since)); });
    this.separate_restarts();
    // Messages are known only from the first record after the omitted ones.
    this.from = Math.max(from, run.omitted > 0 ? run.at[run.place.findIndex((place) => place >= run.omitted)] ?? run.end : 0);
    this.network = new Network(run, by_id("network"));
    this.choose(this.first_choice());
    by_id("cluster").hidden = false;
    by_id("caption").hidden = run.violation === null;
    by_id("nodes-menu").hidden = nodes.length <= MOST_NODES;
    const set = (lane, on) => this.choose(on ? [...this.shown, lane] : this.shown.filter((other) => other !== lane));
    const item = (_, lane) => ({ label: run.lane_name(lane), group: run.lanes[lane].group, get: () => this.shown.includes(lane), set: (on) => set(lane, on) });
    menu(by_id("chosen-nodes"), nodes.map(item), () => this.draw());
    this.sentences = [...document.querySelectorAll(".explanation li a")].map((link) => {
      const parts = new URLSearchParams(link.hash.slice(1)), at = parse_instant(parts.get("t"));
      return { link, at: this.time_of({ at, record: run.crash_at(at, parts.get("crash")) }) };
    });
  }

  /** Gives each crash after which a node restarts at once a time of its own, so that the view can show it. */
  separate_restarts() {
    this.crash_times = new Map();
    this.times.forEach((times, lane) => times.forEach((at, frame) => {
      const record = at === times[frame + 1] ? this.run.crash_at(at, this.run.lanes[lane].id) : -1;
      if (record >= 0) this.crash_times.set(record, (times[frame] = at - BEFORE_RESTART));
    }));
  }

  /** The time that the view shows for a position of the cursor. */
  time_of({ at, record }) { return this.crash_times.get(record) ?? at; }

  /** The position of the cursor at which the view shows a time. */
  position_of(time) {
    for (const [record, at] of this.crash_times) if (at === time) return { record };
    return { at: Math.floor(time), record: -1 };
  }

  /** The nodes of the violation. If there is room, the nodes that they last exchanged messages with follow. */
  first_choice() {
    const { run } = this, involved = new Set(this.subject), chosen = new Set(involved);
    for (let i = run.records_until(run.violation?.at ?? -1) - 1; i >= 0 && chosen.size < MOST_NODES; i--) {
      if (involved.has(run.lane[i]) && this.frames[run.peer[i]]) chosen.add(run.peer[i]);
    }
    this.frames.forEach((_, lane) => chosen.add(lane));
    return [...chosen].slice(0, MOST_NODES);
  }

  choose(lanes) {
    this.shown = [...new Set(lanes)].sort((a, b) => a - b);
    this.changes = null;
  }

  /** The instants at which a shown node changes. */
  change_times() {
    return (this.changes ??= Float64Array.from(this.shown.flatMap((lane) => this.times[lane])).sort());
  }

  /** The instants at which the condition, role, epoch or links of a shown node change. */
  header_change_times() {
    const header = (lane, frame) => this.frames[lane][frame]?.[1][0];
    return this.shown.flatMap((lane) => this.times[lane].filter((_, frame) => header(lane, frame) !== header(lane, frame - 1)));
  }

  /** A node at an instant: its condition, role, epoch, links and rows. */
  node_at(lane, at) {
    const frame = Math.max(0, count_until(this.times[lane], at) - 1);
    const [header, ...rows] = this.frames[lane][frame][1].map((part) => JSON.parse(this.parts[part]));
    const { violation } = this.run, is_violating = violation !== null && at >= violation.at && this.subject.includes(lane);
    return { ...header, rows, lane, frame, is_violating, colour: this.colour(header.epoch) };
  }

  colour(epoch) { return this.run.term_colours.get(epoch) ?? "var(--down)"; }

  draw() {
    const { run, state } = this, at = this.time_of(state), is_recorded = at >= this.from;
    const all = this.frames.flatMap((frames, lane) => (is_recorded && frames.length > 0 ? [this.node_at(lane, at)] : []));
    const [nodes, hidden] = [true, false].map((is_shown) => all.filter(({ lane }) => this.shown.includes(lane) === is_shown));
    const is_violated = run.violation !== null && at >= run.violation.at;
    by_id("cluster").classList.toggle("violated", is_violated);
    by_id("cluster-note").textContent = this.note(at);
    const focused = document.activeElement, key = `${is_violated} ${nodes.map(({ lane, frame }) => `${lane}:${frame}`)}`;
    if (key !== this.key) this.draw_table(nodes);
    this.key = key;
    by_id("traffic").replaceChildren(...this.network.draw(nodes, hidden, state.at));
    this.decorate?.(nodes);
    if (!focused.isConnected) (by_id(focused.id) ?? by_id("cluster")).focus({ preventScroll: true });
    const latest = this.sentences.findLast((sentence) => sentence.at <= at)?.at;
    for (const { link, at } of this.sentences) link.parentElement.classList.toggle("current", at === latest);
    const told = this.sentences.filter((sentence) => sentence.at === latest).map(({ link }) => link.textContent).join(" ");
    by_id("caption").textContent = told || (is_violated ? `Violation: ${document.querySelector("#evidence .bad")?.textContent ?? run.violation.property}` : "");
  }

  note(at) {
    const notes = [];
    if (this.from > 0) notes.push(`Only the part from ${format_seconds(this.from)} to ${format_seconds(this.run.end)} can be played.`);
    if (at < this.from) notes.push(this.for_earlier ?? "To see this instant, add --report to the command below the diagram.");
    if (this.panic) notes.push(`From ${format_seconds(this.panic[1])} on, nodes show only their status, because the protocol's view_rows panicked at ${this.panic[0]}`);
    return notes.join(" ");
  }

  draw_table(nodes) {
    // Columns keep their places and the widths of their cells, so that the table does not jump while it plays.
    for (const [label, cells] of nodes.flatMap(({ rows }) => rows)) {
      const lengths = cells.flatMap(([text]) => text.split("\n")).map((line) => Math.min(ALIGNED_CHARS, line.length));
      this.columns.set(label, Math.max(2, this.columns.get(label) ?? 0, ...lengths));
    }
    this.labels = [...this.columns.keys()].slice(-MOST_COLUMNS);
    const heads = ["node", ...this.labels].map((label) => element("th", "", label));
    by_id("nodes").replaceChildren(element("tr", "heads", ...heads), ...nodes.map((node) => this.table_row(node)));
    const used = CELL_FLAGS.filter((_, bit) => this.flags >> bit & 1);
    by_id("cell-legend").replaceChildren(...used.map(([name, meaning]) => element("span", "", element("span", `cell box ${name}`), meaning)));
  }

  table_row({ lane, condition, role, rows, is_violating }) {
    const about = [role, CONDITIONS[condition]].filter((word) => word).join(", ");
    const name = element("th", "", element("b", "", this.run.lane_name(lane)), " ", element("span", "role", about));
    const field = (label) => {
      const cells = rows.filter((row) => row[0] === label).flatMap((row) => row[1]);
      const made = element("td", "", ...cells.map((cell) => this.cell(cell, cells.length > 1)));
      made.dataset.label = label;
      made.style.setProperty("--chars", this.columns.get(label));
      return made;
    };
    const row = element("tr", `${condition}${is_violating ? " violating" : ""}`, name, ...this.labels.map(field));
    row.addEventListener("click", () => this.go({ lane }));
    return Object.assign(row, { lane });
  }

  cell([text, caption, epoch, flags], is_one_of_many) {
    this.flags |= flags;
    const classes = CELL_FLAGS.filter((_, bit) => flags >> bit & 1).map(([name]) => name);
    if (flags > 0 || epoch !== null || caption !== "" || is_one_of_many) classes.push(text === "" ? "box empty" : "box");
    const made = element("span", `cell ${classes.join(" ")}`, text);
    if (epoch !== null) made.style.setProperty("--own", this.colour(epoch));
    return caption === "" ? made : element("span", "captioned", element("small", "", caption), made);
  }
}

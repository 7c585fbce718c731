// Beside the diagram: the run as a strip, the state of a node, the list of events, and the menus.

/** The whole run in a strip: the density of events, leaders and faults; and the visible window, which can be dragged. */
class Overview {
  constructor(run, canvas, diagram) {
    Object.assign(this, { run, canvas, diagram, picture: null });
  }

  x(at) { return GUTTER + (at / this.run.end) * (this.canvas.clientWidth - GUTTER - RIGHT_MARGIN); }
  time(x) { return ((x - GUTTER) / (this.canvas.clientWidth - GUTTER - RIGHT_MARGIN)) * this.run.end; }

  /** Paints the part that does not depend on the window. The result is cached. */
  paint(colour, width, height, ratio) {
    const { run } = this;
    this.picture = Object.assign(document.createElement("canvas"), { width: width * ratio, height: height * ratio });
    const c = this.picture.getContext("2d");
    c.scale(ratio, ratio);
    const bins = new Float64Array(Math.max(1, Math.floor((width - GUTTER - RIGHT_MARGIN) / 2)));
    for (let i = 0; i < run.length; i++) bins[Math.min(bins.length - 1, Math.floor((run.at[i] / run.end) * bins.length))] += 1;
    const most = bins.reduce((a, b) => Math.max(a, b), 1);
    c.fillStyle = colour.dim; c.globalAlpha = 0.55;
    bins.forEach((n, k) => { const tall = n > 0 ? 1 + (20 * Math.log1p(n)) / Math.log1p(most) : 0; c.fillRect(GUTTER + k * 2, 24 - tall, 1.5, tall); });
    c.globalAlpha = 0.7;
    for (const band of [...run.link_faults, ...run.node_faults]) {
      c.fillStyle = this.diagram.fault_colour(band.kind);
      c.fillRect(this.x(band.begins), band.links ? 27 : 32, Math.max(1.5, this.x(band.ends) - this.x(band.begins)), 4);
    }
    c.globalAlpha = 1;
    for (const node of run.nodes) for (const span of node.spans) {
      if (run.leader_role === null || span.role !== run.leader_role) continue;
      c.fillStyle = run.term_colours.get(span.epoch) ?? colour.dim;
      c.fillRect(this.x(span.begins), 38, Math.max(1.5, this.x(span.ends) - this.x(span.begins)), 6);
    }
    c.fillStyle = colour.dim; c.font = "10px system-ui, sans-serif"; c.textBaseline = "middle";
    [["events", 15], ["faults", 31], [run.leader_role ?? "", 41]].forEach(([label, y]) => c.fillText(label, 10, y));
    if (run.violation) { c.fillStyle = colour.bad; c.fillRect(this.x(run.violation.at) - 1, 0, 2, height); }
  }

  draw() {
    const { canvas, diagram } = this, { state } = diagram, colour = diagram.colours();
    const ratio = window.devicePixelRatio || 1, [width, height] = [canvas.clientWidth, canvas.clientHeight];
    const appearance = `${width} ${height} ${ratio} ${colour.page}`;
    diagram.colour = colour;
    if (this.appearance !== appearance) { this.appearance = appearance; [canvas.width, canvas.height] = [width * ratio, height * ratio]; this.paint(colour, width, height, ratio); }
    const c = canvas.getContext("2d");
    c.setTransform(1, 0, 0, 1, 0, 0);
    c.clearRect(0, 0, canvas.width, canvas.height);
    c.drawImage(this.picture, 0, 0);
    c.setTransform(ratio, 0, 0, ratio, 0, 0);
    const [left, right] = [this.x(Math.max(0, state.from)), this.x(Math.min(this.run.end, state.to))];
    c.fillStyle = colour.accent; c.globalAlpha = 0.14; c.fillRect(left, 0, Math.max(2, right - left), height);
    c.globalAlpha = 1; c.strokeStyle = colour.accent; c.lineWidth = 1.2; c.strokeRect(left, 0.6, Math.max(2, right - left), height - 1.2);
    c.fillRect(this.x(state.at) - 0.5, 0, 1, height);
    c.fillStyle = colour.hit; c.strokeStyle = colour.hit_edge; c.lineWidth = 1;
    let last = -Infinity;
    for (const i of state.hits) {
      const x = this.x(this.run.at[i]);
      if (x - last < 3) continue;
      last = x;
      c.beginPath(); c.arc(x, 6, 3, 0, 7); c.fill(); c.stroke();
    }
  }
}

/** Breaks a `Debug` text into lines of at most this width: a part that does not fit on one line gets a line for each
    element. Each line consists of an indent and slices of the text. */
function format_debug(text, width) {
  const partner = new Int32Array(text.length).fill(-1), commas = new Map();
  const open = [];
  for (let i = 0, quoted = false; i < text.length; i++) {
    const c = text[i];
    if (quoted) { if (c === "\\") i += 1; else if (c === '"') quoted = false; continue; }
    if (c === '"') quoted = true;
    else if ("[({".includes(c)) { open.push(i); commas.set(i, []); }
    else if ("])}".includes(c) && open.length > 0) partner[open.pop()] = i;
    else if (c === "," && open.length > 0) commas.get(open.at(-1)).push(i);
  }
  const lines = [];
  const begin = (indent) => lines.push({ indent, slices: [] });
  const put = (from, to) => { if (to > from) lines.at(-1).slices.push([from, to]); };
  const trimmed = (from, to) => { while (from < to && text[from] === " ") from++; while (to > from && text[to - 1] === " ") to--; return [from, to]; };
  function lay_out(from, to, indent) {
    let i = from;
    if (indent + to - from <= width) return put(from, to);
    while (i < to && partner[i] < 0) i++;
    if (i >= to || partner[i] >= to || partner[i] === i + 1) { put(from, Math.min(to, i + 2)); if (i + 2 < to) lay_out(i + 2, to, indent); return; }
    const close = partner[i];
    put(from, i + 1);
    const ends = [...commas.get(i).map((comma) => comma + 1), close];
    let start = i + 1;
    for (const end of ends) {
      const [a, b] = trimmed(start, end);
      if (b > a) { begin(indent + 2); lay_out(a, b, indent + 2); }
      start = end;
    }
    begin(indent);
    put(close, close + 1);
    if (close + 1 < to) lay_out(close + 1, to, indent);
  }
  begin(0);
  lay_out(0, text.length, 0);
  return lines;
}

class StatePanel {
  constructor(run, state, go) {
    Object.assign(this, { run, state, go });
    by_id("state-panel").hidden = false;
    for (const [id, by] of [["previous-state", -1], ["next-state", 1]]) by_id(id).addEventListener("click", () => this.step(by));
    for (const node of run.nodes) {
      const tab = Object.assign(document.createElement("button"), { textContent: run.lane_name(node.lane) });
      tab.setAttribute("role", "tab");
      tab.dataset.lane = node.lane;
      tab.addEventListener("click", () => go({ lane: node.lane }));
      by_id("tabs").append(tab);
    }
  }

  draw() {
    const { run, state } = this;
    const lane = run.node_of_lane.has(state.lane) ? state.lane : (this.shown ?? run.nodes[0]?.lane);
    this.shown = lane;
    for (const tab of by_id("tabs").children) tab.setAttribute("aria-selected", String(Number(tab.dataset.lane) === lane));
    const node = run.node_of_lane.get(lane);
    if (!node) return;
    const change = node.change_at(state.at), key = `${lane} ${change}`;
    this.describe(node, change);
    if (this.key === key) return;
    this.key = key;
    // If nearly everything is new, as after a boot, nothing is marked.
    const pieces = change < 0 ? [] : node.state(change), added = change > 0 ? node.added_pieces(change) : new Set();
    const fresh = added.size * 2 < pieces.length ? added : new Set();
    const pre = by_id("state"), width = Math.max(40, Math.floor(pre.clientWidth / 7.6) - 2);
    pre.replaceChildren();
    const add = (name, text) => { const span = document.createElement("span"); span.className = name; span.textContent = text; pre.append(span); };
    let [text, news] = ["", []];
    const flush = () => {
      for (const { indent, slices } of format_debug(text, width)) {
        pre.append(" ".repeat(indent));
        for (const [from, to] of slices) {
          for (let i = from; i < to; ) {
            let end = i + 1;
            while (end < to && news[end] === news[i]) end++;
            if (news[i]) add("new", text.slice(i, end)); else pre.append(text.slice(i, end));
            i = end;
          }
        }
        pre.append("\n");
      }
      [text, news] = ["", []];
    };
    pieces.forEach((number, k) => {
      const piece = node.pieces[number].replace("\n", "");
      if (piece.startsWith("\u001f")) { if (text !== "") flush(); add("head", piece.slice(1)); }
      else { for (let i = 0; i < piece.length; i++) news.push(fresh.has(k)); text += piece; }
    });
    if (text !== "") flush();
  }

  describe(node, change) {
    const { run, state } = this, span = node.span_at(state.at), about = by_id("state-about");
    const is = span === undefined ? "not started" : span.role === null ? "down" : [span.role, span.epoch > 0 ? `epoch ${span.epoch}` : ""].filter((word) => word).join(", ");
    const since = change >= 0 ? `; unchanged since ${format_instant(node.change_times[change])}` : "";
    const thinned = node.skipped_turns > 0 ? `; the state is large, so it was not recorded after ${count(node.skipped_turns)} ${node.skipped_turns === 1 ? "event" : "events"}; replay the run to see it there` : "";
    about.textContent = `${run.lane_name(node.lane)} at ${format_instant(state.at)}: ${is || "up"}${since}${thinned}`;
    // A button that is really disabled would lose the keyboard's focus.
    by_id("previous-state").ariaDisabled = change < 1;
    by_id("next-state").ariaDisabled = change + 1 >= node.change_times.length;
  }

  /** Goes to the previous or next instant at which the state of the shown node changes. */
  step(by) {
    const node = this.run.node_of_lane.get(this.shown), times = node.change_times, now = times[node.change_at(this.state.at)] ?? -1;
    const at = by > 0 ? times[count_until(times, now)] : times[count_until(times, now - 1) - 1];
    if (at !== undefined) this.go({ at, lane: node.lane, record: -1 });
  }
}

class EventsPanel {
  constructor(run, state, go) {
    Object.assign(this, { run, state, go, ROW: 20 });
    by_id("events-panel").hidden = false;
    this.box = by_id("events");
    this.rows = by_id("rows");
    this.box.addEventListener("scroll", () => this.fill());
    this.rows.addEventListener("click", (event) => {
      const row = event.target.closest(".row");
      if (row) go({ record: Number(row.dataset.record) });
    });
    this.filter();
  }

  /** Lists the records that match the menus and the search. */
  filter() {
    const { run, state } = this;
    const needle = state.find.toLowerCase();
    const found = needle === "" ? null : run.texts.map((text) => text.toLowerCase().includes(needle));
    const list = [];
    for (let i = 0; i < run.length; i++) {
      if (!run.kinds[run.kind[i]].on || (run.lane[i] >= 0 && !state.lane_on[run.lane[i]])) continue;
      if (found !== null && !(run.text[i] >= 0 && found[run.text[i]]) && !run.whats[run.what[i]].includes(needle)) continue;
      list.push(i);
    }
    this.list = Int32Array.from(list);
    state.hits = found === null ? [] : this.list;
    this.rows.style.height = `${this.list.length * this.ROW}px`;
    by_id("shown").textContent = `${count(this.list.length)} of ${count(run.length)}`;
    this.follow(true);
  }

  /** The position in the list of the selected record, or of the last one up to the cursor. */
  place() {
    const { run, state, list } = this;
    const last = state.record >= 0 ? state.record : run.records_until(state.at) - 1;
    let [low, high] = [0, list.length];
    while (low < high) { const middle = (low + high) >> 1; if (list[middle] <= last) low = middle + 1; else high = middle; }
    return low - 1;
  }

  /** The next or previous record that the search has found, from the cursor on; after the last one, the first. */
  next_hit(by) {
    const { list, state } = this, place = this.place();
    const step = by < 0 && list[place] !== state.record ? 0 : by;
    return state.hits.length === 0 ? undefined : list[(place + step + list.length) % list.length];
  }

  /** Says how many records the search has found, and which of them is selected. */
  describe_hits() {
    const { hits, record, find } = this.state, place = this.place();
    by_id("hits").textContent = find === "" ? "" : hits.length === 0 ? "no match" : hits[place] === record ? `${count(place + 1)} of ${count(hits.length)}` : `${count(hits.length)} ${hits.length === 1 ? "match" : "matches"}, Enter goes to the next`;
  }

  follow(always) {
    this.describe_hits();
    const place = this.place(), top = place * this.ROW, { box } = this;
    const visible = top >= box.scrollTop && top + this.ROW <= box.scrollTop + box.clientHeight;
    if (!visible || always) box.scrollTop = Math.max(0, top - box.clientHeight / 2);
    this.fill();
    const { run } = this, record = this.list[place];
    by_id("event-text").textContent = record === undefined ? "" : `${format_instant(run.at[record])}  ${run.lane_name(run.lane[record])}\n${run.describe(record)}`;
  }

  fill() {
    const { box, list, run, state, ROW } = this;
    const first = Math.max(0, Math.floor(box.scrollTop / ROW) - 8), end = Math.min(list.length, first + Math.ceil(box.clientHeight / ROW) + 16);
    const chosen = this.place();
    const rows = [];
    for (let k = first; k < end; k++) {
      const i = list[k], row = document.createElement("div");
      const lane = run.lane_of(i);
      row.className = `row${k === chosen ? " chosen" : ""}${state.frontier !== null && lane >= 0 && run.rank[i] > state.frontier[lane] ? " outside" : ""}`;
      row.style.top = `${k * ROW}px`;
      row.dataset.record = i;
      const cell = (name, text) => { const span = document.createElement("span"); span.className = name; span.textContent = text; row.append(span); };
      cell("t", format_seconds(run.at[i]));
      cell("who", run.lane_name(run.lane[i]));
      row.append(run.describe(i).slice(0, 400));
      row.title = run.describe(i).slice(0, 2000);
      rows.push(row);
    }
    this.rows.replaceChildren(...rows);
  }
}

/** Formats an instant in seconds, truncated to microseconds. */
const format_seconds = (ns) => `${Math.floor(ns / 1e9)}.${String(Math.floor((ns % 1e9) / 1e3)).padStart(6, "0")}s`;

/** Lists in the legend which terms have each colour. */
function describe_terms(box, run) {
  const LISTED = 4, terms = [...run.term_colours];
  box.hidden = terms.length === 0;
  box.append(terms.length > TERM_COLOURS.length ? `colours repeat after ${TERM_COLOURS.length} terms:` : "each term has its own colour:");
  const add = (colour, text) => {
    const entry = box.appendChild(Object.assign(document.createElement("span"), { className: "term" }));
    entry.appendChild(document.createElement("i")).style.background = colour;
    entry.append(text);
  };
  for (const colour of TERM_COLOURS.slice(0, terms.length)) {
    const own = terms.filter((term) => term[1] === colour).map((term) => term[0]);
    add(colour, own.slice(0, LISTED).join(", ") + (own.length > LISTED ? ", …" : ""));
  }
  if (run.leader_role !== null) add("var(--dim)", `no ${run.leader_role}`);
}

/** Fills a menu with checkboxes that show or hide its items. */
function menu(box, items, changed) {
  const all = document.createElement("div");
  all.className = "all";
  for (const [label, on] of [["all", true], ["none", false]]) {
    const button = Object.assign(document.createElement("button"), { textContent: label });
    button.addEventListener("click", () => { items.forEach((item) => { item.set(on); item.box.checked = on; }); changed(); });
    all.append(button);
  }
  box.append(all);
  let group = null;
  for (const item of items) {
    if (item.group !== group) { group = item.group; const head = document.createElement("p"); head.className = "dim"; head.textContent = group; box.append(head); }
    const label = document.createElement("label");
    item.box = Object.assign(document.createElement("input"), { type: "checkbox", checked: item.get() });
    item.box.addEventListener("change", () => { item.set(item.box.checked); changed(); });
    label.append(item.box, ` ${item.label}`);
    box.append(label);
  }
}

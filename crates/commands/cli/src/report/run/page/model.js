// The data of the run: its records in columns, and what is derived from them.

const by_id = (id) => document.getElementById(id);

/** Decodes deflated JSON in base 64. */
async function unpack(text) {
  const binary = atob(text), bytes = new Uint8Array(binary.length);
  // `Uint8Array.from` is much slower.
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return JSON.parse(await new Response(stream).text());
}

/** Decodes the data of a page. Lanes get the names of their nodes, and keep `n3` as their id. */
async function read_page(page) {
  const [payload, cluster] = await Promise.all(["run", "cluster-data"].map((id) => page.getElementById(id).textContent).map((text) => text && unpack(text)));
  const names = JSON.parse(page.getElementById("names").value);
  for (const lane of payload.lanes) [lane.id, lane.name] = [lane.name, (lane.is_client ? null : names[lane.name.slice(1)]) ?? lane.name];
  return { payload, cluster };
}

const UNITS = [["h", 3600e9], ["min", 60e9], ["s", 1e9], ["ms", 1e6], ["us", 1e3], ["ns", 1]];

/** Formats an instant as the command line reads it: exact, in the largest unit that fits. */
function format_instant(ns) {
  const [name, scale] = UNITS.find(([n, s]) => ns >= s && (ns % s === 0 || (n !== "h" && n !== "min"))) ?? ["s", 1e9];
  const [whole, rest] = [Math.floor(ns / scale), ns % scale];
  if (rest === 0) return whole + name;
  const width = Math.round(Math.log10(scale));
  return `${whole}.${String(rest).padStart(width, "0").replace(/0+$/, "")}${name}`;
}

/** Parses an instant, as written by `format_instant`, into nanoseconds. Returns NaN if it is invalid. */
function parse_instant(text) {
  const [, number, unit] = /^([0-9.]+)([a-z]*)$/.exec(text.trim()) ?? [];
  const scale = UNITS.find(([name]) => name === unit)?.[1];
  return scale === undefined ? NaN : Math.round(Number(number) * scale);
}

/** Returns the kind of a message, timer or fact: its first word in snake case. */
const kind_of = (text) => (/^[A-Za-z0-9_]+/.exec(text)?.[0] ?? "").replace(/(?!^)([A-Z])/g, "_$1").toLowerCase();

const count = (n) => String(n).replace(/\B(?=(\d{3})+$)/g, ",");

/** The group of each type of record in the menu of kinds. */
const GROUPS = { deliver: "messages", send: "messages", lost: "messages", cut: "messages", held: "messages", twice: "messages",
  dropped: "messages", timer: "timers", arm: "timers", disarm: "timers", request: "clients", reply: "clients", invoke: "clients",
  return: "clients", persist: "disk", write: "disk", synced: "disk", fact: "facts", point: "faults", boot: "faults", refuse: "faults",
  fault: "faults", idle: "faults", end: "faults", crash: "faults", phase: "faults", flap: "faults",
  reconnect: "messages" };

/** The colours of terms: five from Okabe and Ito, darkened for white text, and three between them. */
const TERM_COLOURS = ["#0072b2", "#d55e00", "#008a63", "#b5548a", "#a67600", "#7656d1", "#0b8799", "#96603f"];

class Run {
  constructor(data) {
    Object.assign(this, { lanes: data.lanes, texts: data.texts, whats: data.whats, faults: data.faults, end: data.end,
      violation: data.violation, replay: data.replay, record_count: data.heard, omitted: data.omitted, answers: data.answers, series: data.series, leader_role: data.leader });
    const { events } = data;
    const n = (this.length = events.at.length);
    this.at = new Float64Array(n);
    this.place = new Float64Array(n);
    this.what = Uint8Array.from(events.what);
    this.lane = Int16Array.from(events.lane);
    this.peer = Int16Array.from(events.peer);
    this.text = Int32Array.from(events.text);
    this.message = Float64Array.from(events.message);
    for (let i = 0, at = 0, place = 0; i < n; i++) {
      this.at[i] = at += events.at[i];
      this.place[i] = place += events.place[i];
    }
    this.match_messages();
    this.index_lanes();
    this.assign_kinds();
    this.collect_operations();
    this.collect_faults();
    this.nodes = data.nodes.map((node) => new Node(this, node));
    this.node_of_lane = new Map(this.nodes.map((node) => [node.lane, node]));
    this.colour_terms();
  }

  /** Gives colours to the terms in turn. If the protocol has leaders, only the terms that had one get a colour. */
  colour_terms() {
    const spans = this.nodes.flatMap((node) => node.spans).filter(({ role, epoch }) => epoch > 0 && (this.leader_role === null || role === this.leader_role));
    const terms = [...new Set(spans.map((span) => span.epoch))].sort((a, b) => a - b);
    this.term_colours = new Map(terms.map((term, k) => [term, TERM_COLOURS[k % TERM_COLOURS.length]]));
  }

  code(name) { return this.whats.indexOf(name); }

  /** Links each arrival of a message with its sending, and each sending with its arrival or loss. */
  match_messages() {
    const n = this.length;
    this.sending = new Int32Array(n).fill(-1); // for an arrival: its sending
    this.arrival = new Int32Array(n).fill(-1); // for a sending: its arrival or loss
    const [send, invoke, reply, twice, deliver, request, lost, cut, dropped] =
      ["send", "invoke", "reply", "twice", "deliver", "request", "lost", "cut", "dropped"].map((name) => this.code(name));
    const in_flight = new Map();
    let last = -1;
    for (let i = 0; i < n; i++) {
      const what = this.what[i], message = this.message[i];
      const arrives = what === deliver || what === request || (what === reply && this.lane[i] >= 0 && this.lanes[this.lane[i]].is_client);
      if (arrives) {
        const from = in_flight.get(message);
        if (message >= 0 && from !== undefined) {
          this.sending[i] = from;
          if (this.arrival[from] < 0) this.arrival[from] = i;
          if (this.text[i] < 0) this.text[i] = this.text[from];
        }
      } else if (what === send || what === invoke || what === reply) {
        last = i;
        if (message >= 0) in_flight.set(message, i);
      } else if (what === twice) {
        in_flight.set(message, last);
      } else if (what === lost || what === cut) {
        const from = message >= 0 ? in_flight.get(message) : last;
        if (from !== undefined && from >= 0) { this.sending[i] = from; if (this.arrival[from] < 0) this.arrival[from] = i; }
      } else if (what === dropped && i > 0 && this.lane[i - 1] === this.lane[i]) {
        this.sending[i] = i - 1;
      }
    }
    // The messages to draw: pairs of records, or a sending without an arrival.
    const from = [], to = [];
    for (let i = 0; i < n; i++) {
      const what = this.what[i];
      const is_sending = what === send || what === invoke || (what === reply && this.sending[i] < 0 && !(this.lane[i] >= 0 && this.lanes[this.lane[i]].is_client));
      if (is_sending && this.arrival[i] < 0) { from.push(i); to.push(-1); }
      if (this.sending[i] >= 0 && what !== dropped) { from.push(this.sending[i]); to.push(i); }
    }
    const order = Uint32Array.from(from.keys()).sort((a, b) => from[a] - from[b]);
    this.messages = { from: Int32Array.from(order, (k) => from[k]), to: Int32Array.from(order, (k) => to[k]) };
    // The longest latency of a message. It limits the search for messages that were sent before a window begins.
    this.longest_latency = 0;
    for (let k = 0; k < from.length; k++) if (to[k] >= 0) this.longest_latency = Math.max(this.longest_latency, this.at[to[k]] - this.at[from[k]]);
  }

  /** Lists the records of each lane, and gives each record its position on its lane. */
  index_lanes() {
    this.on_lane = this.lanes.map(() => []);
    this.rank = new Int32Array(this.length).fill(-1);
    for (let i = 0; i < this.length; i++) {
      const lane = this.lane_of(i);
      if (lane >= 0) { this.rank[i] = this.on_lane[lane].length; this.on_lane[lane].push(i); }
    }
  }

  /** The lane on which a record happened; -1 for what happens to a message in flight. */
  lane_of(i) {
    const name = this.whats[this.what[i]];
    return name === "lost" || name === "cut" || name === "held" || name === "twice" ? -1 : this.lane[i];
  }

  /** Gives each record the kind by which it can be hidden. */
  assign_kinds() {
    const kinds = new Map();
    this.kinds = [];
    this.kind = new Uint16Array(this.length);
    const of_text = new Map();
    for (let i = 0; i < this.length; i++) {
      const what = this.whats[this.what[i]], group = GROUPS[what] ?? "other";
      let text = this.text[i];
      if (text < 0 && this.sending[i] >= 0) text = this.text[this.sending[i]];
      let name = what === "point" ? this.detail(i) : what;
      if (group === "messages" || group === "timers" || group === "facts") {
        if (text >= 0) {
          if (!of_text.has(text)) of_text.set(text, kind_of(this.texts[text]));
          name = of_text.get(text) || what;
        }
      }
      const key = `${group}/${name}`;
      if (!kinds.has(key)) { kinds.set(key, this.kinds.length); this.kinds.push({ group, name, count: 0, on: true }); }
      this.kind[i] = kinds.get(key);
      this.kinds[this.kind[i]].count += 1;
    }
  }

  detail(i) { return this.text[i] >= 0 ? this.texts[this.text[i]] : ""; }
  lane_name(lane) { return lane >= 0 ? this.lanes[lane].name : ""; }

  /** The record of the crash of a node, such as `n3`, at an instant. Returns -1 if there is none. */
  crash_at(at, node) {
    for (let i = this.records_until(at - 1); this.at[i] === at; i++) {
      if (this.whats[this.what[i]] === "crash" && this.lanes[this.lane[i]]?.id === node) return i;
    }
    return -1;
  }

  /** Collects the operations of clients, each from its first attempt to its end. */
  collect_operations() {
    this.operations = [];
    const open = new Map();
    for (let i = 0; i < this.length; i++) {
      const what = this.whats[this.what[i]];
      if (what !== "invoke" && what !== "return") continue;
      const [id, ...rest] = this.detail(i).split(" ");
      if (what === "invoke" && !open.has(id)) {
        const operation = { lane: this.lane[i], id, from: i, to: -1, begins: this.at[i], ends: Infinity, answer: "open", text: rest.join(" ") };
        open.set(id, operation);
        this.operations.push(operation);
      } else if (what === "return") {
        const operation = open.get(id) ?? { lane: this.lane[i], id, from: -1, begins: this.at[0], text: "" };
        if (operation.from < 0) this.operations.push(operation);
        Object.assign(operation, { to: i, ends: this.at[i], answer: rest[0].toLowerCase() });
        open.delete(id);
      }
    }
  }

  /** Collects the faults of nodes and links as intervals. */
  collect_faults() {
    const entries = new Map(this.faults.map((fault) => [fault.id, fault]));
    const on = new Map(), down = new Map();
    this.node_faults = []; // faults of nodes
    this.link_faults = []; // faults of links
    const end_faults = (list, at) => list.forEach((band) => { if (band.ends === Infinity) band.ends = at; });
    for (let i = 0; i < this.length; i++) {
      const what = this.whats[this.what[i]];
      if (GROUPS[what] !== "faults") continue;
      const at = this.at[i], lane = this.lane[i], detail = this.detail(i), id = detail.split(" ")[0];
      const entry = entries.get(id);
      if (what === "fault" && entry) {
        const list = on.get(id) ?? on.set(id, []).get(id);
        const about = { id, kind: entry.kind, begins: at, ends: Infinity, text: detail, record: i };
        if (entry.links.length > 0) {
          const band = { ...about, links: entry.links };
          this.link_faults.push(band);
          list.push(band);
        } else if (["pause", "slow", "drift", "disk_full", "request"].includes(entry.kind) && lane >= 0) {
          const band = { ...about, lane };
          this.node_faults.push(band);
          list.push(band);
        } else if (entry.kind === "retire" && lane >= 0) {
          this.node_faults.push({ ...about, lane, kind: "down", is_retired: true, text: `retired: ${detail}` });
        }
      } else if (what === "flap" && on.has(id)) {
        const list = on.get(id), last = list.at(-1);
        if (detail.endsWith(" off")) end_faults(list, at);
        else if (last) { const band = { ...last, begins: at, ends: Infinity, record: i }; this.link_faults.push(band); list.push(band); }
      } else if (what === "end" && on.has(id)) {
        end_faults(on.get(id), at);
        on.delete(id);
      } else if (what === "crash" || what === "refuse") {
        const band = { lane, kind: "down", begins: at, ends: Infinity, text: `${what === "crash" ? "crashed" : "stopped with an error"}${detail ? `: ${detail}` : ""}`, record: i };
        down.set(lane, band);
        this.node_faults.push(band);
        for (const list of on.values()) end_faults(list.filter((other) => other.lane === lane && other.kind === "pause"), at);
      } else if (what === "boot") {
        if (down.has(lane)) { down.get(lane).ends = at; down.delete(lane); }
      } else if (what === "phase") {
        if (detail.startsWith("liveness")) this.healed = at;
        for (const list of on.values()) end_faults(list, at);
      }
    }
    for (const band of [...this.node_faults, ...this.link_faults]) band.ends = Math.min(band.ends, this.end);
    for (const operation of this.operations) operation.ends = Math.min(operation.ends, this.end);
    this.assign_fault_rows();
  }

  /** Assigns each fault of links to a row in which it overlaps no other. */
  assign_fault_rows() {
    const free = [];
    this.link_faults.sort((a, b) => a.begins - b.begins);
    for (const band of this.link_faults) {
      let row = free.findIndex((ends) => ends <= band.begins);
      if (row < 0) row = free.push(0) - 1;
      free[row] = band.ends;
      band.row = row;
    }
    this.link_fault_rows = free.length;
  }

  /** The number of records up to an instant, including those at the instant. */
  records_until(at) {
    let [low, high] = [0, this.length];
    while (low < high) { const middle = (low + high) >> 1; if (this.at[middle] <= at) low = middle + 1; else high = middle; }
    return low;
  }

  /** The causal past of these records: for each lane the position of its last record in the past; -1 for none. */
  causal_past(records) {
    const frontier = new Int32Array(this.lanes.length).fill(-1);
    const todo = [];
    const reach = (i) => {
      const lane = i >= 0 ? this.lane_of(i) : -1;
      if (lane < 0 || this.rank[i] <= frontier[lane]) return;
      todo.push([lane, frontier[lane] + 1, this.rank[i]]);
      frontier[lane] = this.rank[i];
    };
    records.forEach(reach);
    while (todo.length > 0) {
      const [lane, from, to] = todo.pop();
      for (let k = from; k <= to; k++) {
        const i = this.on_lane[lane][k];
        if (this.sending[i] >= 0) reach(this.sending[i]);
      }
    }
    return frontier;
  }

  /** The records that show the violation: the last one of each node concerned, or of each lane if none is named. */
  violating_records() {
    if (!this.violation) return [];
    const end = this.records_until(this.violation.at);
    const last = (lane) => { const own = this.on_lane[lane]; let k = own.length - 1; while (k >= 0 && own[k] >= end) k--; return k >= 0 ? own[k] : -1; };
    const named = this.violation.lanes.length > 0 ? this.violation.lanes : this.lanes.keys();
    return [...named].map(last).filter((i) => i >= 0);
  }

  /** Describes a record in words. */
  describe(i) {
    const peer = this.lane_name(this.peer[i]) || "a node without a lane", detail = this.detail(i);
    const with_detail = (text) => (detail ? `${text}: ${detail}` : text);
    switch (this.whats[this.what[i]]) {
      case "deliver": return `receives from ${peer}: ${detail}`;
      case "timer": return `timer ${detail} fires`;
      case "request": return `receives a request from ${peer}: ${detail}`;
      case "synced": return with_detail("a sync completes");
      case "boot": return `starts: ${detail}`;
      case "send": return `sends to ${peer}: ${detail}`;
      case "lost": return `its message to ${peer} is lost`;
      case "cut": return `its message to ${peer} is dropped by a partition`;
      case "held": return `its message to ${peer} is delayed by a clog`;
      case "twice": return `its message to ${peer} is duplicated`;
      case "dropped": return with_detail("an input is dropped");
      case "persist": return `writes and waits for sync: ${detail}`;
      case "write": return `writes: ${detail}`;
      case "reply": return this.sending[i] >= 0 ? `receives a reply from ${peer}: ${detail}` : `replies to ${peer}: ${detail}`;
      case "fact": return `reports ${detail}`;
      case "refuse": return with_detail("stops with an error");
      case "invoke": return `sends a request to ${peer}: ${detail}`;
      case "return": return `completes ${detail}`;
      case "fault": return `fault ${detail}`;
      case "point": return `hits the fault point "${detail}"`;
      case "idle": return `no effect: ${detail}`;
      case "end": return `fault ends: ${detail}`;
      case "crash": return with_detail("crashes");
      case "flap": return `flaps: ${detail}`;
      case "reconnect": return `is connected to ${peer} again`;
      case "phase": return `phase begins: ${detail}`;
      default: return with_detail(this.whats[this.what[i]]);
    }
  }
}

/** The roles and the states of a node over time. */
class Node {
  constructor(run, { lane, briefs, pieces, base, changes, passed }) {
    Object.assign(this, { run, lane, pieces, base, changes, skipped_turns: passed });
    this.spans = briefs.map(([, begins, is], k) => ({ begins, ends: briefs[k + 1]?.[1] ?? run.end, role: is?.[0] ?? null, epoch: is?.[1] ?? 0 }));
    // The instants of the changes: a change happens at the instant of the last record before it.
    let i = 0;
    this.change_times = changes.map(([after]) => {
      while (i + 1 < run.length && run.place[i + 1] < after) i++;
      return run.length > 0 && run.place[i] < after ? run.at[i] : 0;
    });
    this.cached_states = new Map();
  }

  /** The index of the last change up to an instant; -1 if there is none. */
  change_at(at) {
    let [low, high] = [0, this.change_times.length];
    while (low < high) { const middle = (low + high) >> 1; if (this.change_times[middle] <= at) low = middle + 1; else high = middle; }
    return low - 1;
  }

  /** The state after a change, as numbers of pieces. */
  state(change) {
    const STRIDE = 256;
    let from = change;
    while (from >= 0 && !this.cached_states.has(from)) from--;
    const pieces = from >= 0 ? [...this.cached_states.get(from)] : [...this.base];
    for (let k = from + 1; k <= change; k++) {
      this.patch(pieces, k);
      if (k % STRIDE === 0) this.cached_states.set(k, [...pieces]);
    }
    return pieces;
  }

  patch(pieces, change) {
    const [, patches] = this.changes[change];
    for (let p = patches.length - 1; p >= 0; p--) { const [at, gone, fresh] = patches[p]; pieces.splice(at, gone, ...fresh); }
  }

  /** The pieces that a change has added, as positions in the state after it. */
  added_pieces(change) {
    const places = new Set();
    let shift = 0;
    for (const [at, gone, fresh] of this.changes[change]?.[1] ?? []) {
      fresh.forEach((_, k) => places.add(at + shift + k));
      shift += fresh.length - gone;
    }
    return places;
  }

  span_at(at) { return this.spans.findLast((span) => span.begins <= at); }
}

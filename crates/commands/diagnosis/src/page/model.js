// The account of the run: its entries in columns, sorted by the time at which they began. Times are in nanoseconds.

const by_id = (id) => document.getElementById(id);
const count = (n) => n.toLocaleString("en");

/** Formats an instant in whole microseconds. */
const format_instant = (ns) => `${(Math.floor(ns / 1e3) / 1e6).toFixed(6)}s`;

function format_span(ns) {
  const [unit, scale] = [["s", 1e9], ["ms", 1e6], ["us", 1e3]].find(([, scale]) => ns >= scale) ?? ["ns", 1];
  return `${Number((ns / scale).toPrecision(3))}${unit}`;
}

/** Shortens long runs of one character, other than a digit or a space, also if they are in base64. */
const without_padding = (text) => text.replace(/([^\d ])\1{12,}…?/gu, "$1$1$1…").replace(/(?!\d{4})([A-Za-z\d]{4})\1{12,}…?/g, "$1$1$1…");

/** Returns the first position in `0..length` at which `is_reached` holds, or else `length`. */
function first_where(length, is_reached) {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (is_reached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

class Account {
  /** Decodes the deflated JSON in base 64. */
  static async read() {
    const text = atob(by_id("account").textContent);
    const bytes = new Uint8Array(text.length);
    for (let n = 0; n < text.length; n++) bytes[n] = text.charCodeAt(n);
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
    return new Account(JSON.parse(await new Response(stream).text()), JSON.parse(by_id("facts").value));
  }

  constructor(columns, facts) {
    Object.assign(this, columns, facts);
    this.length = this.id.length;
    for (const column of [this.id, this.at]) for (let n = 1; n < this.length; n++) column[n] += column[n - 1];
    this.details = new Map(this.details);
    this.processes = new Map(this.processes);
    this.fault_at = new Map(this.faults.map((fault) => [fault.position, fault]));
    this.conflict = this.conflict.map((id) => this.position_of(id));
  }

  kind_of(n) {
    return this.kinds[this.kind[n]];
  }

  /** Returns the position of the entry with this id, or of the next one. */
  position_of(id) {
    return Math.min(first_where(this.length, (n) => this.id[n] >= id), this.length - 1);
  }

  /** Returns the position of the first entry that begins at this time or later. */
  position_at(time) {
    return first_where(this.length, (n) => this.at[n] >= time);
  }

  /** Returns the nodes that an entry concerns. */
  nodes_of(n) {
    const fault = this.fault_at.get(n);
    return fault ? [...fault.nodes, ...fault.links.flat(2)] : [this.node[n], this.peer[n]].filter((node) => node >= 0);
  }

  /** Returns the nodes that a fault has struck. Of each link, these are those on the smaller side. */
  struck_by({ nodes, links }) {
    const smaller = ([from, to]) => [...(from.length <= to.length ? from : []), ...(to.length <= from.length ? to : [])];
    return [...new Set(links.length > 0 ? links.flatMap(smaller) : nodes)];
  }

  who(n) {
    const name = (node, side) => [this.names[node], this.texts[this.processes.get(n)?.[side]]].filter(Boolean).join("/");
    return this.fault_at.get(n)?.id ?? this.nodes_of(n).map(name).join(" → ");
  }

  what(n) {
    const [text, outcome] = [this.texts[this.text[n]], this.texts[this.outcome[n]]];
    return outcome ? `${text} => ${outcome}` : text;
  }

  /** Returns all that is known about an entry, as lines of text. */
  describe(n) {
    const after = (column, text) => (column[n] >= 0 ? [`${text} after ${format_span(column[n])}`] : []);
    const steps = this.kind_of(n) === "request"
      ? [...after(this.arrived, "arrived"), ...after(this.answered, "answered"), ...after(this.returned, "the response arrived")]
      : this.until[n] > 0 ? after(this.until, "ended") : [];
    const protocol = this.port[n] >= 0 ? [`${this.texts[this.protocol[n]]} on port ${this.port[n]}`] : [];
    const facts = [...protocol, ...steps].join(", ");
    return [`${format_instant(this.at[n])} ${this.who(n)}: ${this.what(n)}`, ...(facts ? [facts] : []), ...(this.details.get(n) ?? [])];
  }
}

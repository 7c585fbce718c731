// The messages in the diagram: arrows between lanes, or one density where arrows would have less than a pixel between them.

const BLOCK = 24; // the width in pixels over which it is decided whether messages are crowded
const DENSITY_COLUMN = 4; // the width in pixels over which the density is counted
const MAX_LABELLED_MESSAGES = 60, MAX_ARROWHEADS = 1500, MAX_POINTABLE_MESSAGES = 12000;

class Messages {
  constructor(diagram) {
    Object.assign(this, { diagram, run: diagram.run, state: diagram.state, lines: [], crowded: [] });
    this.drawn = new Int32Array(this.run.lanes.length ** 2);
  }

  /** The range of messages that may be visible in the window. */
  visible() {
    const { run, state } = this, { from } = run.messages;
    const place = (at) => { let [low, high] = [0, from.length]; while (low < high) { const m = (low + high) >> 1; if (run.at[from[m]] < at) low = m + 1; else high = m; } return low; };
    return [place(state.from - run.longest_latency), place(state.to)];
  }

  is_shown(i) { return this.run.kinds[this.run.kind[i]].on && this.diagram.y.has(this.run.lane[i]); }
  is_crowded(x) { return this.crowded[Math.floor(x / BLOCK)] === true; }

  /** Finds the blocks in which messages are sent at more than one instant for every second pixel. Messages of one
      instant count once, because zooming in does not part them. */
  find_crowded(first, end) {
    const { run, diagram } = this, instants = new Array(Math.ceil(diagram.width / BLOCK)).fill(0);
    for (let k = first, last = -1; k < end; k++) {
      const i = run.messages.from[k], block = Math.floor(diagram.x(run.at[i]) / BLOCK);
      if (run.at[i] === last || block < 0 || block >= instants.length || !this.is_shown(i)) continue;
      last = run.at[i];
      instants[block] += 1;
    }
    // Beside a crowded block, half as many are enough, so that the picture does not change with every block.
    const is_full = (block) => instants[block] > BLOCK / 2;
    this.crowded = instants.map((n, block) => is_full(block) || (n > BLOCK / 4 && (is_full(block - 1) || is_full(block + 1))));
  }

  /** Sorts the visible messages into arrows, and counts for each column and each gap between two lanes. */
  collect() {
    const { run, state, diagram } = this, [first, end] = this.visible();
    this.find_crowded(first, end);
    const rows = diagram.shown.length, row_of = new Map(diagram.shown.map((lane, row) => [lane, row]));
    const counts = () => new Int32Array((Math.ceil(diagram.width / DENSITY_COLUMN) + BLOCK) * rows);
    Object.assign(this, { rows, number: 0, arrows: [], all: counts(), past: counts(), lost: counts() });
    const many = end - first > DENSE_RECORDS / 3;
    this.drawn.fill(-1);
    for (let k = first; k < end; k++) {
      const line = this.is_shown(run.messages.from[k]) ? this.line(run.messages.from[k], run.messages.to[k]) : null;
      if (line === null || line.ends < state.from) continue;
      this.number += 1;
      const on = run.lane[line.i], peer = run.peer[line.i];
      if (this.is_crowded(line.x1) && line.x2 - line.x1 < BLOCK) { this.count(line, row_of.get(on), row_of.get(peer)); continue; }
      // Of many slow messages on one link, one for each column is enough.
      const link = on * run.lanes.length + Math.max(peer, 0), bucket = Math.floor(line.x1 / DENSITY_COLUMN) * 2 + (line.lost ? 1 : 0);
      if (many && this.drawn[link] === bucket) continue;
      this.drawn[link] = bucket;
      this.arrows.push(line);
    }
    // So far, each count is the difference from the gap above.
    for (const sums of [this.all, this.past]) for (let k = 1; k < sums.length; k++) sums[k] += sums[k - 1];
    this.lines = this.arrows.length < MAX_POINTABLE_MESSAGES ? this.arrows : [];
  }

  /** The line of the message that is sent in record `i`, and arrives or is lost in record `j`. */
  line(i, j) {
    const { run, state, diagram } = this, { height } = diagram, peer = run.peer[i];
    // For a message to a node without a lane, only the beginning is drawn.
    const away = j < 0 && peer < 0, ends = j >= 0 ? run.at[j] : away ? run.at[i] : Math.min(state.to, run.end);
    const what = j >= 0 ? run.whats[run.what[j]] : "", lost = what === "lost" || what === "cut";
    const x1 = diagram.x(run.at[i]), y1 = diagram.y.get(run.lane[i]);
    let [x2, y2] = [diagram.x(ends), diagram.y.get(peer) ?? y1 + height * 0.6];
    // A message that is lost at once has no arrival. It is drawn as a stub towards its receiver.
    if (what === "lost" || (lost && run.at[j] === run.at[i])) [x2, y2] = [x1 + 12, y1 + Math.sign(y2 - y1) * (height / 2 - 5)];
    if (away) [x2, y2] = [x1 + 8, y1 + 10];
    return { x1, y1, x2, y2, i, j, ends, lost, open: j < 0 && !away, past: diagram.is_past(i) && (j < 0 || lost || diagram.is_past(j)) };
  }

  /** Counts a message in all gaps that it crosses; a lost one only in the first. */
  count({ x1, lost, past }, from, to) {
    if (to === undefined || to === from) return;
    const column = Math.floor(x1 / DENSITY_COLUMN) * this.rows;
    if (lost) { this.lost[column + (to > from ? from : from - 1)] += 1; return; }
    for (const sums of past ? [this.all, this.past] : [this.all]) { sums[column + Math.min(from, to)] += 1; sums[column + Math.max(from, to)] -= 1; }
  }

  /** Shades the gaps between lanes: the darker, the more messages cross them. */
  draw_density() {
    const { context: c, colour, height, top } = this.diagram, most = this.all.reduce((a, b) => Math.max(a, b), 16);
    this.all.forEach((n, k) => {
      const x = Math.floor(k / this.rows) * DENSITY_COLUMN, y = top + ((k % this.rows) + 0.5) * height;
      if (n > 0) {
        const is_past = this.past[k] > 0;
        c.fillStyle = is_past && this.state.frontier !== null ? colour.accent : colour.dim;
        c.globalAlpha = (0.05 + 0.33 * Math.sqrt(n / most)) * (is_past ? 1 : 0.5);
        c.fillRect(x, y, DENSITY_COLUMN, height);
      }
      if (this.lost[k] > 0) { c.fillStyle = colour.bad; c.globalAlpha = 0.8; c.fillRect(x + 0.5, y + height / 2 + 1, DENSITY_COLUMN - 1, 2); }
    });
    c.globalAlpha = 1;
  }

  /** What the density at a position stands for; null where there is none. */
  density_at(x, y) {
    const { diagram } = this, row = Math.floor((y - diagram.top) / diagram.height - 0.5), k = Math.floor(x / DENSITY_COLUMN) * this.rows + row;
    if (row < 0 || row >= this.rows || !(this.all[k] + this.lost[k] > 0)) return null;
    const lost = this.lost[k] > 0 ? `, ${count(this.lost[k])} lost` : "";
    return { record: -1, text: `${count(this.all[k])} ${this.all[k] === 1 ? "message crosses" : "messages cross"} here${lost}; zoom in to see each` };
  }

  draw_arrows() {
    const { arrows, diagram } = this, few = arrows.length < MAX_ARROWHEADS;
    for (const past of [false, true]) this.draw_delivered(arrows.filter((line) => line.past === past && !line.lost), past, few);
    this.draw_lost(arrows.filter((line) => line.lost), few);
    diagram.context.globalAlpha = 1;
    if (this.number < MAX_LABELLED_MESSAGES) arrows.forEach((line) => this.label(line));
  }

  draw_delivered(lines, past, few) {
    const { context: c, colour } = this.diagram, highlights = this.state.frontier !== null && past;
    // Beside a density, single arrows must not look like more.
    const all = this.crowded.includes(true) ? Math.max(this.arrows.length, 601) : this.arrows.length;
    c.strokeStyle = c.fillStyle = highlights ? colour.accent : colour.ink;
    c.lineWidth = highlights && all < 400 ? 1.5 : 1;
    c.globalAlpha = past ? (all > 3000 ? 0.1 : all > 1500 ? 0.25 : all > 600 ? 0.4 : 0.7) : all > 3000 ? 0.05 : 0.13;
    // In batches, because one long path is slow to stroke.
    for (let start = 0; start < lines.length; start += 400) {
      c.beginPath();
      for (const { x1, y1, x2, y2 } of lines.slice(start, start + 400)) { c.moveTo(x1, y1); c.lineTo(x2, y2); }
      c.stroke();
    }
    if (few) lines.forEach((line) => (line.open ? this.draw_ring(line) : this.draw_arrowhead(line)));
  }

  draw_lost(lines, few) {
    const { context: c, colour } = this.diagram;
    c.strokeStyle = colour.bad; c.lineWidth = 1.2;
    c.setLineDash([4, 3]);
    for (const past of [false, true]) {
      c.globalAlpha = past ? 0.85 : 0.25;
      c.beginPath();
      for (const { x1, y1, x2, y2, past: own } of lines) if (own === past) { c.moveTo(x1, y1); c.lineTo(x2, y2); }
      c.stroke();
    }
    c.setLineDash([]);
    c.beginPath();
    const r = few ? 3.5 : 2;
    for (const { x2: x, y2: y } of lines) { c.moveTo(x - r, y - r); c.lineTo(x + r, y + r); c.moveTo(x - r, y + r); c.lineTo(x + r, y - r); }
    c.globalAlpha = 0.9; c.stroke();
  }

  draw_arrowhead({ x1, y1, x2, y2 }) {
    const c = this.diagram.context, angle = Math.atan2(y2 - y1, x2 - x1), size = 6;
    c.beginPath(); c.moveTo(x2, y2);
    for (const turn of [-0.38, 0.38]) c.lineTo(x2 - size * Math.cos(angle + turn), y2 - size * Math.sin(angle + turn));
    c.fill();
  }

  draw_ring({ x2, y2 }) { const c = this.diagram.context; c.beginPath(); c.arc(x2, y2, 3, 0, 7); c.stroke(); }

  label({ x1, y1, x2, y2, i, past }) {
    const { context: c, colour, labels } = this.diagram, text = this.run.kinds[this.run.kind[i]].name;
    labels.add("message", { text, x: x1 + (x2 - x1) * 0.42 - c.measureText(text).width / 2, y: y1 + (y2 - y1) * 0.42, colour: colour.dim, halo: true, faint: !past });
  }
}

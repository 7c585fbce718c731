// The diagram: a lane for each service, an arrow for each request, and a band for each fault.

const [AXIS, MOST_LANES] = [38, 100];
/** Beyond this many arrows in view, only some of the successful ones are drawn. */
const MOST_ARROWS = 2500;
/** How many entries before the left edge are looked at, since they may reach into the view. */
const LOOKBACK = 2000;

/** Gives a canvas its size in pixels of the screen, and returns its context with the colours of the page. */
function prepare(canvas, height) {
  const [ratio, style] = [window.devicePixelRatio || 1, getComputedStyle(canvas)];
  canvas.style.height = `${height}px`;
  [canvas.width, canvas.height] = [canvas.clientWidth * ratio, height * ratio];
  const pen = canvas.getContext("2d");
  pen.scale(ratio, ratio);
  pen.font = "12px system-ui, sans-serif";
  pen.textBaseline = "middle";
  return [pen, Object.fromEntries(["ink", "dim", "line", "lane", "page", "accent", "bad", "warning"].map((name) => [name, style.getPropertyValue(`--${name}`)]))];
}

function stroke(pen, points, dashes = []) {
  pen.setLineDash(dashes);
  pen.beginPath();
  for (const [x, y] of points) pen.lineTo(x, y);
  pen.stroke();
}

class Diagram {
  constructor(account) {
    [this.account, this.canvas, this.selected] = [account, by_id("diagram"), -1];
    this.lanes = Math.min(account.names.length, MOST_LANES);
    this.lane_height = Math.max(26, Math.min(90, 280 / this.lanes));
    this.view = [0, account.end];
    /** The arrows that were drawn last, each with its entry and its ends. */
    this.arrows = [];
    /** The boxes in which a click selects a fault, each with its entry. */
    this.fault_boxes = [];
  }

  x(time) {
    return this.left + ((time - this.view[0]) / (this.view[1] - this.view[0])) * (this.width - this.left);
  }

  time_at(x) {
    return this.view[0] + ((x - this.left) / (this.width - this.left)) * (this.view[1] - this.view[0]);
  }

  y(node) {
    return AXIS + (Math.min(node, this.lanes - 1) + 0.5) * this.lane_height;
  }

  show(from, to) {
    const length = Math.min(Math.max(to - from, 1e4), this.account.end * 1.02 + 1e4);
    const start = Math.max(0, Math.min(from, this.account.end * 1.02 - length));
    this.view = [start, start + length];
    this.draw();
  }

  /** Shows an instant with some requests on either side. */
  show_around(time) {
    const { account } = this;
    const reach = (step) => {
      let [n, found, far] = [account.position_at(time) - (step < 0), 0, 0];
      for (const most = this.canvas.clientWidth / 90; n >= 0 && n < account.length && found < most; n += step) {
        if (account.peer[n] >= 0) [found, far] = [found + 1, Math.abs(account.at[n] - time)];
      }
      return far;
    };
    const half = Math.min(Math.max(Math.min(reach(-1), reach(1)), Math.max(reach(-1), reach(1)) / 8, 1e7) * 1.15, 2e9);
    this.show(time - half, time + half);
  }

  /** Shows these entries together, with a margin. */
  show_all(entries) {
    const { at, until } = this.account;
    const [from, to] = [Math.min(...entries.map((n) => at[n])), Math.max(...entries.map((n) => at[n] + Math.max(until[n], 0)))];
    const margin = Math.max((to - from) / 4, 5e6);
    this.show(from - margin, to + margin);
  }

  zoom(factor, around = (this.view[0] + this.view[1]) / 2) {
    this.show(...this.view.map((edge) => around + (edge - around) * factor));
  }

  draw() {
    const { account } = this;
    const height = AXIS + this.lanes * this.lane_height;
    const [pen, colours] = prepare(this.canvas, height);
    this.width = this.canvas.clientWidth;
    this.left = Math.min(Math.max(...account.names.slice(0, this.lanes).map((name) => pen.measureText(name).width)) + 16, this.width / 4);
    for (let lane = 0; lane < this.lanes; lane++) {
      [pen.fillStyle, pen.strokeStyle] = [colours.ink, colours.line];
      pen.fillText(account.names[lane], 6, this.y(lane), this.left - 12);
      stroke(pen, [[this.left, this.y(lane)], [this.width, this.y(lane)]]);
    }
    pen.beginPath();
    pen.rect(this.left, 0, this.width, height);
    pen.clip();
    this.labels = [];
    this.draw_axis(pen, colours, height);
    this.draw_faults(pen, colours, height);
    this.draw_entries(pen, colours);
    this.draw_overview();
    by_id("extent").textContent = this.view.map(format_instant).join(" to ");
  }

  /** Writes a text unless it would cover another one. Returns its left and its right edge if it was written. */
  label(pen, text, [x, y], colours, colour) {
    const width = pen.measureText(text).width;
    const left = Math.max(this.left + 2, Math.min(x, this.width - width - 2));
    if (this.labels.some(([a, b, at]) => left < b + 4 && a < left + width + 4 && Math.abs(at - y) < 13)) return null;
    this.labels.push([left, left + width, y]);
    [pen.fillStyle, pen.globalAlpha] = [colours.page, 0.8];
    pen.fillRect(left - 1, y - 7, width + 2, 14);
    [pen.fillStyle, pen.globalAlpha] = [colour, 1];
    pen.fillText(text, left, y);
    return [left, left + width];
  }

  draw_axis(pen, colours, height) {
    const wanted = ((this.view[1] - this.view[0]) * 110) / (this.width - this.left);
    const power = 10 ** Math.floor(Math.log10(wanted));
    const step = [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= wanted);
    [pen.fillStyle, pen.strokeStyle] = [colours.dim, colours.lane];
    for (let time = Math.ceil(this.view[0] / step) * step; time < this.view[1]; time += step) {
      stroke(pen, [[this.x(time), 0], [this.x(time), height]]);
      pen.fillText(`${(time / 1e9).toFixed(Math.max(0, 9 - Math.floor(Math.log10(step))))}s`, this.x(time) + 3, 10);
    }
    const { violation } = this.account;
    if (violation === null || violation < this.view[0] || violation > this.view[1]) return;
    pen.strokeStyle = colours.bad;
    stroke(pen, [[this.x(violation), 20], [this.x(violation), height]]);
    this.label(pen, "violation", [this.x(violation) + 3, 28], colours, colours.bad);
  }

  /** Draws a band on each node that a fault has struck. Faults that strike fewer nodes are drawn last, and get the click. */
  draw_faults(pen, colours, height) {
    const { account } = this;
    const visible = account.faults.map((fault) => {
      const [begins, lasts] = [account.at[fault.position], account.until[fault.position]];
      return { ...fault, struck: account.struck_by(fault), from: this.x(begins), to: this.x(lasts < 0 ? account.end : begins + lasts) };
    }).filter(({ from, to }) => to >= this.left && from <= this.width).sort((a, b) => b.struck.length - a.struck.length);
    this.fault_boxes = [];
    for (const { position: n, stops_nodes, struck, from, to } of visible) {
      [pen.fillStyle, pen.strokeStyle, pen.globalAlpha] = [stops_nodes ? colours.bad : colours.warning, colours.warning, n === this.selected ? 0.4 : 0.2];
      const left = Math.max(from, 0);
      const right = Math.max(left + 2, Math.min(to, this.width));
      for (const y of struck.map((node) => this.y(node))) {
        pen.fillRect(left, y - 10, right - left, 20);
        this.fault_boxes.push({ n, left: left - 3, right: right + 3, top: y - 10, bottom: y + 10 });
      }
      [pen.globalAlpha, pen.lineWidth] = [1, n === this.selected ? 2 : 1];
      stroke(pen, [[from, 20], [from, height]], [4, 3]);
      this.fault_boxes.push({ n, left: from - 3, right: from + 3, top: 20, bottom: height });
    }
    pen.lineWidth = 1;
    for (const fault of visible.toReversed()) this.label_fault(pen, colours, fault);
  }

  /** Writes the id of a fault above the lanes, and who is cut off below its band if that is wide enough. */
  label_fault(pen, colours, { position: n, id, isolation, struck, from, to }) {
    const write = (text, y) => {
      const edges = this.label(pen, text, [from + 3, y], colours, colours.warning);
      if (edges) this.fault_boxes.push({ n, left: edges[0], right: edges[1], top: y - 8, bottom: y + 8 });
    };
    write(n === this.selected ? `${id}: ${isolation ?? this.account.what(n).split(",")[0]}` : id, 28);
    const room = Math.min(to, this.width) - Math.max(from, this.left);
    const text = isolation && [isolation, "cut off"].find((it) => pen.measureText(it).width + 6 <= room);
    if (text) write(text, this.y(struck.at(-1)) + (this.lane_height >= 50 ? 19 : 0));
  }

  draw_entries(pen, colours) {
    const { account } = this;
    const [first, last] = this.view.map((time) => account.position_at(time));
    const requests = [];
    for (let n = Math.max(0, first - LOOKBACK); n < last; n++) {
      if (account.peer[n] >= 0 && (n >= first || account.at[n] + account.until[n] >= this.view[0])) requests.push(n);
      else if (n >= first && account.node[n] >= 0 && account.kind_of(n) !== "fault" && (account.is_bad[n] || last - first < 4 * MOST_ARROWS)) {
        pen.fillStyle = account.is_bad[n] ? colours.bad : colours.dim;
        pen.fillRect(this.x(account.at[n]), this.y(account.node[n]) - (account.kind_of(n) === "call" ? 0 : 5), 1.5, 5);
      }
    }
    const sampled = (all) => all.filter((_, place) => place % Math.ceil(all.length / MOST_ARROWS) === 0);
    const [good, bad] = [0, 1].map((is_bad) => sampled(requests.filter((n) => account.is_bad[n] === is_bad && !this.is_marked(n))));
    const drawn = [...good, ...bad, ...requests.filter((n) => this.is_marked(n))];
    this.arrows = drawn.map((n) => this.draw_arrow(pen, colours, n, requests.length > 300));
    for (const { n, from, to } of this.arrows.toReversed().slice(0, requests.length > 80 ? 8 : 80)) {
      const [text, part] = [without_padding(account.texts[account.text[n]]), 0.3 + (n % 3) * 0.2];
      const place = [from[0] + (to[0] - from[0]) * part + 4, from[1] + (to[1] - from[1]) * part];
      this.label(pen, text.length > 28 ? `${text.slice(0, 27)}…` : text, place, colours, account.is_bad[n] ? colours.bad : colours.ink);
    }
  }

  /** Whether an entry is selected, or is one of the operations that are impossible together. */
  is_marked(n) {
    return n === this.selected || this.account.conflict.includes(n);
  }

  draw_arrow(pen, colours, n, is_crowded) {
    const { account } = this;
    const [x, own, other] = [(after) => this.x(account.at[n] + after), this.y(account.node[n]), this.y(account.peer[n])];
    const is_lost = account.arrived[n] < 0 || account.kind_of(n) === "connection";
    const from = [x(0), own];
    const to = is_lost ? [from[0] + 6, own + (other - own) * (account.arrived[n] < 0 ? 0.85 : 1)] : [x(account.arrived[n]), other];
    if (own === other) to[1] -= 12;
    pen.strokeStyle = pen.fillStyle = account.is_bad[n] ? colours.bad : this.is_marked(n) ? colours.ink : colours.accent;
    [pen.lineWidth, pen.globalAlpha] = [this.is_marked(n) ? 2.5 : 1.2, is_crowded && !account.is_bad[n] && !this.is_marked(n) ? 0.35 : 1];
    stroke(pen, [from, to]);
    const angle = Math.atan2(to[1] - from[1], to[0] - from[0]);
    if (!is_crowded) stroke(pen, [-0.45, null, 0.45].map((turn) => (turn === null ? to : [to[0] - 8 * Math.cos(angle + turn), to[1] - 8 * Math.sin(angle + turn)])));
    if (account.answered[n] >= 0 && !is_crowded) {
      const back = account.returned[n] < 0 ? [x(account.answered[n]) + 6, (own + other) / 2] : [x(account.returned[n]), own];
      pen.lineWidth = 1;
      stroke(pen, [to, [x(account.answered[n]), other], back], [1.5, 3]);
    }
    [pen.lineWidth, pen.globalAlpha] = [1, 1];
    return { n, from, to };
  }

  /** Draws the whole run with its faults, and the part that is in view. */
  draw_overview() {
    const { account } = this;
    const [pen, colours] = prepare(by_id("overview"), 26);
    const x = (time) => (time / account.end) * (by_id("overview").clientWidth - 2);
    [pen.fillStyle, pen.globalAlpha] = [colours.accent, 0.3];
    pen.fillRect(x(this.view[0]), 0, Math.max(3, x(this.view[1] - this.view[0])), 26);
    [pen.fillStyle, pen.globalAlpha] = [colours.warning, 1];
    for (const { position } of account.faults) pen.fillRect(x(account.at[position]), 9, Math.max(2, x(account.until[position])), 8);
    pen.fillStyle = colours.bad;
    if (account.violation !== null) pen.fillRect(x(account.violation), 0, 2, 26);
  }

  /** Returns the entry at a point: an arrow that is very near, a fault, the nearest arrow, or else the entry that is nearest in time. */
  entry_at(x, y) {
    const distance = ({ from, to }) => {
      const [dx, dy] = [to[0] - from[0], to[1] - from[1]];
      const part = Math.max(0, Math.min(1, ((x - from[0]) * dx + (y - from[1]) * dy) / (dx * dx + dy * dy || 1)));
      return Math.hypot(from[0] + part * dx - x, from[1] + part * dy - y);
    };
    const near = this.arrows.filter((arrow) => distance(arrow) < 8).sort((a, b) => distance(a) - distance(b));
    const fault = this.fault_boxes.findLast(({ left, right, top, bottom }) => x >= left && x <= right && y >= top && y <= bottom);
    // In a crowded view, every point of a band is near an arrow.
    if (fault && (near.length !== 1 || distance(near[0]) > 3)) return fault.n;
    return near[0]?.n ?? Math.min(this.account.position_at(this.time_at(x - 3)), this.account.length - 1);
  }
}

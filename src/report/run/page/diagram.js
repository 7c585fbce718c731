// The space-time diagram: time runs to the right, each node and client has a lane, and messages are arrows between lanes.
// Only the visible window is drawn. Of items of one type that fall on the same pixels, only one is drawn.

const GUTTER = 104, AXIS_HEIGHT = 22, LINK_FAULT_HEIGHT = 13, RIGHT_MARGIN = 10;
const MAX_LINK_FAULT_ROWS = 8; // if there are more, some share a row
const EPOCH_COLOURS = ["#0072b2", "#d55e00", "#008a63", "#b5548a", "#a67600"]; // from Okabe and Ito, darkened for white text
const DENSE_RECORDS = 5000; // with more records than this in the window, only rare ones are drawn
const MAX_LABELLED_MESSAGES = 60, MAX_ARROWHEADS = 1500;

class Diagram {
  constructor(run, canvas, state) {
    Object.assign(this, { run, canvas, state, context: canvas.getContext("2d"), hit_areas: [] });
    this.drawn = new Int32Array(run.lanes.length ** 2);
  }

  /** The colours of the style sheet, light or dark. */
  colours() {
    const style = getComputedStyle(document.documentElement);
    const names = ["page", "lane", "ink", "dim", "line", "accent", "bad", "ok", "ok-edge", "fail", "fail-edge", "info-edge", "down", "paused", "slow", "cut", "clog", "lossy"];
    return Object.fromEntries(names.map((name) => [name.replace("-", "_"), style.getPropertyValue(`--${name}`).trim()]));
  }

  /** Computes the layout of the visible lanes. */
  measure() {
    const { run, canvas, state } = this;
    const ratio = window.devicePixelRatio || 1, width = canvas.clientWidth;
    const shown = run.lanes.map((_, lane) => lane).filter((lane) => state.lane_on[lane]);
    const room = Math.max(260, Math.min(window.innerHeight * 0.62, 640)) - AXIS_HEIGHT;
    const rows = Math.min(run.link_fault_rows, MAX_LINK_FAULT_ROWS);
    this.top = AXIS_HEIGHT + (rows > 0 ? rows * LINK_FAULT_HEIGHT + 8 : 0);
    this.height = Math.max(22, Math.min(54, Math.floor((room - this.top) / Math.max(1, shown.length))));
    const height = this.top + shown.length * this.height + 10;
    this.y = new Map(shown.map((lane, row) => [lane, this.top + (row + 0.5) * this.height]));
    Object.assign(this, { width, shown, rows, bottom: height - 8 });
    if (canvas.width !== Math.round(width * ratio) || canvas.height !== Math.round(height * ratio)) {
      canvas.style.height = `${height}px`;
      [canvas.width, canvas.height] = [Math.round(width * ratio), Math.round(height * ratio)];
    }
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  x(at) { return GUTTER + ((at - this.state.from) / (this.state.to - this.state.from)) * (this.width - GUTTER - RIGHT_MARGIN); }
  time(x) { return this.state.from + ((x - GUTTER) / (this.width - GUTTER - RIGHT_MARGIN)) * (this.state.to - this.state.from); }
  lane_at(y) { return this.shown[Math.floor((y - this.top) / this.height)] ?? -1; }

  draw() {
    this.measure();
    const { context: c, width, canvas } = this;
    this.colour = this.colours();
    [this.hit_areas, this.labels, this.boxes] = [[], [], []];
    c.font = "11px system-ui, sans-serif";
    c.textBaseline = "middle";
    c.fillStyle = this.colour.page;
    c.fillRect(0, 0, width, canvas.height);
    this.draw_lanes();
    c.save();
    c.beginPath();
    c.rect(GUTTER, 0, width - GUTTER, canvas.height);
    c.clip();
    this.draw_axis();
    this.draw_link_faults();
    const { from, to } = this.state, dense = this.run.records_until(to) - this.run.records_until(from - 1) > DENSE_RECORDS;
    if (dense) this.draw_messages();
    this.draw_roles();
    this.draw_node_faults();
    this.draw_operations();
    if (!dense) this.draw_messages();
    this.draw_records(dense);
    this.draw_role_labels();
    this.labelled_messages.forEach((line) => this.draw_message_label(line));
    c.globalAlpha = 1;
    this.draw_instants();
    c.restore();
    this.draw_gutter();
  }

  draw_lanes() {
    const { context: c, colour, height, width, state } = this;
    this.shown.forEach((lane, row) => {
      const top = this.top + row * height;
      c.fillStyle = colour.lane;
      if (row % 2 === 0) c.fillRect(0, top, width, height);
      if (lane === state.lane) { c.strokeStyle = colour.accent; c.lineWidth = 1; c.strokeRect(0.5, top + 0.5, width - 1, height - 1); }
      c.strokeStyle = colour.line;
      c.beginPath(); c.moveTo(GUTTER, this.y.get(lane)); c.lineTo(width, this.y.get(lane)); c.stroke();
    });
  }

  draw_gutter() {
    const { context: c, colour, run, state } = this;
    this.shown.forEach((lane) => {
      const y = this.y.get(lane), { name, is_client } = run.lanes[lane];
      const span = run.node_of_lane.get(lane)?.span_at(state.at);
      const about = is_client ? "client" : span === undefined ? "not started" : span.role === null ? "down" : `${span.role}${span.epoch > 0 ? ` ${span.epoch}` : ""}`;
      const two = this.height >= 30 && about !== "";
      c.fillStyle = colour.ink; c.font = "600 13px system-ui, sans-serif";
      c.fillText(name, 10, two ? y - 7 : y);
      c.fillStyle = colour.dim; c.font = "11px system-ui, sans-serif";
      c.fillText(about, two ? 10 : 44, two ? y + 8 : y, two ? GUTTER - 14 : GUTTER - 48);
    });
  }

  draw_axis() {
    const { context: c, colour, width, state } = this;
    const span = state.to - state.from, most = Math.max(2, Math.floor((width - GUTTER) / 110));
    const rough = span / most, power = 10 ** Math.floor(Math.log10(rough));
    const step = Math.max(1, [1, 2, 5, 10].map((n) => n * power).find((n) => n >= rough));
    c.strokeStyle = colour.line; c.fillStyle = colour.dim; c.lineWidth = 1; c.textAlign = "left";
    for (let at = Math.ceil(state.from / step) * step; at <= state.to; at += step) {
      const x = Math.round(this.x(at)) + 0.5;
      c.globalAlpha = 0.55;
      c.beginPath(); c.moveTo(x, 4); c.lineTo(x, this.bottom); c.stroke();
      c.globalAlpha = 1;
      c.fillText(format_instant(Math.round(at)), x + 4, 11);
    }
  }

  /** The visible part of an interval, in pixels. */
  clipped(begins, ends) {
    return [Math.max(this.x(begins), GUTTER - 4), Math.min(this.x(ends), this.width + 4)];
  }

  in_window({ begins, ends }) { return ends >= this.state.from && begins <= this.state.to; }

  fault_colour(kind) {
    const { colour } = this;
    return { partition: colour.cut, clog: colour.clog, pause: colour.paused, slow: colour.slow, drift: colour.slow, disk_full: colour.lossy, down: colour.down }[kind] ?? colour.lossy;
  }

  /** Draws faults of links: in full above the lanes, and as a strip under each lane concerned. */
  draw_link_faults() {
    const { context: c, colour, run } = this;
    for (const band of run.link_faults) {
      if (!this.in_window(band)) continue;
      const [left, right] = this.clipped(band.begins, band.ends);
      const wide = Math.max(2, right - left), top = AXIS_HEIGHT + 2 + (band.row % MAX_LINK_FAULT_ROWS) * LINK_FAULT_HEIGHT;
      c.fillStyle = this.fault_colour(band.kind);
      c.globalAlpha = 0.3; c.fillRect(left, top, wide, LINK_FAULT_HEIGHT - 2);
      c.globalAlpha = 1; c.fillRect(left, top, Math.min(2, wide), LINK_FAULT_HEIGHT - 2);
      this.hit_areas.push({ left, right: left + wide, top, bottom: top + LINK_FAULT_HEIGHT, text: `${band.kind}: ${band.text}`, record: band.record });
      if (wide > 50) {
        c.save(); c.beginPath(); c.rect(left, top, wide, LINK_FAULT_HEIGHT); c.clip();
        c.fillStyle = colour.ink; c.font = "10px system-ui, sans-serif";
        c.fillText(this.link_fault_label(band), Math.max(left, GUTTER) + 5, top + LINK_FAULT_HEIGHT / 2 - 0.5);
        c.restore();
      }
      c.fillStyle = this.fault_colour(band.kind);
      // Only the smaller side of a cut is marked: it is the one that is cut off.
      const about = new Set(band.links.flatMap(([from, to]) => (from.length < to.length ? from : to.length < from.length ? to : [...from, ...to])));
      for (const lane of about) {
        if (!this.y.has(lane)) continue;
        const y = this.y.get(lane) + this.height / 2 - 4;
        c.globalAlpha = 0.75; c.fillRect(left, y, wide, 3); c.globalAlpha = 1;
      }
    }
    c.font = "11px system-ui, sans-serif";
  }

  link_fault_label(band) {
    const name = (lanes) => {
      // Consecutive nodes are written as a range.
      const rows = [];
      for (const lane of lanes) { const row = rows.at(-1); if (row && row[1] === lane - 1) row[1] = lane; else rows.push([lane, lane]); }
      return rows.map(([first, last]) => this.run.lane_name(first) + (first === last ? "" : `${last === first + 1 ? " " : "-"}${this.run.lane_name(last)}`)).join(" ");
    };
    const links = band.links.map(([from, to]) => `${name(from)} ↛ ${name(to)}`);
    const sign = band.kind === "partition" ? links.join(", ") : links.join(", ").replaceAll("↛", "→");
    return `${band.id}  ${sign}`;
  }

  draw_node_faults() {
    const { context: c, run, height } = this;
    for (const band of run.node_faults) {
      if (!this.in_window(band) || !this.y.has(band.lane)) continue;
      const [left, right] = this.clipped(band.begins, band.ends), wide = Math.max(3, right - left);
      const y = this.y.get(band.lane), top = y - height / 2 + 3, tall = height - 8;
      const paint = this.fault_colour(band.kind);
      c.save();
      c.beginPath(); c.rect(left, top, wide, tall); c.clip();
      c.globalAlpha = 0.12; c.fillStyle = paint; c.fillRect(left, top, wide, tall);
      c.globalAlpha = 0.6; c.strokeStyle = paint; c.lineWidth = 1.4;
      if (band.kind === "down") this.draw_hatching(left, top, wide, tall);
      else if (band.kind === "pause") this.draw_dots(left, top, wide, tall);
      else { c.setLineDash([5, 4]); c.strokeRect(left + 1, top + 1, wide - 2, tall - 2); c.setLineDash([]); }
      c.globalAlpha = 1;
      const label = band.kind === "down" ? (band.text.startsWith("retired") ? "retired" : "down") : band.kind === "pause" ? "paused" : band.kind.replace("_", " ");
      if (wide > 60) {
        const at = Math.max(left, GUTTER) + 6, room = c.measureText(label).width + 6;
        c.fillStyle = this.colour.page; c.fillRect(at - 3, y - 8, room, 15);
        c.fillStyle = paint; c.fillText(label, at, y);
      }
      c.restore();
      this.hit_areas.push({ left, right: left + wide, top, bottom: top + tall, text: `${run.lane_name(band.lane)} ${label}: ${band.text}`, record: band.record });
    }
  }

  draw_hatching(left, top, wide, tall) {
    const c = this.context;
    const begin = Math.floor((Math.max(left, GUTTER) - tall) / 7) * 7;
    c.beginPath();
    for (let x = begin; x < left + wide; x += 7) { c.moveTo(x, top + tall); c.lineTo(x + tall, top); }
    c.stroke();
  }

  draw_dots(left, top, wide, tall) {
    const c = this.context;
    c.fillStyle = c.strokeStyle;
    c.beginPath();
    for (let x = Math.floor(Math.max(left, GUTTER) / 7) * 7; x < left + wide; x += 7) for (let y = top + 4; y < top + tall; y += 7) c.rect(x, y, 2, 2);
    c.fill();
  }

  /** Draws the role of each node over time: the colour stands for the term, and leaders have a broad line. */
  draw_roles() {
    const { context: c, colour, run } = this;
    for (const node of run.nodes) {
      const y = this.y.get(node.lane);
      if (y === undefined) continue;
      let last = -1;
      for (const span of node.spans) {
        if (!this.in_window(span) || span.role === null) continue;
        const [left, right] = this.clipped(span.begins, span.ends), leads = run.leader_role !== null && span.role === run.leader_role;
        if (right - left < 1 && Math.round(left) === last && !leads) continue;
        last = Math.round(left);
        const wide = Math.max(leads ? 2 : 1, right - left), tall = leads ? 14 : 3;
        c.fillStyle = span.epoch > 0 ? EPOCH_COLOURS[span.epoch % EPOCH_COLOURS.length] : colour.dim;
        c.globalAlpha = leads ? 1 : 0.8;
        c.fillRect(left, y - tall / 2, wide, tall);
        c.globalAlpha = 1;
        const label = `${span.role}${span.epoch > 0 ? ` ${span.epoch}` : ""}`, room = c.measureText(label).width;
        if (label !== "" && wide > room + 10 && (leads || this.height >= 30)) this.labels.push({ label, room, x: Math.max(left, GUTTER) + 5, y, paint: leads ? c.fillStyle : null });
      }
    }
  }

  /** Draws the names of roles, on top of everything else on the lanes. */
  draw_role_labels() {
    const { context: c, colour } = this;
    for (const { label, room, x, y, paint } of this.labels) {
      this.reserve_space(x, paint !== null ? y - 7 : y + 4, room, 13);
      if (paint !== null) { c.fillStyle = paint; c.fillRect(x - 5, y - 7, room + 9, 14); }
      c.fillStyle = paint !== null ? "#fff" : colour.dim;
      c.fillText(label, x, paint !== null ? y + 0.5 : y + 10);
    }
  }

  draw_operations() {
    const { context: c, colour, run } = this;
    const last = new Map();
    for (const operation of run.operations) {
      const y = this.y.get(operation.lane);
      if (y === undefined || !this.in_window(operation)) continue;
      const [left, right] = this.clipped(operation.begins, operation.ends), wide = Math.max(2, right - left);
      if (wide <= 2 && last.get(operation.lane) === Math.round(left)) continue;
      last.set(operation.lane, Math.round(left));
      const { answer } = operation, top = y - 8;
      if (answer === "ok" || answer === "fail") { c.fillStyle = colour[answer]; c.fillRect(left, top, wide, 16); }
      c.strokeStyle = answer === "ok" ? colour.ok_edge : answer === "fail" ? colour.fail_edge : colour.info_edge;
      c.lineWidth = 1;
      if (answer !== "ok" && answer !== "fail") c.setLineDash([3, 3]);
      if (wide > 3) c.strokeRect(left + 0.5, top + 0.5, wide - 1, 15);
      c.setLineDash([]);
      this.hit_areas.push({ left, right: left + wide, top, bottom: top + 16, record: operation.from >= 0 ? operation.from : operation.to,
        text: `${operation.id} ${operation.text}\n${format_instant(operation.begins)}${operation.to >= 0 ? ` to ${format_instant(operation.ends)}` : ""}: ${answer === "info" ? "unknown outcome" : answer}` });
      if (wide > 44) {
        c.save(); c.beginPath(); c.rect(left, top, wide - 3, 16); c.clip();
        c.fillStyle = colour.ink; c.fillText(`${operation.id.split("#")[1] ?? ""} ${operation.text}`, Math.max(left, GUTTER) + 4, y + 0.5);
        c.restore();
      }
    }
  }

  /** Whether a record is in the highlighted causal past. Without one, every record is. */
  is_past(i) {
    const { frontier } = this.state, lane = this.run.lane_of(i);
    return frontier === null || lane < 0 || this.run.rank[i] <= frontier[lane];
  }

  /** The range of messages that may be visible in the window. */
  visible_messages() {
    const { run, state } = this, { from } = run.messages;
    const place = (at) => { let [low, high] = [0, from.length]; while (low < high) { const m = (low + high) >> 1; if (run.at[from[m]] < at) low = m + 1; else high = m; } return low; };
    return [place(state.from - run.longest_latency), place(state.to)];
  }

  draw_messages() {
    const { context: c, run, state } = this, { from, to } = run.messages;
    const [first, end] = this.visible_messages();
    const dense = end - first > DENSE_RECORDS / 3, column = dense ? 4 : 1, lanes = run.lanes.length;
    this.drawn.fill(-1);
    const lines = [];
    for (let k = first; k < end; k++) {
      const i = from[k], j = to[k], on = run.lane[i], peer = run.peer[i];
      if (!run.kinds[run.kind[i]].on || !this.y.has(on)) continue;
      // For a message to a node without a lane, only the beginning is drawn.
      const away = j < 0 && peer < 0, ends = j >= 0 ? run.at[j] : away ? run.at[i] : Math.min(state.to, run.end);
      if (ends < state.from) continue;
      const what = j >= 0 ? run.whats[run.what[j]] : "", lost = what === "lost" || what === "cut";
      const x1 = this.x(run.at[i]);
      const pair = on * lanes + Math.max(peer, 0), bucket = Math.floor(x1 / column) * 2 + (lost ? 1 : 0);
      if (dense && this.drawn[pair] === bucket) continue;
      this.drawn[pair] = bucket;
      const y1 = this.y.get(on), y2 = this.y.get(peer) ?? y1 + this.height * 0.6;
      let x2 = this.x(ends), end_y = y2;
      // A message that is lost at once has no arrival. It is drawn as a stub towards its receiver.
      if (what === "lost" || (lost && run.at[j] === run.at[i])) { x2 = x1 + 12; end_y = y1 + Math.sign(y2 - y1) * (this.height / 2 - 5); }
      if (away) { if (dense) continue; x2 = x1 + 8; end_y = y1 + 10; }
      lines.push({ x1, y1, x2, y2: end_y, i, j, lost, open: j < 0 && !away, past: this.is_past(i) && (j < 0 || lost || this.is_past(j)) });
    }
    const few = lines.length < MAX_ARROWHEADS;
    for (const past of [false, true]) this.draw_arrows(lines.filter((line) => line.past === past && !line.lost), past, few, lines.length);
    this.draw_lost_messages(lines.filter((line) => line.lost), few, dense);
    this.labelled_messages = lines.length < MAX_LABELLED_MESSAGES ? lines : [];
    this.lines = lines.length < 12000 ? lines : [];
    c.globalAlpha = 1;
  }

  draw_arrows(lines, past, few, all) {
    const { context: c, colour, state } = this;
    const highlights = state.frontier !== null && past;
    c.strokeStyle = c.fillStyle = highlights ? colour.accent : colour.ink;
    c.lineWidth = highlights && all < 400 ? 1.5 : 1;
    c.globalAlpha = past ? (all > 3000 ? 0.1 : all > 1500 ? 0.25 : all > 600 ? 0.45 : 0.7) : all > 3000 ? 0.05 : 0.13;
    // In batches, because one long path is slow to stroke.
    for (let start = 0; start < lines.length; start += 400) {
      c.beginPath();
      for (const { x1, y1, x2, y2 } of lines.slice(start, start + 400)) { c.moveTo(x1, y1); c.lineTo(x2, y2); }
      c.stroke();
    }
    if (few) lines.forEach((line) => (line.open ? this.draw_ring(line) : this.draw_arrowhead(line)));
  }

  draw_lost_messages(lines, few, dense) {
    const { context: c, colour } = this;
    c.strokeStyle = c.fillStyle = colour.bad; c.lineWidth = 1.2;
    if (dense) {
      c.globalAlpha = 0.45;
      lines.forEach(({ x1, y2 }) => c.fillRect(x1, y2 - 1.5, 1.5, 3));
      return;
    }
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
    const c = this.context, angle = Math.atan2(y2 - y1, x2 - x1), size = 6;
    c.beginPath(); c.moveTo(x2, y2);
    for (const turn of [-0.38, 0.38]) c.lineTo(x2 - size * Math.cos(angle + turn), y2 - size * Math.sin(angle + turn));
    c.fill();
  }

  draw_ring({ x2, y2 }) { const c = this.context; c.beginPath(); c.arc(x2, y2, 3, 0, 7); c.stroke(); }

  /** Reserves space for a label. Returns false if it overlaps another label. */
  reserve_space(left, top, wide, tall) {
    if (this.boxes.some((box) => left < box.left + box.wide && box.left < left + wide && top < box.top + box.tall && box.top < top + tall)) return false;
    this.boxes.push({ left, top, wide, tall });
    return true;
  }

  draw_message_label({ x1, y1, x2, y2, i, past }) {
    const { context: c, colour, run } = this, name = run.kinds[run.kind[i]].name;
    const [x, y] = [x1 + (x2 - x1) * 0.42, y1 + (y2 - y1) * 0.42], wide = c.measureText(name).width;
    if (x - wide / 2 < GUTTER || !this.reserve_space(x - wide / 2 - 2, y - 7, wide + 4, 13)) return;
    c.globalAlpha = past ? 0.8 : 0.25;
    c.fillStyle = colour.page; c.fillRect(x - wide / 2 - 2, y - 6.5, wide + 4, 12);
    c.globalAlpha = past ? 1 : 0.35;
    c.fillStyle = colour.dim; c.fillText(name, x - wide / 2, y);
  }

  draw_records(dense) {
    const { context: c, colour, run, state } = this;
    const first = run.records_until(state.from - 1), end = run.records_until(state.to);
    const taken = new Map(), rare = new Set(["boot", "crash", "refuse"]);
    this.glyphs = [];
    const facts = new Map();
    for (let i = first; i < end; i++) {
      const what = run.whats[run.what[i]], sign = SYMBOLS[what];
      if (sign === undefined || !run.kinds[run.kind[i]].on) continue;
      const y = this.y.get(run.lane[i]);
      if (y === undefined) continue;
      const x = this.x(run.at[i]);
      const is_labelled = what === "fact" || what === "point";
      // Facts and fault points of a rare kind are drawn even if the window is dense.
      if (dense && !rare.has(what) && !(is_labelled && run.kinds[run.kind[i]].count < 200)) continue;
      if (dense) {
        const key = run.lane[i] * 32 + sign, place = Math.round(x / 3);
        if (taken.get(key) === place) continue;
        taken.set(key, place);
      }
      c.globalAlpha = this.is_past(i) ? 1 : 0.25;
      this.draw_symbol(what, x, y);
      this.glyphs.push([x, y, i]);
      if (is_labelled && !dense) facts.set(run.lane[i], [...(facts.get(run.lane[i]) ?? []), [x, y, run.kinds[run.kind[i]].name]]);
    }
    c.globalAlpha = 1;
    facts.forEach((list) => this.draw_fact_labels(list));
    if (state.record >= 0 && this.y.has(run.lane[state.record])) {
      const [x, y] = [this.x(run.at[state.record]), this.y.get(run.lane[state.record])];
      c.strokeStyle = colour.accent; c.lineWidth = 2;
      c.beginPath(); c.arc(x, y, 7, 0, 7); c.stroke();
    }
  }

  /** Draws the names of facts on one lane if there is room. Facts of one instant share a label. */
  draw_fact_labels(list) {
    const { context: c, colour } = this;
    c.fillStyle = colour.ink;
    let free = -Infinity;
    for (let k = 0; k < list.length; k++) {
      const [x, y] = list[k], names = [list[k][2]];
      while (k + 1 < list.length && list[k + 1][0] - x < 3) { k += 1; if (!names.includes(list[k][2])) names.push(list[k][2]); }
      const label = names.join(", "), room = c.measureText(label).width;
      if (x < free) continue;
      // Near the right edge the label goes to the left if there is room.
      const left = x + 6 + room > this.width && x - 6 - room > free ? x - 6 - room : x + 6;
      this.reserve_space(left, y - this.height / 2 + 1, room, 13);
      c.fillText(label, left, y - this.height / 2 + 8);
      free = left + room + 4;
    }
  }

  draw_symbol(what, x, y) {
    const { context: c, colour } = this;
    c.beginPath();
    switch (what) {
      case "fact": case "point": c.fillStyle = what === "fact" ? colour.ink : colour.bad; c.moveTo(x, y - 5); c.lineTo(x + 4.5, y); c.lineTo(x, y + 5); c.lineTo(x - 4.5, y); c.fill(); break;
      case "timer": c.strokeStyle = colour.dim; c.lineWidth = 1.4; c.moveTo(x, y - 9); c.lineTo(x, y); c.stroke(); break;
      case "persist": case "write": c.fillStyle = colour.dim; c.rect(x - 2.5, y + 3, 5, 5); c.fill(); break;
      case "boot": c.fillStyle = colour.ink; c.moveTo(x, y - 6); c.lineTo(x + 5, y + 4); c.lineTo(x - 5, y + 4); c.fill(); break;
      case "crash": case "refuse": c.strokeStyle = colour.bad; c.lineWidth = 2.2; c.moveTo(x - 5, y - 5); c.lineTo(x + 5, y + 5); c.moveTo(x - 5, y + 5); c.lineTo(x + 5, y - 5); c.stroke(); break;
      case "dropped": c.strokeStyle = colour.bad; c.lineWidth = 1.2; c.arc(x, y, 3, 0, 7); c.stroke(); break;
      default: c.fillStyle = colour.ink; c.arc(x, y, 2.2, 0, 7); c.fill();
    }
  }

  /** Draws vertical lines for the heal, the violation, and the cursor. */
  draw_instants() {
    const { context: c, colour, run, state } = this;
    const line = (at, paint, wide, label, top) => {
      const x = this.x(at);
      if (x < GUTTER - 1 || x > this.width) return;
      c.strokeStyle = c.fillStyle = paint; c.lineWidth = wide;
      c.beginPath(); c.moveTo(x, top); c.lineTo(x, this.bottom); c.stroke();
      if (label === "") return;
      const room = c.measureText(label).width + 8, left = x + room + 4 > this.width ? x - room - 3 : x + 3;
      c.fillStyle = colour.page; c.fillRect(left, 2, room, 15);
      c.fillStyle = paint; c.fillText(label, left + 4, 10);
    };
    if (run.healed !== undefined) line(run.healed, colour.dim, 1, "healed", 0);
    line(state.at, colour.accent, 1.5, "", 0);
    if (run.violation) {
      line(run.violation.at, colour.bad, 1.8, run.violation.property, 0);
      for (const lane of run.violation.lanes) if (this.y.has(lane)) this.draw_star(this.x(run.violation.at), this.y.get(lane));
    }
  }

  draw_star(x, y) {
    const c = this.context;
    c.fillStyle = this.colour.bad; c.strokeStyle = this.colour.page; c.lineWidth = 1;
    c.beginPath();
    for (let k = 0; k < 16; k++) { const r = k % 2 === 0 ? 9 : 4; c.lineTo(x + r * Math.cos((k * Math.PI) / 8), y + r * Math.sin((k * Math.PI) / 8)); }
    c.closePath(); c.fill(); c.stroke();
  }

  /** Finds the record or fault at a position, with its text. */
  find_at(x, y) {
    const { run } = this;
    let best = null, near = 8;
    for (const [gx, gy, i] of this.glyphs ?? []) { const d = Math.hypot(gx - x, gy - y); if (d < near) [near, best] = [d, { record: i }]; }
    if (best) return best;
    near = 5;
    for (const { x1, y1, x2, y2, i, j, lost } of this.lines ?? []) {
      const [dx, dy] = [x2 - x1, y2 - y1], along = Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)));
      const d = Math.hypot(x1 + along * dx - x, y1 + along * dy - y);
      if (d < near) [near, best] = [d, { record: j >= 0 && !lost ? j : i, message: [i, j] }];
    }
    if (best) return { ...best, text: this.message_text(...best.message) };
    return this.hit_areas.findLast((hit) => x >= hit.left && x <= hit.right && y >= hit.top && y <= hit.bottom) ?? null;
  }

  message_text(i, j) {
    const { run } = this, [from, to] = [run.lane_name(run.lane[i]), run.lane_name(run.peer[i]) || "a node without a lane"];
    const what = j >= 0 ? run.whats[run.what[j]] : "";
    const fate = what === "lost" ? "lost" : what === "cut" ? `dropped by a partition at ${format_instant(run.at[j])}` : j >= 0 ? `arrives at ${format_instant(run.at[j])}, after ${format_instant(run.at[j] - run.at[i])}` : "still in flight at the end";
    return `${from} to ${to}, sent at ${format_instant(run.at[i])}, ${fate}\n${run.detail(i)}`;
  }
}

/** The types of records that are drawn on a lane, each with a number. */
const SYMBOLS = { fact: 1, timer: 2, persist: 3, write: 4, boot: 5, crash: 6, refuse: 7, dropped: 8, deliver: 9, request: 10, point: 11 };

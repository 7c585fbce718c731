// The space-time diagram: time runs to the right, each node and client has a lane, and messages are arrows between lanes.
// Only the visible window is drawn. Of items of one type that fall on the same pixels, only one is drawn.

const GUTTER = 104, AXIS_HEIGHT = 22, LINK_FAULT_HEIGHT = 13, RIGHT_MARGIN = 10;
const MAX_LINK_FAULT_ROWS = 8; // if there are more, some share a row
const DENSE_RECORDS = 5000; // with more records than this in the window, only rare ones are drawn

/** Copies what a canvas shows. Returns a function that puts it back. */
function keep_picture(canvas) {
  const copy = Object.assign(document.createElement("canvas"), { width: canvas.width, height: canvas.height });
  if (copy.width === 0) return () => {};
  copy.getContext("2d").drawImage(canvas, 0, 0);
  return () => {
    const c = canvas.getContext("2d");
    c.save(); c.resetTransform(); c.drawImage(copy, 0, 0); c.restore();
  };
}

class Diagram {
  constructor(run, canvas, state) {
    Object.assign(this, { run, canvas, state, context: canvas.getContext("2d"), hit_areas: [] });
    this.messages = new Messages(this);
  }

  /** The colours of the style sheet, light or dark. */
  colours() {
    const style = getComputedStyle(document.documentElement);
    const names = ["page", "lane", "ink", "dim", "line", "accent", "bad", "ok", "ok-edge", "fail", "fail-edge", "info-edge", "down", "paused", "slow", "cut", "clog", "lossy", "hit", "hit-edge"];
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
    [this.hit_areas, this.labels] = [[], new Labels(c, this.colour.page, GUTTER, width)];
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
    this.messages.collect();
    this.messages.draw_density();
    if (dense) this.messages.draw_arrows();
    this.draw_roles();
    this.draw_node_faults();
    this.draw_operations();
    if (!dense) this.messages.draw_arrows();
    this.draw_records(dense);
    this.draw_instants();
    this.labels.draw();
    this.draw_hits();
    c.restore();
    this.restore_picture = keep_picture(canvas);
    this.draw_cursor();
  }

  /** Draws what depends on the cursor's time, over the picture of the last `draw`. This is fast enough for playing. */
  draw_cursor() {
    const { context: c, canvas } = this, x = this.x(this.state.at);
    this.restore_picture();
    c.save();
    c.beginPath();
    c.rect(GUTTER, 0, this.width - GUTTER, canvas.height);
    c.clip();
    c.fillStyle = this.colour.accent;
    c.fillRect(x - 0.75, 0, 1.5, this.bottom);
    this.draw_marks();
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
      c.fillText(name, 10, two ? y - 7 : y, GUTTER - 14);
      const end = Math.max(44, 16 + c.measureText(name).width);
      c.fillStyle = colour.dim; c.font = "11px system-ui, sans-serif";
      if (two || end < 70) c.fillText(about, two ? 10 : end, two ? y + 8 : y, two ? GUTTER - 14 : GUTTER - 4 - end);
    });
  }

  draw_axis() {
    const { context: c, colour, width, state } = this;
    const span = state.to - state.from, most = Math.max(2, Math.floor((width - GUTTER) / 110));
    const rough = span / most, power = 10 ** Math.floor(Math.log10(rough));
    const step = Math.max(1, [1, 2, 5, 10].map((n) => n * power).find((n) => n >= rough));
    c.strokeStyle = colour.line; c.lineWidth = 1; c.textAlign = "left";
    for (let at = Math.ceil(state.from / step) * step; at <= state.to; at += step) {
      const x = Math.round(this.x(at)) + 0.5;
      c.globalAlpha = 0.55;
      c.beginPath(); c.moveTo(x, 4); c.lineTo(x, this.bottom); c.stroke();
      c.globalAlpha = 1;
      this.labels.add("axis", { text: format_instant(Math.round(at)), x: x + 4, y: 11, colour: colour.dim });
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
      const x = Math.max(left, GUTTER) + 5;
      if (wide > 50) this.labels.add("fault", { text: this.link_fault_label(band), x, y: top + LINK_FAULT_HEIGHT / 2 - 0.5, size: 10, room: left + wide - x, colour: colour.ink });
      // Only the smaller side of a cut is marked: it is the one that is cut off.
      const about = new Set(band.links.flatMap(([from, to]) => (from.length < to.length ? from : to.length < from.length ? to : [...from, ...to])));
      for (const lane of about) {
        if (!this.y.has(lane)) continue;
        const y = this.y.get(lane) + this.height / 2 - 4;
        c.globalAlpha = 0.75; c.fillRect(left, y, wide, 3); c.globalAlpha = 1;
      }
    }
  }

  link_fault_label(band) {
    const name = (lanes) => {
      if (this.run.lanes.some(({ id, name }) => id !== name)) return lanes.map((lane) => this.run.lane_name(lane)).join(" ");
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
      const label = band.kind === "down" ? (band.is_retired ? "retired" : "down") : band.kind === "pause" ? "paused" : band.kind.replace("_", " ");
      if (wide > 60) this.labels.add("fault", { text: label, x: Math.max(left, GUTTER) + 6, y, colour: paint, ground: this.colour.page });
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
        c.fillStyle = run.term_colours.get(span.epoch) ?? colour.dim;
        c.globalAlpha = leads ? 1 : 0.8;
        c.fillRect(left, y - tall / 2, wide, tall);
        c.globalAlpha = 1;
        const label = `${span.role}${span.epoch > 0 ? ` ${span.epoch}` : ""}`, room = c.measureText(label).width;
        const x = Math.max(left, GUTTER) + 5, fits = wide > room + 10;
        // Where the role of a leader does not fit, its term may.
        if (leads && (fits || span.epoch > 0)) this.labels.add("leader", { text: fits ? label : String(span.epoch), x, y: y + 0.5, room: left + wide - x, colour: run.term_colours.has(span.epoch) ? "#fff" : colour.page, ground: c.fillStyle });
        else if (fits && this.height >= 30) this.labels.add("role", { text: label, x, y: y + 12, colour: colour.dim, halo: true });
      }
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
      const x = Math.max(left, GUTTER) + 4;
      if (wide > 44) this.labels.add("operation", { text: `${operation.id.split("#")[1] ?? ""} ${operation.text}`, x, y: y + 0.5, room: left + wide - 3 - x, colour: colour.ink });
    }
  }

  /** Whether a record is in the highlighted causal past. Without one, every record is. */
  is_past(i) {
    const { frontier } = this.state, lane = this.run.lane_of(i);
    return frontier === null || lane < 0 || this.run.rank[i] <= frontier[lane];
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
      const is_crowded = dense || this.messages.is_crowded(x);
      // Facts and fault points of a rare kind are drawn even where there is no room for all records.
      if (is_crowded && !rare.has(what) && !(is_labelled && run.kinds[run.kind[i]].count < 200)) continue;
      if (is_crowded) {
        const key = run.lane[i] * 32 + sign;
        if (x - (taken.get(key) ?? -Infinity) < 9) continue;
        taken.set(key, x);
      }
      c.globalAlpha = this.is_past(i) ? 1 : 0.25;
      this.draw_symbol(what, x, y);
      this.glyphs.push([x, y, i]);
      if (is_labelled && !dense) facts.set(run.lane[i], [...(facts.get(run.lane[i]) ?? []), [x, y, run.kinds[run.kind[i]].name]]);
    }
    c.globalAlpha = 1;
    facts.forEach((list) => this.label_facts(list));
  }

  /** Names the facts of one lane. Facts of one instant share a label. */
  label_facts(list) {
    for (let k = 0; k < list.length; k++) {
      const [x, y] = list[k], names = [list[k][2]];
      while (k + 1 < list.length && list[k + 1][0] - x < 3) { k += 1; if (!names.includes(list[k][2])) names.push(list[k][2]); }
      this.labels.add("fact", { text: names.join(", "), x: x + 6, or_before: x - 6, y: y - this.height / 2 + 8, colour: this.colour.ink, halo: true });
    }
  }

  /** Marks the records that the search has found. Those without a lane are marked below the axis. */
  draw_hits() {
    const { context: c, colour, run, state } = this, last = new Map();
    const first = run.records_until(state.from - 1), end = run.records_until(state.to);
    c.fillStyle = colour.hit; c.strokeStyle = colour.hit_edge; c.lineWidth = 1.2;
    for (const i of state.hits) {
      if (i < first) continue;
      if (i >= end) break;
      const x = this.x(run.at[i]), y = this.y.get(run.lane[i]) ?? AXIS_HEIGHT;
      if (x - (last.get(y) ?? -Infinity) < 4) continue;
      last.set(y, x);
      c.beginPath(); c.arc(x, y, 5, 0, 7); c.fill(); c.stroke();
      this.glyphs.unshift([x, y, i]);
    }
  }

  /** Marks the selected record, and the nodes that violate the property. */
  draw_marks() {
    const { context: c, colour, run, state } = this;
    if (state.record >= 0 && this.y.has(run.lane[state.record])) {
      c.strokeStyle = colour.accent; c.lineWidth = 2;
      c.beginPath(); c.arc(this.x(run.at[state.record]), this.y.get(run.lane[state.record]), 8, 0, 7); c.stroke();
    }
    for (const lane of run.violation?.lanes ?? []) if (this.y.has(lane)) this.draw_star(this.x(run.violation.at), this.y.get(lane));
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

  /** Draws vertical lines for the heal and the violation. */
  draw_instants() {
    const { context: c, colour, run } = this;
    const line = (at, paint, wide, label, top) => {
      const x = this.x(at);
      if (x < GUTTER - 1 || x > this.width) return;
      c.strokeStyle = c.fillStyle = paint; c.lineWidth = wide;
      c.beginPath(); c.moveTo(x, top); c.lineTo(x, this.bottom); c.stroke();
      this.labels.add("instant", { text: label, x: x + 6, or_before: x - 6, y: 11, colour: paint, ground: colour.page });
    };
    if (run.violation) line(run.violation.at, colour.bad, 1.8, run.violation.property, 0);
    if (run.healed !== undefined) line(run.healed, colour.dim, 1, "faults stop", 0);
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
    for (const { x1, y1, x2, y2, i, j, lost } of this.messages.lines) {
      const [dx, dy] = [x2 - x1, y2 - y1], along = Math.max(0, Math.min(1, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)));
      const d = Math.hypot(x1 + along * dx - x, y1 + along * dy - y);
      if (d < near) [near, best] = [d, { record: j >= 0 && !lost ? j : i, message: [i, j] }];
    }
    if (best) return { ...best, text: this.message_text(...best.message) };
    return this.hit_areas.findLast((hit) => x >= hit.left && x <= hit.right && y >= hit.top && y <= hit.bottom) ?? this.messages.density_at(x, y);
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

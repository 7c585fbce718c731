// The course of the whole run over virtual time: faults, leaders, throughput, latency, and what the protocol measures,
// on one axis.

const MIN_SLOTS = 20, MAX_SLOTS = 100, ANSWERS_PER_SLOT = 5;
const COURSE_GAP = 14, FAULT_HEIGHT = 5, LEADER_HEIGHT = 15, MAX_FAULT_ROWS = 6, MAX_LEADER_ROWS = 9;
const THROUGHPUT_HEIGHT = 74, LATENCY_HEIGHT = 96, SERIES_HEIGHT = 84;
// The largest ratio between the highest values of two series on one axis.
const MAX_RATIO = 20;

class Course {
  constructor(run, canvas, diagram) {
    Object.assign(this, { run, canvas, diagram, context: canvas.getContext("2d") });
    // With fewer answers the slots are longer, because a quantile of one or two latencies says little.
    this.answered = run.answers.due.length;
    const slots = Math.max(MIN_SLOTS, Math.min(MAX_SLOTS, this.answered / ANSWERS_PER_SLOT));
    const rough = Math.max(1, run.end) / slots, power = 10 ** Math.floor(Math.log10(rough));
    this.step = Math.max(1, [1, 2, 2.5, 4, 5, 10].map((n) => n * power).find((n) => n >= rough));
    const measured = (unit) => run.series.filter((series) => series.unit === unit);
    this.periods = measured("period");
    this.plots = ["rate", "number", "time"].flatMap((unit) => this.divide(measured(unit)));
    this.collect_slots();
    this.collect_faults();
    const leads = ({ spans }) => spans.some((span) => span.role !== null && span.role === run.leader_role);
    this.leaders = run.leader_role === null ? [] : run.nodes.filter(leads).slice(0, MAX_LEADER_ROWS);
  }

  /** Divides series into plots. On the axis of a much larger one, a series would be a flat line. */
  divide(all) {
    const plots = [], most = (series) => Math.max(0, ...series.values.filter((value) => value !== null));
    for (const series of [...all].sort((a, b) => most(a) - most(b))) {
      const plot = plots.find((plot) => series.unit === "time" || most(series) <= MAX_RATIO * most(plot[0]));
      if (plot) plot.push(series); else plots.push([series]);
    }
    return plots.map((plot) => all.filter((series) => plot.includes(series)));
  }

  /** Whether there is anything to show besides faults. */
  has_content() { return this.answered > 0 || this.leaders.length > 0 || this.plots.length > 0; }

  /** Counts answers in the slots in which they came, and latencies in those in which the operations fell due. */
  collect_slots() {
    const { run, step } = this;
    this.slots = Array.from({ length: Math.max(1, Math.ceil(run.end / step)) }, () => ({ answered: 0, latencies: [] }));
    const slot_at = (at) => this.slots[Math.min(this.slots.length - 1, Math.floor(at / step))];
    const { due, latency, unanswered } = run.answers;
    due.forEach((at, n) => { slot_at(at + latency[n]).answered += 1; slot_at(at).latencies.push(latency[n]); });
    // What was never answered took longer than all that was.
    unanswered.forEach((at) => slot_at(at).latencies.push(Infinity));
    this.slots.forEach((slot, n) => {
      slot.latencies.sort((a, b) => a - b);
      const quantile = (q) => slot.latencies[Math.max(0, Math.ceil(q * slot.latencies.length) - 1)];
      Object.assign(slot, { begins: n * step, ends: Math.min(run.end, (n + 1) * step), median: quantile(0.5), p99: quantile(0.99) });
      slot.rate = slot.answered / ((slot.ends - slot.begins) / 1e9);
    });
  }

  /** Assigns each fault to a row in which it overlaps no other. */
  collect_faults() {
    const free = [];
    const bands = this.periods.flatMap(({ name, about, slot, values }) => {
      const starts = values.flatMap((value, n) => (value > 0 && !(values[n - 1] > 0) ? [n] : []));
      const ends = (n) => values.findIndex((value, later) => later > n && !(value > 0));
      return starts.map((n) => ({ kind: name, text: about, begins: n * slot, ends: (ends(n) < 0 ? values.length : ends(n)) * slot }));
    });
    this.faults = [...this.run.link_faults, ...this.run.node_faults, ...bands].sort((a, b) => a.begins - b.begins).map((band) => {
      let row = free.findIndex((ends) => ends <= band.begins);
      if (row < 0) row = free.push(0) - 1;
      free[row] = band.ends;
      return { ...band, row: row % MAX_FAULT_ROWS };
    });
    this.fault_rows = Math.min(free.length, MAX_FAULT_ROWS);
  }

  x(at) { return GUTTER + (at / Math.max(1, this.run.end)) * (this.width - GUTTER - RIGHT_MARGIN); }
  time(x) { return Math.round(Math.max(0, Math.min(1, (x - GUTTER) / (this.width - GUTTER - RIGHT_MARGIN))) * this.run.end); }

  /** Computes the top of each part. Parts without data have no height. */
  measure() {
    const { canvas, context } = this, ratio = window.devicePixelRatio || 1;
    this.width = canvas.clientWidth;
    let top = AXIS_HEIGHT;
    const part = (height) => { const begin = top; if (height > 0) top += height + COURSE_GAP; return begin; };
    this.top = { faults: part(this.fault_rows * (FAULT_HEIGHT + 2)), leaders: part(this.leaders.length * LEADER_HEIGHT),
      throughput: part(this.answered > 0 ? THROUGHPUT_HEIGHT : 0), latency: part(this.answered > 0 ? LATENCY_HEIGHT : 0),
      plots: this.plots.map(() => part(SERIES_HEIGHT)) };
    this.bottom = top - COURSE_GAP + 4;
    const [wide, tall] = [this.width, this.bottom + 4].map((length) => Math.round(length * ratio));
    if (canvas.width !== wide || canvas.height !== tall) { canvas.style.height = `${this.bottom + 4}px`; [canvas.width, canvas.height] = [wide, tall]; }
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }

  draw() {
    if (!this.has_content()) return;
    this.measure();
    const { context: c, width, bottom, run } = this;
    this.colour = this.diagram.colours();
    c.fillStyle = this.colour.page;
    c.fillRect(0, 0, width, bottom + 4);
    c.font = "11px system-ui, sans-serif"; c.textBaseline = "middle"; c.textAlign = "left"; c.lineWidth = 1;
    // Labels of the axis leave room for these.
    this.instants = [];
    if (run.healed !== undefined) this.instants.push([run.healed, this.colour.dim, "faults stop"]);
    if (run.violation) this.instants.push([run.violation.at, this.colour.bad, run.violation.property]);
    this.draw_axis();
    this.draw_faults();
    this.draw_leaders();
    if (this.answered > 0) { this.draw_throughput(); this.draw_latency(); }
    this.plots.forEach((plot, n) => this.draw_plot(plot, this.top.plots[n]));
    this.restore_picture = keep_picture(this.canvas);
    this.draw_cursor();
  }

  draw_cursor() {
    if (!this.has_content()) return;
    this.restore_picture();
    this.draw_instant(this.diagram.state.at, this.colour.accent);
    this.instants.forEach((instant) => this.draw_instant(...instant));
  }

  draw_axis() {
    const { context: c, colour, run } = this;
    const rough = run.end / Math.max(2, Math.floor((this.width - GUTTER) / 90)), power = 10 ** Math.floor(Math.log10(Math.max(1, rough)));
    const step = [1, 2, 5, 10].map((n) => n * power).find((n) => n >= rough) ?? power;
    for (let at = 0; at <= run.end; at += step) {
      const x = Math.round(this.x(at)) + 0.5;
      this.line([[x, AXIS_HEIGHT - 6], [x, this.bottom]], colour.line);
      const label = format_instant(Math.round(at)), ends = x + 3 + c.measureText(label).width;
      const is_free = this.instants.every(([instant, , text]) => { const [left, room] = this.label_place(instant, text); return ends < left || x > left + room; });
      c.fillStyle = colour.dim;
      if (ends < this.width && is_free) c.fillText(label, x + 3, 9);
    }
  }

  line(places, paint, wide = 1) {
    const c = this.context;
    c.strokeStyle = paint; c.lineWidth = wide;
    c.beginPath(); places.forEach(([x, y]) => c.lineTo(x, y)); c.stroke();
  }

  title(text, y, paint = this.colour.ink) { this.context.fillStyle = paint; this.context.fillText(text, 10, y, GUTTER - 16); }

  /** Draws faults as strips, and shades what is below them. */
  draw_faults() {
    const { context: c, top, bottom } = this;
    if (this.fault_rows > 0) this.title("faults", top.faults + 6);
    for (const { kind, begins, ends, row } of this.faults) {
      const left = this.x(begins), wide = Math.max(1.5, this.x(ends) - left);
      c.fillStyle = this.diagram.fault_colour(kind);
      c.globalAlpha = 0.85; c.fillRect(left, top.faults + row * (FAULT_HEIGHT + 2), wide, FAULT_HEIGHT);
      c.globalAlpha = 0.09; c.fillRect(left, top.leaders - 4, wide, bottom - top.leaders + 4);
      c.globalAlpha = 1;
    }
  }

  draw_leaders() {
    const { context: c, run, top } = this;
    this.leaders.forEach((node, row) => {
      const y = top.leaders + (row + 0.5) * LEADER_HEIGHT;
      this.title(`${run.lane_name(node.lane)} leads`, y);
      for (const { role, epoch, begins, ends } of node.spans) {
        if (role !== run.leader_role) continue;
        const left = this.x(begins), wide = Math.max(1.5, this.x(ends) - left), label = epoch > 0 ? String(epoch) : "";
        c.fillStyle = run.term_colours.get(epoch) ?? this.colour.dim;
        c.fillRect(left, y - 6, wide, 12);
        c.fillStyle = "#fff";
        if (wide > c.measureText(label).width + 8) c.fillText(label, left + 4, y + 0.5);
      }
    });
  }

  /** Draws an axis from zero on. Returns the place of a value. */
  number_axis(top, height, highest) {
    const { context: c, colour, width } = this, most = Math.max(highest, 1e-9), power = 10 ** Math.floor(Math.log10(most));
    const high = [1, 2, 3, 4, 5, 6, 8, 10].map((n) => n * power).find((n) => n >= most) ?? most, y = (value) => top + height - (value / high) * height;
    c.textAlign = "right";
    for (const value of [0, high / 2, high]) {
      this.line([[GUTTER, y(value)], [width - RIGHT_MARGIN, y(value)]], colour.line);
      c.fillStyle = colour.dim; c.fillText(count(Number(value.toPrecision(2))), GUTTER - 5, y(value));
    }
    c.textAlign = "left";
    return y;
  }

  /** Draws a logarithmic axis for these durations. Returns the place of a duration. */
  time_axis(top, height, times) {
    const { context: c, colour, width } = this, powers = times.map((time) => Math.log10(Math.max(1, time)));
    const first = Math.floor(Math.min(...powers)), last = Math.max(first + 1, Math.ceil(Math.max(...powers)));
    const y = (time) => top + height - ((Math.log10(Math.max(1, time)) - first) / (last - first)) * height;
    for (let power = first; power <= last; power++) {
      this.line([[GUTTER, y(10 ** power)], [width - RIGHT_MARGIN, y(10 ** power)]], colour.line);
      c.fillStyle = colour.dim; c.textAlign = "right"; c.fillText(format_instant(10 ** power), GUTTER - 5, y(10 ** power)); c.textAlign = "left";
    }
    return y;
  }

  /** Draws a line through these places. `null` interrupts it. */
  curve(places, paint) {
    const c = this.context;
    let part = [];
    for (const place of [...places, null]) {
      if (place !== null) { part.push(place); continue; }
      this.line(part, paint, 1.6);
      c.fillStyle = paint;
      part.forEach(([x, at]) => { c.beginPath(); c.arc(x, at, 1.8, 0, 7); c.fill(); });
      part = [];
    }
  }

  draw_throughput() {
    const { context: c, colour } = this, bottom = this.top.throughput + THROUGHPUT_HEIGHT;
    this.title("responses/s", this.top.throughput + 6);
    const y = this.number_axis(this.top.throughput, THROUGHPUT_HEIGHT, Math.max(...this.slots.map((slot) => slot.rate)));
    c.fillStyle = colour.ok_edge; c.globalAlpha = 0.75;
    for (const { begins, ends, rate } of this.slots) c.fillRect(this.x(begins), y(rate), Math.max(1, this.x(ends) - this.x(begins) - 1), bottom - y(rate));
    c.globalAlpha = 1;
  }

  draw_latency() {
    const { colour } = this, times = this.slots.flatMap(({ median, p99 }) => [median, p99]).filter(Number.isFinite);
    if (times.length === 0) return;
    this.title("latency", this.top.latency + 6);
    this.title("p99", this.top.latency + 22, colour.bad);
    this.title("median", this.top.latency + 36, colour.accent);
    const y = this.time_axis(this.top.latency, LATENCY_HEIGHT, times);
    // A slot without operations, or with too many that were never answered, interrupts the line.
    const place = (slot, time) => (Number.isFinite(time) ? [this.x((slot.begins + slot.ends) / 2), y(time)] : null);
    this.curve(this.slots.map((slot) => place(slot, slot.p99)), colour.bad);
    this.curve(this.slots.map((slot) => place(slot, slot.median)), colour.accent);
  }

  /** The value of a series in a slot, as its axis shows it; `null` if there is none. */
  value({ unit, slot, values }, n) { return values[n] == null ? null : unit === "rate" ? values[n] / (slot / 1e9) : values[n]; }

  /** Draws what the protocol has measured in one unit. */
  draw_plot(plot, top) {
    const { colour } = this, paints = plot.length < 3 ? ["accent", "bad"] : ["dim", "accent", "bad", "slow", "lossy"];
    const known = plot.flatMap((series) => series.values.map((_, n) => this.value(series, n))).filter((value) => value !== null);
    if (known.length === 0) return;
    const y = plot[0].unit === "time" ? this.time_axis(top, SERIES_HEIGHT, known) : this.number_axis(top, SERIES_HEIGHT, Math.max(...known));
    plot.forEach((series, row) => {
      const paint = colour[paints[row % paints.length]], at = (n) => this.x(Math.min(this.run.end, (n + 0.5) * series.slot));
      this.title(series.unit === "rate" ? `${series.name}/s` : series.name, top + 12 + row * 15, paint);
      this.curve(series.values.map((_, n) => { const value = this.value(series, n); return value === null ? null : [at(n), y(value)]; }), paint);
    });
  }

  /** The left end and the width of the label of an instant. */
  label_place(at, label) {
    const x = this.x(at), room = this.context.measureText(label).width + 6;
    return [x + room > this.width ? x - room : x, room];
  }

  draw_instant(at, paint, label = "") {
    const c = this.context, x = this.x(at), [left, room] = this.label_place(at, label);
    this.line([[x, AXIS_HEIGHT - 6], [x, this.bottom]], paint, 1.4);
    if (label === "") return;
    c.fillStyle = paint; c.fillText(label, left + 3, 9);
  }

  /** Says how the course is computed. */
  about() {
    const measured = this.plots.flat().map(({ name, about }) => `${name}: ${about}`).join("; ");
    if (this.answered === 0) return measured === "" ? "" : `Shown until the faults stop. ${measured}.`;
    const missing = this.run.answers.unanswered.length;
    const gaps = missing === 0 ? "" : ` ${count(missing)} ${missing === 1 ? "was" : "were"} never answered: the line has a gap where too many responses are missing.`;
    return `Intervals of ${format_instant(this.step)}, until the faults stop. Latency is measured over the operations that were due in each interval.${gaps}`;
  }

  /** Describes the slot at a horizontal position, and the faults at that instant. */
  describe(x) {
    const at = this.time(x), slot = this.slots[Math.min(this.slots.length - 1, Math.floor(at / this.step))];
    const faults = this.faults.filter(({ begins, ends }) => begins <= at && at <= ends).map(({ kind, lane, text }) => `${kind.replace("_", " ")}${lane === undefined ? "" : ` ${this.run.lane_name(lane)}`}: ${text}`);
    const time = (time) => Number.isFinite(time) ? format_seconds(time) : "unknown, since too many were never answered";
    const latency = slot?.latencies.length > 0 ? `, latency median ${time(slot.median)}, p99 ${time(slot.p99)}` : "";
    const answers = slot && this.answered > 0 ? `${format_instant(slot.begins)} to ${format_instant(slot.ends)}: ${count(slot.answered)} answered${latency}` : format_instant(at);
    const written = (series, value) => (series.unit === "time" ? format_seconds(value) : count(Math.round(value)));
    const measured = this.plots.flat().flatMap((series) => {
      const value = this.value(series, Math.floor(at / series.slot));
      return value === null ? [] : [`${series.name} ${written(series, value)}${series.unit === "rate" ? "/s" : ""}`];
    });
    return [answers, measured.join(", "), ...faults.slice(0, 8)].filter((line) => line !== "").join("\n");
  }
}

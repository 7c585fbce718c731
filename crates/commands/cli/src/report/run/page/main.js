// Connects the controls of the page with the cluster view, the diagram and the panels.

/** Shows what `read_page` has returned. `signal` ends that, so that another page can take its place. `after_view` is awaited
    when the cluster view exists, and before the rest of the page is needed. */
async function show({ payload, cluster }, signal, after_view) {
  const run = new Run(payload);
  const state = { from: 0, to: Math.max(1, run.end), at: run.violation?.at ?? 0, lane: run.violation?.lanes[0] ?? -1, record: -1, frontier: null, find: "", hits: [],
    lane_on: run.lanes.map(() => true) };
  let is_complete = false;
  const player = cluster === "" ? null : new Player(run, state, go, new Cluster(run, state, go, cluster));
  await after_view?.({ run, state, go, player });
  is_complete = true;

  document.body.style.setProperty("--name", `${Math.min(14, Math.max(...run.lanes.map(({ name }) => name.length)))}ch`);
  by_id("diagram-section").hidden = false;
  const canvas = by_id("diagram"), strip = by_id("overview"), past = by_id("past");
  const diagram = new Diagram(run, canvas, state), overview = new Overview(run, strip, diagram), course = new Course(run, by_id("course"), diagram);
  const states = new StatePanel(run, state, go), events = new EventsPanel(run, state, go);

  let [due, is_stale] = [false, true];
  /** Schedules one redraw for the next frame, however often it is called. */
  function redraw() {
    is_stale = true;
    redraw_cursor();
  }

  /** The same, if only the cursor's time has changed. */
  function redraw_cursor() {
    if (due) return;
    due = true;
    requestAnimationFrame(() => {
      if (signal?.aborted) return;
      for (const picture of [diagram, course]) if (is_stale) picture.draw(); else picture.draw_cursor();
      overview.draw();
      due = is_stale = false;
    });
  }

  /** Moves the cursor to a record, an instant or a lane. */
  function go({ record, at, lane, is_played }, follow = true) {
    if (!is_complete) return;
    if (!is_played) player?.pause();
    const selected = state.lane;
    if (record !== undefined) state.record = record;
    if (state.record >= 0 && at === undefined && record !== undefined) {
      state.at = run.at[state.record];
      if (run.lane[state.record] >= 0) state.lane = run.lane[state.record];
    }
    if (at !== undefined) state.at = Math.max(0, Math.min(run.end, at));
    if (lane !== undefined) state.lane = lane;
    if (follow && (state.at < state.from || state.at > state.to)) {
      const half = (state.to - state.from) / 2;
      show_window(state.at - half, state.at + half);
    }
    if (past.value === "selected") update_past();
    if (state.lane !== selected) redraw();
    show_position();
  }

  function show_position() {
    const name = run.lane_name(state.lane), is_node = run.node_of_lane.has(state.lane);
    // The panels measure the page, which is fastest before anything else has changed it.
    events.follow(false);
    states.draw();
    player?.draw();
    by_id("at").textContent = `${format_instant(state.at)}${name ? ` on ${name}` : ""}`;
    by_id("selected").textContent = state.record >= 0 ? run.describe(state.record) : "";
    by_id("command").textContent = `${run.replay} --until ${format_instant(state.at)}${is_node ? ` --node ${name}` : ""}`;
    const hash = `#t=${format_instant(state.at)}${name ? `&n=${name}` : ""}${state.record >= 0 ? `&r=${run.place[state.record] + 1}` : ""}`;
    // Browsers limit how often a page may change its address.
    if (location.hash !== hash && !player?.is_playing) history.replaceState(null, "", hash);
    redraw_cursor();
  }

  function show_window(from, to) {
    const least = 200, span = Math.max(least, Math.min(to - from, run.end * 1.04 + least));
    const begin = Math.max(-0.02 * run.end, Math.min(from, run.end * 1.02 + least - span));
    [state.from, state.to] = [begin, begin + span];
    by_id("extent").textContent = `${format_seconds(Math.max(0, state.from))} to ${format_seconds(Math.min(run.end, state.to))}: ${count(run.records_until(state.to) - run.records_until(state.from - 1))} of ${count(run.record_count)} records`;
    redraw();
  }

  const zoom = (factor, around = Math.min(state.to, Math.max(state.from, state.at))) => show_window(around - (around - state.from) * factor, around + (state.to - around) * factor);
  const pan = (share) => show_window(state.from + (state.to - state.from) * share, state.to + (state.to - state.from) * share);
  const whole = () => show_window(-0.01 * run.end, run.end * 1.01);

  /** Shows the last records before an instant, as many as can be told apart. */
  function show_around(at) {
    const end = run.records_until(at), RECORDS = 240;
    const from = run.at[Math.max(0, end - RECORDS)] ?? 0, span = Math.max(at - from, 1000);
    show_window(at - span, at + span * 0.08);
  }

  function to_violation() {
    if (!run.violation) return whole();
    show_around(run.violation.at);
    go({ at: run.violation.at, lane: run.violation.lanes[0] ?? state.lane, record: -1 });
  }

  function update_past() {
    state.frontier = past.value === "violation" ? run.causal_past(run.violating_records()) : past.value === "selected" ? run.causal_past(state.record >= 0 ? [state.record] : last_on_lanes()) : null;
    events.fill();
    redraw();
  }

  /** The last record of the selected lane, for use when no record is selected. */
  function last_on_lanes() {
    const own = run.on_lane[state.lane] ?? [], end = run.records_until(state.at);
    return own.filter((i) => i < end).slice(-1);
  }

  /** Selects the previous or next visible record, on the selected lane or on any. */
  function step(by, any) {
    const now = state.record >= 0 ? state.record : by > 0 ? run.records_until(state.at) - 1 : run.records_until(state.at);
    for (let i = now + by; i >= 0 && i < run.length; i += by) {
      const fits = any || state.lane < 0 || run.lane[i] === state.lane;
      if (fits && run.kinds[run.kind[i]].on && (run.lane[i] < 0 || state.lane_on[run.lane[i]])) return go({ record: i });
    }
  }

  function choose_lane(by) {
    const place = diagram.shown.indexOf(state.lane);
    const lane = diagram.shown[place < 0 ? 0 : Math.max(0, Math.min(diagram.shown.length - 1, place + by))];
    go({ lane, record: -1 });
  }

  /** Goes to the position in the page's link. Returns false if there is none. */
  function follow_link() {
    const parts = new URLSearchParams(location.hash.slice(1)), at = parse_instant(parts.get("t") ?? "");
    if (Number.isNaN(at)) return false;
    const lane = run.lanes.findIndex(({ id, name }) => [id, name].includes(parts.get("n")));
    const place = Number(parts.get("r") ?? 0) - 1;
    const record = place >= 0 ? run.place.findIndex((own, i) => own === place && run.at[i] === at) : run.crash_at(at, parts.get("crash"));
    if (at < state.from || at > state.to || state.to - state.from > run.end) show_around(at);
    if (at < state.from || at > state.to) show_window(at - (state.to - state.from) / 2, at + (state.to - state.from) / 2);
    go(record >= 0 ? { record } : { at, record: -1, ...(lane >= 0 ? { lane } : {}) });
    return true;
  }

  const filtered = () => { events.filter(); redraw(); };
  /** Also moves the cursor off a lane that is hidden now. */
  function lanes_filtered() {
    filtered();
    const first = state.lane_on.indexOf(true);
    if (state.lane >= 0 && !state.lane_on[state.lane] && first >= 0) go({ lane: first, record: -1 });
  }
  menu(by_id("lanes"), run.lanes.map(({ name, group }, lane) => ({ label: name, group, get: () => state.lane_on[lane], set: (on) => { state.lane_on[lane] = on; } })), lanes_filtered);
  const order = ["messages", "facts", "timers", "clients", "disk", "faults", "other"];
  const kinds = [...run.kinds].sort((a, b) => order.indexOf(a.group) - order.indexOf(b.group) || b.count - a.count);
  menu(by_id("kinds"), kinds.map((kind) => ({ label: `${kind.name} (${count(kind.count)})`, group: kind.group, get: () => kind.on, set: (on) => { kind.on = on; } })), filtered);
  by_id("find").addEventListener("input", (event) => { state.find = event.target.value; filtered(); });
  by_id("find").addEventListener("keydown", (event) => {
    const record = event.key === "Enter" ? events.next_hit(event.shiftKey ? -1 : 1) : undefined;
    if (record !== undefined) go({ record });
  });
  describe_terms(by_id("terms"), run);
  by_id("to-violation").addEventListener("click", to_violation);
  by_id("to-violation").hidden = !run.violation;
  by_id("to-whole").addEventListener("click", whole);
  by_id("zoom-in").addEventListener("click", () => zoom(0.5));
  by_id("zoom-out").addEventListener("click", () => zoom(2));
  past.addEventListener("change", update_past);
  if (!run.violation) past.querySelector("[value=violation]").remove();
  copy_on_click(by_id("copy"), () => by_id("command").textContent);
  copy_on_click(by_id("link"), () => location.href);

  by_id("course-section").hidden = !course.has_content();
  by_id("course-about").textContent = course.about();
  listen_to_course(course, go);
  listen(canvas, strip, { diagram, overview, state, run, go, show_window, zoom, pan, redraw });
  canvas.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const act = { ArrowLeft: () => step(-1, event.shiftKey), ArrowRight: () => step(1, event.shiftKey), ArrowUp: () => choose_lane(-1), ArrowDown: () => choose_lane(1),
      "+": () => zoom(0.6), "=": () => zoom(0.6), w: () => zoom(0.6), "-": () => zoom(1.7), s: () => zoom(1.7), a: () => pan(-0.2), d: () => pan(0.2),
      0: whole, v: to_violation, c: () => { past.value = past.value === "" ? (run.violation ? "violation" : "selected") : ""; update_past(); } }[event.key.length === 1 ? event.key.toLowerCase() : event.key];
    if (act) { event.preventDefault(); act(); }
  });
  by_id("events").addEventListener("keydown", (event) => {
    const by = { ArrowUp: -1, ArrowDown: 1, PageUp: -20, PageDown: 20 }[event.key];
    if (by === undefined || events.list.length === 0) return;
    event.preventDefault();
    go({ record: events.list[Math.max(0, Math.min(events.list.length - 1, events.place() + by))] });
  });
  document.addEventListener("click", (event) => document.querySelectorAll(".menu[open]").forEach((open) => { if (!open.contains(event.target)) open.open = false; }), { signal });
  document.addEventListener("keydown", (event) => {
    for (const open of event.key === "Escape" ? document.querySelectorAll(".menu[open]") : []) {
      if (open.contains(document.activeElement)) open.querySelector("summary").focus();
      open.open = false;
    }
  }, { signal });
  listen_to_links(follow_link, signal);
  const observer = new ResizeObserver(redraw);
  observer.observe(canvas);
  signal?.addEventListener("abort", () => { observer.disconnect(); player?.pause(); });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw, { signal });

  if (run.omitted > 0) show_notice(`The report begins at ${format_instant(run.at[run.place.findIndex((place) => place >= run.omitted)] ?? 0)}: the first ${count(run.omitted)} of ${count(run.record_count)} records are omitted, except for faults, crashes and boots. To see them, replay the run with --report and an earlier time for --until.`);
  if (run.violation) past.value = "violation";
  update_past();
  whole();
  if (!follow_link()) { if (run.violation) to_violation(); else go({ at: by_id("is-stopped").value === "true" ? run.end : player?.cluster.from ?? 0 }); }
  diagram.draw();
  overview.draw();
  course.draw();
  document.documentElement.dataset.ready = "true";
}

/** Makes a button copy a text, and say so for a moment. */
function copy_on_click(button, text) {
  const label = button.textContent;
  let timer;
  button.addEventListener("click", async () => {
    try { await navigator.clipboard.writeText(text()); button.textContent = "copied"; } catch { button.textContent = "not allowed here"; }
    clearTimeout(timer);
    timer = setTimeout(() => { button.textContent = label; }, 1200);
  });
}

/** Handles mouse, touch and wheel. */
function listen(canvas, strip, { diagram, overview, state, run, go, show_window, zoom, pan, redraw }) {
  const tip = by_id("tip");
  let drag = null;
  const inside = (event) => { const box = canvas.getBoundingClientRect(); return [event.clientX - box.left, event.clientY - box.top]; };
  canvas.addEventListener("wheel", (event) => {
    // If there are more lanes than fit, the wheel scrolls through them.
    const { scrollHeight, clientHeight } = canvas.parentElement;
    if (scrollHeight > clientHeight + 1 && !event.ctrlKey && !event.shiftKey && Math.abs(event.deltaX) <= Math.abs(event.deltaY)) return;
    event.preventDefault();
    const [x] = inside(event);
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) pan((event.deltaX || event.deltaY) / diagram.width);
    else zoom(Math.exp(Math.max(-0.5, Math.min(0.5, event.deltaY * 0.0022))), diagram.time(Math.max(GUTTER, x)));
  }, { passive: false });
  canvas.addEventListener("pointerdown", (event) => { canvas.setPointerCapture(event.pointerId); drag = { x: event.clientX, from: state.from, to: state.to, moved: false }; });
  canvas.addEventListener("pointermove", (event) => {
    const [x, y] = inside(event);
    if (drag) {
      const by = event.clientX - drag.x;
      if (Math.abs(by) > 3) drag.moved = true;
      if (drag.moved) { canvas.classList.add("pans"); tip.hidden = true; const shift = (by / (diagram.width - GUTTER - RIGHT_MARGIN)) * (drag.to - drag.from); show_window(drag.from - shift, drag.to - shift); }
      return;
    }
    const hit = x > GUTTER ? diagram.find_at(x, y) : null;
    tip.hidden = hit === null;
    if (hit === null) return;
    tip.textContent = (hit.text ?? `${format_instant(run.at[hit.record])}  ${run.lane_name(run.lane[hit.record])}\n${run.describe(hit.record)}`).slice(0, 1500);
    const [wide, tall] = [tip.offsetWidth, tip.offsetHeight];
    tip.style.left = `${Math.max(4, Math.min(event.clientX + 14, window.innerWidth - wide - 8))}px`;
    tip.style.top = `${event.clientY + 18 + tall > window.innerHeight ? event.clientY - tall - 10 : event.clientY + 18}px`;
  });
  canvas.addEventListener("pointerleave", () => { tip.hidden = true; });
  canvas.addEventListener("pointerup", (event) => {
    const [x, y] = inside(event), clicked = drag && !drag.moved;
    drag = null;
    canvas.classList.remove("pans");
    if (!clicked) return;
    const lane = diagram.lane_at(y), hit = x > GUTTER ? diagram.find_at(x, y) : null;
    if (hit && hit.record >= 0) go({ record: hit.record });
    else if (x <= GUTTER) go({ lane });
    else go({ at: Math.round(diagram.time(x)), lane: lane >= 0 ? lane : state.lane, record: -1 });
  });
  canvas.addEventListener("pointercancel", () => { drag = null; canvas.classList.remove("pans"); });
  let drags = false;
  const move = (event) => { const at = overview.time(event.clientX - strip.getBoundingClientRect().left), half = (state.to - state.from) / 2; show_window(at - half, at + half); redraw(); };
  strip.addEventListener("pointerdown", (event) => { strip.setPointerCapture(event.pointerId); drags = true; move(event); });
  strip.addEventListener("pointermove", (event) => { if (drags) move(event); });
  for (const end of ["pointerup", "pointercancel"]) strip.addEventListener(end, () => { drags = false; });
}

/** A click on the course moves the cursor, and the pointer shows what happened in a slot. */
function listen_to_course(course, go) {
  const { canvas } = course, x = (event) => event.clientX - canvas.getBoundingClientRect().left;
  canvas.addEventListener("click", (event) => go({ at: course.time(x(event)), record: -1 }));
  canvas.addEventListener("pointermove", (event) => { canvas.title = x(event) > GUTTER ? course.describe(x(event)) : ""; });
}

function show_notice(text) {
  Object.assign(by_id("notice"), { textContent: text, hidden: false });
}

function show_failure(error) {
  show_notice(`The diagram cannot be shown: ${error.message}. It needs a browser from 2023 or later; the text report is complete.`);
  reportError(error);
}

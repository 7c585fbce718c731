// The controls of the cluster view. They move the cursor that it shares with the diagram.

/** At normal speed, a message usually takes this many milliseconds on the screen. So does any longer idle time. */
const FLIGHT_MS = 500;

/** Playing skips to this many usual flights before the next step, so that the messages which cause it can be seen. */
const LEAD_FLIGHTS = 4;

/** If nodes change more often than this, changes of their rows are no steps. */
const MOST_STEPS = 200;

/** A violation without a story is played from this many steps before it. */
const STEPS_BEFORE_VIOLATION = 5;

class Player {
  constructor(run, state, go, cluster) {
    Object.assign(this, { run, state, go, cluster, is_playing: false });
    const [seek, speed] = [by_id("seek"), by_id("speed")];
    Object.assign(seek, { min: cluster.from, max: run.end });
    seek.addEventListener("input", () => this.jump(Math.round(seek.valueAsNumber)));
    const buttons = { play: () => this.toggle(), "step-back": () => this.step(-1), "step-on": () => this.step(1),
      "change-back": () => this.step(-1, true), "change-on": () => this.step(1, true) };
    for (const [id, act] of Object.entries(buttons)) by_id(id).addEventListener("click", act);
    const faster = (by) => { speed.selectedIndex = Math.max(0, Math.min(speed.length - 1, speed.selectedIndex + by)); };
    by_id("opening").addEventListener("keydown", (event) => {
      // A control keeps the keys that it uses itself.
      const is_taken = event.target.matches(`select, input:not([type])${event.key === " " ? ", button, summary, [type=checkbox]" : ""}`);
      const act = { " ": () => this.toggle(), ArrowLeft: () => this.step(-1, event.shiftKey), ArrowRight: () => this.step(1, event.shiftKey),
        Home: () => this.jump(cluster.from), End: () => this.jump(run.end), "+": () => faster(1), "=": () => faster(1), "-": () => faster(-1) }[event.key];
      if (act && !is_taken && !event.ctrlKey && !event.metaKey && !event.altKey) { event.preventDefault(); act(); }
    });
    by_id("cluster").focus({ preventScroll: true });
  }

  draw() {
    by_id("seek").value = this.state.at;
    by_id("clock").textContent = format_seconds(this.state.at);
    by_id("play").textContent = this.is_playing ? "pause" : "play";
    this.cluster.draw();
  }

  jump(at) { this.go(this.cluster.position_of(Math.max(this.cluster.from, at))); }

  /** Goes to the previous or next instant with an event, or with a change of a node. */
  step(by, to_change = false) {
    const times = to_change ? this.cluster.change_times() : this.run.at, at = this.cluster.time_of(this.state);
    this.jump(by > 0 ? times[count_until(times, at)] ?? this.run.end : times[count_until(times, at - BEFORE_RESTART) - 1] ?? 0);
  }

  /** Stops playing. Any other move of the cursor does this too. */
  pause() {
    this.is_playing = false;
    cancelAnimationFrame(this.frame);
  }

  /** Plays from step to step. It stops at the violation or at the end, and starts over if the cursor is there. */
  toggle() {
    if (this.is_playing) return this.jump(this.cluster.time_of(this.state));
    const { state, run, cluster } = this, { steps, rest } = this.steps();
    const stops = [run.violation?.at, run.end].filter((stop) => stop >= cluster.from);
    let at = cluster.time_of(state);
    if (stops.includes(at) || at < cluster.from) at = cluster.from - 1;
    let [last, waits] = [performance.now(), 0];
    const end = stops.find((stop) => stop > at) ?? run.end;
    const advance = (now) => {
      // A tab in the background gets no frames, and goes on where it was.
      const flights = (Math.max(0, Math.min(100, now - last)) / FLIGHT_MS) * Number(by_id("speed").value);
      last = now;
      if ((waits -= flights) <= 0) {
        const step = by_id("skip").checked ? steps[count_until(steps, at)] : undefined;
        if (step !== undefined) at = Math.max(at, step - LEAD_FLIGHTS * cluster.network.usual_latency);
        at = Math.min(step ?? end, this.later(Math.max(cluster.from, at), flights));
        if (at >= end) return this.jump(end);
        if (at === step) waits = rest;
        this.go({ ...cluster.position_of(at), is_played: true });
      }
      this.frame = requestAnimationFrame(advance);
    };
    this.is_playing = true;
    advance(last);
  }

  /** The instants of the story, and for how many flights to rest at each. Without a story, the changes of nodes are the steps. */
  steps() {
    const { cluster, run: { violation } } = this, told = cluster.sentences.map(({ at }) => at);
    const sorted = (times) => [...new Set(times)].filter((at) => at >= cluster.from).sort((a, b) => a - b);
    if (told.length > 0) return { steps: sorted([...told, violation?.at]), rest: 4 };
    const all = cluster.change_times(), changes = sorted(all.length > MOST_STEPS ? cluster.header_change_times() : all);
    return { steps: violation ? [...changes.filter((at) => at < violation.at).slice(-STEPS_BEFORE_VIOLATION), violation.at] : changes, rest: 1 };
  }

  /** The instant after some usual flights of messages. No time between two events lasts longer than one flight. */
  later(at, flights) {
    const { run } = this;
    for (let i = run.records_until(at); i < run.length; i++) {
      const gap = run.at[i] - (run.at[i - 1] ?? 0), rate = Math.max(this.cluster.network.usual_latency, gap);
      if (at + flights * rate < run.at[i]) return at + flights * rate;
      flights -= (run.at[i] - at) / rate;
      at = run.at[i];
    }
    return run.end;
  }
}

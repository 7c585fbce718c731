// The controls of the cluster view. They move the cursor that it shares with the diagram.

/** At normal speed, a message usually takes this many milliseconds on the screen. So does any longer idle time. */
const FLIGHT_MS = 500;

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
      const is_taken = event.target.matches(event.key === " " ? "button, summary, select, [type=checkbox]" : "select");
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

  jump(at) { this.go({ at: Math.max(this.cluster.from, at), record: -1 }); }

  /** Goes to the previous or next instant with an event, or with a change of a node. */
  step(by, to_change = false) {
    const times = to_change ? this.cluster.change_times() : this.run.at, { at } = this.state;
    this.jump(by > 0 ? times[count_until(times, at)] ?? this.run.end : times[count_until(times, at - 1) - 1] ?? 0);
  }

  /** Stops playing. Any other move of the cursor does this too. */
  pause() {
    this.is_playing = false;
    cancelAnimationFrame(this.frame);
  }

  toggle() {
    if (this.is_playing) return this.jump(this.state.at);
    const { state, run, cluster } = this;
    let [at, last] = [state.at >= run.end ? cluster.from : Math.max(cluster.from, state.at), performance.now()];
    const advance = (now) => {
      // A tab in the background gets no frames, and goes on where it was.
      at = this.later(at, (Math.max(0, Math.min(100, now - last)) / FLIGHT_MS) * Number(by_id("speed").value));
      last = now;
      if (at >= run.end) return this.jump(run.end);
      this.go({ at: Math.floor(at), record: -1, is_played: true });
      this.frame = requestAnimationFrame(advance);
    };
    this.is_playing = true;
    advance(last);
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

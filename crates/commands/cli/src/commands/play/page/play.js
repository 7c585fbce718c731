// Entry point of `play`: sends each action to the simulator, and shows the page that comes back at the same instant.

/** The fields that keep their values from page to page. */
const KEPT_FIELDS = ["speed", "skip", "delay-by", "link-from", "link-to"];

/** The parts of a page that are replaced first. */
const FIRST_PARTS = ["header", "#opening"];

class Game {
  /** Shows a page, in place of the current one if there is one. The cluster view comes first, because the rest takes longer. */
  async open(page) {
    const data = await read_page(page), place = this.view ? this.leave() : null;
    if (place) {
      document.title = page.title;
      for (const part of FIRST_PARTS) document.querySelector(part).replaceWith(page.querySelector(part));
    }
    this.life = new AbortController();
    await show(data, this.life.signal, async (view) => {
      this.view = view;
      this.listen();
      new Controls(view, (what) => this.change({ at: [format_instant(view.state.at), what] }));
      if (!place) return;
      this.enter(place);
      if (!document.hidden) await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
      performance.mark("view");
      while (by_id("opening").nextSibling) by_id("opening").nextSibling.remove();
      by_id("opening").after(...page.body.childNodes);
    });
    if (!place) return;
    this.view.go({ at: place.at, lane: place.lane, record: -1 });
    scrollTo(scrollX, place.top);
  }

  /** Stops the current page, and returns where the user is in it. */
  leave() {
    const { state: { at, lane }, player: { cluster: { shown } } } = this.view;
    const fields = KEPT_FIELDS.map((id) => [id, { value: by_id(id).value, checked: by_id(id).checked }]);
    this.life.abort();
    return { at, lane, shown, fields, focused: document.activeElement?.id, top: scrollY };
  }

  /** Draws the cluster view of the next page at that place. */
  enter({ at, shown, fields, focused }) {
    const { run, state, player } = this.view;
    for (const [id, values] of fields) Object.assign(by_id(id), values);
    state.at = Math.min(at, run.end);
    player.cluster.choose(shown);
    player.draw();
    (by_id(focused) ?? by_id("cluster")).focus({ preventScroll: true });
  }

  listen() {
    // A press holds the playback, so that the action has an instant, and its button stays under the pointer.
    by_id("cluster").addEventListener("pointerdown", ({ target }) => { if (target.closest(".move, .handle")) this.hold(); });
    by_id("faults-panel").addEventListener("click", ({ target }) => {
      if (target.dataset.action && target.ariaDisabled !== "true") this.change(JSON.parse(target.dataset.action));
    });
    by_id("bug").addEventListener("change", ({ target }) => this.change({ bug: target.value || null }));
    by_id("seed").addEventListener("change", ({ target }) => this.change({ seed: target.value.trim() }));
    by_id("save").addEventListener("click", () => this.save());
    document.addEventListener("keydown", (event) => {
      if (event.key === "z" && (event.ctrlKey || event.metaKey) && !event.target.matches("input")) by_id("undo").click();
    }, { signal: this.life.signal });
  }

  hold() {
    this.goes_on ||= this.view.player.is_playing;
    this.view.player.pause();
    by_id("play").textContent = "play";
  }

  /** Returns the answer of the simulator, or null after showing why there is none. */
  async post(path, body) {
    const response = await fetch(path, { method: "POST", body: JSON.stringify(body) }).catch(() => null);
    by_id("refusal").textContent = response?.ok ? "" : await response?.text() ?? "The simulator has ended. Start `play` again.";
    if (!response?.ok) by_id("refusal").scrollIntoView({ block: "nearest" });
    return response?.ok ? response : null;
  }

  get turn() { return Number(by_id("faults-panel").dataset.turn); }

  /** Sends an action. Those that come meanwhile wait for its page, unless they refer to what the old one shows. */
  change(action) {
    if (document.documentElement.ariaBusy === "true" && ["at", "remove_fault", "remove_fate"].some((name) => Object.hasOwn(action, name))) return;
    this.hold();
    document.documentElement.ariaBusy = "true";
    const sent = (this.last = (this.last ?? Promise.resolve()).then(async () => {
      const response = await this.post("change", { turn: this.turn, action });
      if (response) await this.open(new DOMParser().parseFromString(await response.text(), "text/html"));
      else this.reset_fields();
    }).catch(show_failure).then(() => { if (sent === this.last) this.go_on(); }));
  }

  /** Shows the bug and the seed of the run again, after others were refused. */
  reset_fields() {
    by_id("seed").value = by_id("seed").defaultValue;
    by_id("bug").value = by_id("bug").querySelector("[selected]")?.value ?? "";
  }

  go_on() {
    const { run, state, player } = this.view;
    if (this.goes_on && state.at < (run.violation?.at ?? run.end)) player.toggle();
    this.goes_on = false;
    document.documentElement.ariaBusy = "false";
  }

  async save() {
    await this.last;
    const saved = await (await this.post("save", this.turn))?.json();
    if (!saved) return;
    by_id("saved").replaceChildren(`Saved as ${saved.file}. To repeat this run:`, element("code", "", saved.run), "In CI:", element("code", "", saved.gate));
  }
}

new Game().open(document).catch(show_failure);

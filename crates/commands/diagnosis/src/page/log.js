// The merged log: all entries in one list that can be filtered and searched. Only the rows in view exist.

const ROW = 20;
const KIND_NAMES = { request: "requests", connection: "connections", log: "log lines", call: "file system calls",
  operation: "client operations", fact: "facts", fault: "faults", lifecycle: "starts and exits", data: "data involved in the failure" };

class Log {
  constructor(account) {
    [this.account, this.box, this.selected] = [account, by_id("log"), -1];
    account.names.forEach((name, node) => by_id("service").add(new Option(name, node)));
    const present = new Set(account.kind);
    account.kinds.forEach((kind, number) => present.has(number) && by_id("kind").add(new Option(KIND_NAMES[kind], number)));
    this.box.addEventListener("scroll", () => this.draw());
    this.filter();
  }

  /** Applies the controls. An entry must contain all words of the search. */
  filter() {
    const { account } = this;
    const [service, kind] = ["service", "kind"].map((id) => (by_id(id).value === "" ? null : Number(by_id(id).value)));
    const [words, only_bad] = [by_id("search").value.toLowerCase().split(/\s+/).filter(Boolean), by_id("only-bad").checked];
    const has_words = (n) => {
      const text = `${account.who(n)} ${account.what(n)} ${account.details.get(n) ?? ""}`.toLowerCase();
      return words.every((word) => text.includes(word));
    };
    this.shown = [];
    for (let n = 0; n < account.length; n++) {
      if (kind !== null && account.kind[n] !== kind) continue;
      if (only_bad && !account.is_bad[n] && !account.fault_at.has(n)) continue;
      if (service !== null && !account.nodes_of(n).includes(service)) continue;
      if (words.length === 0 || has_words(n)) this.shown.push(n);
    }
    const omitted = account.omitted > 0 ? `; ${count(account.omitted)} earlier ${account.omitted === 1 ? "entry is" : "entries are"} omitted` : "";
    by_id("shown").textContent = `${count(this.shown.length)} of ${count(account.length)} entries${omitted}`;
    by_id("rows").style.height = `${this.shown.length * ROW}px`;
    this.scroll_to(this.selected);
  }

  /** Returns the row of an entry, or of the next one that is shown. */
  row_of(n) {
    return first_where(this.shown.length, (row) => this.shown[row] >= n);
  }

  scroll_to(n) {
    const top = this.row_of(n) * ROW;
    if (top < this.box.scrollTop || top + ROW > this.box.scrollTop + this.box.clientHeight) this.box.scrollTop = top - this.box.clientHeight / 2;
    this.draw();
  }

  draw() {
    const { account } = this;
    const first = Math.max(0, Math.floor(this.box.scrollTop / ROW) - 5);
    const rows = this.shown.slice(first, first + Math.ceil(this.box.clientHeight / ROW) + 10).map((n, place) => {
      const [row, who] = ["div", "b"].map((tag) => document.createElement(tag));
      const style = account.fault_at.has(n) ? "warning" : account.is_bad[n] ? "bad" : account.kind_of(n) === "call" ? "quiet" : "";
      [row.className, row.style.top, row.dataset.entry] = [`row ${style} ${n === this.selected ? "chosen" : ""}`, `${(first + place) * ROW}px`, n];
      who.textContent = account.who(n);
      row.append(format_instant(account.at[n]), who, without_padding(account.what(n)));
      return row;
    });
    by_id("rows").replaceChildren(...rows);
  }
}

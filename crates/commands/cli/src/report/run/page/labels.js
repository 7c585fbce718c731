// The texts in the diagram. They are collected while it is drawn, and written last, so that none overlaps another.

/** The kinds of labels, in the order in which they get room. */
const LABEL_KINDS = ["instant", "axis", "leader", "fault", "operation", "fact", "role", "message"];
const MIN_SHORTENED_LABEL = 5; // characters

class Labels {
  /** `left` and `right` limit the area in which labels are written. */
  constructor(context, background, left, right) {
    Object.assign(this, { context, background, left, right, boxes: [], wanted: new Map(LABEL_KINDS.map((kind) => [kind, []])) });
  }

  /** Asks for a label that begins at `x`, or ends at `or_before` if it would leave the area. It is shortened to `room`.
      It stands out from what is behind it by a `halo`, or on a `ground` of some colour. */
  add(kind, label) { if (label.text !== "") this.wanted.get(kind).push(label); }

  draw() {
    const c = this.context;
    c.save();
    c.lineJoin = "round"; c.lineWidth = 3; c.strokeStyle = this.background;
    for (const label of [...this.wanted.values()].flat()) this.draw_label(label);
    c.restore();
  }

  draw_label({ text: whole, x, or_before, y, room, size = 11, colour, ground, halo, faint }) {
    const c = this.context;
    c.font = `${size}px system-ui, sans-serif`;
    const text = room === undefined ? whole : this.shortened(whole, Math.min(room, this.right - x));
    const wide = c.measureText(text).width, left = x + wide > this.right && or_before !== undefined ? or_before - wide : x;
    if (text === "" || !this.reserve(left, y - size / 2, wide, size)) return;
    c.globalAlpha = faint ? 0.4 : 1;
    if (ground) { c.fillStyle = ground; c.fillRect(left - 3, y - 7.5, wide + 6, 14); }
    if (halo) c.strokeText(text, left, y);
    c.fillStyle = colour;
    c.fillText(text, left, y);
  }

  /** As much of a text as fits, with an ellipsis; nothing if that says too little. */
  shortened(text, room) {
    const fits = (part) => this.context.measureText(part).width <= room;
    if (fits(text)) return text;
    let [low, high] = [0, text.length];
    while (low < high) { const middle = (low + high + 1) >> 1; if (fits(`${text.slice(0, middle)}…`)) low = middle; else high = middle - 1; }
    return low < MIN_SHORTENED_LABEL ? "" : `${text.slice(0, low).trimEnd()}…`;
  }

  /** Reserves a box. Returns false if it leaves the area, or comes too close to another. */
  reserve(left, top, wide, tall) {
    const GAP = 6, touches = (box) => left < box.left + box.wide + GAP && box.left < left + wide + GAP && top < box.top + box.tall && box.top < top + tall;
    if (left < this.left || left + wide > this.right || this.boxes.some(touches)) return false;
    this.boxes.push({ left, top, wide, tall });
    return true;
  }
}

import { el, placeholder, small, table, update } from "./dom.js";
import { plural } from "./format.js";
import { poll, staleNotice } from "./poll.js";

/**
 * A card with a table that refreshes itself and pages by cursor.
 * @template T
 */
export class PagedList {
  #options;
  #cursors = ["0"]; // of every page up to the current one
  #nextCursor = "0";
  #stopPolling = () => {};
  #body = el("div", { class: "scroll" }, placeholder("Loading…"));
  #notice = el("div", { class: "notice", role: "alert" });
  #position = small("");
  #previous = el("button", { type: "button" }, "Previous");
  #next = el("button", { type: "button" }, "Next");
  #pager = el("div", { class: "pager", hidden: "" }, this.#position, this.#previous, this.#next);

  /** @param {ListOptions<T>} options */
  constructor(options) {
    this.#options = options;
    const heading = el("h2", {}, options.title, " ", small(options.subtitle ?? ""));
    const head = el("div", { class: "card-head" }, heading, this.#pager);
    this.element = el("section", { class: "card", "aria-label": options.title }, head, this.#notice, this.#body);
    this.#previous.onclick = () => {
      if (this.#cursors.length > 1) this.#load(this.#cursors.slice(0, -1));
    };
    this.#next.onclick = () => {
      if (this.#nextCursor !== "0") this.#load([...this.#cursors, this.#nextCursor]);
    };
    this.#load(this.#cursors);
  }

  stop() {
    this.#stopPolling();
  }

  /** @param {string[]} cursors */
  #load(cursors) {
    this.stop();
    this.#cursors = cursors;
    this.#nextCursor = "0";
    const query = new URLSearchParams({ ...this.#options.query, cursor: cursors[cursors.length - 1] });
    this.#stopPolling = poll(`${this.#options.path}?${query}`, 2000, this.#show.bind(this), this.#fail.bind(this));
  }

  /**
   * @param {Page<T>} page
   * @param {boolean} stale
   */
  #show({ items, cursor, notice = "" }, stale) {
    const first = this.#cursors.length === 1;
    const last = cursor === "0";
    this.#nextCursor = cursor;
    this.#pager.hidden = first && last;
    this.#previous.ariaDisabled = String(first); // a disabled button would lose the focus
    this.#next.ariaDisabled = String(last);
    update(this.#position, `Page ${this.#cursors.length} · ${plural(items.length, "row")}`);
    update(this.#notice, ...[stale ? staleNotice : "", notice].filter(Boolean).map((text) => el("div", {}, text)));
    this.#body.classList.remove("stale");
    this.#options.onItems?.(items);
    if (items.length > 0) update(this.#body, table(this.#options.columns, items));
    else if (last) update(this.#body, placeholder(first ? this.#options.empty : "No more results."));
    else update(this.#body, placeholder("Nothing in this part of the database. Choose Next to keep searching."));
  }

  /** @param {Failure} failure */
  #fail({ message, denied }) {
    const keep = !denied && this.#body.querySelector("table") !== null;
    if (!keep) update(this.#body);
    this.#body.classList.add("stale");
    update(this.#notice, keep ? `Out of date: ${message}` : message);
  }
}

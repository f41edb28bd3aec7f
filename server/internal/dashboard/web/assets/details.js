import { code, el, placeholder } from "./dom.js";
import { PagedList } from "./list.js";

/** @param {string} id */
function keepInURL(id) {
  const [section] = location.hash.split("?");
  const params = new URLSearchParams(location.hash.slice(section.length));
  params.set("id", id);
  history.replaceState(null, "", `${section}?${params}`);
}

/**
 * A list of keys beside the details of the selected one. It adds the name column.
 * @template {Named} T
 * @param {ListOptions<T>} options
 * @param {(item: T, query: Query) => View[]} detailsOf
 * @param {(item: T) => Content[]} noteOf what is shown below a name
 * @returns {View}
 */
export function withDetails(options, detailsOf, noteOf = () => []) {
  const pane = el("div", { class: "stack" });
  /** @type {T[]} */
  let items = [];
  /** @type {View[]} */
  let details = [];
  /** @type {string | undefined} */
  let selected;
  /** What the user or the URL has chosen. Nothing else replaces it. */
  let chosen = options.query.id;

  /** @param {T | undefined} item */
  function select(item) {
    selected = item?.id;
    details.forEach((view) => view.stop());
    if (item?.id !== undefined) details = detailsOf(item, { db: options.query.db, id: item.id, limit: "20" });
    else details = chosen ? [messageView("The selected item was not found. It may be gone, or you may not read it.")] : [];
    pane.replaceChildren(...details.map((view) => view.element));
    for (const button of list.element.querySelectorAll("[data-id]")) {
      button.ariaPressed = String(button.getAttribute("data-id") === selected);
    }
  }

  /** @param {T} item */
  function nameCell({ id, name }) {
    if (id === undefined) return code(name);
    return el("button", { type: "button", class: "link", "data-id": id, "aria-pressed": String(id === selected) }, code(name));
  }

  const list = new PagedList({
    ...options,
    columns: [{ title: "Name", cell: (item) => [nameCell(item), ...noteOf(item)] }, ...options.columns],
    onItems(page) {
      items = page.filter((item) => item.id !== undefined);
      if (chosen && selected !== chosen) select(items.find((item) => item.id === chosen));
      else if (!chosen && !items.some((item) => item.id === selected)) select(items[0]);
    },
  });
  list.element.onclick = ({ target }) => {
    const button = target instanceof Element && target.closest("[data-id]");
    if (!button) return;
    chosen = button.getAttribute("data-id") ?? "";
    keepInURL(chosen);
    select(items.find((item) => item.id === chosen));
    pane.scrollIntoView({ block: "nearest" });
  };
  return {
    element: el("div", { class: "split" }, list.element, pane),
    stop: () => [list, ...details].forEach((view) => view.stop()),
  };
}

/** @type {(text: string) => View} */
export const messageView = (text) => ({ element: el("div", { class: "card" }, placeholder(text)), stop() {} });

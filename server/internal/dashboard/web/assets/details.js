import { code, el, placeholder } from "./dom.js";
import { PagedList } from "./list.js";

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

  /** @param {T | undefined} item */
  function select(item) {
    selected = item?.id;
    details.forEach((view) => view.stop());
    details = item?.id === undefined ? [] : detailsOf(item, { db: options.query.db, id: item.id, limit: "20" });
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
      if (!items.some((item) => item.id === selected)) select(items.find((item) => item.id === options.query.id) ?? items[0]);
    },
  });
  list.element.onclick = ({ target }) => {
    const button = target instanceof Element && target.closest("[data-id]");
    if (!button) return;
    select(items.find((item) => item.id === button.getAttribute("data-id")));
    pane.scrollIntoView({ block: "nearest" });
  };
  return {
    element: el("div", { class: "split" }, list.element, pane),
    stop: () => [list, ...details].forEach((view) => view.stop()),
  };
}

/** @type {(text: string) => View} */
export const messageView = (text) => ({ element: el("div", { class: "card" }, placeholder(text)), stop() {} });

// Element builders. Strings always become text nodes.

/** @param {string} id */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`missing element #${id}`);
  return element;
}

/**
 * @param {string} tag
 * @param {Record<string, string>} attributes
 * @param {Content[]} children
 */
export function el(tag, attributes = {}, ...children) {
  return fill(document.createElement(tag), attributes, children);
}

/** @type {(tag: string, attributes: Record<string, string>, ...children: Content[]) => SVGElement} */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @type {<E extends Element>(element: E, attributes: Record<string, string>, children: Content[]) => E} */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/**
 * Makes the children of parent equal to content. Nodes are reused, so that focus and text
 * selection survive a refresh; event listeners therefore belong on parent.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function update(parent, ...content) {
  content.forEach((item, i) => {
    const next = typeof item === "string" ? new Text(item) : item;
    const old = parent.childNodes[i];
    if (!old) parent.append(next);
    else if (old.isEqualNode(next)) return;
    else if (old instanceof Element && old.cloneNode().isEqualNode(next.cloneNode())) update(old, ...next.childNodes);
    else old.replaceWith(next);
  });
  while (parent.childNodes.length > content.length) parent.lastChild?.remove();
}

/** @type {(text: string, tone?: string) => HTMLElement} */
export const badge = (text, tone = "") => el("span", { class: `badge ${tone}` }, text);

/** @param {string} text */
export const code = (text) => (text === "" ? small("(empty string)") : el("code", {}, text));

/** @param {string} text */
export const small = (text) => el("small", {}, text);

/** @param {string} text of any length, such as a user's, so it may wrap anywhere */
export const remark = (text) => el("div", {}, el("small", { class: "text" }, text));

/** @param {string} text */
export const placeholder = (text) => el("p", { class: "empty" }, text);

/** @type {(label: string, ...value: Content[]) => HTMLElement} */
export const tile = (label, ...value) => el("div", { class: "card" }, el("dt", {}, label), el("dd", {}, ...value));

/** @type {<T>(columns: Column<T>[], rows: T[]) => HTMLElement} */
export function table(columns, rows) {
  const classes = columns.map((c) => ({ class: c.number ? "number" : "" }));
  const head = el("tr", {}, ...columns.map((c, i) => el("th", { scope: "col", ...classes[i] }, c.title)));
  const cells = columns.map((c, i) => ({ ...classes[i], "data-title": c.title })); // narrow screens show the title in each cell
  const body = rows.map((row) => el("tr", {}, ...columns.map((c, i) => el("td", cells[i], ...[c.cell(row)].flat()))));
  return el("table", {}, el("thead", {}, head), el("tbody", {}, ...body));
}

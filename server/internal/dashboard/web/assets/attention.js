// The overview's list of pools and queues that need an operator.

import { badge, byId, code, el, small, table, update } from "./dom.js";
import { count, plural } from "./format.js";
import { poll, staleNotice } from "./poll.js";
import { health } from "./pools.js";
import { pauseNotes, warning } from "./queues.js";

/** @typedef {{ problem: Content, section: string, item: Finding<Named>, details: Content[] }} Row */

/** @param {Row} row */
function link({ section, item: { db, id = "", name } }) {
  return el("a", { href: `#${section}?${new URLSearchParams({ db: String(db), id })}` }, code(name));
}

/** @type {Column<Row>[]} */
const columns = [
  { title: "Name", cell: link },
  { title: "Problem", cell: (row) => row.problem },
  { title: "Details", cell: (row) => row.details },
  { title: "Database", number: true, cell: (row) => String(row.item.db) },
];

/** @type {(item: Finding<Queue>, problem: string) => Row} */
function backlogRow(item, problem) {
  return { item, section: "queues", problem, details: [warning(item) ?? "", ` ${plural(item.ready, "ready job")}`, ...pauseNotes(item)] };
}

/** @type {(report: Attention) => Row[]} */
const rowsOf = ({ pools, backlogs, paused, dead }) => [
  ...pools.items.map((item) => ({ item, section: "pools", problem: "Pool serves nobody", details: [health(item)] })),
  ...backlogs.items.map((item) => backlogRow(item, "Backlog without workers")),
  ...paused.items.map((item) => backlogRow(item, "Paused backlog")),
  ...dead.items.map((item) => ({ item, section: "queues", problem: "Dead letters", details: [badge(`${count(item.dead)} dead`, "bad")] })),
];

/** @param {Attention} report */
function omitted({ pools, backlogs, paused, dead }) {
  const kinds = { "pools that serve nobody": pools, "backlogs without workers": backlogs, "paused backlogs": paused, "queues with dead letters": dead };
  return Object.entries(kinds)
    .filter(([, { items, total }]) => total > items.length)
    .map(([kind, { items, total }]) => el("p", { class: "more" }, small(`Showing ${items.length} of ${count(total)} ${kind}.`)));
}

/** @type {(text: string) => HTMLElement} */
const notice = (text) => el("div", { class: "notice" }, text);

/** @type {(...status: Content[]) => HTMLElement} */
const heading = (...status) => el("h2", {}, "Pools and queues ", ...status);

/** @type {(report: Attention, stale: boolean) => void} */
function show(report, stale) {
  const rows = rowsOf(report);
  const notices = [...(stale ? [staleNotice] : []), ...(report.notices ?? [])].map(notice);
  const total = report.pools.total + report.backlogs.total + report.paused.total + report.dead.total;
  const quiet = notices.length > 0 ? badge(stale ? "unknown" : "not fully searched", "warn") : badge("no problems", "good");
  const status = total > 0 ? badge(plural(total, "problem"), "bad") : quiet;
  const list = total > 0 ? [el("div", { class: "scroll" }, table(columns, rows))] : [];
  update(byId("attention"), heading(status, small("in all databases, among the keys that you may read")), ...list, ...omitted(report), ...notices);
}

/** Keeps the list up to date, and returns a function that stops it. */
export const watchAttention = () => poll("attention", 5000, show, ({ message }) => update(byId("attention"), heading(), notice(message)));

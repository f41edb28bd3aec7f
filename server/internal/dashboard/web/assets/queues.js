import { withDetails } from "./details.js";
import { badge, code, el, small } from "./dom.js";
import { count, dateTime, duration, timeLeft } from "./format.js";
import { PagedList } from "./list.js";

/** @type {Column<Queue>[]} */
const columns = [
  { title: "Ready", number: true, cell: (q) => count(q.ready) },
  { title: "In flight", number: true, cell: (q) => count(q.reserved) },
  { title: "Delayed", number: true, cell: (q) => count(q.delayed) },
  { title: "Scheduled", number: true, cell: (q) => count(q.scheduled ?? 0) },
  { title: "Dead", number: true, cell: (q) => (q.dead > 0 ? badge(count(q.dead), "bad") : "0") },
];

/** @type {Column<Reservation>[]} */
const reservedColumns = [
  { title: "Item", cell: (r) => code(r.item) },
  { title: "Worker", cell: (r) => code(r.worker) },
  { title: "State", cell: (r) => [badge(r.state, r.state === "delayed" ? "warn" : "accent"), " ", small(timeLeft(r.ttl))] },
  { title: "Tries", number: true, cell: (r) => count(r.tries) },
  { title: "Ticket", number: true, cell: (r) => String(r.ticket) },
];

/** @param {Scheduled} item */
const dueTime = ({ due, late, ttl }) => [
  el("div", {}, dateTime(due)),
  late ? badge(`overdue by ${duration(late)}`, "warn") : small(ttl === 0 ? "due now" : timeLeft(ttl)),
];

/** @param {Scheduled} item */
function repeats({ cron, tz, every, "skip-if-pending": skips }) {
  const period = every > 0 ? `every ${duration(every)}` : "no";
  const notes = [tz, skips && "skipped if pending"].flatMap((note) => (note ? el("div", {}, small(note)) : []));
  return [cron ? code(cron) : period, ...notes];
}

/** @type {Column<Scheduled>[]} */
const scheduledColumns = [
  { title: "Item", cell: (s) => code(s.item) },
  { title: "ID", cell: (s) => code(s.id) },
  { title: "Due", cell: dueTime },
  { title: "Repeats", cell: repeats },
];

const deadColumns = [{ title: "Item, newest first", cell: code }];

/** @type {(queue: Queue, query: Query) => View[]} */
const details = ({ name: subtitle }, query) => [
  new PagedList({ title: "In flight", subtitle, path: "reserved", query, columns: reservedColumns, empty: "No items are reserved." }),
  new PagedList({ title: "Scheduled", subtitle, path: "scheduled", query, columns: scheduledColumns, empty: "No items are scheduled." }),
  new PagedList({ title: "Dead letters", subtitle, path: "dead", query, columns: deadColumns, empty: "No dead letters." }),
];

/** @param {Query} query */
export function queues(query) {
  const empty = query.match ? "No queues match this filter." : "No queues in this database. A list appears here once RESERVE or SCHEDULE uses it.";
  return withDetails({ title: "Queues", path: "queues", query, columns, empty }, details);
}

import { withDetails } from "./details.js";
import { badge, code, small } from "./dom.js";
import { count, duration, timeLeft } from "./format.js";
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

/** @type {Column<Scheduled>[]} */
const scheduledColumns = [
  { title: "Item", cell: (s) => code(s.item) },
  { title: "ID", cell: (s) => code(s.id) },
  { title: "Due", cell: (s) => timeLeft(s.ttl) },
  { title: "Repeats", cell: (s) => (s.every > 0 ? `every ${duration(s.every)}` : "no") },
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

import { withDetails } from "./details.js";
import { badge, code, el, remark, small } from "./dom.js";
import { age, count, dateTime, duration, plural, timeLeft } from "./format.js";
import { PagedList } from "./list.js";

/** @type {(keyof QueueTotals)[]} */
const TOTALS = ["finished", "failed", "dead-lettered"];

/** @param {Queue} queue */
export function warning({ idle = -1, paused, "without-workers": withoutWorkers }) {
  if (paused) return badge("paused", "warn");
  if (!withoutWorkers) return undefined;
  return idle < 0 ? badge("no worker known", "warn") : badge("no workers", "bad");
}

/** @param {QueuePause} pause */
export const pauseNotes = ({ "pause-reason": reason, "pause-since": since, "pause-until": until }) =>
  [reason, since && `since ${dateTime(since)}`, until && `until ${dateTime(until)}`].flatMap((note) => (note ? remark(note) : []));

/** @param {QueueFlow} flow */
const flowNotes = ({ "ready-age": oldest, rate, "rate-period": period, concurrency }) =>
  [
    oldest >= 0 && `oldest job has waited ${age(oldest)}`,
    rate && `at most ${count(rate)} per ${duration(period)}`,
    concurrency && `at most ${count(concurrency)} at once`,
  ].flatMap((note) => (note ? small(note) : []));

/** @param {Queue} queue */
function notes(queue) {
  const { idle = -1 } = queue;
  const totals = TOTALS.map((name) => (queue[name] ? small(`${count(Number(queue[name]))} ${name}`) : undefined));
  const asked = idle < 0 ? undefined : small(`asked ${age(idle)} ago`);
  return [warning(queue), ...pauseNotes(queue), ...flowNotes(queue), asked, ...totals].flatMap((note) => (note ? el("div", {}, note) : []));
}

/** @type {Column<Queue>[]} */
const columns = [
  { title: "Ready", number: true, cell: (q) => count(q.ready) },
  { title: "In flight", number: true, cell: (q) => count(q.reserved) },
  { title: "Delayed", number: true, cell: (q) => count(q.delayed) },
  { title: "Scheduled", number: true, cell: (q) => count(q.scheduled ?? 0) },
  { title: "Dead", number: true, cell: (q) => (q.dead > 0 ? badge(count(q.dead), "bad") : "0") },
];

/** @param {Job} job */
const withIdentity = ({ item, id, enqueued }) => [code(item), ...(id ? [remark(`ID ${id}`), remark(`enqueued ${dateTime(enqueued)}`)] : [])];

/** @type {Column<Reservation>[]} */
const reservedColumns = [
  { title: "Item", cell: withIdentity },
  { title: "Worker", cell: (r) => code(r.worker) },
  { title: "State", cell: (r) => [badge(r.state, r.state === "delayed" ? "warn" : "accent"), " ", small(timeLeft(r.ttl))] },
  { title: "For", cell: ({ age: ms = -1 }) => (ms < 0 ? small("unknown") : age(ms)) },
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
  const notes = [tz, skips && "skipped if pending"].flatMap((note) => (note ? remark(note) : []));
  return [cron ? code(cron) : period, ...notes];
}

/** @param {Scheduled} item */
const pastRuns = ({ "last-push": time, skipped }) => [
  ...(time ? [remark(`pushed ${dateTime(time)}`)] : []),
  ...(skipped ? [el("div", {}, badge(`${plural(skipped, "run")} skipped`, "warn"))] : []),
];

/** @type {Column<Scheduled>[]} */
const scheduledColumns = [
  { title: "Item", cell: (s) => code(s.item) },
  { title: "ID", cell: (s) => code(s.id) },
  { title: "Due", cell: (s) => [...dueTime(s), ...pastRuns(s)] },
  { title: "Repeats", cell: repeats },
];

/** @param {FailedItem} failure */
function lastError({ time, error, worker = "" }) {
  if (!time) return small("not recorded");
  return [el("div", {}, error ? code(error) : small("no error was given")), remark(`${dateTime(time)} on ${worker}`)];
}

/** @type {Column<FailedItem>[]} */
const failureColumns = [
  { title: "Item, newest first", cell: withIdentity },
  { title: "Error", cell: lastError },
  { title: "Try", number: true, cell: (f) => (f.tries ? count(f.tries) : "") },
  { title: "Ticket", number: true, cell: (f) => (f.ticket ? String(f.ticket) : "") },
];

/** @type {(queue: Queue, query: Query) => View[]} */
const details = ({ name: subtitle }, query) => [
  new PagedList({ title: "In flight", subtitle, path: "reserved", query, columns: reservedColumns, empty: "No items are reserved." }),
  new PagedList({ title: "Scheduled", subtitle, path: "scheduled", query, columns: scheduledColumns, empty: "No items are scheduled." }),
  new PagedList({ title: "Recent failures", subtitle, path: "failures", query, columns: failureColumns, empty: "No failures." }),
  new PagedList({ title: "Dead letters", subtitle, path: "dead-letters", query, columns: failureColumns, empty: "No dead letters." }),
];

/** @param {Query} query */
export function queues(query) {
  const empty = query.match ? "No queues match this filter." : "No queues in this database. A list appears here once QUEUEPUSH, RESERVE or SCHEDULE uses it.";
  return withDetails({ title: "Queues", path: "queues", query, columns, empty }, details, notes);
}

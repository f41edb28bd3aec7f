import { withDetails } from "./details.js";
import { badge, code, small } from "./dom.js";
import { duration } from "./format.js";
import { PagedList } from "./list.js";

/** @type {Column<Lease>[]} */
const columns = [
  { title: "User", cell: (lease) => code(lease.user) },
  { title: "TTL", number: true, cell: (lease) => duration(Number(lease["granted-ttl"])) },
  { title: "Time left", number: true, cell: (lease) => duration(Number(lease.ttl)) },
];

/** @type {Column<Attachment>[]} */
const attachmentColumns = [
  { title: "Kind", cell: (a) => badge(a.kind, "accent") },
  { title: "Key", cell: (a) => code(a.key) },
  { title: "Member, owner or ticket", cell: (a) => (a.name === undefined ? small("–") : code(String(a.name))) },
  { title: "Database", number: true, cell: (a) => String(a.db) },
];

/** @type {(lease: Lease, query: Query) => View[]} */
const details = ({ id }, query) => [
  new PagedList({ title: "Attachments", subtitle: `lease ${id}`, path: "attached", query, columns: attachmentColumns, empty: "Nothing is attached." }),
];

/** @param {Query} query */
export function leases(query) {
  const empty = query.match ? "No leases match this filter." : "No leases that this user may see.";
  return withDetails({ title: "Leases", path: "leases", query, columns, empty }, details);
}

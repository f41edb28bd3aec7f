import { messageView, withDetails } from "./details.js";
import { badge, code, el, small } from "./dom.js";
import { count, percent, timeLeft } from "./format.js";
import { PagedList } from "./list.js";

// Shares need the whole pool, which would be read on every refresh.
const maxMembers = 10_000;

/** @param {PoolMember} member */
function shareBar({ actual, target }) {
  if (actual === undefined) return small("not counted");
  const bar = el("div", { class: "share", title: "Bar: share of picks. Mark: share of weight." });
  bar.style.setProperty("--actual", percent(actual));
  bar.style.setProperty("--target", percent(target));
  return bar;
}

/** @param {Pool} pool */
function health({ states }) {
  if (!states) return "–";
  const { up, down, drained } = states;
  const badges = [up > 0 ? badge(`${count(up)} up`, "good") : badge("none up", "bad")];
  if (down > 0) badges.push(badge(`${count(down)} down`, "bad"));
  if (drained > 0) badges.push(badge(`${count(drained)} drained`, "warn"));
  return el("div", { class: "badges" }, ...badges);
}

/** @type {Column<Pool>[]} */
const columns = [
  { title: "Health", cell: health },
  { title: "Members", number: true, cell: (pool) => count(pool.members) },
  { title: "Tickets", number: true, cell: (pool) => count(pool.outstanding) },
  { title: "DNS queries", number: true, cell: ({ dns }) => (dns ? count(dns.queries) : "–") },
];

/** @type {Column<PoolMember>[]} */
const memberColumns = [
  { title: "Member", cell: (m) => [code(m.name), " ", m.ttl === -1 ? "" : small(timeLeft(m.ttl))] },
  { title: "State", cell: (m) => badge(m.state, { up: "good", down: "bad", drained: "warn" }[m.state]) },
  { title: "Weight", number: true, cell: (m) => m.weight },
  { title: "Tickets", number: true, cell: (m) => count(m.outstanding) },
  { title: "Picks", number: true, cell: (m) => count(m.picks) },
  { title: "Target", number: true, cell: (m) => percent(m.target) },
  { title: "Actual", number: true, cell: (m) => (m.actual === undefined ? "–" : percent(m.actual)) },
  { title: "Share", cell: shareBar },
];

/** @type {(pool: Pool, query: Query) => View[]} */
function details({ name, members, dns }, query) {
  if (members > maxMembers) return [messageView(`This pool has more than ${count(maxMembers)} members. Use PICKINFO to inspect it.`)];
  const subtitle = dns ? `${name} · ${dns.name} in DNS, whose clients choose a member without a pick` : name;
  return [new PagedList({ title: "Members", subtitle, path: "members", query, columns: memberColumns, empty: "The pool is empty." })];
}

/** @param {Query} query */
export function pools(query) {
  const hint = query.all ? "" : " Choose All sets to include those without leases, heartbeats or counted picks.";
  const empty = (query.match ? "No pools match this filter." : "No pools in this database.") + hint;
  return withDetails({ title: "Pools", path: "pools", query, columns, empty }, details);
}

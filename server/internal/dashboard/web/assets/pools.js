import { messageView, withDetails } from "./details.js";
import { badge, code, el, remark, small } from "./dom.js";
import { count, dateTime, percent, timeLeft } from "./format.js";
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

const tones = { up: "good", down: "bad", drained: "warn", failed: "bad", expired: "bad", absent: "", "weight 0": "warn" };

/** @param {Pool} pool */
export function health(pool) {
  const { states, "zero-weight": weightless, "infinite-weight": infinite } = pool;
  const counts = {
    up: states.up,
    down: pool["health-down"],
    drained: (states.drained ?? 0) - weightless,
    "weight 0": weightless,
    failed: pool["health-failed"],
    expired: pool["health-expired"],
  };
  const badges = states.up ? [] : [badge("none up", "bad")];
  if (infinite) badges.push(badge("PICK fails: infinite weight", "bad"));
  for (const state of /** @type {(keyof typeof counts)[]} */ (Object.keys(counts))) {
    const members = counts[state];
    const label = state === "weight 0" ? "with weight 0" : state;
    if (members) badges.push(badge(`${count(members)} ${label}`, infinite && state === "up" ? "" : tones[state]));
  }
  return el("div", { class: "badges" }, ...badges);
}

/** @param {PoolMember} member */
const isAbsent = ({ ttl }) => ttl === -2;

/**
 * Returns a member's state, and its health if a drain hides that.
 * @param {PoolMember} member
 */
function factsOf({ state, reason, since, drain, health, "health-reason": healthReason, "health-since": healthSince }) {
  if (state === "drained" && drain === 0) return [{ name: /** @type {const} */ ("weight 0"), reason, since }];
  const hidden = health && health !== state ? [{ name: health, reason: healthReason, since: healthSince }] : [];
  return [{ name: state, reason, since }, ...hidden];
}

/** @param {{ name: string, reason: string, since?: number }} fact */
function cause({ name, reason, since }) {
  if (!since) return [];
  return [remark(reason ? `${name}: ${reason}` : name), remark(`since ${dateTime(since)}`)];
}

/** @param {PoolMember} member */
function nameCell(member) {
  const { name, ttl } = member;
  const note = isAbsent(member) ? "not in the pool" : ttl === -1 ? "" : timeLeft(ttl);
  return [code(name), " ", small(note), ...factsOf(member).flatMap(cause)];
}

/** @param {PoolMember} member */
const stateCell = (member) => el("div", { class: "badges" }, ...factsOf(member).map(({ name }) => badge(name, tones[name])));

/** @type {(cell: (member: PoolMember) => Content) => (member: PoolMember) => Content} */
const ifPresent = (cell) => (member) => (isAbsent(member) ? "" : cell(member));

/** @type {Column<Pool>[]} */
const columns = [
  { title: "Health", cell: health },
  { title: "Members", number: true, cell: (pool) => count(pool.members) },
  { title: "Tickets", number: true, cell: (pool) => count(pool.outstanding) },
  { title: "DNS queries", number: true, cell: ({ dns }) => (dns ? count(dns.queries) : "–") },
];

/** @type {Column<PoolMember>[]} */
const memberColumns = [
  { title: "Member", cell: nameCell },
  { title: "State", cell: stateCell },
  { title: "Weight", number: true, cell: ifPresent((m) => (m.weight === "inf" ? badge("inf", "bad") : m.weight)) },
  { title: "Tickets", number: true, cell: ifPresent((m) => count(m.outstanding)) },
  { title: "Picks", number: true, cell: ifPresent((m) => count(m.picks)) },
  { title: "Target", number: true, cell: ifPresent((m) => percent(m.target)) },
  { title: "Actual", number: true, cell: ifPresent((m) => (m.actual === undefined ? "–" : percent(m.actual))) },
  { title: "Share", cell: ifPresent(shareBar) },
];

/** @type {(pool: Pool, query: Query) => View[]} */
function details({ name, members, dns }, query) {
  if (members > maxMembers) return [messageView(`This pool has more than ${count(maxMembers)} members. Use PICKINFO to inspect it.`)];
  const subtitle = dns ? `${name} · ${dns.name} in DNS, whose clients choose a member without a pick` : name;
  return [new PagedList({ title: "Members", subtitle, path: "members", query, columns: memberColumns, empty: "The pool is empty." })];
}

/** @param {Query} query */
export function pools(query) {
  const hint = query.all ? "" : " Choose All sets to include those without registrations, marks, drains or counted picks.";
  const empty = (query.match ? "No pools match this filter." : "No pools in this database.") + hint;
  return withDetails({ title: "Pools", path: "pools", query, columns, empty }, details);
}

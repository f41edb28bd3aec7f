import { badge, code, el, small } from "./dom.js";
import { age, count, timeLeft } from "./format.js";
import { PagedList } from "./list.js";

/** @type {(shown: Content[][], total: number) => Content[]} */
function lines(shown, total) {
  const rest = total > shown.length ? [small(`and ${count(total - shown.length)} more`)] : [];
  return [...shown.map((line) => el("div", {}, ...line)), ...rest];
}

/** @param {HeldLock} lock */
function mode({ mode, holding, holders, finished }) {
  if (finished) return [badge("job finished"), " ", small("kept by --min-hold")];
  if (mode === "permits") return badge(`${holding} of ${holders.at(-1)?.permits} permits`, "good");
  return badge(mode, mode === "shared" ? "good" : "accent");
}

/** @param {Holder} holder */
function holderLine({ owner, token, ttl, age: ms = -1, leased }) {
  const held = ms < 0 ? "" : `held for ${age(ms)} · `;
  const left = ttl === -1 && leased === 0 ? "no expiry" : timeLeft(ttl);
  return [code(owner), " ", small(`${held}token ${token} · ${left}`)];
}

/** @type {Column<HeldLock>[]} */
const columns = [
  { title: "Name", cell: (lock) => code(lock.name) },
  { title: "Mode", cell: mode },
  { title: "Holders", cell: ({ holders, holding }) => lines(holders.map(holderLine), holding) },
  {
    title: "Wait queue",
    cell: ({ waiters, waiting }) =>
      waiting === 0 ? small("–") : lines(waiters.map((owner, i) => [small(`${i + 1}. `), code(owner)]), waiting),
  },
];

/** @param {Query} query */
export function locks(query) {
  const empty = query.match ? "No locks match this filter." : "No locks are held in this database.";
  return new PagedList({ title: "Locks", path: "locks", query, columns, empty });
}

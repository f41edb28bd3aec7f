// Navigation. The URL fragment holds the section, database and filter: #locks?db=1&q=order.
// Its id parameter selects a pool, queue or lease.

import { watchAttention } from "./attention.js";
import { watchCluster } from "./cluster.js";
import { byId } from "./dom.js";
import { leases } from "./leases.js";
import { setUpLocate } from "./locate.js";
import { locks } from "./locks.js";
import { togglePause } from "./poll.js";
import { pools } from "./pools.js";
import { queues } from "./queues.js";
import { watchStats } from "./stats.js";
import { setUpTheme } from "./theme.js";

const databases = 16;
const sections = new Map(Object.entries({ "#locks": locks, "#pools": pools, "#queues": queues, "#leases": leases }));
const filter = /** @type {HTMLInputElement} */ (byId("filter"));
const db = /** @type {HTMLSelectElement} */ (byId("db"));
const all = /** @type {HTMLInputElement} */ (byId("all"));
/** @type {View | undefined} */
let view;
let stopAttention = () => {};
let typingTimer = 0;

/** @param {string} hash */
const sectionOf = (hash) => hash.split("?")[0];

/** @param {string} text a pattern if it has a wildcard, and otherwise a substring */
const patternOf = (text) => (text === "" || /[*?]/.test(text) ? text : `*${text.replace(/[[\\]/g, "\\$&")}*`);

/** @returns {Query} */
const allSets = () => (all.checked ? { all: "1" } : {});

function route() {
  clearTimeout(typingTimer);
  const section = sectionOf(location.hash);
  const params = new URLSearchParams(location.hash.slice(section.length));
  filter.value = params.get("q") ?? "";
  db.value = params.get("db") ?? "";
  db.value ||= "0";
  db.hidden = section === "#leases"; // a lease spans databases
  all.checked = params.has("all");
  byId("all-sets").hidden = section !== "#pools";
  view?.stop();
  view = sections.get(section)?.({ db: db.value, match: patternOf(filter.value), id: params.get("id") ?? "", ...allSets() });
  stopAttention();
  if (!view) stopAttention = watchAttention();
  byId("lists").replaceChildren(view?.element ?? "");
  byId("browser").hidden = !view;
  byId("overview").hidden = Boolean(view);
  for (const link of /** @type {NodeListOf<HTMLAnchorElement>} */ (document.querySelectorAll("nav a"))) {
    const target = sectionOf(link.hash);
    link.ariaCurrent = target === (view ? section : "#overview") ? "page" : null;
    link.hash = db.value === "0" ? target : `${target}?db=${db.value}`;
  }
}

function search() {
  // Waiting for hashchange would lose the keys typed in between.
  history.replaceState(null, "", `${sectionOf(location.hash)}?${new URLSearchParams({ db: db.value, q: filter.value, ...allSets() })}`);
  route();
}

for (let n = 0; n < databases; n++) db.add(new Option(`Database ${n}`, String(n)));
db.onchange = search;
all.onchange = search;
filter.oninput = () => {
  clearTimeout(typingTimer);
  typingTimer = window.setTimeout(search, 250);
};
byId("pause").onclick = () => {
  const paused = togglePause();
  byId("pause").textContent = paused ? "Resume" : "Pause";
  byId("banner").toggleAttribute("data-paused", paused);
};
addEventListener("keydown", (event) => {
  if (event.key !== "/" || !view || event.target === filter) return;
  event.preventDefault();
  filter.focus();
});
addEventListener("hashchange", route);

setUpTheme(byId("theme"));
setUpLocate();
route();
watchCluster();
watchStats();

import { badge, byId, code, el, table, update } from "./dom.js";
import { poll } from "./poll.js";
import { slotMarks } from "./ring.js";

/** @type {Column<LocatedKey>[]} */
const columns = [
  { title: "Key", cell: (k) => code(k.name) },
  { title: "Slot", cell: (k) => String(k.slot) },
  { title: "Group", cell: (k) => `group ${k.group}` },
  { title: "Leader", cell: (k) => k.leader?.name ?? badge("no leader", "bad") },
  { title: "Replicas", cell: (k) => k.replicas.map((host) => el("div", {}, host.name, " ", host.up ? "" : badge("down", "bad"))) },
];

/** @type {(located: Located, notice?: string) => void} */
function show({ keys, summary }, notice) {
  update(byId("located"), ...(keys.length > 0 ? [table(columns, keys)] : []));
  update(byId("located-summary"), summary);
  update(byId("locate-notice"), ...(notice ? [notice] : []));
  update(byId("marks"), slotMarks(keys));
}

/** Looks up the keys that the user types, and keeps their locations up to date. */
export function setUpLocate() {
  const input = /** @type {HTMLInputElement} */ (byId("keys"));
  const nothing = { keys: [], summary: "" };
  let stopPolling = () => {};
  let typingTimer = 0;

  function lookUp() {
    if (input.value.trim() === "") {
      show(nothing);
      return;
    }
    const query = new URLSearchParams({ keys: input.value });
    stopPolling = poll(`locate?${query}`, 2000, (/** @type {Located} */ located) => show(located), ({ message }) => show(nothing, message));
  }

  input.oninput = () => {
    stopPolling();
    clearTimeout(typingTimer);
    typingTimer = window.setTimeout(lookUp, 250);
  };
}

import { badge, byId, el, small, table, tile, update } from "./dom.js";
import { bytes, count, duration, plural } from "./format.js";
import { poll } from "./poll.js";
import { groupColour, slotCount, slotRing } from "./ring.js";

const states = { healthy: ["good", "Healthy"], degraded: ["warn", "Degraded"], unavailable: ["bad", "Unavailable"] };

/** @type {(tone: string, title: string, text: string, problems?: string[]) => void} */
function showBanner(tone, title, text, problems = []) {
  const list = problems.length > 0 ? el("ul", {}, ...problems.map((problem) => el("li", {}, problem))) : "";
  byId("banner").className = `banner ${tone}`;
  update(byId("banner"), el("strong", {}, title), " ", text, list);
  document.title = `${title} · coordd`;
}

/** @param {ClusterReport} report */
function summary({ state, nodes, failure_tolerance: tolerance }) {
  const up = `${nodes.filter((node) => node.up).length} of ${plural(nodes.length, "node")} up.`;
  if (state === "unavailable") return `${up} What this node knows may be out of date.`;
  return `${up} The cluster ${tolerance > 0 ? `tolerates ${plural(tolerance, "node failure")}` : "cannot tolerate a node failure"}.`;
}

/** @param {ClusterReport} report */
function placement({ replicas, rebalancing, reshard }) {
  let text = replicas > 0 ? ` ${plural(replicas, "replica")} per group.` : "";
  if (rebalancing) text += " Replicas are moving.";
  if (!reshard) return text;
  const action = reshard.cancelled ? "Cancelling the reshard" : "Resharding";
  return `${text} ${action} to ${plural(reshard.groups, "group")}: ${count(reshard.moved_slots)} of ${plural(reshard.total_slots, "slot")} moved.`;
}

/** @param {ClusterNode["disk"]} disk */
const freeDisk = (disk) => (disk ? [bytes(disk.free_bytes), " ", disk.low ? badge("low", "bad") : ""] : ["–"]);

/** @param {ClusterNode[]} nodes */
function storageTiles(nodes) {
  const [fullest] = nodes.flatMap((n) => n.disk ?? []).sort((a, b) => Number(b.low) - Number(a.low) || a.free_bytes - b.free_bytes);
  const age = Math.min(...nodes.map((n) => n.backup?.age_seconds ?? Infinity));
  const failed = nodes.some((n) => n.backup?.failed) ? badge("attempt failed", "bad") : "";
  const none = nodes.every((n) => n.up) ? "none" : "unknown";
  return [
    tile("Lowest free disk", ...freeDisk(fullest)),
    tile("Last backup", age === Infinity ? none : `${duration(Math.max(age, 1) * 1000)} ago`, " ", failed),
  ];
}

/**
 * Names groups, as in "group 1, registry" or "groups 2, 5".
 * @param {number[]} ids
 */
function groupList(ids) {
  const data = ids.filter((id) => id !== 0);
  const names = [];
  if (data.length > 0) names.push(`${data.length === 1 ? "group" : "groups"} ${data.join(", ")}`);
  if (ids.includes(0)) names.push("registry");
  return names.join(", ") || "–";
}

/** A node without a client port is known by its peer address.
 * @type {(node?: ClusterNode) => string | undefined} */
const addressOf = (node) => node?.addr || node?.peer_addr;

/** @type {(report: ClusterReport) => Column<ClusterNode>[]} */
const nodeColumns = (report) => [
  { title: "Address", cell: (n) => [addressOf(n) || "unknown", " ", small(n.id === report.reported_by ? "this node" : "")] },
  { title: "State", cell: (n) => [n.up ? badge("up", "good") : badge("down", "bad"), " ", n.drained ? badge("drained", "warn") : ""] },
  { title: "Role", cell: (n) => badge(n.role, n.role === "leader" ? "accent" : "") },
  { title: "Leads", cell: (n) => groupList(n.leads) },
  { title: "Hosts", cell: (n) => groupList(n.hosts) },
  { title: "Zone", cell: (n) => n.zone ?? "–" },
  { title: "ID", cell: (n) => el("span", { title: n.id }, n.id.slice(0, 8)) },
  { title: "Version", cell: (n) => n.version ?? "–" },
  { title: "Lag (entries)", number: true, cell: (n) => (n.lag === null ? "–" : count(n.lag)) },
  { title: "Free disk", number: true, cell: (n) => freeDisk(n.disk) },
  { title: "Uptime", number: true, cell: (n) => (n.uptime_seconds === null ? "–" : duration(n.uptime_seconds * 1000)) },
];

/** @type {(group: RaftGroup, groups: RaftGroup[]) => Content[]} */
function groupName(group, groups) {
  const swatch = el("span", { class: "swatch" });
  swatch.style.setProperty("--tone", group.id === 0 ? "var(--line)" : groupColour(group, groups));
  return [swatch, groupList([group.id]), " ", small(group.id === 0 ? "group 0" : "")];
}

/** @type {(group: RaftGroup, nodes: ClusterNode[]) => Content[]} */
function groupNodes({ assigned, adding = [], removing = [], under_replicated: lacking }, nodes) {
  const name = (/** @type {string} */ id) => addressOf(nodes.find((n) => n.id === id)) || id.slice(0, 8);
  const staying = assigned?.filter((id) => !adding.includes(id)).map(name).sort() ?? ["all"];
  return [
    ...staying,
    ...adding.map((id) => badge(`adding ${name(id)}`, "accent")),
    ...removing.map((id) => badge(`removing ${name(id)}`, "")),
    ...(lacking ? [badge("under-replicated", "warn")] : []),
  ].map((line) => el("div", {}, line));
}

/** @type {(report: ClusterReport) => Column<RaftGroup>[]} */
const groupColumns = ({ nodes, groups }) => [
  { title: "Group", cell: (g) => groupName(g, groups) },
  { title: "Leader", cell: (g) => addressOf(nodes.find((n) => n.id === g.leader)) || g.leader || badge("no leader", "bad") },
  { title: "Healthy voters", cell: (g) => badge(`${g.healthy_voters} of ${g.voters}`, g.healthy_voters < g.voters ? "warn" : "good") },
  { title: "Nodes", cell: (g) => groupNodes(g, nodes) },
  { title: "Slots", number: true, cell: (g) => count(slotCount(g)) },
  { title: "Term", number: true, cell: (g) => count(g.term) },
  { title: "Commit index", number: true, cell: (g) => count(g.commit) },
];

/** Keeps the banner, the nodes and the groups up to date. */
export function watchCluster() {
  let lastUpdate = "";

  /** @param {ClusterReport} report */
  function show(report) {
    const [tone, title] = states[report.state];
    lastUpdate = `Last updated at ${new Date().toLocaleTimeString()}.`;
    showBanner(tone, title, summary(report) + placement(report), report.problems);
    update(byId("storage"), ...storageTiles(report.nodes));
    update(byId("nodes"), table(nodeColumns(report), report.nodes));
    update(byId("groups"), table(groupColumns(report), report.groups));
    update(byId("ring"), slotRing(report.groups));
    byId("cluster").classList.remove("stale");
  }

  poll("cluster", 1000, show, ({ message, denied }) => {
    if (denied) showBanner("", "Health unknown", message);
    else showBanner("bad", "Disconnected", `${message} Retrying. ${lastUpdate}`);
    byId("cluster").classList.add("stale");
    byId("cluster").hidden = denied;
    update(byId("storage"));
  });
}

import { svg } from "./dom.js";
import { count, plural } from "./format.js";

const slots = 16384;
const radius = 82;
const viewBox = "-100 -100 200 200";

/**
 * Spreads the hues evenly. Neighbouring ones also differ in lightness, which matters with many groups.
 * @type {(group: RaftGroup, groups: RaftGroup[]) => string}
 */
export function groupColour({ id, leader }, groups) {
  const hue = (263 + ((id - 1) * 360) / (groups.length - 1)) % 360; // without the registry
  return leader ? `oklch(${id % 2 === 0 ? 0.78 : 0.6} 0.13 ${hue})` : "#8b93a7";
}

/** @param {RaftGroup} group */
export const slotCount = (group) => group.slots.reduce((sum, [from, to]) => sum + to - from + 1, 0);

/** @param {number} slot */
function point(slot) {
  const angle = (slot / slots) * 2 * Math.PI;
  return `${(radius * Math.sin(angle)).toFixed(3)} ${(-radius * Math.cos(angle)).toFixed(3)}`;
}

/**
 * Draws a range in two halves, because one SVG arc cannot be a full circle.
 * @param {[number, number]} range
 */
const arc = ([from, to]) => `M${[from, (from + to + 1) / 2, to + 1].map(point).join(` A${radius} ${radius} 0 0 1 `)}`;

/**
 * Draws the slots clockwise from the top. Those of a group without a leader are grey.
 * @param {RaftGroup[]} groups
 */
export function slotRing(groups) {
  const owners = groups.filter((group) => group.slots.length > 0);
  const served = owners.reduce((sum, group) => sum + (group.leader ? slotCount(group) : 0), 0);
  const paths = owners.map((group) =>
    svg(
      "path",
      { d: group.slots.map(arc).join(" "), fill: "none", stroke: groupColour(group, groups), "stroke-width": "22" },
      svg("title", {}, `Group ${group.id}: ${plural(slotCount(group), "slot")}`),
    ),
  );
  return svg(
    "svg",
    { viewBox, role: "img", "aria-label": `${count(served)} of ${count(slots)} slots available` },
    ...paths,
    svg("text", { "font-size": "24", "font-weight": "600" }, count(served)),
    svg("text", { y: "20", "font-size": "13" }, "slots available"),
  );
}

/**
 * Draws a dot for each key, to lie on top of the ring. The table beside it has the same facts.
 * @param {LocatedKey[]} keys
 */
export function slotMarks(keys) {
  const dots = keys.map(({ slot }) => svg("circle", { r: "5", transform: `translate(${point(slot + 0.5)})` }));
  return svg("svg", { viewBox, "aria-hidden": "true" }, ...dots);
}

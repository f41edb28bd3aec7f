import { liveChart } from "./chart.js";
import { badge, byId, tile, update } from "./dom.js";
import { bytes, compact, count, duration } from "./format.js";
import { poll } from "./poll.js";

/**
 * Returns a latency quantile, in ms, of the commands between two samples.
 * @type {(before: Stats, after: Stats, q: number) => number | null}
 */
function quantile(before, after, q) {
  const earlier = new Map(before.latency.map((b) => [b.nanos, b.count]));
  const counts = after.latency.map((b) => Math.max(0, b.count - (earlier.get(b.nanos) ?? 0)));
  let rank = q * counts.reduce((sum, n) => sum + n, 0);
  for (const [i, n] of counts.entries()) {
    rank -= n;
    if (n > 0 && rank <= 0) return after.latency[i].nanos / 1e6;
  }
  return null;
}

/** @type {(before: Stats | undefined, after: Stats) => Record<"commands" | "errors" | "p50" | "p99", number | null>} */
function rates(before, after) {
  // Counters go back after a restart or CONFIG RESETSTAT.
  if (!before || after.commands < before.commands || after.errors < before.errors || after.time <= before.time) {
    return { commands: null, errors: null, p50: null, p99: null };
  }
  const seconds = (after.time - before.time) / 1000;
  return {
    commands: (after.commands - before.commands) / seconds,
    errors: (after.errors - before.errors) / seconds,
    p50: quantile(before, after, 0.5),
    p99: quantile(before, after, 0.99),
  };
}

/** @type {(label: string, value: number | null, format: (n: number) => string) => HTMLElement} */
const figure = (label, value, format) => tile(label, value === null ? "–" : format(value));

/** @type {(before: Stats | undefined, after: Stats) => HTMLElement[]} */
function dnsTile(before, { dns, time }) {
  if (!dns) return [];
  /** @param {string[]} codes */
  const rate = (codes) => {
    const replies = codes.reduce((sum, code) => sum + dns[code] - (before?.dns?.[code] ?? 0), 0);
    return before && replies >= 0 && time > before.time ? (replies * 1000) / (time - before.time) : null;
  };
  const [all, failed] = [rate(Object.keys(dns)), rate(["SERVFAIL"])];
  return [tile("DNS queries/s", all === null ? "–" : count(all), " ", failed ? badge(`${compact(failed)} failing`, "bad") : "")];
}

/** Keeps the tiles and charts up to date. */
export function watchStats() {
  const addThroughput = liveChart(byId("throughput"), { Commands: "accent", Errors: "bad" }, compact);
  const addLatency = liveChart(byId("latency"), { p50: "good", p99: "warn" }, duration);
  /** @type {Stats | undefined} */
  let previous;

  /** @param {Stats} stats */
  function show(stats) {
    const { commands, errors, p50, p99 } = rates(previous, stats);
    const dns = dnsTile(previous, stats);
    previous = stats;
    addThroughput([commands, errors]);
    addLatency([p50, p99]);
    update(
      byId("tiles"),
      figure("Commands/s", commands, count),
      figure("Latency, p99", p99, duration),
      ...dns,
      figure("Clients, this node", stats.clients, count),
      figure("Blocked clients", stats.blocked, count),
      tile("Keys", stats.keys === null ? "unknown" : count(stats.keys), " ", stats["old-keys"] ? badge("may be old", "warn") : ""),
      figure("Memory", stats.memory, bytes),
    );
    update(byId("stats-notice"));
    byId("stats").classList.remove("stale");
  }

  poll("stats", 1000, show, ({ message, denied }) => {
    previous = undefined;
    update(byId("stats-notice"), `Statistics are unavailable: ${message}`);
    byId("stats").classList.add("stale");
    byId("stats").hidden = denied;
  });
}

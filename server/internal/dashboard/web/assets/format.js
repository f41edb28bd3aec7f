export const count = new Intl.NumberFormat("en", { maximumFractionDigits: 0 }).format;
export const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format;
export const percent = new Intl.NumberFormat("en", { style: "percent", minimumFractionDigits: 1 }).format;
export const dateTime = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "long" }).format;

/** @type {(n: number, noun: string) => string} */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

/**
 * Formats a value in the largest unit that it reaches.
 * @param {number} value
 * @param {Record<string, number>} units in ascending order
 */
function scaled(value, units) {
  const [name, size] = Object.entries(units).reduce((best, unit) => (value >= unit[1] ? unit : best));
  return `${Number((value / size).toPrecision(3))} ${name}`;
}

/** @param {number} ms */
export function duration(ms) {
  if (ms < 60e3) return ms === 0 ? "0" : scaled(ms, { µs: 1e-3, ms: 1, s: 1e3 });
  const [seconds, minutes, hours, days] = [1e3, 60e3, 3600e3, 86400e3].map((unit) => Math.floor(ms / unit));
  if (days > 0) return `${count(days)}d ${hours % 24}h`;
  return hours > 0 ? `${hours}h ${minutes % 60}m` : `${minutes}m ${seconds % 60}s`;
}

/** @param {number} ms */
export const age = (ms) => (ms < 1000 ? "under 1 s" : duration(ms));

/** @param {number} n */
export const bytes = (n) => scaled(n, { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 });

/** @param {Int64} ms -1 if it has no deadline of its own */
export const timeLeft = (ms) => (ms === -1 ? "ends with its lease" : `${duration(Number(ms))} left`);

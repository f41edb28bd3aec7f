export const count = new Intl.NumberFormat("en", { maximumFractionDigits: 0 }).format;
export const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format;
export const percent = new Intl.NumberFormat("en", { style: "percent", minimumFractionDigits: 1 }).format;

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
export const duration = (ms) => (ms === 0 ? "0" : scaled(ms, { µs: 1e-3, ms: 1, s: 1e3, min: 60e3, h: 3600e3, d: 86400e3 }));

/** @param {number} n */
export const bytes = (n) => scaled(n, { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 });

/** @param {Int64} ms -1 if there is no deadline */
export const timeLeft = (ms) => (ms === -1 ? "no expiry" : `${duration(Number(ms))} left`);

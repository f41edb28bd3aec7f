// Refuses an unknown option, or one of the wrong type, by its name.

import { inspect } from "node:util";

export type Kind = [description: string, accepts: (value: unknown) => boolean];

export const COUNT: Kind = ["an integer", Number.isInteger];
export const DURATION: Kind = ["a number of milliseconds", (value) => typeof value === "number"];
export const FLAG: Kind = ["true or false", (value) => typeof value === "boolean"];
export const FUNCTION: Kind = ["a function", (value) => typeof value === "function"];
export const NUMBER: Kind = ["a number", (value) => typeof value === "number"];
export const SIGNAL: Kind = ["an AbortSignal", (value) => "aborted" in Object(value)];
export const TEXT: Kind = ["a string", (value) => typeof value === "string" || Buffer.isBuffer(value)];

/** An option that is undefined has its default. */
export function checkOptions<T extends object>(options: T, kinds: Record<keyof T, Kind>): T {
  const names = () => Object.keys(kinds).join(", ");
  if (Object.prototype.toString.call(options) !== "[object Object]") {
    throw new TypeError(`options must be an object with any of ${names()}, not ${inspect(options)}`);
  }
  for (const name of new Set([...Object.keys(options), ...Object.keys(kinds)])) {
    const value = options[name as keyof T]; // it may be inherited, or a getter
    if (value === undefined) continue;
    if (!Object.hasOwn(kinds, name)) throw new TypeError(`unknown option ${name}; there are ${names()}`);
    const [description, accepts] = kinds[name as keyof T];
    if (!accepts(value)) throw new TypeError(`${name} must be ${description}, not ${inspect(value)}`);
  }
  return options;
}

export function positive(name: string, count: number): number {
  if (count < 1) throw new RangeError(`${name} must be at least 1, not ${count}`);
  return count;
}

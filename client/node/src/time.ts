// Durations, timers and cancellation.

import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";

const MAX_TIMER = 2 ** 31 - 1; // Node fires a longer timer at once

export const now = (): number => performance.now();

export function ignore(): undefined {}

/** Checks the option called name, and rounds it up. */
export function millis(name: string, value: number, min = 1): number {
  if (!Number.isFinite(value) || value < min) {
    throw new RangeError(`${name} must be a number of milliseconds, at least ${min}, not ${inspect(value)}`);
  }
  return Math.ceil(value);
}

export function after(ms: number, callback: () => void): NodeJS.Timeout {
  return setTimeout(callback, Math.min(Math.max(ms, 0), MAX_TIMER));
}

/** Returns true after ms, or false as soon as signal aborts. */
export function sleep(ms: number, signal: AbortSignal): Promise<boolean> {
  return delay(Math.min(Math.max(ms, 0), MAX_TIMER), true, { signal }).catch(() => false);
}

/** Returns whether work has settled within ms. */
export function settlesWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    // After a busy event loop, timers fire before the replies that have arrived are read.
    const timer = after(ms, () => setImmediate(resolve, false));
    void work.catch(ignore).then(() => {
      clearTimeout(timer);
      resolve(true);
    });
  });
}

/**
 * Calls attempt at each interval after start until signal aborts, even while earlier calls are unanswered.
 * After one that returns false, the next comes sooner.
 */
export async function repeat(
  start: number,
  interval: number,
  signal: AbortSignal,
  attempt: () => Promise<boolean>,
): Promise<void> {
  let due = start + interval;
  while (await sleep(due - now(), signal)) {
    due = now() + interval;
    const succeeded = attempt();
    const failed = (await settlesWithin(interval, succeeded)) && !(await succeeded);
    if (failed) due = Math.min(due, now() + interval / 4);
  }
}

/** Returns a controller that also aborts with any parent. Abort it to detach it; AbortSignal.any leaks in Node 20. */
export function controller(...parents: (AbortSignal | undefined)[]): AbortController {
  const child = new AbortController();
  setMaxListeners(0, child.signal);
  for (const parent of parents) {
    if (!parent || child.signal.aborted) continue;
    const abort = () => child.abort(parent.reason);
    parent.addEventListener("abort", abort);
    child.signal.addEventListener("abort", () => parent.removeEventListener("abort", abort));
    if (parent.aborted) abort();
  }
  return child;
}

const abortCallbacks = new WeakMap<AbortSignal, Set<() => void>>();

function listenTo(signal: AbortSignal): Set<() => void> {
  const callbacks = new Set<() => void>();
  abortCallbacks.set(signal, callbacks);
  signal.addEventListener("abort", () => callbacks.forEach((callback) => callback()));
  return callbacks;
}

/**
 * Calls back when signal aborts, or at once if it has. Returns a function that withdraws the callback.
 * Callbacks share one listener, because adding and removing a listener takes time in proportion to their number.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal?.aborted) callback();
  if (!signal || signal.aborted) return ignore;
  const callbacks = abortCallbacks.get(signal) ?? listenTo(signal);
  callbacks.add(callback);
  return () => callbacks.delete(callback);
}

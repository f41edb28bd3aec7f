import { inspect, types } from "node:util";
import { LostError } from "./errors";
import { GONE, type Renewal } from "./renewal";
import { ignore, settlesWithin } from "./time";

export const GRACE = 2000; // how long an exception waits for a release

// A Renewal must not refer to its Held, or that would never be collected.
const unreferenced = new FinalizationRegistry<Renewal>((renewal) => {
  if (renewal.signal.aborted) return;
  renewal.end(true);
  const { sender, what } = renewal.grant;
  sender.report(`${what} is no longer renewed`, new LostError("it was garbage-collected without a release"));
});
// Keeps alive what is held by work that waits for ever, and so is unreachable itself.
const inUse = new Set<Held>();

/** A lock or lease, which renews itself until it is released, lost or garbage-collected. */
export abstract class Held {
  #releasing?: Promise<void>;
  #missing = false;
  readonly #renewal: Renewal;

  constructor(renewal: Renewal) {
    this.#renewal = renewal;
    unreferenced.register(this, renewal);
  }

  /** Aborts with a LostError when it is lost or released. */
  get signal(): AbortSignal {
    return this.#renewal.signal;
  }

  /** Whether it was lost, or 90% of the TTL has passed since the last confirmed renewal was sent. */
  get lost(): boolean {
    return this.#missing || this.#renewal.lost;
  }

  /** Gives it back. Throws LostError if it was lost before, so that work may have overlapped another holder's. */
  release(): Promise<void> {
    return (this.#releasing ??= this.#release());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Returns whether the server still had it. */
  protected abstract giveBack(): Promise<boolean>;

  async #release(): Promise<void> {
    this.#renewal.end(this.lost);
    // After a loss no node may be in reach, and the caller need not wait for one.
    if (this.lost) this.giveBack().catch(ignore);
    else this.#missing = !(await this.giveBack());
    if (this.#missing) this.#renewal.reportLoss(GONE);
    if (this.lost) throw new LostError(`${this.#renewal.grant.what} was lost`);
  }
}

export type Work<A, T> = (argument: A) => T | PromiseLike<T>;

export const isAbort = (error: unknown): boolean => error instanceof Error && error.name === "AbortError";

/** Refuses a callback that would seem to succeed without running. */
export function checkCallback(callback: unknown): void {
  if (typeof callback !== "function" || types.isGeneratorFunction(callback)) {
    throw new TypeError(`the callback must be a plain or async function, not ${inspect(callback)}`);
  }
}

/** Runs work with what acquire returns, and releases that afterwards. */
export async function holding<H extends Held, T>(acquire: () => Promise<H>, work: Work<H, T>): Promise<T> {
  checkCallback(work);
  const held = await acquire();
  inUse.add(held);
  try {
    held.signal.throwIfAborted();
    const result = await work(held);
    await held.release();
    return result;
  } catch (error) {
    const interrupted = held.lost && isAbort(error);
    await settlesWithin(GRACE, held.release());
    throw interrupted ? held.signal.reason : error;
  } finally {
    inUse.delete(held);
  }
}

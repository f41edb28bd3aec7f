import { inspect } from "node:util";
import { checkOptions, COUNT, DURATION, FLAG, FUNCTION, type Kind, positive, SIGNAL, TEXT } from "./checks";
import type { Sender } from "./failover/sender";
import { checkCallback, type Work } from "./held";
import type { Item } from "./item";
import { scheduleArgs, type ScheduleOptions } from "./schedule";
import { millis } from "./time";
import { Worker, type WorkerConfig } from "./worker";

// By default a job is retried for about 17 hours, which outlasts a dependency that is down for a night.
const DEFAULT_MAX_TRIES = 30;
const DEFAULT_MAX_RETRY_DELAY = 3_600_000;

export interface QueueOptions {
  /** How long a reservation outlives this process: 30,000 ms by default. */
  ttl?: number;
  /** After so many failures an item moves to the dead-letter list: 30 by default. Infinity means no limit. */
  maxTries?: number;
  /** When an item returns after its first failure: 1,000 ms by default. */
  retryDelay?: number;
  /** That delay doubles with each try, with jitter, up to so many milliseconds: an hour by default. */
  maxRetryDelay?: number;
  /** Returns a failed item to the front, not the back. A few that keep failing can then hold up all others. */
  retryFirst?: boolean;
  /**
   * The time limit of a handler in milliseconds. At the limit its signal aborts, and the item fails with
   * TimeLimitError. A handler that ignores this is overdue, and goes on running beside the next items. Its item is not
   * retried while it runs, for up to the ttl. If it then returns, and has neither read item.signal nor seen item.lost
   * to be true, the item is done.
   */
  timeout?: number;
  /**
   * How many milliseconds work waits for its handlers after a stop: no limit by default. Their signals then abort,
   * their items are handed back without using a try, and their results are ignored.
   */
  stopTimeout?: number;
  /** The worker's name: the host, the process ID and a random part by default. */
  worker?: string;
  /** Called when a handler has thrown or timed out, and with a CrashError. The client's onError gets the failure too. */
  onFailure?: (item: Item, error: unknown) => unknown;
}

export interface UniqueOptions {
  /** The job's ID, of up to 256 bytes. */
  id: string;
  /** For how many milliseconds the ID is taken: a day by default. */
  window?: number;
}

/** The servers enforce these for all workers together. One that is absent means no limit. */
export interface QueueLimits {
  /** The most items that are delivered in any period of per, retries included. */
  rate?: number;
  /** That period: 1,000 ms by default. */
  per?: number;
  /** The most items that are reserved at a time. */
  concurrency?: number;
}

export interface WorkOptions {
  /** How many handlers run at a time: 1 by default. */
  concurrency?: number;
  /** Like stop, but also aborts each item's signal. An item whose handler then throws does not use up a try. */
  signal?: AbortSignal;
}

const LIMIT: Kind = ["an integer or Infinity", (value) => Number.isInteger(value) || value === Infinity];
const QUEUE_KINDS = {
  ttl: DURATION,
  maxTries: LIMIT,
  retryDelay: DURATION,
  maxRetryDelay: DURATION,
  retryFirst: FLAG,
  timeout: DURATION,
  stopTimeout: DURATION,
  worker: TEXT,
  onFailure: FUNCTION,
};

function checkItem(item: unknown): void {
  if (typeof item !== "string" && !Buffer.isBuffer(item)) {
    throw new TypeError(`an item must be a string or Buffer, not of type ${typeof item}`);
  }
}

/** A list with at-least-once delivery: an item is removed only after its handler has succeeded. */
export class Queue {
  readonly #sender: Sender;
  readonly #config: WorkerConfig;
  readonly #stopping = new AbortController();

  constructor(
    sender: Sender,
    readonly name: string,
    given: QueueOptions,
  ) {
    const options = checkOptions(given, QUEUE_KINDS);
    const { ttl = 30_000, maxTries = DEFAULT_MAX_TRIES, retryDelay = 1000, retryFirst = false, timeout } = options;
    const { maxRetryDelay = Math.max(DEFAULT_MAX_RETRY_DELAY, retryDelay) } = options;
    const { stopTimeout, worker, onFailure } = options;
    if (worker === "") throw new TypeError("worker must be a string that is not empty");
    if (onFailure !== undefined) checkCallback(onFailure);
    this.#sender = sender;
    this.#config = {
      key: sender.key(name),
      ttl: millis("ttl", ttl),
      // Without MAXTRIES, the server would not give up a job that keeps crashing.
      maxTries: maxTries === Infinity ? Number.MAX_SAFE_INTEGER : positive("maxTries", maxTries),
      requiresDeadLetters: options.maxTries !== undefined && maxTries !== Infinity,
      retryDelay: millis("retryDelay", retryDelay, 0),
      maxRetryDelay: millis("maxRetryDelay", maxRetryDelay, retryDelay),
      retryFirst,
      timeout: timeout === undefined ? undefined : millis("timeout", timeout),
      stopTimeout: stopTimeout === undefined ? undefined : millis("stopTimeout", stopTimeout, 0),
      worker,
      onFailure,
      stopped: this.#stopping.signal,
    };
  }

  /** Adds items to the end of the queue. If the user may run QUEUEPUSH, that also lists the queue. */
  async push(...items: (string | Buffer)[]): Promise<void> {
    items.forEach(checkItem);
    if (items.length > 0) await this.#sender.pusher.push(this.#config.key, items);
  }

  /**
   * Adds an item whose ID the caller chooses, and returns true. For the window, further calls with this ID add nothing
   * and return false, even if the job has finished. So it is safe to call it again after an UnknownOutcomeError.
   */
  async pushUnique(item: string | Buffer, options: UniqueOptions): Promise<boolean> {
    checkItem(item);
    const { id, window } = checkOptions(options ?? {}, { id: TEXT, window: DURATION });
    if (typeof id !== "string") throw new TypeError(`id must be a string, not ${inspect(id)}`);
    const px = window === undefined ? [] : ["PX", millis("window", window)];
    return this.#sender.pusher.pushUnique(this.#config.key, id, item, px);
  }

  /** Replaces the queue's limits, which the servers keep. */
  async setLimits(given: QueueLimits): Promise<void> {
    const kinds = { rate: COUNT, per: DURATION, concurrency: COUNT };
    const { rate = 0, per = 1000, concurrency = 0 } = checkOptions(given, kinds);
    const limits = ["RATE", rate, millis("per", per), "CONCURRENCY", concurrency];
    await this.#sender.call(["QUEUELIMIT", this.#config.key, ...limits]);
  }

  /** Has the servers push an item later, and returns the ID for unschedule. */
  async schedule(item: string | Buffer, options: ScheduleOptions = {}): Promise<string> {
    checkItem(item);
    return String(await this.#sender.call(["SCHEDULE", this.#config.key, ...scheduleArgs(item, options)]));
  }

  /** Cancels a scheduled entry, and returns whether it existed. */
  async unschedule(id: string): Promise<boolean> {
    return Boolean(await this.#sender.call(["UNSCHEDULE", this.#config.key, id]));
  }

  /**
   * Calls handle for each item until stop. If it throws, the error is reported and the item returns later; see also
   * PermanentError, RetryAfterError and PostponeError, which also count as a cause or in an AggregateError. An item
   * whose worker dies returns after the ttl, and from the second time in a row after a further random delay. At the
   * twelfth it is dead-lettered, and onFailure gets a CrashError.
   */
  async work(handle: Work<Item, unknown>, options: WorkOptions = {}): Promise<void> {
    checkCallback(handle);
    const { concurrency = 1, signal } = checkOptions(options, { concurrency: COUNT, signal: SIGNAL });
    await new Worker(this.#sender, this.#config, handle, positive("concurrency", concurrency), signal).run();
  }

  /**
   * Makes work return at most 7 s after its running handlers have, or after the stopTimeout. A stopped queue does not
   * work again.
   */
  stop(): void {
    this.#stopping.abort();
  }
}

import { inspect } from "node:util";
import { optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { checkCallback, type Work } from "./held";
import type { Item } from "./item";
import { millis } from "./time";
import { Worker, type WorkerConfig } from "./worker";

export interface QueueOptions {
  /** How long a reservation outlives this process: 30,000 ms by default. */
  ttl?: number;
  /** After so many failed deliveries an item moves to the dead-letter list. */
  maxTries?: number;
  /** When an item returns after its handler has thrown: 1,000 ms by default. */
  retryDelay?: number;
  /** Makes that delay double with each try, with jitter, up to so many milliseconds. */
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

export interface ScheduleOptions {
  /** Milliseconds until the first push. */
  delay?: number;
  /** The time of the first push, by the servers' clocks. It excludes delay. */
  at?: Date | number;
  /** Repeats the push every so many milliseconds. */
  every?: number;
  /** Repeats the push by a cron expression, such as "30 7 * * mon-fri". It excludes delay, at and every. */
  cron?: string;
  /** The time zone of cron, such as "Europe/Berlin": UTC by default. */
  tz?: string;
  /** Skips a repeat while the previous item is queued or reserved. */
  skipIfPending?: boolean;
  /** Replaces the entry with this ID. A repeating entry whose item and period are unchanged keeps its next push. */
  id?: string;
}

export interface WorkOptions {
  /** How many handlers run at a time: 1 by default. */
  concurrency?: number;
  /** Like stop, but also aborts each item's signal. An item whose handler then throws does not use up a try. */
  signal?: AbortSignal;
}

function firstPush({ delay, at, every, cron }: ScheduleOptions): (string | number)[] {
  if (cron !== undefined) {
    if ((delay ?? at ?? every) !== undefined) throw new TypeError("cron cannot be given with delay, at or every");
    return ["CRON", cron];
  }
  if (at === undefined) return ["DELAY", millis("delay", delay ?? 0, 0)];
  if (delay !== undefined) throw new TypeError("delay and at cannot both be given");
  return ["AT", millis("at", Number(at), 0)];
}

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
    options: QueueOptions,
  ) {
    const { ttl = 30_000, maxTries, retryDelay = 1000, maxRetryDelay, retryFirst = false, timeout } = options;
    const { stopTimeout, worker, onFailure } = options;
    if (worker !== undefined && (typeof worker !== "string" || worker === "")) {
      throw new TypeError(`worker must be a string that is not empty, not ${inspect(worker)}`);
    }
    if (onFailure !== undefined) checkCallback(onFailure);
    this.#sender = sender;
    this.#config = {
      key: sender.key(name),
      ttl: millis("ttl", ttl),
      maxTries,
      retryDelay: millis("retryDelay", retryDelay, 0),
      maxRetryDelay: maxRetryDelay === undefined ? undefined : millis("maxRetryDelay", maxRetryDelay, retryDelay),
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

  /** Has the servers push an item later, and returns the ID for unschedule. */
  async schedule(item: string | Buffer, options: ScheduleOptions = {}): Promise<string> {
    checkItem(item);
    const args = [...firstPush(options), ...optional("TZ", options.tz), ...optional("ID", options.id)];
    if (options.every !== undefined) args.push("EVERY", millis("every", options.every));
    if (options.skipIfPending) args.push("SKIPIFPENDING");
    return String(await this.#sender.call(["SCHEDULE", this.#config.key, item, ...args]));
  }

  /** Cancels a scheduled entry, and returns whether it existed. */
  async unschedule(id: string): Promise<boolean> {
    return Boolean(await this.#sender.call(["UNSCHEDULE", this.#config.key, id]));
  }

  /**
   * Calls handle for each item until stop. If it throws, the error is reported and the item returns later; see also
   * PermanentError, RetryAfterError and PostponeError, which also count as a cause or in an AggregateError. With
   * maxTries or a timeout, an item that may have killed earlier workers runs alone: the client's other handlers, in
   * all its queues, finish first and start again afterwards.
   */
  async work(handle: Work<Item, unknown>, options: WorkOptions = {}): Promise<void> {
    checkCallback(handle);
    if (typeof options !== "object") throw new TypeError("options must be an object, such as { concurrency: 4 }");
    const { concurrency = 1, signal } = options;
    if (!Number.isInteger(concurrency) || concurrency < 1) {
      throw new RangeError(`concurrency must be a positive integer, not ${inspect(concurrency)}`);
    }
    await new Worker(this.#sender, this.#config, handle, concurrency, signal).run();
  }

  /**
   * Makes work return at most 7 s after its running handlers have, or after the stopTimeout. A stopped queue does not
   * work again.
   */
  stop(): void {
    this.#stopping.abort();
  }
}

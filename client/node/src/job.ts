import { format } from "node:util";
import { LostError, PermanentError, RetryAfterError, TimeLimitError } from "./errors";
import { type Arg, codeOf, optional } from "./failover/protocol";
import { messageOf, type Sender } from "./failover/sender";
import type { Work } from "./held";
import { type Item, JobItem } from "./item";
import type { Renewal } from "./renewal";
import type { Delivery } from "./reserver";
import type { TimeSlices } from "./slices";
import { after, controller, onAbort, settlesWithin } from "./time";

// How long a worker that is stopping waits for a reply.
const SETTLE_GRACE = 5000;
const HAND_BACK_GRACE = 2000;
const HOOK_WAIT = 1000; // for onFailure, which may depend on what has just failed
const MAX_GATE_TIME = 60_000; // a handler without a time limit may hang, which must not stop all others
const OVERDUE_GATE_TIME = 10_000; // after its time limit, in which a handler may yet kill the process
const MAX_ERROR_LENGTH = 600; // a little more than the server keeps
const JITTER = 0.25; // the most that is added to a growing delay

export interface JobConfig {
  key: string;
  ttl: number;
  retryDelay: number;
  maxRetryDelay?: number;
  retryFirst: boolean;
  timeout?: number;
  onFailure?: (item: Item, error: unknown) => unknown;
}

/** One call of Queue.work, as its jobs see it. */
export interface Workplace {
  readonly sender: Sender;
  readonly config: JobConfig;
  readonly handle: Work<Item, unknown>;
  readonly slices: TimeSlices;
  /** Sends ACK, NACK or DEADLETTER for a ticket, and returns whether that was still valid. */
  readonly settle: (ticket: number, command: Arg[]) => Promise<boolean>;
  /** Aborts when no more handlers may start. */
  readonly stopping: AbortSignal;
  /** Aborts when the running ones should end too. */
  readonly cancelled: AbortSignal;
}

export interface Reservation extends Omit<Delivery, "sent"> {
  renewal: Renewal;
}

/** Returns how long an item waits after the failure of its nth try. */
function retryDelayOf({ retryDelay, maxRetryDelay }: JobConfig, tries: number, error: unknown): number {
  if (error instanceof RetryAfterError) return error.delay;
  if (maxRetryDelay === undefined) return retryDelay;
  const grown = Math.min(Math.max(retryDelay, 1) * 2 ** (tries - 1), maxRetryDelay / (1 + JITTER));
  return Math.max(retryDelay, Math.floor(grown * (1 + JITTER * Math.random())));
}

const describe = (error: unknown) =>
  error instanceof Error ? format("%s: %s", error.name, messageOf(error)) : messageOf(error);

/** One delivery of an item. */
export class Job {
  /** Made on demand, because many handlers never ask for their signal. */
  private aborter?: AbortController;
  private readonly item: Item;
  private overdue = false;
  /** After run, it resolves when the reservation has ended. */
  ended?: Promise<void>;

  constructor(
    private readonly place: Workplace,
    private readonly reservation: Reservation,
  ) {
    this.item = new JobItem(reservation.value, reservation.tries, reservation.ticket, this);
  }

  get lost(): boolean {
    return this.reservation.renewal.lost || this.overdue;
  }

  get signal(): AbortSignal {
    return this.scope().signal;
  }

  /** Runs the handler, and starts to end the reservation. Returns when its loop is free for another job. */
  async run(): Promise<void> {
    const { sender, config, slices, stopping, cancelled } = this.place;
    const { alone, sole, renewal } = this.reservation;
    if (alone) {
      const what = `ticket ${String(this.item.ticket)} in "${config.key}" runs alone`;
      sender.report(what, new Error("it may have killed earlier workers"));
    }
    const exposed = sole && sender.gate.slots > 1; // another queue has started meanwhile
    const leave = await sender.gate.enter(alone, stopping);
    const gateTimer = config.timeout === undefined ? after(MAX_GATE_TIME, leave).unref() : undefined;
    let outcome: () => Promise<void> = () => this.end(HAND_BACK_GRACE, ["NACK", "UNTRIED"], ["NACK"]);
    let failed = false;
    try {
      const admitted = !alone || (await this.confirmAlone());
      while (slices.isOver) await slices.next();
      if (admitted && !exposed && !stopping.aborted && !renewal.lost) {
        await this.call();
        outcome = () => this.end(SETTLE_GRACE, ["ACK"]);
      }
    } catch (error) {
      failed = !cancelled.aborted;
      if (failed) outcome = () => this.fail(error);
    }
    clearTimeout(gateTimer);
    if (this.overdue && !alone) after(OVERDUE_GATE_TIME, leave).unref();
    else leave();
    this.ended = outcome().then(() => renewal.end(false));
    // An older server refuses the first NACK, and the next item would then overtake this one.
    if (failed && (config.onFailure || config.retryFirst)) await this.ended;
  }

  private scope(): AbortController {
    return (this.aborter ??= controller(this.reservation.renewal.signal, this.place.cancelled));
  }

  /** Tells the server that a timeout is now this item's fault. Returns whether the handler may start. */
  private async confirmAlone(): Promise<boolean> {
    const { sender, config, stopping } = this.place;
    try {
      const extend = ["EXTEND", config.key, this.item.ticket, "ALONE", config.ttl];
      return Boolean(await sender.callReserved(extend, config.ttl, stopping));
    } catch (error) {
      return codeOf(error) === "NOPERM";
    }
  }

  /** Settles like the handler, or rejects at its time limit. */
  private async call(): Promise<unknown> {
    const { config, handle } = this.place;
    const { timeout } = config;
    if (timeout === undefined) return handle(this.item);
    let timer: NodeJS.Timeout | undefined;
    const limit = new Promise((_, reject) => {
      timer = after(timeout, () => {
        const error = new TimeLimitError(`the handler exceeded its time limit of ${String(timeout)} ms`);
        this.overdue = true;
        reject(error);
        this.scope().abort(error);
      });
    });
    try {
      return await Promise.race([handle(this.item), limit]);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Reports the handler's error, and has the item retried or dead-lettered. */
  private async fail(error: unknown): Promise<void> {
    const { sender, config } = this.place;
    const { ticket, tries } = this.item;
    const what = `an item in "${config.key}" failed (ticket ${String(ticket)}, try ${String(tries)})`;
    sender.report(`the handler of ${what}`, error);
    const hook = Promise.resolve()
      .then(() => config.onFailure?.(this.item, error))
      .catch((cause: unknown) => sender.report(`onFailure for ${what}`, cause));

    const reason = ["ERROR", describe(error).slice(0, MAX_ERROR_LENGTH)];
    const plain = ["NACK", ...optional("DELAY", retryDelayOf(config, tries, error) || undefined)];
    const nack = [...plain, ...reason, ...(config.retryFirst ? [] : ["BACK"])];
    const final = error instanceof PermanentError ? [["DEADLETTER", ...reason]] : [];
    await this.end(SETTLE_GRACE, ...final, nack, plain);
    if (config.onFailure) await settlesWithin(HOOK_WAIT, hook);
  }

  /** Is settle, but gives up a grace period after the work has stopped. */
  private end(grace: number, ...commands: Arg[][]): Promise<void> {
    const { sender, stopping } = this.place;
    return new Promise((resolve) => {
      let timer: NodeJS.Timeout | undefined;
      const startGrace = () => {
        timer = after(grace, () => {
          sender.report(`ending ${this.reservation.renewal.grant.what} failed`, new Error("the worker has stopped"));
          resolve();
        });
      };
      const detach = onAbort(stopping, startGrace);
      void this.settle(commands).then(() => {
        detach();
        clearTimeout(timer);
        resolve();
      });
    });
  }

  /** Ends the reservation with the first of some commands that the server accepts. */
  private async settle([command, ...fallbacks]: Arg[][]): Promise<void> {
    const { sender, config } = this.place;
    const { what } = this.reservation.renewal.grant;
    try {
      if (!(await this.place.settle(this.item.ticket, command))) throw new LostError("it was lost");
    } catch (error) {
      if (fallbacks.length === 0 || codeOf(error) === "") {
        sender.report(`ending ${what} failed`, error);
        return;
      }
      if (command[0] === "DEADLETTER") sender.report(`an item in "${config.key}" is retried, not dead-lettered`, error);
      await this.settle(fallbacks);
    }
  }
}

import { reasonOf } from "./causes";
import { end, HAND_BACK_GRACE, SETTLE_GRACE } from "./ending";
import { LostError, TimeLimitError } from "./errors";
import { optional } from "./failover/protocol";
import { type Item, JobItem } from "./item";
import { retryAt, succeedLate } from "./overdue";
import { reportFailure } from "./reports";
import { after, controller, now, onAbort } from "./time";
import { verdictOf } from "./verdict";
import type { JobConfig, Reservation, Workplace } from "./workplace";

const JITTER = 0.25; // the most that is added to a growing delay

/** What a handler has thrown, or undefined if it has returned. */
type Thrown = { error: unknown } | undefined;

/** Returns how long an item waits after the failure of its nth try. */
function retryDelayOf({ retryDelay, maxRetryDelay }: JobConfig, tries: number): number {
  const first = retryDelay || 0.5; // no delay is followed by 1, 2, 4 ms
  const grown = Math.min(first * 2 ** (tries - 1), maxRetryDelay / (1 + JITTER));
  return Math.max(retryDelay, Math.floor(grown * (1 + JITTER * Math.random())));
}

const positionOf = ({ retryFirst }: JobConfig) => (retryFirst ? [] : ["BACK"]);

/** One delivery of an item. A transition of docs/guides/QUEUES.md ends it: succeed, fail, postpone or hand back. */
export class Job {
  /** Made on demand, because many handlers never ask for their signal. */
  private aborter?: AbortController;
  private readonly item: Item;
  /** Why the job no longer waits for its handler: the time limit, or the deadline of a stop. */
  private interruption?: TimeLimitError | LostError;
  /** Whether the handler may know of that, or of a loss. If so, its result may only mean that it gave up. */
  private watched = false;
  /** After run, it resolves when the reservation has ended. */
  ended?: Promise<void>;

  constructor(
    private readonly place: Workplace,
    private readonly reservation: Reservation,
  ) {
    this.item = new JobItem(reservation.delivery, this);
  }

  get lost(): boolean {
    const lost = this.reservation.renewal.lost || this.interruption !== undefined;
    this.watched ||= lost;
    return lost;
  }

  get signal(): AbortSignal {
    this.watched = true;
    return this.scope().signal;
  }

  /** Runs the handler, and starts to end the reservation. Returns when its loop is free for another job. */
  async run(): Promise<void> {
    const { config, slices, stopping } = this.place;
    const { renewal } = this.reservation;
    while (slices.isOver) await slices.next();

    let transition: Promise<void>;
    let awaitsHook = false;
    if (stopping.aborted || renewal.lost) {
      transition = this.handBack();
    } else {
      const { returned, awaited } = this.call();
      const thrown = await awaited;
      transition = this.conclude(thrown, returned);
      awaitsHook = (thrown ?? this.interruption) !== undefined && config.onFailure !== undefined;
    }
    this.ended = transition.then(() => renewal.end(false));
    if (awaitsHook) await this.ended;
  }

  private scope(): AbortController {
    return (this.aborter ??= controller(this.reservation.renewal.signal, this.place.cancelled));
  }

  /** Starts the handler. awaited resolves like returned, or at an interruption, of which the handler is told. */
  private call(): { returned: Promise<Thrown>; awaited: Promise<Thrown> } {
    const { config, stopDeadline } = this.place;
    const { timeout } = config;
    const began = now();
    const returned = this.runHandler();
    if (timeout === undefined && !stopDeadline) return { returned, awaited: returned };
    const awaited = new Promise<Thrown>((resolve) => {
      const finish = (thrown: Thrown) => {
        clearTimeout(timer);
        detach();
        resolve(thrown);
      };
      const interrupt = (error: TimeLimitError | LostError) => {
        this.interruption = error;
        finish(undefined);
        this.scope().abort(error);
      };
      const expire = () =>
        interrupt(new TimeLimitError(`the handler exceeded its time limit of ${String(timeout)} ms`));
      const timer = timeout === undefined ? undefined : after(Math.ceil(began + timeout - now()), expire);
      const detach = onAbort(stopDeadline, () => interrupt(stopDeadline?.reason as LostError));
      void returned.then(finish);
    });
    return { returned, awaited };
  }

  private async runHandler(): Promise<Thrown> {
    const { handle } = this.place;
    try {
      await handle(this.item);
      return undefined;
    } catch (error) {
      return { error };
    }
  }

  /** Makes the transition that the end of the wait for the handler asks for. */
  private conclude(thrown: Thrown, returned: Promise<Thrown>): Promise<void> {
    if (this.interruption instanceof TimeLimitError) return this.failOverdue(this.interruption, returned);
    if (this.interruption) return this.abandon();
    if (this.watched && this.reservation.renewal.lost) return this.handBack();
    if (!thrown) return this.succeed();
    if (this.place.cancelled.aborted) return this.handBack();
    return this.postponeOrFail(thrown.error);
  }

  private succeed(): Promise<void> {
    return end(this.place, this.reservation, SETTLE_GRACE, [["ACK"]]);
  }

  /** Returns the item without using a try. */
  private handBack(): Promise<void> {
    return end(this.place, this.reservation, HAND_BACK_GRACE, [["NACK", "UNTRIED"]]);
  }

  private async postponeOrFail(error: unknown): Promise<void> {
    const { permanent, postponed, delay = retryDelayOf(this.place.config, this.item.tries) } = verdictOf(error);
    if (postponed) return this.postpone(delay);
    await Promise.all([reportFailure(this.place, this.item, error), this.fail(error, delay, permanent)]);
  }

  /** Delays the item without using a try. */
  private postpone(delay: number): Promise<void> {
    const command = ["NACK", "POSTPONE", Math.max(delay, 1), ...positionOf(this.place.config)];
    return end(this.place, this.reservation, SETTLE_GRACE, [command]);
  }

  /** Has the item retried after delay, or dead-lettered. */
  private fail(error: unknown, delay: number, permanent = false): Promise<void> {
    const reason = ["ERROR", reasonOf(error)];
    const commands = [["NACK", ...optional("DELAY", delay || undefined), ...reason, ...positionOf(this.place.config)]];
    if (permanent) commands.unshift(["DEADLETTER", ...reason]);
    return end(this.place, this.reservation, SETTLE_GRACE, commands);
  }

  /** Fails a try at its time limit. The handler may still be running, so the job waits for at least the ttl. */
  private async failOverdue(error: TimeLimitError, returned: Promise<Thrown>): Promise<void> {
    const { place } = this;
    const { delivery } = this.reservation;
    const delay = retryDelayOf(place.config, delivery.tries);
    const due = now() + delay;
    place.overdue++;
    const reported = reportFailure(place, this.item, error, `overdue handlers: ${String(place.overdue)}`);
    const failed = this.fail(error, Math.max(delay, place.config.ttl));
    void returned.then(async (thrown) => {
      const succeeded = !thrown && !this.watched;
      place.overdue--;
      await failed;
      if (succeeded) await succeedLate(place, delivery);
      else if (delay < place.config.ttl && !delivery.isLastTry) retryAt(place, delivery, due);
    });
    await Promise.all([reported, failed]);
  }

  /** Hands back a job whose handler still runs at the deadline of a stop. */
  private abandon(): Promise<void> {
    const { place } = this;
    if (!place.stopReported) {
      place.sender.report(`the running jobs of "${place.config.key}" are handed back`, this.interruption);
      place.stopReported = true;
    }
    return this.handBack();
  }
}

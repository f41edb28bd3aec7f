import { LostError, UnavailableError, UnknownOutcomeError } from "./errors";
import { Exchange } from "./exchange";
import { isPressure, pauseAfter } from "./failover/pressure";
import type { Sender } from "./failover/sender";
import type { Work } from "./held";
import { IdleLoops } from "./idle";
import type { Item } from "./item";
import { Job } from "./job";
import { Refusals } from "./refusals";
import { startRenewal } from "./renewal";
import { type RenewOptions, sendRenewal } from "./renewer";
import { reportCrash } from "./reports";
import { type Delivery, Reserver, type ReserverConfig } from "./reserver";
import { TimeSlices } from "./slices";
import { after, controller, onAbort } from "./time";
import type { JobConfig, Reservation, Workplace } from "./workplace";

const RESERVE_GRACE = 3000; // how long a worker that is stopping waits for the reply to a RESERVE

export interface WorkerConfig extends JobConfig, ReserverConfig {
  stopTimeout?: number;
  stopped: AbortSignal;
}

/** One call of Queue.work. Each of its loops takes one item at a time, and gives it to a Job. */
export class Worker {
  private readonly cancelled: AbortController;
  private readonly stopping: AbortController;
  private readonly reserveDeadline = controller();
  private readonly stopDeadline = controller();
  private readonly place: Workplace;
  private failure?: Error;
  private readonly exchange: Exchange;
  private readonly idle: IdleLoops;

  constructor(
    private readonly sender: Sender,
    private readonly config: WorkerConfig,
    handle: Work<Item, unknown>,
    private readonly concurrency: number,
    signal?: AbortSignal,
  ) {
    this.cancelled = controller(signal);
    this.stopping = controller(this.cancelled.signal, config.stopped);
    this.stopping.signal.addEventListener("abort", () =>
      after(RESERVE_GRACE, () => this.reserveDeadline.abort()).unref(),
    );
    const stopping = this.stopping.signal;
    const refusals = new Refusals();
    const reserver = new Reserver(sender, config, this.reserveDeadline.signal, (error) => this.recover(error));
    this.exchange = new Exchange(sender, config.key, reserver, stopping);
    this.idle = new IdleLoops(sender, reserver, stopping, concurrency);
    const settle = this.exchange.settle.bind(this.exchange);
    this.place = {
      sender,
      config,
      handle,
      slices: new TimeSlices(),
      refusals,
      settle,
      stopping,
      cancelled: this.cancelled.signal,
      stopDeadline: config.stopTimeout === undefined ? undefined : this.stopDeadline.signal,
      overdue: 0,
      stopReported: false,
    };
  }

  async run(): Promise<void> {
    const { concurrency } = this;
    let timer: NodeJS.Timeout | undefined;
    onAbort(this.stopping.signal, () => (timer = this.startStopTimer()));
    await Promise.all(Array.from({ length: concurrency }, () => this.loop()));
    clearTimeout(timer);
    this.cancelled.abort();
    if (this.failure) throw this.failure;
  }

  private startStopTimer(): NodeJS.Timeout | undefined {
    const { stopTimeout } = this.config;
    if (stopTimeout === undefined) return undefined;
    const error = new LostError(`the worker has stopped, and its stopTimeout of ${String(stopTimeout)} ms has passed`);
    return after(stopTimeout, () => this.stopDeadline.abort(error));
  }

  private async loop(): Promise<void> {
    while (!this.stopping.signal.aborted) {
      let reservation = await this.accept(await this.idle.take());
      while (reservation) {
        const job = new Job(this.place, reservation);
        await job.run();
        reservation = await this.accept(await this.exchange.take());
        await job.ended;
      }
    }
  }

  /** Starts to renew what a loop is given, unless that is only the report of a crash. */
  private async accept(delivery: Delivery | undefined): Promise<Reservation | undefined> {
    if (!delivery) return undefined;
    if (delivery.crashed) {
      await reportCrash(this.place, delivery);
      return undefined;
    }
    const { ticket, sent } = delivery;
    const { sender } = this;
    const { key, ttl } = this.config;
    const what = `the reservation of an item in "${key}"`;
    const extend = ["EXTEND", key, ticket, "PX", ttl];
    const renew = (options: RenewOptions) => sendRenewal(sender, extend, options);
    const confirm = () => renew({ ttl, early: false, signal: this.reserveDeadline.signal });
    const grant = { sender, what, ttl, renew, asksAfterLoss: true };
    const renewal = await startRenewal(grant, sent, confirm).catch((error) => this.recover(error));
    return renewal ? { delivery, renewal } : undefined;
  }

  /** Waits out an error of reserving, or stops the worker if it would recur. */
  private async recover(error: unknown): Promise<void> {
    if (error instanceof UnavailableError || error instanceof UnknownOutcomeError || isPressure(error)) {
      this.sender.report(`reserving an item in "${this.config.key}" failed`, error);
      await pauseAfter(error, this.stopping.signal);
    } else if (!this.stopping.signal.aborted) {
      this.failure = error as Error;
      this.stopping.abort();
    }
  }
}

import { UnavailableError, UnknownOutcomeError } from "./errors";
import { Exchange } from "./exchange";
import { isPressure, pauseAfter } from "./failover/pressure";
import type { Sender } from "./failover/sender";
import type { Work } from "./held";
import { IdleLoops } from "./idle";
import type { Item } from "./item";
import { Job, type JobConfig, type Reservation, type Workplace } from "./job";
import { startRenewal } from "./renewal";
import type { RenewOptions } from "./renewer";
import { type Delivery, Reserver, type ReserverConfig } from "./reserver";
import { TimeSlices } from "./slices";
import { after, controller } from "./time";

const STOP_TIMEOUT = 3000; // then it no longer waits for the reply to a RESERVE

export interface WorkerConfig extends JobConfig, ReserverConfig {
  stopped: AbortSignal;
}

/** One call of Queue.work. Each of its loops takes one item at a time, and gives it to a Job. */
export class Worker {
  private readonly cancelled: AbortController;
  private readonly stopping: AbortController;
  private readonly overdue = controller();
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
    this.stopping.signal.addEventListener("abort", () => after(STOP_TIMEOUT, () => this.overdue.abort()).unref());
    const stopping = this.stopping.signal;
    const reserver = new Reserver(sender, config, this.overdue.signal, (error) => this.recover(error));
    this.exchange = new Exchange(sender, config.key, reserver, stopping);
    this.idle = new IdleLoops(sender, reserver, stopping, concurrency);
    const settle = this.exchange.settle.bind(this.exchange);
    this.place = {
      sender,
      config,
      handle,
      slices: new TimeSlices(),
      settle,
      stopping,
      cancelled: this.cancelled.signal,
    };
  }

  async run(): Promise<void> {
    const { concurrency } = this;
    // An overdue handler runs beside the next.
    const slots = this.config.timeout === undefined ? concurrency : concurrency + 1;
    this.sender.gate.slots += slots;
    await Promise.all(Array.from({ length: concurrency }, () => this.loop()));
    this.sender.gate.slots -= slots;
    this.cancelled.abort();
    if (this.failure) throw this.failure;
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

  /** Starts to renew what a loop is given. */
  private async accept(delivery: Delivery | undefined): Promise<Reservation | undefined> {
    if (!delivery) return undefined;
    const { ticket, value, tries, alone, sole, sent } = delivery;
    const { sender } = this;
    const { key, ttl } = this.config;
    const what = `the reservation of an item in "${key}"`;
    const extend = ["EXTEND", key, ticket, "PX", ttl];
    const renew = (options: RenewOptions) => sender.renewer.renew({ 5: extend, 1: extend }, options);
    const confirm = () => renew({ ttl, early: false, signal: this.overdue.signal });
    const renewal = await startRenewal({ sender, what, ttl, renew }, sent, confirm).catch((error) =>
      this.recover(error),
    );
    return renewal ? { ticket, value, tries, alone, sole, renewal } : undefined;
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

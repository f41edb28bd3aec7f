import { UnavailableError, UnknownOutcomeError } from "./errors";
import { isPressure, pauseAfter } from "./failover/pressure";
import { type Arg, isUnknownOption, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Work } from "./held";
import { type Item, Job, type JobConfig, type Reservation, type Workplace } from "./job";
import { processName } from "./names";
import { startRenewal } from "./renewal";
import type { RenewOptions } from "./renewer";
import { after, controller, ignore, now } from "./time";

const BLOCK = 1000; // also how long an idle worker takes to stop
const STOP_TIMEOUT = 3 * BLOCK; // then it no longer waits for the reply to a RESERVE
const OPTIONS_RETRY = 60_000; // how long it does without the options that a cluster has refused

export interface WorkerConfig extends JobConfig {
  maxTries?: number;
  worker?: string;
  stopped: AbortSignal;
}

type Reserved = [ticket: number, value: Buffer, tries: number, alone?: number] | null;

/** One call of Queue.work. It reserves items, and gives each to a Job. */
export class Worker {
  private readonly name: string;
  private readonly cancelled: AbortController;
  private readonly stopping: AbortController;
  private readonly overdue = controller();
  private readonly place: Workplace;
  private failure?: Error;
  /** Idle loops take turns, so that only one blocks at the server. */
  private turn: Promise<unknown> = Promise.resolve();
  /** When the cluster last refused the options of feature version 7. */
  private refusedAt = -Infinity;

  constructor(
    private readonly sender: Sender,
    private readonly config: WorkerConfig,
    handle: Work<Item, unknown>,
    signal?: AbortSignal,
  ) {
    this.name = config.worker ?? processName();
    this.cancelled = controller(signal);
    this.stopping = controller(this.cancelled.signal, config.stopped);
    this.stopping.signal.addEventListener("abort", () => after(STOP_TIMEOUT, () => this.overdue.abort()).unref());
    this.place = { sender, config, handle, stopping: this.stopping.signal, cancelled: this.cancelled.signal };
  }

  async run(concurrency: number): Promise<void> {
    // An overdue handler runs beside the next.
    const slots = this.config.timeout === undefined ? concurrency : concurrency + 1;
    this.sender.gate.slots += slots;
    await Promise.all(Array.from({ length: concurrency }, () => this.loop()));
    this.sender.gate.slots -= slots;
    this.cancelled.abort();
    if (this.failure) throw this.failure;
  }

  private async loop(): Promise<void> {
    let reservation: Reservation | undefined;
    while (!this.stopping.signal.aborted) {
      try {
        reservation = await (reservation ? this.reserve() : this.reserveInTurn());
        if (reservation) await new Job(this.place, reservation).run();
      } catch (error) {
        if (!this.stopping.signal.aborted) {
          this.failure = error as Error;
          this.stopping.abort();
        }
      }
    }
  }

  private reserveInTurn(): Promise<Reservation | undefined> {
    const reservation = this.turn.then(() => this.reserve(BLOCK));
    this.turn = reservation.catch(ignore);
    return reservation;
  }

  private async reserve(block?: number): Promise<Reservation | undefined> {
    await this.sender.gate.open(this.stopping.signal);
    if (this.stopping.signal.aborted) return undefined;
    try {
      return await this.request(block);
    } catch (error) {
      if (!(error instanceof UnavailableError || error instanceof UnknownOutcomeError || isPressure(error)))
        throw error;
      this.sender.report(`reserving an item in "${this.config.key}" failed`, error);
      await pauseAfter(error, this.stopping.signal);
      return undefined;
    }
  }

  private async request(block?: number): Promise<Reservation | undefined> {
    const { sender } = this;
    const { key, ttl, maxTries } = this.config;
    const args = ["RESERVE", key, this.name, "PX", ttl, ...optional("MAXTRIES", maxTries), ...optional("BLOCK", block)];
    const sent = now();
    const shared = sender.gate.slots > 1;
    const reply = await this.send(args, this.newerOptions(shared));
    if (!reply) return undefined;
    const [ticket, value, tries, alone] = reply;
    const what = `the reservation of an item in "${key}"`;
    const extend = ["EXTEND", key, ticket, "PX", ttl];
    const renew = (options: RenewOptions) => sender.renewer.renew({ 5: extend, 1: extend }, options);
    const confirm = () => renew({ ttl, early: false, signal: this.overdue.signal });
    const renewal = await startRenewal({ sender, what, ttl, renew }, sent, confirm);
    const sole = !shared && tries >= (maxTries ?? Infinity);
    return renewal && { ticket, value, tries, alone: alone === 1, sole, renewal };
  }

  /** Sends RESERVE, and again without its options if the cluster lacks them. */
  private async send(args: Arg[], options: Arg[]): Promise<Reserved> {
    try {
      return await this.sender.call<Reserved>([...args, ...options], { signal: this.overdue.signal });
    } catch (error) {
      if (options.length === 0 || !isUnknownOption(error)) throw error;
      this.refusedAt = now();
      return this.send(args, []);
    }
  }

  /** Returns the options of RESERVE that need feature version 7. */
  private newerOptions(shared: boolean): Arg[] {
    if (now() - this.refusedAt < OPTIONS_RETRY) return [];
    return [...(shared ? ["CONCURRENT"] : []), ...(this.config.retryFirst ? [] : ["BACK"])];
  }
}

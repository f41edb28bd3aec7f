import { randomUUID } from "node:crypto";
import { LostError, UnavailableError, UnknownOutcomeError } from "./errors";
import { isPressure, pauseAfter } from "./failover/pressure";
import { type Arg, codeOf, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Work } from "./held";
import { type Renewal, startRenewal } from "./renewal";
import type { RenewOptions } from "./renewer";
import { after, controller, ignore, now } from "./time";

const BLOCK = 1000; // also how long an idle worker takes to stop
const STOP_TIMEOUT = 3 * BLOCK; // then it no longer waits for the reply to a RESERVE

/** An item that stays reserved while its handler runs. */
export interface Item {
  readonly value: string;
  readonly valueBuffer: Buffer;
  /** The number of deliveries, including this one. */
  readonly tries: number;
  /** Whether another worker may have the item. */
  readonly lost: boolean;
  /** Aborts when the item is lost, or with the signal of work. */
  readonly signal: AbortSignal;
}

export interface WorkerConfig {
  key: string;
  ttl: number;
  maxTries?: number;
  retryDelay: number;
  stopped: AbortSignal;
}

interface Reservation {
  ticket: number;
  value: Buffer;
  tries: number;
  renewal: Renewal;
}

/** One call of Queue.work. */
export class Worker {
  private readonly name = randomUUID();
  private readonly cancelled: AbortController;
  private readonly stopping: AbortController;
  private readonly overdue = controller();
  private failure?: Error;
  /** Idle loops take turns, so that only one blocks at the server. */
  private turn: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly sender: Sender,
    private readonly config: WorkerConfig,
    private readonly handle: Work<Item, unknown>,
    signal?: AbortSignal,
  ) {
    this.cancelled = controller(signal);
    this.stopping = controller(this.cancelled.signal, config.stopped);
    this.stopping.signal.addEventListener("abort", () => after(STOP_TIMEOUT, () => this.overdue.abort()).unref());
  }

  async run(concurrency: number): Promise<void> {
    await Promise.all(Array.from({ length: concurrency }, () => this.loop()));
    this.cancelled.abort();
    if (this.failure) throw this.failure;
  }

  private async loop(): Promise<void> {
    let reservation: Reservation | undefined;
    while (!this.stopping.signal.aborted) {
      try {
        reservation = await (reservation ? this.reserve() : this.reserveInTurn());
        if (reservation) await this.settle(reservation, await this.deliver(reservation));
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
    const reply = await sender.call<[number, Buffer, number] | null>(args, { signal: this.overdue.signal });
    if (!reply) return undefined;
    const [ticket, value, tries] = reply;
    const what = `the reservation of an item in "${key}"`;
    const extend = ["EXTEND", key, ticket, "PX", ttl];
    const renew = (options: RenewOptions) => sender.renewer.renew({ 5: extend, 1: extend }, options);
    const confirm = () => renew({ ttl, early: false, signal: this.overdue.signal });
    const renewal = await startRenewal({ sender, what, ttl, renew }, sent, confirm);
    return renewal && { ticket, value, tries, renewal };
  }

  /** Runs the handler, and returns the command and options that end the reservation. */
  private async deliver({ value, tries, renewal }: Reservation): Promise<Arg[]> {
    if (this.stopping.signal.aborted || renewal.lost) return ["NACK", "UNTRIED"];
    const scope = controller(renewal.signal, this.cancelled.signal);
    try {
      await this.handle({
        value: String(value),
        valueBuffer: value,
        tries,
        signal: scope.signal,
        get lost() {
          return renewal.lost;
        },
      });
      return ["ACK"];
    } catch (error) {
      if (this.cancelled.signal.aborted) return ["NACK", "UNTRIED"];
      this.sender.report(`the handler of an item in "${this.config.key}" failed`, error);
      return ["NACK", ...optional("DELAY", this.config.retryDelay || undefined)];
    }
  }

  private async settle(reservation: Reservation, [command, ...options]: Arg[]): Promise<void> {
    const { ticket, renewal } = reservation;
    try {
      if (!(await this.sender.release([command, this.config.key, ticket, ...options])))
        throw new LostError("it was lost");
    } catch (error) {
      const olderServer = options[0] === "UNTRIED" && codeOf(error) === "ERR";
      if (olderServer) await this.settle(reservation, [command]);
      else this.sender.report(`ending ${renewal.grant.what} failed`, error);
    }
    renewal.end(false);
  }
}

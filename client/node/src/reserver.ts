import { type Arg, codeOf, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { processName } from "./names";
import { now } from "./time";

const BLOCK = 1000; // also how long an idle worker takes to stop
const REPLY_BYTES = 2 ** 20; // the server keeps each reply for ONCE
const MAX_COUNT = 10_000; // the server's limit

// The fourth element of an item in the reply, unless it is 0.
const SUSPECT = 1;
const CRASHED = 2;

export interface ReserverConfig {
  key: string;
  ttl: number;
  retryFirst: boolean;
  maxTries?: number;
  timeout?: number;
  worker?: string;
}

/** An item that the server has reserved. */
export interface Delivery {
  ticket: number;
  value: Buffer;
  tries: number;
  /** It may have killed earlier workers, and is to run alone. */
  suspect: boolean;
  /** Nothing is reserved: this reports a job that was dead-lettered after a crash. */
  crashed: boolean;
  isLastTry: boolean;
  /** No other handler could run when it was reserved, and this is its last try. A crash would dead-letter it. */
  sole: boolean;
  /** When its RESERVE was sent. */
  sent: number;
}

/** A free loop. It is called once, with an item or without. */
export type Taker = (delivery?: Delivery) => void;

type Reserved = [ticket: number, value: Buffer, tries: number, mark?: number];

/** Sends the RESERVE commands of one worker. */
export class Reserver {
  /** The most items that one command should ask for, by the size of the last ones. */
  limit = 1;
  private readonly command: Arg[];

  /** signal ends the wait for replies. recover is awaited after a failure. */
  constructor(
    private readonly sender: Sender,
    private readonly config: ReserverConfig,
    private readonly signal: AbortSignal,
    private readonly recover: (error: unknown) => Promise<void>,
  ) {
    const { key, worker = processName(), ttl, maxTries, retryFirst } = config;
    this.command = ["RESERVE", key, worker, "PX", ttl, ...optional("MAXTRIES", maxTries)];
    if (!retryFirst) this.command.push("BACK");
  }

  /** Reserves up to count items that are ready. */
  poll(count: number): Promise<Delivery[]> {
    return this.reserve(this.command, count, this.config.key);
  }

  /** Like poll, but waits a while for the first item. */
  wait(count: number): Promise<Delivery[]> {
    return this.reserve([...this.command, "BLOCK", BLOCK], count);
  }

  private async reserve(command: Arg[], count: number, routeBy?: string): Promise<Delivery[]> {
    const sent = now();
    const shared = this.sender.gate.slots > 1;
    const args = [...command, ...(count > 1 ? ["COUNT", count] : []), ...(shared ? ["CONCURRENT"] : []), "SUSPECTS"];
    let reply: unknown;
    try {
      reply = await this.sender.call(args, { routeBy, unordered: true, signal: this.signal });
    } catch (error) {
      if (count > 1 && codeOf(error)) {
        this.limit = 1;
        return this.reserve(command, 1, routeBy);
      }
      await this.recover(error);
    }
    if (!reply) return [];
    const items = (count > 1 ? reply : [reply]) as Reserved[];
    const largest = items.reduce((most, [, value]) => Math.max(most, value.length), 1);
    this.limit = Math.min(Math.floor(REPLY_BYTES / largest) || 1, MAX_COUNT);
    const { maxTries, timeout } = this.config;
    const hasLimit = (maxTries ?? timeout) !== undefined; // without one, running alone would decide nothing
    return items.map(([ticket, value, tries, mark]) => {
      const suspect = mark === SUSPECT && hasLimit;
      const isLastTry = tries >= (maxTries ?? Infinity);
      return { ticket, value, tries, suspect, crashed: mark === CRASHED, isLastTry, sole: !shared && isLastTry, sent };
    });
  }
}

import { randomUUID } from "node:crypto";
import { type Arg, codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { processName } from "./names";
import { RefusableOptions, type TriesConfig } from "./refusable";
import { now } from "./time";

const BLOCK = 1000; // also how long an idle worker takes to stop
const REPLY_BYTES = 2 ** 20; // the server keeps each reply for ONCE
const MAX_COUNT = 10_000; // the server's limit

const CRASHED = 2; // the fourth element of an item in the reply

export interface ReserverConfig extends TriesConfig {
  ttl: number;
  retryFirst: boolean;
  worker?: string;
}

/** An item that the server has reserved. */
export interface Delivery {
  ticket: number;
  value: Buffer;
  tries: number;
  /** Random below feature version 9, since a handler that records IDs would take all jobs for one. */
  id: string;
  /** In Unix ms. */
  enqueued?: number;
  /** Nothing is reserved: this reports a job that was dead-lettered after a crash. */
  crashed: boolean;
  isLastTry: boolean;
  /** When its RESERVE was sent. */
  sent: number;
}

/** A free loop. It is called once, with an item or without. */
export type Taker = (delivery?: Delivery) => void;

type Reserved = [ticket: number, value: Buffer, tries: number, mark: number, id?: Buffer, enqueued?: number];

/** Sends the RESERVE commands of one worker. */
export class Reserver {
  /** The most items that one command should ask for, by the size of the last ones. */
  limit = 1;
  private readonly command: Arg[];
  private readonly options: RefusableOptions;

  /** signal ends the wait for replies. recover is awaited after a failure. */
  constructor(
    private readonly sender: Sender,
    private readonly config: ReserverConfig,
    private readonly signal: AbortSignal,
    private readonly recover: (error: unknown) => Promise<void>,
  ) {
    const { key, worker = processName(), ttl, retryFirst } = config;
    this.options = new RefusableOptions(sender, config);
    this.command = ["RESERVE", key, worker, "PX", ttl];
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
    const options = this.options.choose();
    const args = [...command, ...(count > 1 ? ["COUNT", count] : []), ...options];
    let reply: unknown;
    try {
      reply = await this.sender.call(args, { routeBy, unordered: true, signal: this.signal });
    } catch (error) {
      if (this.options.adapt(options, error)) return this.reserve(command, count, routeBy);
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
    return items.map(([ticket, value, tries, mark, id = randomUUID(), enqueued]) => {
      const isLastTry = tries >= this.config.maxTries;
      return { ticket, value, tries, id: id.toString(), enqueued, crashed: mark === CRASHED, isLastTry, sent };
    });
  }
}

import { ServerTooOldError } from "./errors";
import { TOO_OLD } from "./failover/connection";
import { type Arg, codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { processName } from "./names";
import { Refusals } from "./refusals";
import { now } from "./time";

const BLOCK = 1000; // also how long an idle worker takes to stop
const REPLY_BYTES = 2 ** 20; // the server keeps each reply for ONCE
const MAX_COUNT = 10_000; // the server's limit

const CRASHED = 2; // the fourth element of an item in the reply

export interface ReserverConfig {
  key: string;
  maxTries: number;
  /** The worker fails if the queue cannot have dead letters. */
  requiresDeadLetters: boolean;
  ttl: number;
  retryFirst: boolean;
  worker?: string;
}

/** An item that the server has reserved. */
export interface Delivery {
  ticket: number;
  value: Buffer;
  tries: number;
  id: string;
  /** In Unix ms. */
  enqueued: number;
  /** Nothing is reserved: this reports a job that was dead-lettered after a crash. */
  crashed: boolean;
  isLastTry: boolean;
  /** When its RESERVE was sent. */
  sent: number;
}

/** A free loop. It is called once, with an item or without. */
export type Taker = (delivery?: Delivery) => void;

type Reserved = [ticket: number, value: Buffer, tries: number, mark: number, id: Buffer, enqueued: number];

const replyOf = (error: unknown): string => (codeOf(error) ? (error as Error).message : "");

/** Sends the RESERVE commands of one worker. */
export class Reserver {
  /** The most items that one command should ask for, by the size of the last ones. */
  limit = 1;
  private readonly command: Arg[];
  private readonly refusals = new Refusals();

  /** signal ends the wait for replies. recover is awaited after a failure. */
  constructor(
    private readonly sender: Sender,
    private readonly config: ReserverConfig,
    private readonly signal: AbortSignal,
    private readonly recover: (error: unknown) => Promise<void>,
  ) {
    const { key, worker = processName(), ttl, retryFirst } = config;
    this.command = ["RESERVE", key, worker, "PX", ttl, "CONCURRENT", "CRASHES", "WITHID"];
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
    const hasMaxTries = !this.refusals.has("MAXTRIES");
    const args = [...command];
    if (count > 1) args.push("COUNT", count);
    if (hasMaxTries) args.push("MAXTRIES", this.config.maxTries);
    let reply: unknown;
    try {
      reply = await this.sender.call(args, { routeBy, unordered: true, signal: this.signal });
    } catch (error) {
      if (hasMaxTries && this.dropMaxTries(error)) return this.reserve(command, count, routeBy);
      if (count > 1 && codeOf(error)) {
        this.limit = 1;
        return this.reserve(command, 1, routeBy);
      }
      const lacksOptions = replyOf(error).startsWith("ERR syntax error"); // the cluster does not allow CRASHES yet
      await this.recover(lacksOptions ? new ServerTooOldError(TOO_OLD, { cause: error }) : error);
    }
    if (!reply) return [];
    const items = (count > 1 ? reply : [reply]) as Reserved[];
    const largest = items.reduce((most, [, value]) => Math.max(most, value.length), 1);
    this.limit = Math.min(Math.floor(REPLY_BYTES / largest) || 1, MAX_COUNT);
    return items.map(([ticket, value, tries, mark, id, enqueued]) => {
      const isLastTry = tries >= this.config.maxTries;
      return { ticket, value, tries, id: id.toString(), enqueued, crashed: mark === CRASHED, isLastTry, sent };
    });
  }

  /** Returns whether error has refused the default MAXTRIES, which later commands then leave out. */
  private dropMaxTries(error: unknown): boolean {
    const { key, requiresDeadLetters } = this.config;
    if (requiresDeadLetters || !/^(NOPERM|ERR a queue with MAXTRIES)/.test(replyOf(error))) return false;
    this.refusals.note("MAXTRIES");
    this.sender.report(`"${key}" cannot have dead letters, so its jobs are retried without a limit`, error);
    return true;
  }
}

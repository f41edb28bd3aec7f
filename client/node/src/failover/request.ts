import { isDeepStrictEqual } from "node:util";
import { CLOSED_MESSAGE, ClosedError, UnavailableError, UnknownOutcomeError } from "../errors";
import { now } from "../time";
import type { Connection } from "./connection";
import {
  type Arg,
  blockTime,
  codeOf,
  IDEMPOTENT,
  maySpanGroups,
  serverCode,
  snapshot,
  STATEFUL,
  typed,
  UNWRAPPABLE,
  upper,
} from "./protocol";
import type { Route } from "./route";

// Replies that say only that this attempt did not run.
const TEMPORARY = /^(BUSY|CLUSTERDOWN|LOADING|MOVED|TRYAGAIN|OOM ONCE|UNBLOCKED force unblock) /;

export interface RequestOptions {
  /** Whether it is sent with ONCE. */
  wrap?: boolean;
  /** Replaces the session, seq and acked of its ONCE. */
  once?: Arg[];
  /** Whether it may be repeated without ONCE. */
  idempotent?: boolean;
  /** How long the node may be silent before the connection is replaced, if less than usual. */
  replyTimeout?: number;
  /** Of an EXEC: the commands after MULTI, and the WATCH requests before it. */
  queued?: Arg[][];
  watches?: Request[];
  /** Writes with the same pipeline or a common key never run out of order. */
  pipeline?: object;
  keys?: () => Arg[];
}

/** A command or transaction, and what is known about its attempts. */
export class Request {
  readonly args: Arg[];
  readonly name: string;
  readonly block: number;
  wrap: boolean;
  idempotent: boolean;
  seq = 0;
  /** When its timeout began. */
  since = now();
  /** The connection of the last attempt that was not routed. */
  connection?: Connection;
  /** Set if the last attempt was routed. */
  route?: Route;
  inFlight = false;
  /** The last attempt's replies to MULTI and the queued commands. */
  queueReplies: unknown[] = [];
  failure?: Error;
  /** In an attempt that got no answer. */
  mayHaveRun = false;
  done = false;

  /** onDone gets the undecoded reply or an Error. */
  constructor(
    args: Arg[],
    readonly options: RequestOptions,
    private readonly onDone: (reply: unknown) => void,
  ) {
    this.args = snapshot(args);
    this.name = upper(args[0]);
    this.block = blockTime(args);
    this.idempotent = options.idempotent ?? IDEMPOTENT.has(this.name);
    this.wrap = options.wrap ?? (!this.idempotent && !UNWRAPPABLE.has(this.name));
  }

  /** Whether no other request may be in flight with it. */
  get exclusive(): boolean {
    return this.block > 0 || STATEFUL.has(this.name);
  }

  /** The node that the last attempt was redirected to. */
  get movedTo(): string | undefined {
    return codeOf(this.failure) === "MOVED" ? this.failure?.message.split(" ")[2] : undefined;
  }

  /** Whether the last attempt failed because the command can run only without ONCE. */
  get refusedOnce(): boolean {
    return this.failure?.message.startsWith("ERR ONCE cannot wrap") ?? false;
  }

  /** Whether it would be wrong to repeat this after a later request has run. */
  mustPrecede(later: Request): boolean {
    // A redirected request belongs to another group than one that ran, so their order is not observable.
    if (this.idempotent || later.idempotent || this.movedTo || this.refusedOnce) return false;
    const { pipeline, keys, queued } = this.options;
    if (pipeline && pipeline === later.options.pipeline) return true;
    if (isDeepStrictEqual([this.args, queued], [later.args, later.options.queued])) return false;
    const own = new Set(keys?.().map(String));
    return later.options.keys?.().some((key) => own.has(String(key))) ?? false;
  }

  finish(reply: unknown): void {
    if (this.done) return;
    this.done = true;
    this.onDone(reply);
  }

  private get uncertain(): boolean {
    return (this.mayHaveRun || this.inFlight) && !this.idempotent;
  }

  giveUp(cause = this.failure): void {
    const why = cause?.message ?? "no reply in time";
    if (this.uncertain) this.finish(new UnknownOutcomeError(`${this.name} ran once or not at all: ${why}`, { cause }));
    else this.finish(new UnavailableError(`no node served ${this.name}: ${why}`, { cause }));
  }

  close(): void {
    this.finish(this.uncertain ? new UnknownOutcomeError(CLOSED_MESSAGE) : new ClosedError());
  }

  /** Takes the error of a routed attempt. The current node decides the result, and has the whole timeout for that. */
  failAtLeader(error: Error): void {
    this.mayHaveRun = ["", "UNKNOWN"].includes(codeOf(error));
    this.since = now();
  }

  /** Takes the error of an attempt, and finishes unless another attempt is useful and safe. */
  fail(reply: Error): void {
    const error =
      (reply.message.endsWith("because of previous errors.") &&
        (this.queueReplies.find(codeOf) as Error | undefined)) ||
      reply;
    const code = serverCode(this.args, error);
    this.failure = error;
    if (!codeOf(error) || code === "UNKNOWN") {
      this.mayHaveRun = true;
    } else if (this.wrap && code === "CROSSSLOT" && maySpanGroups(this.args)) {
      this.wrap = this.mayHaveRun = false; // earlier attempts were refused too
    } else if (this.wrap && (this.refusedOnce || (this.idempotent && error.message.startsWith("OOM ONCE ")))) {
      this.wrap = false;
    } else if (code && (TEMPORARY.test(error.message) || (code === "UNBLOCKED" && this.name === "CHANGES"))) {
      this.mayHaveRun ||= this.name === "XREAD" && code !== "MOVED"; // it may have waited
    } else if (this.uncertain && (codeOf(reply) === "EXECABORT" || ["NOAUTH", "NOPERM", "STALE"].includes(code))) {
      this.giveUp(); // these say nothing about earlier attempts
    } else {
      this.finish(typed(code, reply));
    }
    if (this.mayHaveRun && !this.wrap && !this.idempotent) this.giveUp();
  }
}

import { inspect } from "node:util";
import { Command } from "ioredis";
import { escapeControls, messageOf, stacksOf } from "../causes";
import { NoLeaseError } from "../errors";
import { Pusher } from "../pusher";
import { onAbort } from "../time";
import { Waiters } from "../waiters";
import { Batches } from "./batches";
import type { Nodes } from "./nodes";
import { type Arg, blockTime } from "./protocol";
import { Request, type RequestOptions } from "./request";
import type { Route } from "./route";
import { Session } from "./session";

const MAX_IDLE_SESSIONS = 64;
const MIN_REPLY_TIMEOUT = 500; // one short TTL must not keep breaking the connection of all renewals

export interface CallOptions extends RequestOptions {
  signal?: AbortSignal;
  session?: Session;
  /** The key of a write that may go straight to its leader. It must not block. */
  routeBy?: string;
  /** Whether a routed write may pass the client's other calls, as those of a worker may. */
  unordered?: boolean;
}

/** Sends the commands of locks, pools, watches and queues in one database, apart from the application's commands. */
export class Sender {
  readonly calls: Session;
  /** For unordered calls, so that those for different leaders do not wait for each other. */
  private readonly unordered = new Map<Route, Session>();
  /** Releases use it too, so that they do not overtake a renewal. */
  private readonly renewals: Session;
  /** A slow command delays the other renewals, but not these. */
  private readonly early: Batches;
  private readonly idle: Session[] = [];
  /** The last unanswered release of each lock, by key. */
  readonly unlocks = new Map<string, Promise<unknown>>();
  readonly waiters = new Waiters();
  readonly pusher: Pusher = new Pusher(this);
  readonly prefix: string;

  constructor(
    readonly nodes: Nodes,
    readonly db: number,
  ) {
    this.calls = new Session(nodes, { db });
    this.renewals = new Session(nodes, { db });
    this.early = new Batches(nodes, db);
    this.prefix = String(nodes.settings.keyPrefix ?? "");
  }

  /** Applies keyPrefix. */
  key(name: string): string {
    if (typeof name !== "string") throw new TypeError(`a name must be a string, not ${inspect(name)}`);
    return this.prefix + name;
  }

  /** Runs a command and returns its undecoded reply. */
  async call<T = unknown>(args: Arg[], options: CallOptions = {}): Promise<T> {
    if (!options.session && blockTime(args)) return this.borrow((session) => this.call(args, { ...options, session }));
    const [reply] = await this.send(args, options);
    if (reply instanceof Error) {
      options.signal?.throwIfAborted();
      throw reply;
    }
    return reply as T;
  }

  /** Runs the application's command inside FENCE or LEASE DO, and treats its keys and reply as ioredis would. */
  async callWrapped(wrapper: Arg[], name: string, args: Arg[]): Promise<unknown> {
    const command = new Command(name.toLowerCase(), args, { keyPrefix: this.prefix, replyEncoding: "utf8" });
    return command.transformReply(await this.call([...wrapper, name, ...(command.args as Arg[])]));
  }

  /** Connects for renewals and releases at once, since the node may have no connections left later. */
  prepareRenewals(): void {
    for (const session of [this.early.sessions[0], this.renewals]) session.prepare();
  }

  /** Runs an idempotent command that keeps something with this TTL alive. */
  callReserved<T = unknown>(args: Arg[], ttl: number, signal?: AbortSignal): Promise<T> {
    const replyTimeout = Math.max(ttl / 3, MIN_REPLY_TIMEOUT);
    return this.call(args, { idempotent: true, session: this.renewals, replyTimeout, signal });
  }

  /** Runs a renewal with EARLY. */
  async callEarly(args: Arg[], signal?: AbortSignal): Promise<unknown> {
    const session = await this.early.next();
    return this.call([...args, "EARLY"], { idempotent: true, session, signal });
  }

  /** Runs UNLOCK, and returns whether there was anything to release. */
  async unlock(key: string, args: Arg[], once?: Arg[]): Promise<boolean> {
    return (await this.release(["UNLOCK", key, ...args], { session: this.renewals, routeBy: key, once })) > 0;
  }

  /** Ends a lease, and returns whether it existed. */
  async revoke(lease: string): Promise<boolean> {
    return (await this.release(["LEASE", "REVOKE", lease], { session: this.renewals })) > 0;
  }

  /** Runs UNLOCK, ACK or the like. Returns how many holds it has ended, or Infinity if it may have ended all. */
  async release(args: Arg[], options: CallOptions): Promise<number> {
    const [reply, request] = await this.send(args, { ...options, wrap: true, idempotent: true });
    if (reply instanceof Error && !(reply instanceof NoLeaseError)) throw reply;
    if (request.mayHaveRun && !request.wrap) return Infinity; // without ONCE, an earlier attempt may have done it
    if (reply instanceof NoLeaseError) return 0;
    return typeof reply === "number" ? reply : 1;
  }

  /** Lends a session for commands that block. */
  async borrow<T>(use: (session: Session) => Promise<T>): Promise<T> {
    const session = this.idle.pop() ?? new Session(this.nodes, { db: this.db });
    try {
      return await use(session);
    } finally {
      if (this.idle.length < MAX_IDLE_SESSIONS) this.idle.push(session);
      else void session.drain().then(() => session.close());
    }
  }

  async drain(): Promise<void> {
    const sessions = [this.calls, this.renewals, ...this.unordered.values(), ...this.early.sessions, ...this.idle];
    await Promise.all(sessions.map((session) => session.drain()));
  }

  /** Reports an error that has no caller. With stack, the default log also says where it was thrown. */
  report(what: string, cause: unknown, { stack = false } = {}): void {
    if (this.nodes.closed.aborted) return;
    const error = new Error(`${what}: ${messageOf(cause)}`, { cause });
    const { onError } = this.nodes.settings;
    if (onError) return process.nextTick(onError, error);
    const detail = (stack && stacksOf(cause)) || undefined;
    process.emitWarning(escapeControls(error.message), { type: "CoorddWarning", detail });
  }

  /** Returns the session for the unordered calls of a route. It ends with the route. */
  private unorderedSession(route: Route): Session {
    const existing = this.unordered.get(route);
    if (existing) return existing;
    const session = new Session(this.nodes, { db: this.db });
    this.unordered.set(route, session);
    void route.closed.then(async () => {
      await session.drain();
      this.unordered.delete(route);
      await session.close();
    });
    return session;
  }

  private send(args: Arg[], options: CallOptions): Promise<[unknown, Request]> {
    const { signal, routeBy, unordered } = options;
    signal?.throwIfAborted();
    const route = routeBy === undefined ? undefined : this.nodes.routes.find(routeBy, this.db);
    const session = route && unordered ? this.unorderedSession(route) : (options.session ?? this.calls);
    return new Promise((resolve) => {
      const request = new Request(args, options, (reply) => {
        detach();
        resolve([reply, request]);
      });
      const detach = onAbort(signal, () => session.cancel(request, new Error("cancelled")));
      session.submit(request, route);
    });
  }
}

import { randomBytes } from "node:crypto";
import Denque from "denque";
import type { RedisOptions } from "ioredis";
import { ignore, now, settlesWithin } from "../time";
import { Connection, dialOptions, isPermanent, type Link } from "./connection";
import type { Dependent, Nodes } from "./nodes";
import { type Arg, codeOf, maySpanGroups } from "./protocol";
import type { Request } from "./request";
import type { Route } from "./route";

const MAX_IN_FLIGHT = 1024; // bounds the replies that the server must keep
const REPLY_TIMEOUT = 15_000; // above the server's request-timeout
const TICK = 100;
const MIN_PAUSE = 10;
const MAX_PAUSE = 200;
const ACKNOWLEDGE_AFTER = 1000;
export const CLOSE_TIMEOUT = 1000;

/**
 * Pipelines requests in order, as one ONCE session, until each is answered.
 *
 * A request moves from waiting to sent, and to failed if it must be repeated. After a failure nothing is sent until
 * all replies are in. Then the failed requests return to the front of waiting.
 *
 * All requests in flight are on one connection, to the node in use or to a leader, which keeps their order.
 */
export class Session implements Dependent {
  private readonly name = randomBytes(16).toString("base64url");
  private seq = 0;
  private readonly waiting = new Denque<Request>();
  private readonly sent = new Denque<Request>();
  private failed: Request[] = [];
  private readonly connections = new Map<string, Connection>();
  /** The node that MOVED named last, or that stands in for a full one. */
  private target?: string;
  /** The route that all requests from the seq routeSince on were submitted with. */
  private route?: Route;
  private routeSince = 0;
  private redirects = false;
  private pause = 0;
  private pauseTimer?: NodeJS.Timeout;
  private ticker?: NodeJS.Timeout;
  /** When a request was last answered, or seen to wait at a working node. */
  private progressAt = 0;
  /** Milliseconds since the last reply, counted in ticks so that a busy event loop does not add to it. */
  private silence = 0;
  /** Whether the server keeps more for this session than one tiny reply. */
  private owesAcknowledgement = false;
  private readonly onDrained: (() => void)[] = [];
  private closed = false;

  /** options apply to connections that are opened from then on. */
  constructor(
    private readonly nodes: Nodes,
    readonly options: RedisOptions,
  ) {
    nodes.dependents.add(this);
  }

  private get oldest(): Request | undefined {
    return this.failed[0] ?? this.sent.peekFront() ?? this.waiting.peekFront();
  }

  private get acked(): number {
    return (this.oldest?.seq ?? this.seq + 1) - 1;
  }

  private get address(): string {
    return this.target ?? this.nodes.current;
  }

  get waitingAt(): string | undefined {
    return this.oldest && this.address;
  }

  get links(): Link[] {
    return [...this.connections.values()].filter((connection) => !connection.failure);
  }

  /** Infinity if it is idle. */
  get waitingSince(): number {
    return this.oldest?.since ?? Infinity;
  }

  /** The first attempt may take the route, so the request must have ONCE or be safe to repeat. */
  submit(request: Request, route?: Route): void {
    if (this.closed || this.nodes.closed.aborted) return request.close();
    if (!this.oldest) this.silence = 0;
    request.seq = ++this.seq;
    if (route !== this.route) this.routeSince = request.seq;
    this.route = route;
    this.waiting.push(request);
    this.ticker ??= setInterval(() => this.tick(), TICK);
    this.nodes.watch();
    this.advance();
  }

  prepare(): void {
    if (!this.closed && !this.nodes.closed.aborted) this.connect();
  }

  /** Hands over the open connection. Later requests get a new one. */
  takeConnection(): Connection | undefined {
    const connection = this.connections.get(this.address);
    if (!connection?.ready || this.oldest) return undefined;
    this.connections.delete(this.address);
    return connection;
  }

  /** Stops waiting for a request. Once a later one has acknowledged it, it can no longer run. */
  cancel(request: Request, reason: Error): void {
    request.finish(reason);
    if (request.inFlight && request.block) request.connection?.close();
  }

  /** Resolves when no request is left. */
  async drain(): Promise<void> {
    if (this.oldest) await new Promise<void>((resolve) => this.onDrained.push(resolve));
  }

  leave(address: string): void {
    this.connections.get(address)?.close();
    if (this.target === address) this.target = undefined;
  }

  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    clearInterval(this.ticker);
    clearTimeout(this.pauseTimer);
    this.sent.peekFront()?.connection?.close();
    for (const request of [...this.failed.splice(0), ...this.sent.toArray(), ...this.waiting.toArray()]) {
      this.owesAcknowledgement ||= request.wrap && request.inFlight;
      request.close();
    }
    this.sent.clear();
    this.waiting.clear();
    for (const resolve of this.onDrained) resolve();
    if (this.owesAcknowledgement) await settlesWithin(CLOSE_TIMEOUT, this.acknowledge());
    for (const connection of this.connections.values()) connection.close();
    this.nodes.dependents.delete(this);
  }

  /** Returns the connection to the node in use, which may still be opening. */
  private connect(): Connection {
    const existing = this.connections.get(this.address);
    if (existing && !existing.failure) return existing;
    const options = { ...dialOptions(this.nodes.settings), ...this.options };
    const connection = new Connection(this.address, options, ignore, this.nodes.serverCheck);
    this.connections.set(this.address, connection);
    void connection.opened.then(() => {
      const { failure } = connection;
      if (failure && !this.closed) {
        for (const request of isPermanent(failure) ? this.waiting.toArray() : []) {
          if (request.mayHaveRun) request.giveUp(failure);
          else request.finish(failure);
        }
        if (this.oldest) this.oldest.failure ??= failure;
        this.leave(connection.address);
        this.target ??= this.nodes.overflow(connection.address, failure);
        this.backOff();
      }
      this.advance();
    });
    return connection;
  }

  /** Has the server drop the replies that have been read. The command is stale, so it never runs. */
  private async acknowledge(): Promise<void> {
    const { name, acked } = this;
    this.owesAcknowledgement = false;
    if (acked === 0) return;
    await this.connect().ask(["ONCE", name, acked, acked, "PERSIST", name]).catch(ignore);
  }

  /** Sends what may be sent now. */
  private advance(): void {
    if (this.closed) return;
    if (this.failed.length > 0 && this.sent.isEmpty()) this.requeue();
    for (let request; (request = this.waiting.peekFront());) {
      if (request.done) {
        this.waiting.shift();
        continue;
      }
      if (this.pauseTimer || this.failed.length > 0) return;
      const route = this.routeOf(request);
      if (!this.mayFollow(request, route)) return;
      if (route) {
        this.waiting.shift();
        this.transmitToLeader(request, route);
        continue;
      }
      const connection = this.connect();
      if (!connection.ready) return;
      this.waiting.shift();
      this.transmit(request, connection);
    }
    if (!this.oldest) for (const resolve of this.onDrained.splice(0)) resolve();
  }

  /**
   * Returns the route for the first waiting request, if all requests have the same one. A change of connection waits
   * for the replies in flight, so mixed requests are faster in one pipeline at the node in use.
   */
  private routeOf(request: Request): Route | undefined {
    if (!this.route?.usable || request.connection) return undefined;
    return this.acked + 1 >= this.routeSince ? this.route : undefined;
  }

  private mayFollow(request: Request, route: Route | undefined): boolean {
    const last = this.sent.peekBack();
    if (!last) return true;
    if (last.exclusive || request.exclusive || this.sent.length >= MAX_IN_FLIGHT) return false;
    if (this.redirects && last.wrap && maySpanGroups(last.args)) return false; // it may be resent without ONCE
    if (route || last.route) return route === last.route;
    return last.connection?.address === this.address && last.connection.ready;
  }

  private transmitToLeader(request: Request, route: Route): void {
    request.route = route;
    request.inFlight = true;
    this.sent.push(request);
    route.send(this.withOnce(request), (reply) => this.receive(request, reply));
  }

  private transmit(request: Request, connection: Connection): void {
    const { queued, watches } = request.options;
    if (watches?.some((watch) => request.connection || watch.connection !== connection)) {
      // Its keys are no longer watched, so report a conflict.
      for (const open of this.connections.values()) if (open.ready) open.send(["UNWATCH"], ignore);
      return request.finish(null);
    }
    if (!request.connection) request.since = Math.max(request.since, this.progressAt);
    request.connection = connection;
    request.route = undefined;
    request.inFlight = true;
    this.sent.push(request);
    if (request.name === "SELECT" || request.name === "UNWATCH") {
      for (const other of this.connections.values()) if (other !== connection) other.close();
    }
    if (queued) {
      request.queueReplies = [];
      for (const args of [["MULTI"], ...queued]) connection.send(args, (reply) => request.queueReplies.push(reply));
    }
    connection.send(this.withOnce(request), (reply) => this.receive(request, reply));
  }

  private withOnce(request: Request): Arg[] {
    const { once = [this.name, request.seq, this.acked] } = request.options;
    return request.wrap ? ["ONCE", ...once, ...request.args] : request.args;
  }

  private receive(request: Request, reply: unknown): void {
    if (this.closed) return;
    this.silence = 0;
    this.owesAcknowledgement ||= request.wrap && (this.sent.length > 1 || !isTiny(reply));
    request.inFlight = false;
    if (reply instanceof Error && request.route) {
      request.failAtLeader(reply);
    } else if (reply instanceof Error) {
      const waitedAsAsked = request.block > 0 && !["BUSY", "CLUSTERDOWN"].includes(codeOf(reply));
      if (waitedAsAsked) request.since = Math.max(request.since, this.progressAt);
      request.fail(reply);
    } else if (!this.readTooEarly(request)) {
      for (const earlier of this.failed) if (!earlier.done && earlier.mustPrecede(request)) earlier.giveUp();
      this.progressAt = now();
      this.pause = 0;
      request.finish(reply);
    }
    this.sent.shift();
    if (!request.done) this.failed.push(request);
    this.advance();
  }

  /** A read is repeated if it has overtaken a write. */
  private readTooEarly(request: Request): boolean {
    return request.idempotent && this.failed.some((earlier) => !earlier.idempotent && !earlier.movedTo);
  }

  private requeue(): void {
    const [{ failure, movedTo, refusedOnce, route }] = this.failed;
    for (const request of this.failed.reverse()) this.waiting.unshift(request);
    this.failed = [];
    if (route) return; // that says nothing about the node in use, which gets them at once
    const redirected = movedTo !== undefined || codeOf(failure) === "CROSSSLOT";
    this.redirects ||= redirected;
    if (refusedOnce) return;
    this.target = movedTo;
    if (failure?.message.startsWith("OOM ONCE ")) void this.acknowledge();
    if (redirected && this.pause === 0) this.pause = MIN_PAUSE;
    else this.backOff();
  }

  private backOff(): void {
    this.nodes.suspect();
    this.pause = Math.min(2 * this.pause || MIN_PAUSE, MAX_PAUSE);
    const jittered = (this.pause * (1 + Math.random())) / 2;
    this.pauseTimer ??= setTimeout(() => {
      this.pauseTimer = undefined;
      this.advance();
    }, jittered);
  }

  private tick(): void {
    this.silence += TICK;
    const head = this.sent.peekFront() ?? this.oldest;
    if (!head) {
      if (this.silence < ACKNOWLEDGE_AFTER) return;
      if (this.owesAcknowledgement) void this.acknowledge();
      clearInterval(this.ticker);
      this.ticker = undefined;
      return;
    }
    const block = head.inFlight ? head.block : 0;
    if (this.silence <= block && !this.nodes.outage) this.progressAt = now();
    if (this.silence > block + Math.min(head.options.replyTimeout ?? Infinity, REPLY_TIMEOUT)) {
      this.silence = 0;
      this.leave(this.address);
    }
    setImmediate(() => this.expire()); // after the replies that have arrived are read
  }

  /** Gives up requests. Time spent blocking as asked, or queued behind requests that make progress, does not count. */
  private expire(): void {
    const cutoff = now() - this.nodes.settings.timeout;
    const stalled = this.progressAt < cutoff;
    for (const request of [...this.failed, ...this.sent.toArray(), ...this.waiting.toArray()]) {
      const blocked = request.inFlight && request.block > 0;
      if (request.done || request.since > cutoff || ((blocked || !request.connection) && !stalled)) continue;
      request.giveUp(this.nodes.outage);
      if (blocked) request.connection?.close();
    }
    this.advance();
  }
}

function isTiny(reply: unknown): boolean {
  return reply === null || typeof reply === "number" || (reply instanceof Buffer && reply.length <= 32);
}

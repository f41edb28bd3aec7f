import Denque from "denque";
import type { RedisOptions } from "ioredis";
import { after, now, settlesWithin } from "../time";
import { Connection, dialOptions } from "./connection";
import type { Arg } from "./protocol";

export const ATTEMPT_TIMEOUT = 200;
const CHECK_TIMEOUT = 3000;
const IDLE_TIMEOUT = 5000;
const FAILED_ATTEMPT_PAUSE = 1000;
const FAILED_CHECK_PAUSE = 30_000;

/** A server process that leads a group. */
export class Leader {
  /** By database. */
  private readonly routes = new Map<number, Route>();
  private pausedUntil = 0;

  constructor(
    private readonly settings: RedisOptions,
    readonly address: string,
    readonly process: number,
  ) {}

  /** Returns the route for a database if it can be used now. Otherwise it opens one in the background. */
  route(db: number): Route | undefined {
    const route = this.routes.get(db);
    if (route && !route.retired) return route.usable ? route : undefined;
    if (now() >= this.pausedUntil) this.routes.set(db, new Route(this, { ...dialOptions(this.settings), db }));
    return undefined;
  }

  /** Retires its routes, and opens none for so many milliseconds. */
  drop(pause = 0): void {
    this.pausedUntil = now() + pause;
    for (const route of this.routes.values()) route.retire();
  }
}

/** A connection to a leader, which the sessions of one database share. Opening it checks the leader's process. */
export class Route {
  /** Whether it takes no more requests. */
  retired = false;
  readonly closed: Promise<void>;
  private readonly connection: Connection;
  /** When each unanswered request was sent. */
  private readonly sentAt = new Denque<number>();
  private readonly idleTimer = after(IDLE_TIMEOUT, () => this.retire()).unref();
  private replyTimer?: NodeJS.Timeout;

  constructor(
    private readonly leader: Leader,
    options: RedisOptions,
  ) {
    this.connection = new Connection(leader.address, options, () => leader.drop(FAILED_ATTEMPT_PAUSE));
    this.closed = new Promise((resolve) => (this.connection.onClosed = resolve));
    void this.check();
  }

  get usable(): boolean {
    return !this.retired && this.connection.ready && this.connection.process === this.leader.process;
  }

  /** Calls done with the reply or an error within ATTEMPT_TIMEOUT. Any error drops the leader. */
  send(args: Arg[], done: (reply: unknown) => void): void {
    this.sentAt.push(now());
    this.idleTimer.refresh();
    if (!this.replyTimer) this.watchOldest();
    this.connection.send(args, (reply) => {
      this.sentAt.shift();
      if (reply instanceof Error) this.leader.drop(FAILED_ATTEMPT_PAUSE);
      if (this.retired) this.closeIfIdle();
      done(reply);
    });
  }

  /** Closes it once its requests have ended. */
  retire(): void {
    this.retired = true;
    clearTimeout(this.idleTimer);
    this.closeIfIdle();
  }

  private closeIfIdle(): void {
    if (this.sentAt.isEmpty()) this.connection.close();
  }

  private async check(): Promise<void> {
    await settlesWithin(CHECK_TIMEOUT, this.connection.opened);
    if (!this.retired && !this.usable) this.leader.drop(FAILED_CHECK_PAUSE);
  }

  /** Fails all requests when the oldest is overdue. They share one timer, which keeps a request cheap. */
  private watchOldest(): void {
    this.replyTimer = undefined;
    const sentAt = this.sentAt.peekFront();
    if (sentAt === undefined) return;
    const expire = () => {
      if (this.sentAt.peekFront() === sentAt) this.connection.close();
      else this.watchOldest();
    };
    // After a busy event loop, timers fire before the replies that have arrived are read.
    this.replyTimer = after(sentAt + ATTEMPT_TIMEOUT - now(), () => setImmediate(expire)).unref();
  }
}

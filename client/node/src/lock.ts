import { randomUUID } from "node:crypto";
import { HeldError, UnavailableError } from "./errors";
import { type Arg, codeOf, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Session } from "./failover/session";
import { Held } from "./held";
import { type Lease, ttlOf } from "./lease";
import { type Grant, Renewal } from "./renewal";
import { after, controller, ignore, millis, now } from "./time";

const MIN_REPLY_WAIT = 1000; // a shorter wait must not fail on a free lock

export interface LockOptions {
  /** How long the lock outlives this process: 10,000 ms by default. */
  ttl?: number;
  /** How many milliseconds to wait. By default there is no limit; 0 tries once. */
  wait?: number;
  /** Cancels the acquisition. It has no effect afterwards. */
  signal?: AbortSignal;
  /** Random by default. Acquisitions with the same owner share the lock. */
  owner?: string;
  /** Makes it a read lock. */
  shared?: boolean;
  /** Makes it a semaphore with so many holders. */
  permits?: number;
  /** Ends the lock with this lease, whose TTL it takes. */
  lease?: Lease;
}

/** An acquired lock. */
export class Lock extends Held {
  readonly name: string;
  readonly owner: string;
  /** The fencing token, which exceeds those of all earlier holders. */
  readonly token: number;
  readonly #claim: Claim;

  constructor(claim: Claim, token: number, renewal: Renewal) {
    super(renewal);
    this.#claim = claim;
    this.name = claim.name;
    this.owner = claim.owner;
    this.token = token;
  }

  /** Runs a write under the token. Throws FencedError if another owner has acquired the lock since. */
  async fence(command: string, ...args: Arg[]): Promise<unknown> {
    this.signal.throwIfAborted();
    return this.#claim.sender.callWrapped(["FENCE", this.#claim.key, this.token], command, args);
  }

  protected async giveBack(): Promise<boolean> {
    if (!this.lost) return this.#claim.unlock();
    this.#claim.abandon();
    return false;
  }
}

/** One owner's claim on a lock: the commands that acquire, renew and release it. */
export class Claim implements Grant {
  readonly key: string;
  readonly what: string;
  readonly owner: string;
  readonly ttl: number;
  readonly lease?: Lease;
  private readonly command: Arg[];
  private token: number | null = null;

  constructor(
    readonly sender: Sender,
    readonly name: string,
    private readonly options: LockOptions,
    ownerPrefix = "",
  ) {
    const { owner, lease, shared, permits } = options;
    this.key = sender.key(name);
    this.what = `the lock "${name}"`;
    this.owner = owner ?? ownerPrefix + randomUUID();
    this.ttl = ttlOf(options);
    this.lease = lease;
    this.command = ["LOCK", this.key, this.owner, this.ttl, ...optional("PERMITS", permits)];
    if (shared) this.command.push("SHARED");
    if (lease) this.command.unshift("LEASE", "DO", lease.id);
  }

  async acquire(): Promise<Lock> {
    const { wait = Infinity } = this.options;
    const deadline = now() + (wait === Infinity ? wait : millis("wait", wait, 0));
    const held = () => new HeldError(`${this.what} is held by another owner`);
    const late = () => this.sender.nodes.outage ?? held();
    const silent = () => new UnavailableError(`no node answered in time for ${this.what}`);
    const tryOnce = () =>
      this.within(wait === 0 ? Infinity : Math.max(deadline - now(), MIN_REPLY_WAIT), silent, (signal) =>
        this.request([], this.sender.calls, signal),
      );
    let sent: number;
    do {
      sent = now();
      this.token = await tryOnce();
      if (this.token === null && now() >= deadline) throw held();
      this.token ??= await this.within(deadline - now(), late, (signal) =>
        this.sender.borrow((session) => this.request(["WAIT", 0], session, signal)),
      );
      if (now() - sent > this.ttl / 3) {
        sent = now(); // part of the TTL may be over
        this.token = await tryOnce();
      }
    } while (this.token === null);
    return new Lock(this, this.token, new Renewal(this, sent));
  }

  async renew(signal?: AbortSignal): Promise<boolean> {
    const token = await this.sender.renew(this.command, this.ttl, signal);
    if (token !== null && token !== this.token) this.abandon(); // it was free, so another owner may have held it
    return token === this.token;
  }

  unlock(session?: Session): Promise<boolean> {
    return this.sender.release(["UNLOCK", this.key, this.owner], session);
  }

  /** Releases a grant that may exist, unless other acquisitions may share it. If that fails, it expires. */
  abandon(session?: Session): void {
    if (this.options.owner === undefined) this.unlock(session).catch(ignore);
  }

  private async request(wait: Arg[], session: Session, signal: AbortSignal): Promise<number | null> {
    try {
      return await this.sender.call([...this.command, ...wait], { wrap: true, idempotent: true, session, signal });
    } catch (error) {
      // In the same session, UNLOCK also acknowledges the request, so a delayed copy is not granted.
      if (!codeOf(error)) this.abandon(session);
      throw error;
    }
  }

  /** Runs work with a signal that aborts with the caller's, with the lease, or after ms. */
  private async within<T>(ms: number, late: () => Error, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const scope = controller(this.options.signal, this.lease?.signal);
    const timer = ms < Infinity ? after(ms, () => scope.abort(late())) : undefined;
    try {
      return await work(scope.signal);
    } finally {
      clearTimeout(timer);
      scope.abort(null);
    }
  }
}

import { randomUUID } from "node:crypto";
import { COUNT, DURATION, FLAG, SIGNAL, TEXT } from "./checks";
import { FencedError, HeldError, UnavailableError } from "./errors";
import { isPressure, pauseAfter } from "./failover/pressure";
import { type Arg, codeOf, fields, optional } from "./failover/protocol";
import { MIN_TIME_LEFT } from "./failover/routes";
import type { Sender } from "./failover/sender";
import { Held } from "./held";
import { checkLease, LEASE, type Lease, ttlOf } from "./lease";
import { processName } from "./names";
import { Numbering } from "./numbering";
import { type Grant, type Renewal, startRenewal } from "./renewal";
import { type RenewOptions, sendRenewal } from "./renewer";
import { after, controller, ignore, millis, now, settlesWithin, sleep } from "./time";

const MIN_REPLY_WAIT = 1000; // a shorter wait must not fail on a free lock
const MIN_CONFIRM_WAIT = 2000; // nor discard a late grant
const MIN_WAIT = 1000; // of one request; it leaves time to send the next, whatever the TTL
const UNLOCK_WAIT = 1000; // how long an acquisition waits for the client's earlier release of that lock
const WITHDRAW_TIMEOUT = 2000; // how long an acquisition that has failed waits for its withdrawal

/** One acquisition uses each at a time. The server keeps a session for minutes, so they are reused. */
const idleNumberings: Numbering[] = [];

export interface LockOptions {
  /** How long the lock outlives this process: 10,000 ms by default. */
  ttl?: number;
  /** How many milliseconds to wait. By default there is no limit; 0 tries once. */
  wait?: number;
  /** Cancels the acquisition. It has no effect afterwards. */
  signal?: AbortSignal;
  /** HOST:PID:RANDOM by default. Acquisitions with the same owner share the lock. */
  owner?: string;
  /** Makes it a read lock. */
  shared?: boolean;
  /** Makes it a semaphore with so many holders. */
  permits?: number;
  /** Ends the lock with this lease, whose TTL it takes. */
  lease?: Lease;
}

export const LOCK_KINDS = {
  ttl: DURATION,
  wait: DURATION,
  signal: SIGNAL,
  owner: TEXT,
  shared: FLAG,
  permits: COUNT,
  lease: LEASE,
};

/** An acquired lock. */
export class Lock extends Held {
  readonly name: string;
  readonly owner: string;
  /** The fencing token, which exceeds those of all earlier holders. */
  readonly token: number;
  readonly #claim: Claim;
  readonly #renewal: Renewal;
  #fenced = false;

  constructor(claim: Claim, token: number, renewal: Renewal) {
    super(renewal);
    this.#claim = claim;
    this.#renewal = renewal;
    this.name = claim.name;
    this.owner = claim.owner;
    this.token = token;
  }

  /** Runs a write under the token. If another owner has acquired the lock since, it is lost and throws FencedError. */
  async fence(command: string, ...args: Arg[]): Promise<unknown> {
    if (!this.#fenced) this.signal.throwIfAborted();
    try {
      return await this.#claim.sender.callWrapped(["FENCE", this.#claim.key, this.token], command, args);
    } catch (error) {
      this.#fenced ||= error instanceof FencedError && error.message.startsWith(`FENCED token ${this.token} `);
      if (this.#fenced) this.#renewal.lose("a write under its token was fenced");
      throw error;
    }
  }

  protected async giveBack(): Promise<boolean> {
    const claim = this.#claim;
    if (this.lost) {
      // After a downgrade, the owner and token are those of the shared hold.
      if (!this.#renewal.refused) void claim.abandon();
      return false;
    }
    if (claim.unique) return claim.unlock();
    // However late it arrives, it spares the owner's next hold.
    return claim.unlock("TOKEN", this.token);
  }
}

/** One owner's claim on a lock: the commands that acquire, renew and release it. */
export class Claim implements Grant {
  readonly key: string;
  readonly what: string;
  readonly role: string;
  readonly owner: string;
  /** No other acquisition has this owner. */
  readonly unique: boolean;
  readonly ttl: number;
  readonly lease?: Lease;
  private readonly command: Arg[];
  private readonly exclusive: boolean;
  /** 0 until it is granted. */
  private token = 0;
  /** Whether a request was granted or went unanswered, so that a failed acquisition must be withdrawn. */
  private mayHold = false;

  constructor(
    readonly sender: Sender,
    readonly name: string,
    private readonly options: LockOptions,
    candidate?: string,
  ) {
    const { owner, lease, shared, permits } = options;
    this.key = sender.key(name);
    this.what = `the lock "${name}"`;
    this.role = candidate === undefined ? this.what : `the leadership of "${name}"`;
    this.owner = owner ?? (candidate === undefined ? processName() : `${candidate}/${randomUUID()}`);
    this.unique = owner === undefined;
    this.ttl = ttlOf(options);
    this.lease = lease;
    this.exclusive = !shared && permits === undefined;
    this.command = ["LOCK", this.key, this.owner, this.ttl, ...optional("PERMITS", permits)];
    if (shared) this.command.push("SHARED");
    if (lease) this.command.unshift("LEASE", "DO", lease.id);
  }

  async acquire(): Promise<Lock> {
    const numbering = idleNumberings.pop() ?? new Numbering();
    try {
      return await this.acquireIn(numbering);
    } catch (error) {
      if (this.mayHold) await settlesWithin(WITHDRAW_TIMEOUT, this.abandon(numbering.next()));
      throw error;
    } finally {
      idleNumberings.push(numbering);
    }
  }

  private async acquireIn(numbering: Numbering): Promise<Lock> {
    const { wait = Infinity } = this.options;
    const deadline = now() + (wait === Infinity ? wait : millis("wait", wait, 0));
    const held = () => new HeldError(`${this.what} is held by another owner`);
    const late = () => this.sender.nodes.outage ?? held();
    const silent = () => new UnavailableError(`no node answered in time for ${this.what}`);
    const timeLeft = (least: number) => (wait === 0 ? Infinity : Math.max(deadline - now(), least));
    const tryOnce = (ms: number, routeBy?: string) =>
      this.within(ms, silent, (signal) => this.request([], numbering, signal, routeBy));
    // A release has another session, and a route could delay it or let this acquisition pass it.
    const unlock = this.sender.unlocks.get(this.key)?.catch(ignore);
    if (unlock) await this.within(Infinity, silent, (signal) => Promise.race([unlock, sleep(UNLOCK_WAIT, signal)]));
    for (;;) {
      const sent = now();
      let token = await tryOnce(timeLeft(MIN_REPLY_WAIT) + this.sender.nodes.routes.maxDelay, this.key);
      if (token === null && now() >= deadline) throw held();
      token ??= await this.within(deadline - now(), late, (signal) => this.wait(numbering, deadline, signal));
      if (token === null) continue;
      const confirmBy = now() + timeLeft(MIN_CONFIRM_WAIT);
      const renewal = await startRenewal(this, sent, () => tryOnce(confirmBy - now()));
      if (!renewal) continue;
      return new Lock(this, this.token, renewal);
    }
  }

  private async wait(numbering: Numbering, deadline: number, signal: AbortSignal): Promise<number | null> {
    this.sender.prepareRenewals(); // before the waiters use up the node's connections
    for (;;) {
      try {
        return await this.sender.waiters.wait(this.key, {
          signal,
          poll: () => this.request([], numbering, signal, deadline - now() < MIN_TIME_LEFT ? undefined : this.key),
          block: (scope) => this.blockInQueue(numbering, scope),
          newestToken: () => this.newestToken(signal),
        });
      } catch (error) {
        if (!isPressure(error)) throw error;
        this.sender.report(`${this.what} is waiting for the cluster`, error);
        await pauseAfter(error, signal);
      }
    }
  }

  /**
   * Waits at the server, with requests that each last 1.5 TTLs. So a process that falls silent leaves the queue.
   * They overlap by two thirds of a TTL, which keeps the owner's position through any stall that a holder survives.
   * Each acknowledges the one before it, which then cannot be granted, so only the last reply counts.
   */
  private async blockInQueue(numbering: Numbering, signal: AbortSignal): Promise<number | null> {
    const wait = Math.max(Math.ceil(1.5 * this.ttl), MIN_WAIT);
    const scope = controller(signal);
    let previous: Promise<unknown> = Promise.resolve();
    try {
      for (;;) {
        const latest = this.request(["WAIT", wait], numbering, scope.signal);
        if (await settlesWithin((wait * 5) / 9, latest)) return await latest;
        const outcome = await Promise.race([latest.then(() => true), previous]);
        if (outcome instanceof UnavailableError) throw outcome;
        if (outcome) return await latest;
        previous = latest.then(ignore, (error: unknown) => (error instanceof UnavailableError ? error : undefined));
      }
    } finally {
      scope.abort(null);
    }
  }

  private async newestToken(signal: AbortSignal): Promise<number | null> {
    try {
      const info = fields(await this.sender.call(["LOCKINFO", this.key], { signal }));
      const holders = info.get("holders") as unknown[] | undefined;
      return Number(fields(holders?.at(-1)).get("token") ?? 0);
    } catch (error) {
      if (!codeOf(error)) throw error;
      return null;
    }
  }

  renew(options: RenewOptions): Promise<unknown> {
    const command = ["LOCK", this.key, this.owner, this.ttl, "TOKEN", this.token];
    if (this.exclusive) command.push("EXCLUSIVE");
    return sendRenewal(this.sender, command, options);
  }

  unlock(...options: Arg[]): Promise<boolean> {
    const unlock = this.sender.unlock(this.key, [this.owner, ...options]);
    const { unlocks } = this.sender;
    unlocks.set(this.key, unlock);
    return unlock.finally(() => {
      if (unlocks.get(this.key) === unlock) unlocks.delete(this.key);
    });
  }

  /** Releases a grant that may exist, unless other acquisitions may share it. If that fails, it expires. */
  async abandon(once?: Arg[]): Promise<void> {
    await this.sender.unlock(this.key, [this.unique ? this.owner : randomUUID()], once).catch(ignore);
  }

  private async request(
    wait: Arg[],
    numbering: Numbering,
    signal: AbortSignal,
    routeBy?: string,
  ): Promise<number | null> {
    signal.throwIfAborted();
    try {
      const options = { wrap: true, once: numbering.next(), idempotent: true, signal, routeBy };
      const token = await this.sender.call<number | null>([...this.command, ...wait], options);
      this.token = token ?? this.token;
      this.mayHold ||= token !== null;
      return token;
    } catch (error) {
      checkLease(this.lease, error);
      this.mayHold ||= !codeOf(error);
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

// Registration in a pool. It uses the same commands as the Go client and "coordd register".

import { hostname } from "node:os";
import { messageOf, reasonOf } from "./causes";
import { COUNT, DURATION, FUNCTION, NUMBER } from "./checks";
import { LostError, ReplyError, UnavailableError } from "./errors";
import { type Arg, codeOf, fields, tolerate } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { type CheckOptions, Health } from "./health";
import { GRACE } from "./held";
import { checkLease, LEASE, type Lease, membersOf, renewLease, ttlOf } from "./lease";
import { Numbering } from "./numbering";
import { isCommitted, sendRenewal } from "./renewer";
import { after, controller, ignore, now, repeat, settlesWithin } from "./time";
import { parseWeight } from "./view";

const MAX_HEARTBEAT_INTERVAL = 5000;
const MAX_LEASE_NAME = 256;
const NO_LEASE = "0";

export interface MemberOptions extends CheckOptions {
  /** Makes a new pool a sorted set. */
  weight?: number;
  /** How long the member outlives this process: 10,000 ms by default. */
  ttl?: number;
  /** Ends the registration with this lease, whose TTL it takes. */
  lease?: Lease;
}

export const MEMBER_KINDS = {
  weight: NUMBER,
  ttl: DURATION,
  lease: LEASE,
  check: FUNCTION,
  checkInterval: DURATION,
  checkFailures: COUNT,
  checkPasses: COUNT,
};

/**
 * A registration that is kept alive until leave.
 *
 * It is attached to a lease, which tells it from a successor of the same name. It also has a TTL, so that it expires
 * even after an operator's ZADD has detached it.
 */
export class Member {
  readonly #sender: Sender;
  readonly #pool: string;
  readonly #ttl: number;
  readonly #callersLease?: Lease;
  readonly #health: Health;
  /** Of its additions and removals, so that a late one cannot undo a later one. */
  readonly #numbering = new Numbering();
  /** Lasts until leave, also while its check keeps it out. */
  #registration?: AbortController;
  /** A lease of its own is renewed by the heartbeat. Unlike a Lease, it continues after a long outage. */
  #leaseId: string;
  #weight?: number;
  /** The rest of the mark that it had when it left; -1 if that was permanent. */
  #downFor = 0;
  /** Empty if the mark had none. */
  #markReason = "";
  #heartbeat?: AbortController;
  #error?: Error;
  /** By the last heartbeat. */
  #extended = false;
  /** When the newest heartbeat that succeeded began. */
  #confirmed = 0;
  /** Of the last heartbeat since then. */
  #failure?: Error;
  /** Since the last call of rejoin. */
  #failed = false;
  /** Joining, repairs and leaving run one at a time. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    sender: Sender,
    pool: string,
    readonly name: string,
    options: MemberOptions,
  ) {
    if (typeof name !== "string") throw new TypeError(`a member must be a string, not of type ${typeof name}`);
    this.#sender = sender;
    this.#pool = pool;
    this.#ttl = ttlOf(options);
    this.#health = new Health(options);
    this.#weight = options.weight;
    this.#callersLease = options.lease;
    this.#leaseId = options.lease?.id ?? "";
  }

  /** Why the member may be out of the pool. */
  get error(): Error | undefined {
    return (this.#registration?.signal.reason as Error | undefined) ?? this.#error ?? this.#sender.nodes.outage;
  }

  /** Removes the member, unless a successor has registered the same name. If that fails, it expires. */
  async leave(): Promise<void> {
    if (!this.#failed) await this.#inTurn(() => this.#leave()); // after fail, an outage must not delay the exit again
  }

  /**
   * Leaves, and has the pool list the member as failed. The reason is an error or a text.
   * It never throws, and waits at most 2 s for an outage. The member then expires.
   */
  async fail(reason: unknown): Promise<void> {
    this.#failed = true;
    const report = (error: unknown) =>
      this.#sender.report(`reporting the failure of "${this.name}" in "${this.#pool}" failed`, error);
    const failing = this.#inTurn(() => this.#leave(typeof reason === "string" ? reason : reasonOf(reason)));
    if (await settlesWithin(GRACE, failing)) await failing.catch(report);
    else report(new UnavailableError("no node answered"));
  }

  /** Undoes leave. The member gets back the weight and mark that it had, so a PICKMARK survives. */
  rejoin(): Promise<void> {
    this.#failed = false;
    return this.#inTurn(async () => {
      if (this.#registered) return;
      this.#callersLease?.signal.throwIfAborted();
      this.#error = this.#heartbeat = undefined;
      const registration = controller(this.#sender.nodes.closed, this.#callersLease?.signal);
      const { signal } = registration;
      try {
        await this.#health.begin();
        await this.#followHealth(signal);
      } catch (error) {
        registration.abort();
        throw error;
      }
      this.#registration = registration;
      if (this.#callersLease) membersOf(this.#callersLease).add(this);
      const follow = async () => (signal.aborted ? undefined : this.#followHealth(signal));
      void this.#health.follow(signal, () => this.#inTurn(follow).catch((error: Error) => this.#report(error)));
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  get #registered(): boolean {
    return !this.#callersLease?.lost && this.#registration?.signal.aborted === false;
  }

  get #joined(): boolean {
    return !this.#callersLease?.lost && this.#heartbeat?.signal.aborted === false;
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    return (this.#last = this.#last.then(step, step));
  }

  async #followHealth(registration: AbortSignal): Promise<void> {
    const { problem } = this.#health;
    if (problem === undefined) return this.#joined ? undefined : this.#join(registration);
    const isNews = this.#joined || !this.#error;
    this.#error = new LostError(problem);
    if (isNews) this.#sender.report(`"${this.name}" is out of the pool "${this.#pool}"`, this.#error);
    if (this.#joined) {
      this.#heartbeat?.abort(this.#error);
      await this.#remove();
    }
    await this.#record("POOLFAIL", problem);
  }

  async #join(registration: AbortSignal): Promise<void> {
    const began = now();
    if (!this.#callersLease) await this.#grant();
    await this.#firstAdd(began);
    this.#error = this.#failure = undefined;
    this.#confirmed = began;
    this.#heartbeat = controller(registration);
    const { signal } = this.#heartbeat;
    void repeat(began, Math.min(this.#ttl / 3, MAX_HEARTBEAT_INTERVAL), signal, () => this.#beat(signal));
  }

  /** Without a reason, the pool forgets that its check has failed. */
  async #leave(reason?: string): Promise<void> {
    if (this.#callersLease) membersOf(this.#callersLease).delete(this);
    if (this.#registered) {
      this.#registration?.abort(new LostError(`"${this.name}" has left the pool "${this.#pool}"`));
      if (this.#leaseId) await this.#remove();
      if (reason === undefined && this.#health.problem) await this.#record("POOLFORGET");
    }
    if (reason !== undefined) await this.#record("POOLFAIL", reason);
  }

  async #remove(): Promise<void> {
    const all = await this.#sender.call(["PICKINFO", this.#pool]).catch(tolerate("NOPERM"));
    const info = fields(fields(all).get(this.name));
    if (info.size > 0) {
      const weight = parseWeight(String(info.get("weight")));
      if (weight !== (this.#weight ?? 1)) this.#weight = weight; // without a weight, it makes a plain set again
      this.#downFor = Number(info.get("up-in"));
    }
    if (this.#downFor) {
      const marked = await this.#sender.call(["PICKINFO", this.#pool, "MARKED"]).catch(tolerate("NOPERM"));
      this.#markReason = String(
        (fields(fields(marked).get(this.name)).get("health-reason") as Buffer | undefined) ?? "",
      );
    }
    await this.#removeUnder(this.#leaseId, NO_LEASE); // an operator may have detached it
  }

  /** Removes the member if it is attached to one of these leases, and so spares a successor. */
  async #removeUnder(leaseId: string, ...others: string[]): Promise<void> {
    try {
      for (const id of [leaseId, ...others]) {
        if (await this.#sendInOrder(["PEXPIREMEMBER", this.#pool, this.name, 0, "LEASE", id])) break;
      }
    } catch (error) {
      if (!codeOf(error)) throw error; // otherwise, revoking a lease of its own has to do
      if (this.#callersLease && codeOf(error) === "NOPERM") {
        for (const command of ["SREM", "ZREM"]) await this.#sendInOrder([command, this.#pool, this.name]).catch(ignore);
      }
    }
    if (!this.#callersLease) await this.#sender.revoke(leaseId).catch(ignore);
  }

  /** Once this has run, no earlier addition or removal can. */
  #sendInOrder<T>(args: Arg[], queued?: Arg[][]): Promise<T> {
    return this.#sender.call(args, { wrap: true, once: this.#numbering.next(), idempotent: !queued, queued });
  }

  /** Changes why the pool lists it as absent. The server records nothing while a successor is in the pool. */
  async #record(command: string, ...args: Arg[]): Promise<void> {
    try {
      await this.#callReserved(command, this.#pool, this.name, ...args);
    } catch (error) {
      if (!codeOf(error)) throw error; // an ACL may refuse it
    }
  }

  #callReserved(...args: Arg[]): Promise<unknown> {
    return this.#sender.callReserved(args, this.#ttl);
  }

  async #grant(): Promise<void> {
    const label = Buffer.from(`${hostname()}:${process.pid} register ${this.#pool} ${this.name}`);
    const id = await this.#callReserved("LEASE", "GRANT", this.#ttl, "NAME", label.subarray(0, MAX_LEASE_NAME));
    this.#leaseId = String(id);
  }

  /** Renews the lease meanwhile, because slow commands may delay the add beyond its TTL. */
  async #firstAdd(granted: number): Promise<void> {
    const adding = controller(this.#sender.nodes.closed);
    const { signal } = adding;
    void repeat(granted, this.#ttl / 3, signal, () => this.#renewLease(signal).catch(() => false));
    try {
      if (!this.#heartbeat || (await this.#removed())) await this.#add(); // after a recovery, a successor stays
    } catch (error) {
      this.#removeUnder(this.#leaseId).catch(ignore); // the add may still arrive
      throw error;
    } finally {
      adding.abort();
    }
  }

  async #renewLease(signal: AbortSignal): Promise<boolean> {
    return Boolean(this.#callersLease ?? (await renewLease(this.#sender, this.#leaseId, { ttl: this.#ttl, signal })));
  }

  async #add(): Promise<void> {
    const toSet = ["SADD", this.#pool, this.name];
    const toSortedSet = ["ZADD", this.#pool, this.#weight ?? 1, this.name];
    const [first, second] = this.#weight === undefined ? [toSet, toSortedSet] : [toSortedSet, toSet];
    try {
      await this.#addWith(first);
    } catch (error) {
      checkLease(this.#callersLease, error);
      if (codeOf(error) !== "WRONGTYPE") throw error;
      if ((this.#weight ?? 1) !== 1) {
        throw new ReplyError(
          `WRONGTYPE the pool "${this.#pool}" takes no weight, because it is not a sorted set. If it was created ` +
            `without weights, "coordd pool convert" or POOLCONVERT converts it and keeps its members' expiry`,
        );
      }
      await this.#addWith(second);
    }
    this.#downFor = 0;
    this.#extended = await this.#extend();
  }

  async #addWith(command: Arg[]): Promise<void> {
    const add = ["LEASE", "DO", this.#leaseId, ...command];
    if (!this.#downFor) return this.#sendInOrder(add);
    // In one step, so that no client picks it between the two.
    const mark = ["PICKMARK", this.#pool, this.name, "DOWN", ...(this.#downFor > 0 ? ["PX", this.#downFor] : [])];
    if (this.#markReason) mark.push("REASON", this.#markReason);
    for (const reply of await this.#sendInOrder<unknown[]>(["EXEC"], [add, mark])) {
      if (reply instanceof Error) throw reply;
    }
  }

  get #setTTL(): Arg[] {
    return ["PEXPIREMEMBER", this.#pool, this.name, this.#ttl];
  }

  /** Resets the member's TTL. Returns false if it is absent or a successor's, or if the user may not. */
  async #extend(signal?: AbortSignal): Promise<boolean> {
    const under = (leaseId: string) => {
      const command = [...this.#setTTL, "LEASE", leaseId];
      return sendRenewal(this.#sender, command, { ttl: this.#ttl, signal }).catch(tolerate("NOPERM"));
    };
    const reply = await under(this.#leaseId);
    if (isCommitted(reply)) under(NO_LEASE).catch(ignore); // that does not tell whether it is still attached
    return Boolean(reply || (await under(NO_LEASE)));
  }

  /** A user without PTTL finds that out by setting the TTL, even if it is a successor's. */
  async #removed(): Promise<boolean> {
    const ttl = await this.#callReserved("PTTL", this.#pool, this.name).catch(tolerate("NOPERM"));
    if (ttl !== undefined) return ttl === -2;
    const options = { ttl: this.#ttl, early: false };
    const reply = await sendRenewal(this.#sender, this.#setTTL, options).catch(tolerate("NOPERM"));
    return reply !== undefined && !reply;
  }

  /** Returns whether it succeeded. */
  async #beat(signal: AbortSignal): Promise<boolean> {
    const began = now();
    const leaseId = this.#leaseId;
    let news: NodeJS.Timeout | undefined;
    try {
      const [hasLease, extended] = await Promise.all([this.#renewLease(signal), this.#extend(signal)]);
      const cause = this.#causeOfLoss(hasLease);
      if (this.#extended && !extended) {
        // Slow commands can delay the repair, but must not delay the news.
        news = after(this.#ttl / 6, () => this.#report(new LostError(`the registration has ended: ${cause}`)));
      }
      this.#extended = extended;
      const intact = hasLease && extended;
      const added = !intact && (await this.#inTurn(() => this.#repair(hasLease ? undefined : leaseId)));
      signal.throwIfAborted(); // its check may have removed it
      this.#confirmed = Math.max(this.#confirmed, began);
      this.#error = this.#failure = undefined;
      if (added) this.#report(new LostError(`the member was removed, and has been added again: ${cause}`));
      return !added;
    } catch (error) {
      this.#failure = error as Error;
      if (error !== signal.reason) this.#report(this.#failure);
      return false;
    } finally {
      clearTimeout(news);
    }
  }

  /** Explains why the member is missing. Within a TTL of a confirmed heartbeat, it cannot have expired. */
  #causeOfLoss(hasLease: boolean): string {
    if (now() - this.#confirmed < this.#ttl) {
      return hasLease ? "another client removed or replaced it" : "another client revoked its lease";
    }
    const why = this.#failure ? messageOf(this.#failure) : "no node answered, or this process was paused or busy";
    return `no heartbeat was confirmed within its TTL of ${String(this.#ttl)} ms: ${why}`;
  }

  #report(error: Error): void {
    this.#error = error;
    this.#sender.report(`the heartbeat of "${this.name}" in "${this.#pool}" failed`, error);
  }

  /** Returns whether it has added the member. One that is in the pool stays as it is, with its weight and lease. */
  async #repair(lostLeaseId?: string): Promise<boolean> {
    if (!this.#joined) return false;
    if (lostLeaseId === this.#leaseId) await this.#grant();
    const removed = await this.#removed();
    if (removed) await this.#add();
    return removed;
  }
}

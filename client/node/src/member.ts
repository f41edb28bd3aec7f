// Registration in a pool. It uses the same commands as the Go client and "coordd register".

import { hostname } from "node:os";
import { messageOf, reasonOf } from "./causes";
import { LostError, NoLeaseError, ReplyError, UnavailableError } from "./errors";
import { type Arg, codeOf, fields, tolerate } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { GRACE } from "./held";
import { checkLease, type Lease, membersOf, renewLease, ttlOf } from "./lease";
import { isCommitted, sendRenewal } from "./renewer";
import { after, controller, ignore, now, repeat, settlesWithin } from "./time";
import { parseWeight } from "./view";

const MAX_HEARTBEAT_INTERVAL = 5000;
const MAX_LEASES_SEARCHED = 1000;
const MAX_LEASE_NAME = 256;
const NO_LEASE = "0";

export interface MemberOptions {
  /** Makes a new pool a sorted set. */
  weight?: number;
  /** How long the member outlives this process: 10,000 ms by default. */
  ttl?: number;
  /** Ends the registration with this lease, whose TTL it takes. */
  lease?: Lease;
}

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
    this.#weight = options.weight;
    this.#callersLease = options.lease;
    this.#leaseId = options.lease?.id ?? "";
  }

  /** Why the member may be out of the pool. */
  get error(): Error | undefined {
    return (this.#heartbeat?.signal.reason as Error | undefined) ?? this.#error ?? this.#sender.nodes.outage;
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
    const failing = this.#inTurn(async () => {
      await this.#leave();
      await this.#recordFailure(typeof reason === "string" ? reason : reasonOf(reason));
    });
    if (await settlesWithin(GRACE, failing)) await failing.catch(report);
    else report(new UnavailableError("no node answered"));
  }

  /** Undoes leave. The member gets back the weight and mark that it had, so a PICKMARK survives. */
  rejoin(): Promise<void> {
    this.#failed = false;
    return this.#inTurn(async () => {
      if (this.#joined) return;
      const began = now();
      if (this.#callersLease) this.#callersLease.signal.throwIfAborted();
      else await this.#grant();
      await this.#firstAdd(began);
      this.#error = this.#failure = undefined;
      this.#confirmed = began;
      if (this.#callersLease) membersOf(this.#callersLease).add(this);
      this.#heartbeat = controller(this.#sender.nodes.closed, this.#callersLease?.signal);
      const { signal } = this.#heartbeat;
      void repeat(began, Math.min(this.#ttl / 3, MAX_HEARTBEAT_INTERVAL), signal, () => this.#beat(signal));
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  get #joined(): boolean {
    return !this.#callersLease?.lost && this.#heartbeat?.signal.aborted === false;
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    return (this.#last = this.#last.then(step, step));
  }

  async #leave(): Promise<void> {
    if (this.#callersLease) membersOf(this.#callersLease).delete(this);
    if (!this.#joined) return;
    this.#heartbeat?.abort(new LostError(`"${this.name}" has left the pool "${this.#pool}"`));
    const all = await this.#sender.call(["PICKINFO", this.#pool]).catch(tolerate("NOPERM"));
    const info = fields(fields(all).get(this.name));
    if (info.size > 0) {
      this.#weight = parseWeight(String(info.get("weight")));
      this.#downFor = Number(info.get("up-in"));
    }
    if (this.#downFor) {
      const marked = await this.#sender.call(["PICKINFO", this.#pool, "MARKED"]).catch(tolerate("NOPERM"));
      this.#markReason = String(
        (fields(fields(marked).get(this.name)).get("health-reason") as Buffer | undefined) ?? "",
      );
    }
    await this.#revoke();
    if ((await this.#present()) !== false) await this.#removeUnlessReplaced().catch(tolerate("NOPERM"));
  }

  /** The server records nothing while a successor is in the pool. */
  async #recordFailure(reason: string): Promise<void> {
    try {
      await this.#callReserved("POOLFAIL", this.#pool, this.name, reason);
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

  async #revoke(): Promise<void> {
    if (!this.#callersLease) await this.#sender.revoke(this.#leaseId).catch(ignore);
  }

  /** Renews the lease meanwhile, because slow commands may delay the add beyond its TTL. */
  async #firstAdd(granted: number): Promise<void> {
    const adding = controller(this.#sender.nodes.closed);
    const { signal } = adding;
    void repeat(granted, this.#ttl / 3, signal, () => this.#renewLease(signal).catch(() => false));
    try {
      await this.#add();
    } catch (error) {
      void this.#revoke();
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
    if (!this.#downFor) return this.#sender.call(add, { wrap: true, idempotent: true });
    // In one step, so that no client picks it between the two.
    const mark = ["PICKMARK", this.#pool, this.name, "DOWN", ...(this.#downFor > 0 ? ["PX", this.#downFor] : [])];
    if (this.#markReason) mark.push("REASON", this.#markReason);
    for (const reply of await this.#sender.call<unknown[]>(["EXEC"], { queued: [add, mark] })) {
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

  /** Whether the member is in the pool, or undefined if the user may not ask. */
  #present(): Promise<boolean | undefined> {
    return this.#callReserved("PTTL", this.#pool, this.name).then((ttl) => ttl !== -2, tolerate("NOPERM"));
  }

  /** A user without PTTL finds that out by setting the TTL, even if it is a successor's. */
  async #removed(): Promise<boolean> {
    const present = await this.#present();
    if (present !== undefined) return !present;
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

  async #removeUnlessReplaced(): Promise<void> {
    const holder = (await this.#holder([this.#leaseId])) ?? (await this.#holder(await this.#allLeases()));
    const call = (command: string) => this.#sender.call([command, this.#pool, this.name]);
    if (holder === undefined) return; // it expires, unless a successor renews it
    if (holder === null || holder === this.#leaseId) {
      if ((await call("SREM").catch(tolerate("WRONGTYPE"))) === undefined) await call("ZREM");
    }
  }

  /** Returns their IDs, but stops soon after more than are searched. */
  async #allLeases(): Promise<string[]> {
    const ids: string[] = [];
    let cursor = "0";
    do {
      const list = ["LEASE", "LIST", cursor, "COUNT", MAX_LEASES_SEARCHED];
      const [next, page] = await this.#sender.call<[Buffer, unknown[]]>(list, { idempotent: true });
      ids.push(...page.map((lease) => String(fields(lease).get("id"))));
      cursor = String(next);
    } while (cursor !== "0" && ids.length <= MAX_LEASES_SEARCHED);
    return ids;
  }

  /** Returns the one of these leases that the member is attached to, null if none, or undefined if that is unknown. */
  async #holder(ids: string[]): Promise<string | null | undefined> {
    if (ids.length > MAX_LEASES_SEARCHED) return undefined;
    const asked = ids.map((id) => this.#sender.call(["LEASE", "INFO", id], { idempotent: true }));
    const wanted = [String(this.#sender.db), this.#pool, this.name];
    let complete = true;
    for (const [i, result] of (await Promise.allSettled(asked)).entries()) {
      if (result.status === "rejected") {
        complete &&= result.reason instanceof NoLeaseError;
        continue;
      }
      const info = fields(result.value);
      const attached = info.get("attached") as Arg[][];
      if (attached.some((parts) => wanted.every((part, j) => part === String(parts[j + 1])))) return ids[i];
      complete &&= attached.length === info.get("attachments");
    }
    return complete ? null : undefined;
  }
}

// Registration in a pool. It uses the same commands as the Go client and "coordd register".

import { hostname } from "node:os";
import { LostError, NoLeaseError } from "./errors";
import { type Arg, codeOf, fields, tolerate } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { checkLease, type Lease, ttlOf } from "./lease";
import { controller, ignore, sleep } from "./time";
import { parseWeight } from "./view";

const MAX_HEARTBEAT_INTERVAL = 5000;
const MAX_LEASES_SEARCHED = 1000;
const MAX_LEASE_NAME = 256;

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
  #heartbeat?: AbortController;
  #error?: Error;
  /** Joining, heartbeats and leaving run one at a time. */
  #last: Promise<void> = Promise.resolve();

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
  leave(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#joined) return;
      this.#heartbeat?.abort(new LostError(`"${this.name}" has left the pool "${this.#pool}"`));
      const all = await this.#sender.call(["PICKINFO", this.#pool]).catch(tolerate("NOPERM"));
      const info = fields(fields(all).get(this.name));
      if (info.size > 0) {
        this.#weight = parseWeight(String(info.get("weight")));
        this.#downFor = Number(info.get("up-in"));
      }
      await this.#revoke();
      if (await this.#present()) await this.#removeUnlessReplaced().catch(tolerate("NOPERM"));
    });
  }

  /** Undoes leave. The member gets back the weight and mark that it had, so an operator's drain survives. */
  rejoin(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#joined) return;
      if (this.#callersLease) this.#callersLease.signal.throwIfAborted();
      else await this.#grant();
      await this.#add().catch((error: unknown) => {
        void this.#revoke();
        throw error;
      });
      this.#error = undefined;
      this.#heartbeat = controller(this.#sender.nodes.closed, this.#callersLease?.signal);
      void this.#keep(this.#heartbeat.signal);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  get #joined(): boolean {
    return !this.#callersLease?.lost && this.#heartbeat?.signal.aborted === false;
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    return (this.#last = this.#last.then(step, step));
  }

  #renew(...args: Arg[]): Promise<unknown> {
    return this.#sender.renew(args, this.#ttl);
  }

  async #grant(): Promise<void> {
    const label = Buffer.from(`${hostname()}:${process.pid} register ${this.#pool} ${this.name}`);
    this.#leaseId = String(await this.#renew("LEASE", "GRANT", this.#ttl, "NAME", label.subarray(0, MAX_LEASE_NAME)));
  }

  async #revoke(): Promise<void> {
    if (!this.#callersLease) await this.#sender.release(["LEASE", "REVOKE", this.#leaseId]).catch(ignore);
  }

  async #add(): Promise<void> {
    const toSet = ["SADD", this.#pool, this.name];
    const toSortedSet = ["ZADD", this.#pool, this.#weight ?? 1, this.name];
    const [first, second] = this.#weight === undefined ? [toSet, toSortedSet] : [toSortedSet, toSet];
    try {
      await this.#addWith(first);
    } catch (error) {
      checkLease(this.#callersLease, error);
      if (codeOf(error) !== "WRONGTYPE" || (this.#weight ?? 1) !== 1) throw error;
      await this.#addWith(second);
    }
    this.#downFor = 0;
    await this.#extend();
  }

  async #addWith(command: Arg[]): Promise<void> {
    const add = ["LEASE", "DO", this.#leaseId, ...command];
    if (!this.#downFor) return this.#sender.call(add, { wrap: true, idempotent: true });
    // In one step, so that no client picks it between the two.
    const mark = ["PICKMARK", this.#pool, this.name, "DOWN", ...(this.#downFor > 0 ? ["PX", this.#downFor] : [])];
    for (const reply of await this.#sender.call<unknown[]>(["EXEC"], { queued: [add, mark] })) {
      if (reply instanceof Error) throw reply;
    }
  }

  /** Resets the member's TTL, if the user may, and returns whether it is in the pool. */
  async #extend(): Promise<boolean> {
    const reply = await this.#renew("PEXPIREMEMBER", this.#pool, this.name, this.#ttl).catch(tolerate("NOPERM"));
    return reply === undefined ? this.#present() : Boolean(reply);
  }

  /** Whether the member is in the pool, or true if the user may not ask. */
  async #present(): Promise<boolean> {
    return (await this.#renew("PTTL", this.#pool, this.name).catch(tolerate("NOPERM"))) !== -2;
  }

  async #keep(signal: AbortSignal): Promise<void> {
    const interval = Math.min(this.#ttl / 3, MAX_HEARTBEAT_INTERVAL);
    while (await sleep(this.#error ? interval / 4 : interval, signal)) {
      try {
        await this.#inTurn(() => this.#beat());
        this.#error = undefined;
      } catch (error) {
        this.#error = error as Error;
        this.#sender.report(`the heartbeat of "${this.name}" in "${this.#pool}" failed`, error);
      }
    }
  }

  /** Leaves a member that is in the pool as it is, with its weight and lease. */
  async #beat(): Promise<void> {
    if (!this.#joined) return;
    try {
      if (!this.#callersLease) await this.#renew("LEASE", "RENEW", this.#leaseId);
    } catch (error) {
      if (!(error instanceof NoLeaseError)) throw error;
      await this.#grant();
    }
    if (!(await this.#extend())) await this.#add();
  }

  async #removeUnlessReplaced(): Promise<void> {
    const holder = (await this.#holder([this.#leaseId])) ?? (await this.#holder(await this.#allLeases()));
    const call = (command: string) => this.#sender.call([command, this.#pool, this.name]);
    if (holder === undefined) return; // it expires, unless a successor renews it
    // The TTL may be this instance's, and end before the successor's next heartbeat.
    if (holder !== null && holder !== this.#leaseId) await call("PERSIST");
    else if ((await call("SREM").catch(tolerate("WRONGTYPE"))) === undefined) await call("ZREM");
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

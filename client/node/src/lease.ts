import { checkOptions, DURATION, type Kind, TEXT } from "./checks";
import { NoLeaseError } from "./errors";
import type { Arg } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { checkCallback, Held, isAbort, type Work } from "./held";
import { processName } from "./names";
import { DEFAULT_TTL, GONE, type Renewal, startRenewal } from "./renewal";
import { type RenewOptions, sendRenewal } from "./renewer";
import { millis, now } from "./time";

export interface LeaseOptions {
  /** 10,000 ms by default. */
  ttl?: number;
  /** A label for LEASE LIST and the dashboard: HOST:PID:RANDOM by default. */
  name?: string;
}

const renewals = new WeakMap<Lease, Renewal>();

/** Ends a lease if the error of a command under it shows that it is lost. */
export function checkLease(lease: Lease | undefined, error: unknown): void {
  if (lease && error instanceof NoLeaseError) renewals.get(lease)?.lose(GONE);
}

interface Registration {
  fail(reason: unknown): Promise<void>;
}

const registrations = new WeakMap<Lease, Set<Registration>>();

/** Returns the members that are registered under a lease. They add and remove themselves. */
export function membersOf(lease: Lease): Set<Registration> {
  const members = registrations.get(lease) ?? new Set();
  registrations.set(lease, members);
  return members;
}

/** Wraps work so that its error, unless it is an abort, becomes the failure of the members under its lease. */
export function failingMembers<T>(work: Work<Lease, T>): Work<Lease, T> {
  checkCallback(work);
  return async (lease) => {
    try {
      return await work(lease);
    } catch (error) {
      if (!isAbort(error)) await Promise.all([...membersOf(lease)].map((member) => member.fail(error)));
      throw error;
    }
  };
}

/** A lease that renews itself. Everything attached to it is removed when it is released or lost. */
export class Lease extends Held {
  readonly ttl: number;
  readonly #renewal: Renewal;

  constructor(
    readonly id: string,
    renewal: Renewal,
  ) {
    super(renewal);
    this.#renewal = renewal;
    renewals.set(this, renewal);
    this.ttl = renewal.grant.ttl;
  }

  /** Runs SET, SADD, ZADD, HSET or the like, and attaches its result to the lease. */
  async do(command: string, ...args: Arg[]): Promise<unknown> {
    this.signal.throwIfAborted();
    try {
      return await this.#renewal.grant.sender.callWrapped(["LEASE", "DO", this.id], command, args);
    } catch (error) {
      checkLease(this, error);
      throw error;
    }
  }

  protected giveBack(): Promise<boolean> {
    return this.#renewal.grant.sender.revoke(this.id);
  }
}

export const LEASE: Kind = ["a Lease", (value) => value instanceof Lease];

export function renewLease(sender: Sender, id: string, options: RenewOptions): Promise<unknown> {
  return sendRenewal(sender, ["LEASE", "RENEW", id], options);
}

export async function grantLease(sender: Sender, given: LeaseOptions): Promise<Lease> {
  const options = checkOptions(given, { ttl: DURATION, name: TEXT });
  const ttl = ttlOf(options);
  const name = options.name ?? processName();
  const command = ["LEASE", "GRANT", ttl, "NAME", name];
  const grant = async () => String(await sender.callReserved(command, Infinity)); // a duplicate expires
  const sent = now();
  let id = await grant();
  const renew = (how: RenewOptions) => renewLease(sender, id, how);
  const renewal = await startRenewal(
    { sender, what: "the lease", role: `the lease "${name}"`, ttl, renew },
    sent,
    async () => {
      if (!(await renew({ ttl, early: false }))) id = await grant();
      return true;
    },
  );
  return new Lease(id, renewal!); // its confirmation is never false
}

/** The TTL of something that has its own, or that of a lease. */
export function ttlOf({ ttl, lease }: { ttl?: number; lease?: Lease }): number {
  if (lease && ttl !== undefined) throw new TypeError("ttl and lease cannot both be given");
  return millis("ttl", ttl ?? lease?.ttl ?? DEFAULT_TTL);
}

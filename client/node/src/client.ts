import { checkOptions, SIGNAL, TEXT } from "./checks";
import { Election, type ElectionOptions } from "./election";
import { FailoverRedis } from "./failover/redis";
import { holding, type Work } from "./held";
import { failingMembers, grantLease, type Lease, type LeaseOptions } from "./lease";
import { Claim, type Lock, LOCK_KINDS, type LockOptions } from "./lock";
import type { Addresses, ClientOptions } from "./options";
import { Pool } from "./pool";
import { Queue, type QueueOptions } from "./queue";
import { type Update, watch, type WatchOptions } from "./watch";

const WATCH_KINDS = { cursor: TEXT, signal: SIGNAL };

/** Returns a client once one of the addresses answers. It learns the other nodes from that one. */
export async function connect(addresses: Addresses, options: ClientOptions = {}): Promise<Client> {
  const client = new Client(addresses, { ...options, lazyConnect: true });
  client.options.lazyConnect = options.lazyConnect ?? false; // for duplicates
  try {
    await client.connect();
  } catch (error) {
    client.disconnect();
    throw error;
  }
  return client;
}

/** An ioredis client with failover, exactly-once writes and coordination. All times are in milliseconds. */
export class Client extends FailoverRedis {
  /** Runs work under a lock, and returns its result. Throws LostError if the lock was lost meanwhile. */
  withLock<T>(name: string, ...args: [work: Work<Lock, T>] | [options: LockOptions, work: Work<Lock, T>]): Promise<T> {
    const [options, work] = args.length === 1 ? [{}, args[0]] : args;
    return holding(() => this.fencedLock(name, options), work);
  }

  /** Acquires a lock. Keep a reference to it until you release it. */
  async fencedLock(name: string, options: LockOptions = {}): Promise<Lock> {
    return new Claim(this.sender(), name, checkOptions(options, LOCK_KINDS)).acquire();
  }

  /** Like withLock, for a new lease. If work throws, the members under the lease are listed as failed. */
  async withLease<T>(...args: [work: Work<Lease, T>] | [options: LeaseOptions, work: Work<Lease, T>]): Promise<T> {
    const [options, work] = args.length === 1 ? [{}, args[0]] : args;
    return holding(() => this.lease(options), failingMembers(work));
  }

  /** Grants a lease. Keep a reference to it until you release it. */
  lease(options: LeaseOptions = {}): Promise<Lease> {
    return grantLease(this.sender(), options);
  }

  election(name: string, options: ElectionOptions = {}): Election {
    return new Election(this.sender(), name, options);
  }

  pool(name: string): Pool {
    return new Pool(this.sender(), name);
  }

  queue(name: string, options: QueueOptions = {}): Queue {
    return new Queue(this.sender(), name, options);
  }

  /** Yields the state of a key as one update, and then every change, also across failovers. */
  watchKey(key: string, options: WatchOptions = {}): AsyncGenerator<Update, void> {
    return watch(this.sender(), "KEY", key, checkOptions(options, WATCH_KINDS));
  }

  /** Like watchKey, for all keys that begin with prefix. */
  watchPrefix(prefix: string, options: WatchOptions = {}): AsyncGenerator<Update, void> {
    return watch(this.sender(), "PREFIX", prefix, checkOptions(options, WATCH_KINDS));
  }
}

import { once } from "node:events";
import { ignore, sleep } from "./time";

const MAX_BLOCKED = 64;
const MIN_PAUSE = 50;
const PAUSE_PER_LOCK = 2; // limits the polls of all locks together

/**
 * Limits the lock waiters that block at the server, because each occupies a connection.
 * The others queue here for each lock, and the first of them polls.
 */
export class Waiters {
  private blocked = 0;
  /** Resolves when all that have queued for a lock have left. */
  private readonly queues = new Map<string, Promise<unknown>>();

  /** Returns the result of block, or one of poll that is not null. signal must abort afterwards. */
  async wait<T>(key: string, signal: AbortSignal, poll: () => Promise<T>, block: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const ahead = this.queues.get(key);
    let leave: () => void = ignore;
    const queue = Promise.all([ahead, new Promise<void>((resolve) => (leave = resolve))]).then(() => {
      if (this.queues.get(key) === queue) this.queues.delete(key);
    });
    this.queues.set(key, queue);
    try {
      if (ahead) await Promise.race([ahead, once(signal, "abort")]);
      while (this.blocked >= MAX_BLOCKED) {
        await sleep(Math.max(MIN_PAUSE, PAUSE_PER_LOCK * this.queues.size), signal);
        signal.throwIfAborted();
        const result = await poll();
        if (result !== null) return result;
      }
    } finally {
      leave();
    }
    this.blocked++;
    return block().finally(() => this.blocked--);
  }
}

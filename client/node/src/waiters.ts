import { once } from "node:events";
import { controller, ignore, sleep } from "./time";
import { type Turn, Turns } from "./turns";

const MAX_BLOCKED = 64;
const MIN_PAUSE = 50;
const PAUSE_PER_LOCK = 2; // limits the polls of all locks together
const PAUSE_GROWTH = 4; // the first polls come sooner, to find out whether the lock is busy
const MIN_TURN = 1000;
const CHECK_TURN_EVERY = 100;

/** The requests of one acquisition. */
export interface Waiter {
  /** Cancels the wait. It must also abort afterwards. */
  signal: AbortSignal;
  /** It also finds a grant that a cancelled block has missed. */
  poll(): Promise<number | null>;
  block(signal: AbortSignal): Promise<number | null>;
  /** That of any holder, or null if the user may not ask. */
  newestToken(): Promise<number | null>;
}

/**
 * Limits the lock waiters that block at the server, because each occupies a connection.
 * The others queue here for each lock, and the first of them polls.
 * A poll never passes the server's wait queue, so that waiter also takes turns at blocking.
 */
export class Waiters {
  private blocked = 0;
  /** Resolves when all that have queued for a lock have left. */
  private readonly queues = new Map<string, Promise<unknown>>();
  private readonly turns = new Turns();

  /** Returns a token, or null if the server has ended the wait. */
  async wait(key: string, waiter: Waiter): Promise<number | null> {
    const { signal } = waiter;
    signal.throwIfAborted();
    const ahead = this.queues.get(key);
    let leave: () => void = ignore;
    const queue = Promise.all([ahead, new Promise<void>((resolve) => (leave = resolve))]).then(() => {
      if (this.queues.get(key) === queue) this.queues.delete(key);
    });
    this.queues.set(key, queue);
    try {
      if (ahead) await Promise.race([ahead, once(signal, "abort")]);
      const token = await this.waitBeyondLimit(waiter);
      if (token !== null) return token;
    } finally {
      leave();
    }
    return waiter.block(signal).finally(() => this.blocked--);
  }

  /** Returns a token, or null once it has counted the waiter as blocked. */
  private async waitBeyondLimit(waiter: Waiter): Promise<number | null> {
    let length = MIN_TURN;
    const lengthen = () => (length *= 2); // so that a turn eventually outlasts any wait queue
    while (this.blocked >= MAX_BLOCKED) {
      waiter.signal.throwIfAborted();
      const turn = controller(waiter.signal);
      try {
        let token = await this.poll(waiter, turn, lengthen);
        if (this.turns.active.has(turn)) token ??= await this.takeTurn(waiter, turn, length);
        if (token !== null) return token;
      } finally {
        this.turns.leave(turn);
      }
    }
    this.blocked++;
    return null;
  }

  /**
   * Returns a token, or null when the waiter may block.
   * It queues for a turn only once it has been passed, so that waiters for idle locks leave the turns to others.
   */
  private async poll(waiter: Waiter, turn: Turn, onQueued: () => void): Promise<number | null> {
    let seen: number | null = null;
    let pause = MIN_PAUSE;
    while (this.blocked >= MAX_BLOCKED && !this.turns.active.has(turn)) {
      if (this.turns.free) {
        this.turns.request(turn);
        return null;
      }
      if (!this.turns.queued.has(turn)) {
        const newest = await waiter.newestToken();
        seen ??= newest;
        if (newest === null || newest !== seen) {
          onQueued();
          this.turns.request(turn);
        }
      }
      await sleep(pause, turn.signal);
      const token = await waiter.poll();
      if (token !== null) return token;
      const longest = Math.max(MIN_PAUSE, PAUSE_PER_LOCK * this.queues.size);
      pause = Math.min(PAUSE_GROWTH * pause, longest);
    }
    return null;
  }

  /** Blocks until the turn has lasted its length and another waiter wants it. */
  private async takeTurn(waiter: Waiter, turn: Turn, length: number): Promise<number | null> {
    const scope = controller(waiter.signal);
    const giveWay = async () => {
      for (let pause = length; await sleep(pause, scope.signal); pause = CHECK_TURN_EVERY) {
        if (this.turns.queued.size === 0) continue;
        this.turns.leave(turn); // at once, so that no other turn ends for the same waiter
        scope.abort();
      }
    };
    void giveWay();
    try {
      return await waiter.block(scope.signal);
    } catch (error) {
      if (this.turns.active.has(turn)) throw error;
      return null;
    } finally {
      scope.abort(null);
    }
  }
}

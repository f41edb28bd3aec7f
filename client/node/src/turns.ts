const CONNECTIONS = 16;

/** A waiter's request for a turn, which is aborted when the turn begins. */
export type Turn = AbortController;

/** The connections on which lock waiters beyond the limit take turns in the server's wait queues, in order. */
export class Turns {
  readonly active = new Set<Turn>();
  readonly queued = new Set<Turn>();

  get free(): boolean {
    return this.active.size < CONNECTIONS;
  }

  request(turn: Turn): void {
    this.queued.add(turn);
    this.advance();
  }

  /** Ends a turn, or withdraws the request for it. */
  leave(turn: Turn): void {
    this.queued.delete(turn);
    this.active.delete(turn);
    this.advance();
  }

  private advance(): void {
    const [first] = this.queued;
    if (!first || !this.free) return;
    this.queued.delete(first);
    this.active.add(first);
    first.abort(null);
  }
}

import type { Sender } from "./failover/sender";
import type { Delivery, Reserver, Taker } from "./reserver";

/**
 * The loops of one worker that have found no item. They share one RESERVE that blocks at the server.
 * It asks for no more items than are running, which leaves a share of a burst to other workers.
 */
export class IdleLoops {
  private readonly takers: Taker[] = [];
  private serving = false;

  constructor(
    private readonly sender: Sender,
    private readonly reserver: Reserver,
    private readonly stopping: AbortSignal,
    private readonly concurrency: number,
  ) {}

  /** Returns an item, or undefined once the worker is stopping. */
  take(): Promise<Delivery | undefined> {
    return new Promise((resolve) => {
      this.takers.push(resolve);
      if (!this.serving) void this.serve();
    });
  }

  private async serve(): Promise<void> {
    this.serving = true;
    await Promise.resolve(); // the loops that have become idle together share the first request
    while (this.takers.length > 0 && !this.stopping.aborted) {
      const idle = this.takers.length;
      const deliveries = await this.reserver.wait(Math.min(idle, this.concurrency - idle || 1, this.reserver.limit));
      if (deliveries.length > 0) this.sender.calls.prepare(); // the node may have no connection left for the ACK later
      this.takers.splice(0, deliveries.length).forEach((taker, i) => taker(deliveries[i]));
    }
    for (const taker of this.takers.splice(0)) taker();
    this.serving = false;
  }
}

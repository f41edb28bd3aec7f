import type { Arg } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Delivery, Reserver, Taker } from "./reserver";

const MAX_IN_FLIGHT = 4; // later requests merge meanwhile

/** A job that waits for the reply to its ACK, NACK or DEADLETTER. */
interface Settlement {
  ticket: number;
  command: Arg[];
  resolve(valid: boolean): void;
  reject(error: unknown): void;
}

const isAck = ({ command }: Settlement) => command[0] === "ACK";

/**
 * Settles the jobs of one worker and reserves its next ones in the same round trip.
 * What its loops ask for in one turn of the event loop shares a pipeline. It never waits to fill one.
 */
export class Exchange {
  private readonly settlements: Settlement[] = [];
  private readonly takers: Taker[] = [];
  private scheduled = false;
  private inFlight = 0;

  constructor(
    private readonly sender: Sender,
    private readonly key: string,
    private readonly reserver: Reserver,
    private readonly stopping: AbortSignal,
  ) {
    stopping.addEventListener("abort", () => this.dismissTakers());
  }

  /** Sends a command, given without its key and ticket. Returns whether the ticket was still valid. */
  settle(ticket: number, command: Arg[]): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.settlements.push({ ticket, command, resolve, reject });
      this.schedule();
    });
  }

  /** Returns an item for a free loop, if one is ready and a handler may start. */
  take(): Promise<Delivery | undefined> {
    return new Promise((resolve) => {
      if (this.stopping.aborted) return resolve(undefined);
      this.takers.push(resolve);
      this.schedule();
    });
  }

  private schedule(): void {
    const empty = this.settlements.length === 0 && this.takers.length === 0;
    if (empty || this.scheduled || this.inFlight >= MAX_IN_FLIGHT) return;
    this.scheduled = true;
    setImmediate(() => void this.send());
  }

  private async send(): Promise<void> {
    this.scheduled = false;
    this.inFlight++;
    const settlements = this.settlements.splice(0);
    const acks = settlements.filter(isAck);
    const commands = acks.length > 0 ? [this.release(acks)] : [];
    for (const other of settlements) if (!isAck(other)) commands.push(this.release([other]));
    while (this.takers.length > 0) commands.push(this.reserve(this.takers.splice(0, this.reserver.limit)));
    await Promise.all(commands);
    this.inFlight--;
    this.schedule();
  }

  /** Sends the command that some jobs have in common. Its reply tells how many were lost, but not which. */
  private async release(settlements: Settlement[]): Promise<void> {
    const [name, ...options] = settlements[0].command;
    const tickets = settlements.map(({ ticket }) => ticket);
    try {
      const command = [name, this.key, ...tickets, ...options];
      const valid = await this.sender.release(command, { routeBy: this.key, unordered: true });
      settlements.forEach((settlement, i) => settlement.resolve(i < valid));
    } catch (error) {
      for (const settlement of settlements) settlement.reject(error);
    }
  }

  private async reserve(takers: Taker[]): Promise<void> {
    const deliveries = await this.reserver.poll(takers.length);
    takers.forEach((taker, i) => taker(deliveries[i]));
  }

  private dismissTakers(): void {
    for (const taker of this.takers.splice(0)) taker();
  }
}

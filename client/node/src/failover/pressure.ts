// What the client does about a server that is short of memory, disk space or connections.

import { now, sleep } from "../time";
import { codeOf } from "./protocol";

const FULL_FOR = 1000; // long enough for a round of probes
const FULL_MOVE_INTERVAL = 30_000; // keeps a client that fills every node from restarting its commands all the time

/** Whether a long-running loop waits out this refusal. The sender retries BUSY and a full node for any command. */
export function isPressure(error: unknown): error is Error {
  return ["DISKFULL", "OOM"].includes(codeOf(error));
}

/** Pauses before the next attempt, unless the sender has already waited. */
export async function pauseAfter(error: unknown, signal: AbortSignal): Promise<void> {
  if (isPressure(error)) await sleep(500 + 500 * Math.random(), signal);
}

/** The node that has just refused a connection. Probes cannot tell, since they have one. */
export class FullNode {
  private address?: string;
  private since = -Infinity;

  observe(address: string, failure: Error): void {
    if (!failure.message.includes("max number of clients") || now() - this.since < FULL_MOVE_INTERVAL) return;
    this.address = address;
    this.since = now();
  }

  check(address: string): void {
    if (address === this.address && now() - this.since < FULL_FOR) {
      throw new Error(`${address}: max number of clients reached`);
    }
  }
}

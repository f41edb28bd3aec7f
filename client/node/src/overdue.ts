// What becomes of a job when its handler returns after the time limit.

import { type Arg, codeOf } from "./failover/protocol";
import { reportEvent } from "./reports";
import type { Delivery } from "./reserver";
import { after, now } from "./time";
import type { Workplace } from "./workplace";

/** Runs a command on the queue that a job can do without. Returns whether that found the job. */
async function sendIfAllowed({ sender, config, refusals }: Workplace, name: string, ...args: Arg[]): Promise<boolean> {
  if (refusals.has(name)) return false;
  try {
    return (await sender.release([name, config.key, ...args], { routeBy: config.key, unordered: true })) > 0;
  } catch (error) {
    if (codeOf(error) === "NOPERM") refusals.note(name);
    return false;
  }
}

/** Removes a job that its time limit has delayed or dead-lettered. */
export async function succeedLate(place: Workplace, { ticket, isLastTry }: Delivery): Promise<void> {
  let done = await sendIfAllowed(place, "ACK", ticket, "FORCE");
  if (!done && isLastTry) done = await sendIfAllowed(place, "QUEUEDISCARD", "DEAD", "TICKET", ticket, "FINISHED");
  reportEvent(place, ticket, "succeeded late", done ? "its job is done" : "its job could not be removed");
}

/** Ends the delay of a job at an earlier time. */
export function retryAt(place: Workplace, { ticket }: Delivery, due: number): void {
  after(due - now(), () => void sendIfAllowed(place, "QUEUERETRY", "DELAYED", ticket)).unref();
}

// How a job that may have killed earlier workers runs alone.

import { codeOf } from "./failover/protocol";
import { reportEvent } from "./reports";
import { ignore } from "./time";
import type { Workplace } from "./workplace";

/**
 * Waits for the client's other handlers. If none is left, it tells the server that a crash is now this job's fault.
 * Returns whether the handler may start.
 */
export async function isolate(place: Workplace, job: object, ticket: number): Promise<boolean> {
  const { sender, config, stopping } = place;
  reportEvent(place, ticket, "runs alone", "it may have killed earlier workers");
  const alone = await sender.gate.awaitOthers(job, stopping);
  if (stopping.aborted) return false;
  if (!alone) {
    reportEvent(place, ticket, "is not blamed for a crash", "it starts beside handlers that have not returned");
    return true;
  }
  try {
    const extend = ["EXTEND", config.key, ticket, "ALONE", config.ttl];
    return Boolean(await sender.callReserved(extend, config.ttl, stopping));
  } catch (error) {
    return codeOf(error) === "NOPERM";
  }
}

/** Lets other jobs start beside a suspect that is still running, even if the server cannot be told. */
export async function endIsolation({ sender, config }: Workplace, job: object, ticket: number): Promise<void> {
  await sender.callReserved(["EXTEND", config.key, ticket, "CONCURRENT", config.ttl], config.ttl).catch(ignore);
  sender.gate.open(job);
}

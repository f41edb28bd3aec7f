// What the client does about a server that is short of memory or disk space.

import { sleep } from "../time";
import { codeOf } from "./protocol";

/** Whether a long-running loop waits out this refusal. The sender retries BUSY and a full node for any command. */
export function isPressure(error: unknown): error is Error {
  return ["DISKFULL", "OOM"].includes(codeOf(error));
}

/** Pauses before the next attempt, unless the sender has already waited. */
export async function pauseAfter(error: unknown, signal: AbortSignal): Promise<void> {
  if (isPressure(error)) await sleep(500 + 500 * Math.random(), signal);
}

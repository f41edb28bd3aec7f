// What the log and the failure hook hear of a job.

import { CrashError } from "./errors";
import { type Item, JobItem } from "./item";
import type { Delivery } from "./reserver";
import { settlesWithin } from "./time";
import type { Workplace } from "./workplace";

const HOOK_WAIT = 1000; // for onFailure, which may depend on what has just failed

/** Reports a failed try, and waits a moment for onFailure. remark is given with the errors of this package. */
export async function reportFailure(place: Workplace, item: Item, error: unknown, remark?: string): Promise<void> {
  const { sender, config } = place;
  const details = [`job ${JSON.stringify(item.id)}`, `ticket ${String(item.ticket)}`, `try ${String(item.tries)}`];
  if (remark) details.push(remark);
  const what = `an item in "${config.key}" failed (${details.join(", ")})`;
  sender.report(`the handler of ${what}`, error, { stack: !remark });
  if (!config.onFailure) return;
  const hook = Promise.resolve()
    .then(() => config.onFailure?.(item, error))
    .catch((cause: unknown) => sender.report(`onFailure for ${what}`, cause, { stack: true }));
  await settlesWithin(HOOK_WAIT, hook);
}

/** Tells of a job that the server has dead-lettered after many crashes. */
export function reportCrash(place: Workplace, delivery: Delivery): Promise<void> {
  const error = new CrashError("the job has crashed its worker");
  const item = new JobItem(delivery, { lost: true, signal: AbortSignal.abort(error) });
  return reportFailure(place, item, error, "given up");
}

/** Reports a transition of a job that is no failure. */
export function reportEvent({ sender, config }: Workplace, ticket: number, event: string, explanation: string): void {
  sender.report(`ticket ${String(ticket)} in "${config.key}" ${event}`, new Error(explanation));
}

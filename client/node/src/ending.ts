// The requests that end a reservation.

import { LostError, UnavailableError } from "./errors";
import { type Arg, codeOf } from "./failover/protocol";
import { after, onAbort } from "./time";
import type { Reservation, Workplace } from "./workplace";

// How long a worker that is stopping waits for a reply.
export const SETTLE_GRACE = 5000;
export const HAND_BACK_GRACE = 2000;

function reportUnended({ sender }: Workplace, { renewal }: Reservation, error: unknown): void {
  sender.report(`ending ${renewal.grant.what} failed`, error);
}

/**
 * Sends one command, and returns the error reply if the server refuses it. Any other failure is reported.
 * It outlasts an outage, as the reservation does, but gives up a grace period after the work has stopped.
 */
function tryEnd(place: Workplace, reservation: Reservation, grace: number, command: Arg[]): Promise<unknown> {
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined;
    const finish = (error?: unknown) => {
      detach();
      clearTimeout(timer);
      const refusal = codeOf(error) ? error : undefined;
      if (error && !refusal) reportUnended(place, reservation, error);
      resolve(refusal);
    };
    const detach = onAbort(place.stopping, () => {
      timer = after(grace, () => finish(new Error("the worker has stopped")));
    });
    const answered = (valid: boolean) => finish(valid ? undefined : new LostError("it was lost"));
    const failed = (error: unknown) => {
      if (!(error instanceof UnavailableError) || place.stopping.aborted) return finish(error);
      place.sender.report(`ending ${reservation.renewal.grant.what} is waiting for the cluster`, error);
      send();
    };
    const send = () => void place.settle(reservation.delivery.ticket, command).then(answered, failed);
    send();
  });
}

/** Ends the reservation with the first of some commands that the server accepts. */
export async function end(place: Workplace, reservation: Reservation, grace: number, commands: Arg[][]): Promise<void> {
  let refusal: unknown;
  for (const command of commands) {
    refusal = await tryEnd(place, reservation, grace, command);
    if (!refusal) return;
    if (command[0] === "DEADLETTER") {
      place.sender.report(`an item in "${place.config.key}" is retried, not dead-lettered`, refusal);
    }
  }
  reportUnended(place, reservation, refusal);
}

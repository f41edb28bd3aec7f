import { NoLeaseError } from "./errors";
import { type Arg, codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";

export interface RenewOptions {
  ttl: number;
  signal?: AbortSignal;
  /** Whether the reply may be COMMITTED, as it may by default. */
  early?: boolean;
}

/** Such a reply confirms only what was certainly still held when it arrived. */
export const isCommitted = (reply: unknown): boolean => String(reply) === "COMMITTED";

/** Sends a renewal, given without EARLY. Returns the reply, which is falsy if the hold is lost. */
export async function sendRenewal(sender: Sender, command: Arg[], options: RenewOptions): Promise<unknown> {
  const { ttl, signal, early = true } = options;
  try {
    return await (early ? sender.callEarly(command, signal) : sender.callReserved(command, ttl, signal));
  } catch (error) {
    if (error instanceof NoLeaseError || codeOf(error) === "WRONGTYPE") return null;
    throw error;
  }
}

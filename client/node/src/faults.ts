// What an error says about the pool member that a function has called. Nothing here does I/O.

import { contentsOf, innerErrors } from "./causes";
import { UnavailableError, UnknownOutcomeError } from "./errors";

const NEVER_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$|CERT_|_CERT$|LEAF_SIGNATURE$/;
const BROKEN = /^(ECONNRESET|EPIPE|ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|UND_ERR_SOCKET|UND_ERR_HEADERS_TIMEOUT)$/;

export interface Fault {
  /** Whether the member may have received the request. */
  received: boolean;
  /** For all who can read the pool. It does not quote the error, which may contain a secret. */
  reason: string;
}

function ownFault(error: unknown): Fault | undefined {
  const { code = "", syscall } = Object(error) as NodeJS.ErrnoException;
  const connecting = syscall === "connect" || NEVER_CONNECTED.test(code);
  if (connecting) return { received: false, reason: `connecting failed: ${code}` };
  return BROKEN.test(code) ? { received: true, reason: `a request failed: ${code}` } : undefined;
}

/** An outage of coordd is not the member's. */
const partsOf = (error: unknown) =>
  error instanceof UnavailableError || error instanceof UnknownOutcomeError ? [] : innerErrors(error);

/** Judges by the innermost errors, of which there are several for a host with several addresses. */
export function faultOf(error: unknown): Fault | undefined {
  const leaves = contentsOf(error, partsOf).filter((each) => partsOf(each).length === 0);
  const faults = leaves.map(ownFault);
  return faults.includes(undefined) ? undefined : (faults.find((fault) => fault?.received) ?? faults[0]);
}

// What an error says about the pool member that a function has called. Nothing here does I/O.

import { isIP } from "node:net";
import { contentsOf, innerErrors } from "./causes";
import { UnavailableError, UnknownOutcomeError } from "./errors";

const NEVER_CONNECTED = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$|CERT_|_CERT$|LEAF_SIGNATURE$/;
const BROKEN = /^(ECONNRESET|EPIPE|ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|UND_ERR_SOCKET|UND_ERR_HEADERS_TIMEOUT)$/;

type NetworkError = NodeJS.ErrnoException & { address?: string; hostname?: string; port?: number };

export interface Fault {
  /** Whether the member may have received the request. */
  received: boolean;
  /** For all who can read the pool. It does not quote the error, which may contain a secret. */
  reason: string;
}

/** Whether the connection was not to the member, as after a redirect. That member has then had its request. */
function isElsewhere(member: string, { address, hostname, port }: NetworkError): boolean {
  const [, ownHost, ownPort] = /([\w.:%-]+)\]?:(\d+)/.exec(member) ?? [];
  if (!ownHost) return false;
  const host = isIP(ownHost) ? (address ?? hostname) : hostname; // an address is the result of resolving a name
  return (port ?? Number(ownPort)) !== Number(ownPort) || (host ?? ownHost).toLowerCase() !== ownHost.toLowerCase();
}

function ownFault(member: string, thrown: unknown): Fault | undefined {
  const error = Object(thrown) as NetworkError;
  const { code = "", name, syscall } = error;
  if (syscall === "connect" || NEVER_CONNECTED.test(code)) {
    return isElsewhere(member, error) ? undefined : { received: false, reason: `connecting failed: ${code}` };
  }
  if (name === "TimeoutError") return { received: true, reason: "a request failed: timeout" };
  return BROKEN.test(code) ? { received: true, reason: `a request failed: ${code}` } : undefined;
}

/** An outage of coordd is not the member's. */
const partsOf = (error: unknown) =>
  error instanceof UnavailableError || error instanceof UnknownOutcomeError ? [] : innerErrors(error);

/** Judges by the innermost errors, of which there are several for a host with several addresses. */
export function faultOf(member: string, error: unknown): Fault | undefined {
  const leaves = contentsOf(error, partsOf).filter((each) => partsOf(each).length === 0);
  const faults = leaves.map((leaf) => ownFault(member, leaf));
  return faults.includes(undefined) ? undefined : (faults.find((fault) => fault?.received) ?? faults[0]);
}

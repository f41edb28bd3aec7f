// What the client knows about commands and replies. Nothing here does I/O.

import { hasFlag, list } from "@ioredis/commands";
import { DeadlockError, FencedError, NoLeaseError, ReplyError } from "../errors";

export type Arg = string | Buffer | number;

const words = (names: string) => new Set(names.split(" "));

/** Safe to repeat, and sent without ONCE. */
export const IDEMPOTENT = new Set([
  ...list.filter((name) => hasFlag(name, "readonly")).map((name) => name.toUpperCase()),
  ...words("AUTH COMMAND ECHO HELLO INFO PING PUBSUB ROLE SCRIPT SELECT TIME UNWATCH WATCH"),
  ...words("CHANGES LOCKINFO LOCKSCAN PICKDONE PICKINFO POOLSCAN QUEUEINFO QUEUESCAN RESERVEDSCAN SCHEDULESCAN"),
  ...words("DEADSCAN FAILEDSCAN QUEUEFIND"),
]);
/** Not on data, so ONCE refuses them. Any other such command is resent after the refusal. */
export const UNWRAPPABLE = words("ACL CLIENT CLUSTER CONFIG DISCARD PUBLISH SPUBLISH WAIT WAITAOF");
/** They change the meaning of the commands that follow on their connection. */
export const STATEFUL = words("AUTH SELECT UNWATCH WATCH");

const ALL_GROUPS = words("FLUSHALL FLUSHDB FUNCTION SWAPDB");
const SCRIPTS = words("EVAL EVALSHA FCALL EVAL_RO EVALSHA_RO FCALL_RO");
const TIMEOUT_LAST = words("BLMOVE BLPOP BRPOP BRPOPLPUSH BZPOPMAX BZPOPMIN");
// The option that makes a command wait for so many milliseconds, and the first index where it can be.
const TIMEOUT_OPTION: Partial<Record<string, [string, number]>> = {
  CHANGES: ["BLOCK", 3],
  LOCK: ["WAIT", 4],
  RESERVE: ["BLOCK", 3],
  XREAD: ["BLOCK", 1],
  XREADGROUP: ["BLOCK", 4],
};
// A script can return any code, so only these count as the cluster's errors.
const CLUSTER_ERRORS = [
  /^BUSY the script was held back/,
  /^CLUSTERDOWN (no leader |the slot did not finish moving|a transaction across Raft groups)/,
  /^LOADING Redis is loading/,
  /^MOVED \d+ \S+:\d+$/,
  /^NOPERM (User|No permissions) /,
  /^OOM ONCE /,
  /^STALE this seq/,
  /^TRYAGAIN (another attempt at this ONCE|the slot moved)/,
  /^UNKNOWN (the outcome |this write was applied)/,
];

export const upper = (arg: Arg): string => String(arg).toUpperCase();

/** Copies the Buffers, which the caller may reuse while a request waits or is repeated. */
export const snapshot = (args: Arg[]): Arg[] => args.map((arg) => (Buffer.isBuffer(arg) ? Buffer.from(arg) : arg));

/** Returns the command that FENCE or LEASE DO wraps, or else the command itself. */
function innermost(args: Arg[]): Arg[] {
  const name = upper(args[0]);
  return name === "FENCE" || (name === "LEASE" && upper(args[1]) === "DO") ? innermost(args.slice(3)) : args;
}

/** Whether the command can need several Raft groups. A cluster port or --redirect yes then refuses its ONCE. */
export function maySpanGroups(args: Arg[]): boolean {
  const name = upper(args[0]);
  return ALL_GROUPS.has(name) || ((name === "DEL" || name === "UNLINK") && args.length > 2);
}

/** How many milliseconds the command asks to wait at the server. */
export function blockTime(command: Arg[]): number {
  const args = innermost(command);
  const name = upper(args[0]);
  const option = TIMEOUT_OPTION[name];
  let ms = NaN;
  if (TIMEOUT_LAST.has(name)) ms = 1000 * Number(args.at(-1));
  else if (name === "BLMPOP" || name === "BZMPOP") ms = 1000 * Number(args[1]);
  else if (name === "WAIT" || name === "WAITAOF") ms = Number(args.at(-1));
  else if (option) ms = Number(args[args.map(upper).indexOf(...option) + 1]);
  return ms === 0 ? Infinity : ms > 0 ? ms : 0;
}

/** The first word of an error reply. Empty for anything else. */
export function codeOf(reply: unknown): string {
  return reply instanceof ReplyError ? reply.message.split(" ", 1)[0] : "";
}

/** Like codeOf, but empty for an error that a script has made. */
export function serverCode(args: Arg[], error: Error): string {
  const trusted =
    !SCRIPTS.has(upper(innermost(args)[0])) ||
    CLUSTER_ERRORS.some((pattern) => pattern.test(error.message)) ||
    (upper(args[0]) === "FENCE" && error.message.startsWith("FENCED token "));
  return trusted ? codeOf(error) : "";
}

/** Gives coordd's error replies their classes. */
export function typed(code: string, error: Error): Error {
  const Class = { DEADLOCK: DeadlockError, FENCED: FencedError, NOLEASE: NoLeaseError }[code];
  return Class ? new Class(error.message) : error;
}

/** Returns a rejection handler that turns an error reply with this code into undefined. */
export function tolerate(code: string): (error: unknown) => undefined {
  return (error) => {
    if (codeOf(error) !== code) throw error;
  };
}

/** Reads a RESP2 map. */
export function fields(reply: unknown): Map<string, unknown> {
  const flat = (reply ?? []) as unknown[];
  const map = new Map<string, unknown>();
  for (let i = 0; i < flat.length; i += 2) map.set(String(flat[i]), flat[i + 1]);
  return map;
}

/** Returns an option of a command, or nothing if it has no value. */
export function optional(name: string, value: Arg | undefined): Arg[] {
  return value === undefined ? [] : [name, value];
}

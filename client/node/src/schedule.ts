// The options of SCHEDULE.

import { createHash } from "node:crypto";
import { types } from "node:util";
import { checkOptions, DURATION, FLAG, type Kind, TEXT } from "./checks";
import { type Arg, optional } from "./failover/protocol";
import { millis } from "./time";

const EARLIEST = 1e11; // 1973; a smaller number is a duration, or in seconds
const MAX_DELAY = 1.5e12; // 47 years; a larger number is a Unix time
const TIME: Kind = [
  "a Date or a Unix time in milliseconds",
  (value) => types.isDate(value) || value === 0 || (typeof value === "number" && value >= EARLIEST),
];
const KINDS = { delay: DURATION, at: TIME, every: DURATION, cron: TEXT, tz: TEXT, skipIfPending: FLAG, id: TEXT };

export interface ScheduleOptions {
  /** Milliseconds until the first push. */
  delay?: number;
  /** The time of the first push, by the servers' clocks. It excludes delay. */
  at?: Date | number;
  /** Repeats the push every so many milliseconds. */
  every?: number;
  /** Repeats the push by a cron expression, such as "30 7 * * mon-fri". It excludes delay, at and every. */
  cron?: string;
  /** The time zone of cron, such as "Europe/Berlin": UTC by default. */
  tz?: string;
  /** Skips a repeat while the previous item is queued or reserved. */
  skipIfPending?: boolean;
  /**
   * Replaces the entry with this ID. A repeating entry whose item and period are unchanged keeps its next push.
   * Without an ID, a repeating entry gets one from its item and times.
   */
  id?: string;
}

function firstPush({ delay, at, every, cron }: ScheduleOptions): Arg[] {
  if (cron !== undefined) {
    if ((delay ?? at ?? every) !== undefined) throw new TypeError("cron cannot be given with delay, at or every");
    return ["CRON", cron];
  }
  if (delay !== undefined && delay > MAX_DELAY) {
    throw new RangeError(`delay must be a number of milliseconds from now, not ${delay}; at takes a time`);
  }
  if (at === undefined) return ["DELAY", millis("delay", delay ?? 0, 0)];
  if (delay !== undefined) throw new TypeError("delay and at cannot both be given");
  return ["AT", millis("at", Number(at), 0)];
}

/** Names a repeating entry after its item and times, in the same way in all packages. */
function deriveId(args: Arg[]): string {
  const declaration = [...args];
  if (args[1] === "AT") declaration[2] = Number(args[2]) % Number(args[4]); // whole periods later means the same times
  const digest = createHash("sha256");
  for (const part of declaration) digest.update(typeof part === "number" ? String(part) : part).update("\0");
  return digest.digest("hex").slice(0, 20);
}

/** Returns the arguments of SCHEDULE from the item on. */
export function scheduleArgs(item: string | Buffer, given: ScheduleOptions): Arg[] {
  const options = checkOptions(given, KINDS);
  const args = [item, ...firstPush(options)];
  const every = options.every === undefined ? undefined : millis("every", options.every);
  args.push(...optional("EVERY", every), ...optional("TZ", options.tz));
  const id = options.id ?? ((options.cron ?? every) === undefined ? undefined : deriveId(args));
  return [...args, ...optional("ID", id), ...(options.skipIfPending ? ["SKIPIFPENDING"] : [])];
}

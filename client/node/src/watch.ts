import { UnavailableError } from "./errors";
import { isPressure, pauseAfter } from "./failover/pressure";
import { codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";

const FROM_STATE = "0";
const BLOCK = 5000; // each reply also moves the cursor, which keeps it valid

export interface WatchOptions {
  /** Resumes after the update that had this cursor. "$" skips the current state. */
  cursor?: string;
  /** Ends the iteration. */
  signal?: AbortSignal;
}

/** One change. */
export interface WatchEvent {
  revision: number;
  /** "changed" is for a list or stream. */
  kind: "set" | "del" | "expire" | "changed";
  key: string;
  /** The set member, hash field or lock owner. null if the event is about the whole key. */
  member: string | null;
  /** Of a "set": the string, field value, score or lock token. */
  value: string | null;
  valueBuffer: Buffer | null;
  type: string | null;
}

/** A batch of events. Applying all of them gives a state that the server had. */
export interface Update {
  /** Discard your state first: the events build the whole current state. */
  reset: boolean;
  events: WatchEvent[];
  cursor: string;
}

type RawEvent = [number, Buffer, Buffer, Buffer | null, Buffer | null, Buffer | null];

function decode([revision, kind, key, member, value, type]: RawEvent, prefix: string): WatchEvent {
  return {
    revision,
    kind: String(kind) as WatchEvent["kind"],
    key: String(key).slice(prefix.length),
    member: member && String(member),
    value: value && String(value),
    valueBuffer: value,
    type: type && String(type),
  };
}

/** Yields each change once and in order, and an empty update when only the cursor has moved. */
export async function* watch(
  sender: Sender,
  scope: "KEY" | "PREFIX",
  name: string,
  { cursor = FROM_STATE, signal }: WatchOptions,
  onOutage?: (error: Error) => void,
): AsyncGenerator<Update, void> {
  const report = (error: Error) => {
    sender.report(`the watch of "${name}" is waiting for the cluster`, error);
    onOutage?.(error);
  };
  let reset = cursor === FROM_STATE;
  let events: WatchEvent[] = [];
  let block = false; // a blocked request from "$" could not be repeated without skipping changes
  for (;;) {
    let reply: [Buffer, RawEvent[]];
    try {
      const args = ["CHANGES", scope, sender.key(name), "FROM", cursor, ...(block ? ["BLOCK", BLOCK] : [])];
      reply = await sender.call(args, { signal });
    } catch (error) {
      if (signal?.aborted) return;
      if (error instanceof UnavailableError || isPressure(error)) report(error);
      else if (codeOf(error) === "COMPACTED") [cursor, reset, events] = [FROM_STATE, true, []];
      else throw error;
      await pauseAfter(error, signal ?? sender.nodes.closed);
      block = false;
      continue;
    }
    cursor = String(reply[0]);
    block = !reset;
    for (const event of reply[1]) {
      if (String(event[1]) === "synced") block = true;
      else events.push(decode(event, sender.prefix));
    }
    if (block) {
      yield { reset, events, cursor };
      [reset, events] = [false, []];
    }
  }
}

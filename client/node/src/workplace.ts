import type { Arg } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Work } from "./held";
import type { Item } from "./item";
import type { Refusals } from "./refusals";
import type { Renewal } from "./renewal";
import type { Delivery } from "./reserver";
import type { TimeSlices } from "./slices";

export interface JobConfig {
  key: string;
  ttl: number;
  retryDelay: number;
  maxRetryDelay: number;
  retryFirst: boolean;
  timeout?: number;
  onFailure?: (item: Item, error: unknown) => unknown;
}

/** One call of Queue.work, as its jobs see it. */
export interface Workplace {
  readonly sender: Sender;
  readonly config: JobConfig;
  readonly handle: Work<Item, unknown>;
  readonly slices: TimeSlices;
  readonly refusals: Refusals;
  /** Sends ACK, NACK or DEADLETTER for a ticket, and returns whether that was still valid. */
  readonly settle: (ticket: number, command: Arg[]) => Promise<boolean>;
  /** Aborts when no more handlers may start. */
  readonly stopping: AbortSignal;
  /** Aborts when the running ones should end too. */
  readonly cancelled: AbortSignal;
  /** Aborts when they are no longer waited for. It is absent without a stopTimeout. */
  readonly stopDeadline?: AbortSignal;
  /** How many handlers run beyond their time limit. */
  overdue: number;
  /** Whether that deadline has been reported. */
  stopReported: boolean;
}

export interface Reservation {
  delivery: Delivery;
  renewal: Renewal;
}

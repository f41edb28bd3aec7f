// One CommonJS build serves both import and require, so there is only one copy of each error class.

export { Client, connect } from "./client";
export type { Election, ElectionOptions, Leader } from "./election";
export {
  ClosedError,
  CrashError,
  DeadlockError,
  FencedError,
  HeldError,
  LostError,
  NoLeaseError,
  NoMemberError,
  PermanentError,
  PostponeError,
  RetryAfterError,
  ServerTooOldError,
  TimeLimitError,
  UnavailableError,
  UnknownOutcomeError,
} from "./errors";
export type { Lease, LeaseOptions } from "./lease";
export type { Lock, LockOptions } from "./lock";
export type { Member, MemberOptions } from "./member";
export type { Addresses, ClientOptions } from "./options";
export type { CallOptions, PickLeastOptions, PickOptions, Pool } from "./pool";
export type { Queue, QueueLimits, QueueOptions, UniqueOptions, WorkOptions } from "./queue";
export type { ScheduleOptions } from "./schedule";
export type { MemberHealth, Members, MemberState, PoolView } from "./view";
export type { Update, WatchEvent, WatchOptions } from "./watch";
export type { Item } from "./item";

import { ReplyError as UntypedReplyError } from "ioredis";
import { millis } from "./time";

/** An error reply of the server. */
export const ReplyError = UntypedReplyError as new (message: string) => Error;

/** Libraries recognize a closed ioredis client by this message. */
export const CLOSED_MESSAGE = "Connection is closed.";

/** No node served the command in time. It did not run, or is safe to repeat. */
export class UnavailableError extends Error {
  override name = "UnavailableError";
}

/** The command ran once or not at all. */
export class UnknownOutcomeError extends Error {
  override name = "UnknownOutcomeError";
}

/** The server must be upgraded to coordd 0.9.0 or later, and reach feature version 9. The command did not run. */
export class ServerTooOldError extends Error {
  override name = "ServerTooOldError";
}

/** The client was closed. */
export class ClosedError extends Error {
  override name = "ClosedError";

  constructor(message = CLOSED_MESSAGE) {
    super(message);
  }
}

/** Another owner held the lock for as long as the caller would wait. */
export class HeldError extends Error {
  override name = "HeldError";
}

/** A lock, lease or reservation has ended, or could not be renewed in time. */
export class LostError extends Error {
  override name = "LostError";
}

/** The server does not have the lease. */
export class NoLeaseError extends LostError {
  override name = "NoLeaseError";
}

/** The pool is empty or has no member in rotation. */
export class NoMemberError extends Error {
  override name = "NoMemberError";
}

/** The write was rejected because its fencing token is stale. */
export class FencedError extends ReplyError {}

/** Waiting for the lock would deadlock. */
export class DeadlockError extends ReplyError {}

/** A queue handler throws it to have its item dead-lettered at once. */
export class PermanentError extends Error {
  override name = "PermanentError";
}

/** A queue handler throws it to have its item retried after delay milliseconds. The try counts. */
export class RetryAfterError extends Error {
  override name = "RetryAfterError";
  readonly delay: number;

  constructor(
    delay: number,
    message = `the handler asked for a retry after ${String(delay)} ms`,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.delay = millis("delay", delay, 0);
  }
}

/**
 * A queue handler throws it to put its item off for delay milliseconds, as after a rate limit. That is no failure, and
 * uses no try.
 */
export class PostponeError extends Error {
  override name = "PostponeError";
  readonly delay: number;

  constructor(
    delay: number,
    message = `the handler asked to postpone the job by ${String(delay)} ms`,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.delay = millis("delay", delay, 0);
  }
}

/** An item was dead-lettered because its workers kept dying. The queue's next worker reports it. */
export class CrashError extends Error {
  override name = "CrashError";
}

/** A queue handler has reached the timeout of its queue. */
export class TimeLimitError extends Error {
  override name = "TimeLimitError";
}

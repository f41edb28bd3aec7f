import { contentsOf, innerErrors } from "./causes";
import { PermanentError, PostponeError, RetryAfterError } from "./errors";

/** What a handler's error, with all that it contains, asks for. */
export interface Verdict {
  permanent?: boolean;
  /** It contains nothing but postponements. */
  postponed?: boolean;
  delay?: number;
}

const longest = (errors: { delay: number }[]) => errors.reduce((most, { delay }) => Math.max(most, delay), 0);

const isDecision = (error: unknown) =>
  [PermanentError, RetryAfterError, PostponeError].some((type) => error instanceof type);

/** The cause of a handler's decision only explains it. */
const partsOf = (error: unknown) => (isDecision(error) ? [] : innerErrors(error));

/** Prefers PermanentError, and then the longest RetryAfterError. */
export function verdictOf(error: unknown): Verdict {
  const all = contentsOf(error, partsOf);
  const permanent = all.some((each) => each instanceof PermanentError);
  const retries = all.filter((each) => each instanceof RetryAfterError);
  if (retries.length > 0) return { permanent, delay: longest(retries) };
  if (permanent) return { permanent };
  const leaves = all.filter((each) => partsOf(each).length === 0);
  if (leaves.length === 0 || !leaves.every((each) => each instanceof PostponeError)) return {};
  return { postponed: true, delay: longest(leaves) };
}

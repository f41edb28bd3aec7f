// The health check of a registration, by the rules of "coordd register".

import { reasonOf } from "./causes";
import { positive } from "./checks";
import type { Work } from "./held";
import { millis, now, settlesWithin, sleep } from "./time";

export interface CheckOptions {
  /**
   * A health check. It fails if it throws, returns a falsy value other than undefined, or outlasts checkInterval, when
   * its signal aborts. The member is then out of the pool, and listed as failed. The first result decides alone.
   */
  check?: Work<AbortSignal, unknown>;
  /** The time between checks: 2,000 ms by default. */
  checkInterval?: number;
  /** How many failures in a row remove the member: 2 by default. */
  checkFailures?: number;
  /** How many passes in a row add it again: 1 by default. */
  checkPasses?: number;
}

/** Turns the results of a check into a service's health. Without a check, it is always healthy. */
export class Health {
  /** Why the service is unhealthy. */
  problem?: string;
  private readonly check?: CheckOptions["check"];
  private readonly interval: number;
  private readonly failures: number;
  private readonly passes: number;
  private due = 0;
  /** Results in a row that contradict the health. */
  private contrary = 0;

  constructor({ check, checkInterval = 2000, checkFailures = 2, checkPasses = 1 }: CheckOptions) {
    this.check = check;
    this.interval = millis("checkInterval", checkInterval);
    this.failures = positive("checkFailures", checkFailures);
    this.passes = positive("checkPasses", checkPasses);
  }

  async begin(): Promise<void> {
    [this.problem, this.contrary] = [await this.probe(), 0];
  }

  /** Calls act after each further check, until signal aborts. */
  async follow(signal: AbortSignal, act: () => Promise<void>): Promise<void> {
    while (this.check && (await sleep(this.due - now(), signal))) {
      const result = await this.probe();
      if (signal.aborted) return;
      const confirms = !result === !this.problem;
      if (confirms || ++this.contrary >= (result ? this.failures : this.passes)) {
        [this.problem, this.contrary] = [result, 0];
      }
      await act();
    }
  }

  private async probe(): Promise<string | undefined> {
    if (!this.check) return undefined;
    this.due = now() + this.interval;
    const limit = new AbortController();
    const failure = Promise.resolve(limit.signal)
      .then(this.check)
      .then((result) => (result || result === undefined ? undefined : `it returned ${reasonOf(result)}`), reasonOf);
    const answered = await settlesWithin(this.interval, failure);
    if (!answered) limit.abort();
    const cause = answered ? await failure : `no response within ${this.interval} ms`;
    return cause === undefined ? undefined : `health check failed: ${cause}`;
  }
}

import { type Arg, codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { Refusals } from "./refusals";
import { now } from "./time";

const OLD_SERVER_TIME = 1000; // without the options of feature version 9; short, since the jobs have no IDs meanwhile

export interface TriesConfig {
  key: string;
  maxTries: number;
  /** The worker fails if the queue cannot have any. */
  requiresDeadLetters: boolean;
}

/** The options of a worker's RESERVE that the server or the ACL can refuse. Those are left out for a while. */
export class RefusableOptions {
  private readonly refusals = new Refusals();
  private oldServerUntil = -Infinity;

  constructor(
    private readonly sender: Sender,
    private readonly config: TriesConfig,
  ) {}

  choose(): Arg[] {
    const tries = this.refusals.has("MAXTRIES") ? [] : ["MAXTRIES", this.config.maxTries];
    const rules = now() < this.oldServerUntil ? ["SUSPECTS"] : ["CRASHES", "WITHID"];
    return [...tries, "CONCURRENT", ...rules];
  }

  /** Returns whether error has refused one of the options that were sent. */
  adapt(sent: Arg[], error: unknown): boolean {
    const message = codeOf(error) ? (error as Error).message : "";
    if (sent.includes("CRASHES") && message.startsWith("ERR syntax error")) {
      this.oldServerUntil = now() + OLD_SERVER_TIME;
      return true;
    }
    const { key, requiresDeadLetters } = this.config;
    const lacksDeadLetters = /^(NOPERM|ERR a queue with MAXTRIES)/.test(message);
    if (!sent.includes("MAXTRIES") || !lacksDeadLetters || requiresDeadLetters) return false;
    this.refusals.note("MAXTRIES");
    this.sender.report(`"${key}" cannot have dead letters, so its jobs are retried without a limit`, error);
    return true;
  }
}

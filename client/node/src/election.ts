import { checkOptions, DURATION, SIGNAL, TEXT } from "./checks";
import { FencedError, LostError, UnavailableError, UnknownOutcomeError } from "./errors";
import { isPressure, pauseAfter } from "./failover/pressure";
import { fields } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { checkCallback, holding, type Work } from "./held";
import { ttlOf } from "./lease";
import { Claim, type Lock } from "./lock";
import { processName } from "./names";
import { watch } from "./watch";

export interface ElectionOptions {
  /** The name that others see. HOST:PID:RANDOM by default. */
  candidate?: string;
  /** How long a term outlives this process: 10,000 ms by default. */
  ttl?: number;
}

export interface Leader {
  candidate: string;
  token: number;
}

function leaderOf(owner: unknown, token: unknown): Leader {
  return { candidate: String(owner).replace(/\/[^/]*$/, ""), token: Number(token) };
}

/** A candidate. At most one of those that use the same name leads at a time. */
export class Election {
  readonly candidate: string;
  readonly #ttl: number;
  readonly #sender: Sender;

  constructor(
    sender: Sender,
    readonly name: string,
    given: ElectionOptions,
  ) {
    const options = checkOptions(given, { candidate: TEXT, ttl: DURATION });
    this.#sender = sender;
    this.#ttl = ttlOf(options);
    this.candidate = options.candidate ?? processName();
  }

  /** Waits until elected, also through outages, or until signal aborts. The term is a lock: release it to resign. */
  async campaign(options: { signal?: AbortSignal } = {}): Promise<Lock> {
    const { signal } = checkOptions(options, { signal: SIGNAL });
    for (;;) {
      signal?.throwIfAborted();
      try {
        // Each term has its own owner, so that a restarted process does not share its predecessor's token.
        return await new Claim(this.#sender, this.name, { ttl: this.#ttl, signal }, this.candidate).acquire();
      } catch (error) {
        if (!(error instanceof UnavailableError || isPressure(error))) throw error;
        this.#sender.report(`the election "${this.name}" is waiting for the cluster`, error);
        await pauseAfter(error, signal ?? this.#sender.nodes.closed);
      }
    }
  }

  /**
   * Calls lead once elected, and returns its result. If the term is lost, it waits for lead and campaigns again,
   * as it does if lead fails because of an outage. signal cancels a campaign, but not a term.
   */
  async run<T>(lead: Work<Lock, T>, options: { signal?: AbortSignal } = {}): Promise<T> {
    checkCallback(lead);
    for (;;) {
      checkOptions(options, { signal: SIGNAL }).signal?.throwIfAborted();
      let returned = false;
      const work = async (term: Lock) => {
        const result = await lead(term);
        returned = true;
        return result;
      };
      try {
        return await holding(() => this.campaign(options), work);
      } catch (error) {
        const outage = !returned && (error instanceof UnavailableError || error instanceof UnknownOutcomeError);
        if (!(outage || error instanceof LostError || error instanceof FencedError)) throw error;
      }
    }
  }

  /** Returns the current leader. */
  async leader(): Promise<Leader | null> {
    const info = fields(await this.#sender.call(["LOCKINFO", this.#sender.key(this.name)]));
    return info.has("owner") ? leaderOf(info.get("owner"), info.get("token")) : null;
  }

  /** Yields the current leader, if there is one, and then each new one, until signal aborts. */
  async *leaders(options: { signal?: AbortSignal } = {}): AsyncGenerator<Leader, void> {
    const { signal } = checkOptions(options, { signal: SIGNAL });
    let last: string | null = null;
    for await (const { events } of watch(this.#sender, "KEY", this.name, { signal })) {
      for (const { kind, type, member, value } of events) {
        if (kind !== "set" || type !== "lock" || value === last) continue;
        last = value;
        yield leaderOf(member, value);
      }
    }
  }
}

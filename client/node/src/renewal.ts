import { messageOf } from "./causes";
import { LostError, UnavailableError } from "./errors";
import type { Sender } from "./failover/sender";
import type { RenewOptions } from "./renewer";
import { after, controller, now, onAbort, repeat } from "./time";

export const DEFAULT_TTL = 10_000;
export const GONE = "the server no longer has it: it expired, or another client removed it";
const LEASE_ENDED = "its lease has ended"; // or the client was closed, which reports nothing
const CERTAIN_SHARE = 0.9; // of a TTL; the rest allows for clock drift
const PROMPT_REPLY = 100; // asking again would not help a TTL that is too short for this

/** Something that the server grants for a TTL. */
export interface Grant {
  readonly sender: Sender;
  /** For messages. */
  readonly what: string;
  /** If it is set, a loss is reported under this name. */
  readonly role?: string;
  readonly ttl: number;
  /** The grant is lost when this ends. */
  readonly lease?: { readonly signal: AbortSignal };
  /** Renewals go on after the TTL has passed unanswered, until end. The server keeps it through an outage. */
  readonly asksAfterLoss?: boolean;
  /** The result is falsy if it is lost. */
  renew(options: RenewOptions): Promise<unknown>;
}

/** Renews a grant every third of its TTL, and learns of its loss before the server can give it to another. */
export class Renewal {
  private outcome?: "lost" | "released";
  /** Made on demand, because most jobs end before anything has asked for their signal. */
  private aborter?: AbortController;
  private readonly detachers: (() => void)[] = [];
  private deadline = 0;
  /** For the first renewal, and from then on for the deadline. */
  private timer?: NodeJS.Timeout;
  /** Ends the renewals after a loss. */
  private asking?: AbortController;
  /** Of the last renewal. */
  private failure?: unknown;
  /** Whether the server has answered a renewal with its loss. */
  refused = false;

  /** sent is when the request that obtained the grant was sent. */
  constructor(
    readonly grant: Grant,
    sent: number,
  ) {
    this.deadline = sent + CERTAIN_SHARE * grant.ttl;
    this.timer = after(sent + grant.ttl / 3 - now(), () => this.keepRenewing(sent));
    grant.sender.prepareRenewals();
    for (const parent of [grant.sender.nodes.closed, grant.lease?.signal]) {
      this.detachers.push(onAbort(parent, () => this.lose(LEASE_ENDED)));
    }
    if (this.outcome) this.detach();
  }

  /** Aborts with a LostError at the end. */
  get signal(): AbortSignal {
    this.aborter ??= controller();
    this.check();
    this.abortIfEnded();
    return this.aborter.signal;
  }

  get lost(): boolean {
    this.check();
    return this.outcome === "lost";
  }

  /** Stops renewing. The first call counts. */
  end(lost: boolean): void {
    this.asking?.abort();
    if (this.outcome) return;
    this.outcome = lost ? "lost" : "released";
    clearTimeout(this.timer);
    this.abortIfEnded();
    this.detach();
  }

  /** Ends it as lost, and reports why. */
  lose(cause: string): void {
    if (this.outcome) return;
    this.reportLoss(cause);
    this.end(true);
  }

  reportLoss(cause: string): void {
    const { sender, role } = this.grant;
    if (role) sender.report(`lost ${role}`, new LostError(cause));
  }

  /** Reads the clock, because timers do not fire in a busy process. */
  private check(): void {
    if (this.outcome) return;
    if (now() >= this.deadline) this.expire();
    else if (this.grant.lease?.signal.aborted) this.lose(LEASE_ENDED);
  }

  private abortIfEnded(): void {
    if (!this.outcome || !this.aborter || this.aborter.signal.aborted) return;
    this.aborter.abort(new LostError(`${this.grant.what} was ${this.outcome}`));
  }

  private detach(): void {
    for (const detach of this.detachers) detach();
  }

  private keepRenewing(sent: number): void {
    this.awaitDeadline();
    void repeat(sent, this.grant.ttl / 3, this.signal, () => this.attempt());
  }

  private expire(): void {
    const failure = this.failure ?? this.grant.sender.nodes.outage;
    const why = failure ? messageOf(failure) : "no node answered, or this process was paused or busy";
    this.lose(`no renewal was confirmed within its TTL of ${String(this.grant.ttl)} ms: ${why}`);
    if (this.grant.asksAfterLoss) this.keepAsking();
  }

  private keepAsking(): void {
    const { sender, ttl } = this.grant;
    const asking = controller(sender.nodes.closed);
    this.asking = asking;
    const answered = (held: unknown) => {
      if (!held) asking.abort();
      return true;
    };
    const ask = () => this.grant.renew({ ttl, signal: asking.signal }).then(answered, () => false);
    void repeat(now() - ttl / 3, ttl / 3, asking.signal, ask);
  }

  private confirm(sent: number): void {
    this.deadline = Math.max(this.deadline, sent + CERTAIN_SHARE * this.grant.ttl);
    this.awaitDeadline();
  }

  private awaitDeadline(): void {
    clearTimeout(this.timer);
    this.timer = after(this.deadline - now(), () => this.signal.aborted || this.awaitDeadline());
  }

  /** Renews once, and returns whether that succeeded. */
  private async attempt(): Promise<boolean> {
    const { sender, ttl, what } = this.grant;
    const sent = now();
    try {
      if (!(await this.grant.renew({ ttl, signal: this.signal }))) this.refused = true;
      this.failure = undefined;
    } catch (error) {
      this.failure = error;
      if (!this.signal.aborted) sender.report(`renewing ${what} failed`, error);
      return false;
    }
    if (this.refused || this.signal.aborted) {
      this.lose(GONE);
      return false;
    }
    this.confirm(sent);
    return true;
  }
}

/**
 * Starts renewing what a request that was sent at that time has granted. Returns undefined if it has expired.
 * After a late reply too little of the TTL is certain, so it calls confirm until that answers in time.
 */
export async function startRenewal(
  grant: Grant,
  sent: number,
  confirm: () => Promise<unknown>,
): Promise<Renewal | undefined> {
  const giveUpAt = now() + grant.sender.nodes.settings.timeout;
  let inTime = grant.ttl / 3;
  while (now() - sent > inTime) {
    sent = now();
    if (sent > giveUpAt) throw new UnavailableError(`no node confirmed ${grant.what} within its TTL`);
    if (!(await confirm())) return undefined;
    inTime = Math.max((2 / 3) * grant.ttl, PROMPT_REPLY); // slow commands may delay every reply
  }
  return new Renewal(grant, sent);
}

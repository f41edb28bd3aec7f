import { LostError } from "./errors";
import { type Arg, codeOf } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { after, controller, now, sleep } from "./time";

export const DEFAULT_TTL = 10_000;

/** Something that the server grants for a TTL. */
export interface Grant {
  readonly sender: Sender;
  /** For messages. */
  readonly what: string;
  readonly ttl: number;
  /** The grant is lost when this ends. */
  readonly lease?: { readonly signal: AbortSignal };
  /** The command that renews it. Its reply says whether it is still held. */
  readonly renewal: Arg[];
  /** Replaces that command in a cluster that does not know it. */
  renewInOlderCluster?(signal: AbortSignal): Promise<boolean>;
}

/** Renews a grant every third of its TTL, and learns of its loss before the server can give it to another. */
export class Renewal {
  private readonly ended = controller();
  private readonly parents: AbortController;
  private wasLost = false;
  private deadline = 0;
  private timer?: NodeJS.Timeout;
  /** The cluster lacks the options TOKEN and EARLY of feature version 5. */
  private olderCluster = false;

  /** sent is when the request that obtained the grant was sent. */
  constructor(
    readonly grant: Grant,
    sent: number,
  ) {
    this.confirm(sent);
    grant.sender.prepareRenewals();
    this.parents = controller(grant.sender.nodes.closed, grant.lease?.signal);
    this.parents.signal.addEventListener("abort", () => this.end(true));
    if (this.parents.signal.aborted) this.end(true);
    void this.keep(sent);
  }

  /** Aborts with a LostError at the end. It reads the clock, because timers do not fire in a busy process. */
  get signal(): AbortSignal {
    if (now() >= this.deadline || this.grant.lease?.signal.aborted) this.end(true);
    return this.ended.signal;
  }

  get lost(): boolean {
    return this.signal.aborted && this.wasLost;
  }

  /** Stops renewing. The first call counts. */
  end(lost: boolean): void {
    if (this.ended.signal.aborted) return;
    this.wasLost = lost;
    clearTimeout(this.timer);
    this.ended.abort(new LostError(`${this.grant.what} was ${lost ? "lost" : "released"}`));
    this.parents.abort(null);
  }

  /** Returns the result of newer, or else that of the same request for an older cluster. */
  async either<T>(newer: () => Promise<T>, older: () => Promise<T>): Promise<T> {
    if (this.olderCluster) return older();
    return newer().catch((error: unknown) => {
      if (!codeOf(error) || !/^ERR (syntax error|wrong number of arguments)/.test((error as Error).message))
        throw error;
      this.olderCluster = true;
      return older();
    });
  }

  /** The reply may be COMMITTED, which confirms only what was certainly still held when it arrived. */
  private renew(): Promise<unknown> {
    const { grant, signal } = this;
    const send = (...options: Arg[]) => grant.sender.renew([...grant.renewal, ...options], grant.ttl, signal);
    return this.either(
      () => send("EARLY"),
      () => grant.renewInOlderCluster?.(signal) ?? send(),
    );
  }

  private confirm(sent: number): void {
    this.deadline = sent + 0.9 * this.grant.ttl;
    this.awaitDeadline();
  }

  private awaitDeadline(): void {
    clearTimeout(this.timer);
    this.timer = after(this.deadline - now(), () => this.signal.aborted || this.awaitDeadline());
  }

  private async keep(sent: number): Promise<void> {
    const { sender, ttl, what } = this.grant;
    let due = sent + ttl / 3;
    while (await sleep(due - now(), this.signal)) {
      sent = now();
      try {
        if (!(await this.renew()) || this.signal.aborted) return this.end(true);
        this.confirm(sent);
        due = sent + ttl / 3;
      } catch (error) {
        if (error instanceof LostError) return this.end(true);
        sender.report(`renewing ${what} failed`, error);
        due = now() + ttl / 12;
      }
    }
  }
}

/** Starts renewing a new grant. Returns undefined if a wait or a failover has used up its TTL. */
export async function startRenewal(grant: Grant, sent: number): Promise<Renewal | undefined> {
  if (now() - sent > grant.ttl / 3) {
    sent = now();
    if (!(await grant.sender.renew(grant.renewal, grant.ttl))) return undefined;
  }
  return new Renewal(grant, sent);
}

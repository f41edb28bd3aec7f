import { NoMemberError } from "./errors";
import { type Arg, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { Fallback, type Picked } from "./fallback";
import { checkCallback, type Work } from "./held";
import { Member, type MemberOptions } from "./member";
import { millis } from "./time";
import { PoolView } from "./view";

export interface PickOptions {
  /** Picks the same member for the same subject. */
  subject?: string;
  /** Members to skip. */
  exclude?: Iterable<string>;
  /** Chooses among the members last seen while the cluster does not answer within a second. */
  fallback?: boolean;
}

export interface PickLeastOptions extends Pick<PickOptions, "exclude" | "fallback"> {
  /** The longest that the pick counts as load: 30,000 ms by default. */
  ttl?: number;
}

/** A set of live members, usually server addresses, with one rotation for all clients. */
export class Pool {
  readonly #sender: Sender;
  readonly #key: string;

  constructor(
    sender: Sender,
    readonly name: string,
  ) {
    this.#sender = sender;
    this.#key = sender.key(name);
  }

  /** Adds a member, and keeps it in the pool until it leaves or this process dies. */
  async register(name: string, options: MemberOptions = {}): Promise<Member> {
    const member = new Member(this.#sender, this.#key, name, options);
    await member.rejoin();
    return member;
  }

  /** Returns the next member by weighted round robin, or the member for a subject. */
  async pick(options: PickOptions = {}): Promise<string> {
    return (await this.#pick(optional("HASH", options.subject), options)).member;
  }

  /** Calls work with the member that has the least load. It counts as load until work ends. */
  async pickLeast<T>(work: Work<string, T>, { ttl = 30_000, exclude, fallback }: PickLeastOptions = {}): Promise<T> {
    checkCallback(work);
    const picked = await this.#pick(["LEAST", "PX", millis("ttl", ttl)], { exclude, fallback });
    try {
      return await work(picked.member);
    } finally {
      const returning = this.#done(picked);
      if (!fallback) await returning; // or an outage would delay the caller
    }
  }

  /** Loads the pool and keeps the copy current. */
  view(): Promise<PoolView> {
    return PoolView.open(this.#sender, this.name);
  }

  #pick(strategy: Arg[], { subject, exclude = [], fallback }: PickOptions): Promise<Picked> {
    const skipped = typeof exclude === "string" ? [exclude] : [...exclude];
    const exclusion = skipped.length > 0 ? ["EXCLUDE", skipped.length, ...skipped] : [];
    const routeBy = strategy[0] === "HASH" ? undefined : this.#key; // that pick only reads
    const ask = async () => {
      const command = ["PICK", this.#key, ...strategy, ...exclusion];
      const reply = await this.#sender.call<Buffer | [Buffer, number] | null>(command, { routeBy });
      if (reply === null) throw new NoMemberError(`the pool "${this.name}" has no member to pick`);
      return Array.isArray(reply) ? { member: String(reply[0]), ticket: reply[1] } : { member: String(reply) };
    };
    if (!fallback) return ask();
    const discard = (late: Picked) => this.#done(late);
    return Fallback.of(this.#sender, this.#key).pick({ subject, exclude: skipped, ask, discard });
  }

  async #done({ ticket }: Picked): Promise<void> {
    if (ticket === undefined) return;
    await this.#sender
      .call(["PICKDONE", this.#key, ticket], { routeBy: this.#key })
      .catch((error: unknown) => this.#sender.report(`returning a ticket of "${this.name}" failed`, error));
  }
}

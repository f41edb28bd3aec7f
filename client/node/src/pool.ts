import { NoMemberError } from "./errors";
import { type Arg, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { checkCallback, type Work } from "./held";
import { Member, type MemberOptions } from "./member";
import { millis } from "./time";
import { PoolView } from "./view";

export interface PickOptions {
  /** Picks the same member for the same subject. */
  subject?: string;
  /** Members to skip. */
  exclude?: Iterable<string>;
}

export interface PickLeastOptions extends Pick<PickOptions, "exclude"> {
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
  async pick({ subject, exclude }: PickOptions = {}): Promise<string> {
    return String(await this.#pick(optional("HASH", subject), exclude));
  }

  /** Calls work with the member that has the least load. It counts as load until work ends. */
  async pickLeast<T>(work: Work<string, T>, { ttl = 30_000, exclude }: PickLeastOptions = {}): Promise<T> {
    checkCallback(work);
    const [member, ticket] = (await this.#pick(["LEAST", "PX", millis("ttl", ttl)], exclude)) as [Buffer, number];
    try {
      return await work(String(member));
    } finally {
      await this.#sender
        .call(["PICKDONE", this.#key, ticket])
        .catch((error: unknown) => this.#sender.report(`returning a ticket of "${this.name}" failed`, error));
    }
  }

  /** Loads the pool and keeps the copy current. */
  view(): Promise<PoolView> {
    return PoolView.open(this.#sender, this.name);
  }

  async #pick(strategy: Arg[], exclude: Iterable<string> = []): Promise<unknown> {
    const skipped = typeof exclude === "string" ? [exclude] : [...exclude];
    const exclusion = skipped.length > 0 ? ["EXCLUDE", skipped.length, ...skipped] : [];
    const reply = await this.#sender.call(["PICK", this.#key, ...strategy, ...exclusion]);
    if (reply === null) throw new NoMemberError(`the pool "${this.name}" has no member to pick`);
    return reply;
  }
}

import { checkOptions, COUNT, DURATION, FLAG, type Kind, positive, TEXT } from "./checks";
import { NoMemberError } from "./errors";
import { type Arg, optional } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { Fallback, FALLBACK_AFTER, type Picked } from "./fallback";
import { type Fault, faultOf } from "./faults";
import { checkCallback, type Work } from "./held";
import { markDown } from "./marks";
import { Member, MEMBER_KINDS, type MemberOptions } from "./member";
import { ignore, millis, settlesWithin } from "./time";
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

export interface CallOptions {
  /** Whether the request may be sent again although a member may have received it. */
  idempotent?: boolean;
  /** The most members that are tried: 3 by default. */
  attempts?: number;
  /** How long a failing member is out of rotation: 5,000 ms by default. */
  downFor?: number;
}

const SUBJECT: Kind = ["a string", (value) => typeof value === "number" || TEXT[1](value)];
const MEMBERS: Kind = ["an array of strings", (value) => Symbol.iterator in Object(value)];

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
    const member = new Member(this.#sender, this.#key, name, checkOptions(options, MEMBER_KINDS));
    await member.rejoin();
    return member;
  }

  /** Returns the next member by weighted round robin, or the member for a subject. */
  async pick(given: PickOptions = {}): Promise<string> {
    const options = checkOptions(given, { subject: SUBJECT, exclude: MEMBERS, fallback: FLAG });
    return (await this.#pick(optional("HASH", options.subject), options)).member;
  }

  /** Calls work with the member that has the least load. It counts as load until work ends. */
  async pickLeast<T>(work: Work<string, T>, given: PickLeastOptions = {}): Promise<T> {
    checkCallback(work);
    const kinds = { ttl: DURATION, exclude: MEMBERS, fallback: FLAG };
    const { ttl = 30_000, exclude, fallback } = checkOptions(given, kinds);
    const picked = await this.#pick(["LEAST", "PX", millis("ttl", ttl)], { exclude, fallback });
    try {
      return await work(picked.member);
    } finally {
      const returning = this.#done(picked);
      if (!fallback) await returning; // or an outage would delay the caller
    }
  }

  /**
   * Calls work with a member, and returns its result. work should send that member one request.
   *
   * After a network error the member is marked down. Another is tried if no connection was made or the request is
   * idempotent. Otherwise the error is thrown. It picks with fallback.
   */
  async call<T>(work: Work<string, T>, given: CallOptions = {}): Promise<T> {
    checkCallback(work);
    const options = checkOptions(given, { idempotent: FLAG, attempts: COUNT, downFor: DURATION });
    const attempts = positive("attempts", options.attempts ?? 3);
    const downFor = millis("downFor", options.downFor ?? 5000);
    const exclude: string[] = [];
    let previous: unknown;
    let member: string | undefined = await this.pick({ fallback: true });
    for (;;) {
      try {
        return await work(member);
      } catch (error) {
        const fault = faultOf(member, error);
        if (!fault || error === previous) throw error; // the same again is the reason of the caller's own signal
        previous = error;
        await this.#markDown(member, downFor, fault);
        exclude.push(member);
        const mayRepeat = exclude.length < attempts && (options.idempotent === true || !fault.received);
        member = mayRepeat ? await this.pick({ exclude, fallback: true }).catch(ignore) : undefined;
        if (member === undefined) throw error;
      }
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

  /** Returns when the member is marked, or the cluster is slow. Marking continues then. */
  async #markDown(member: string, ms: number, fault: Fault): Promise<void> {
    if (Fallback.of(this.#sender, this.#key).markDown(member, ms)) return;
    const marking = markDown(this.#sender, this.#key, member, ms, fault).catch((error: unknown) =>
      this.#sender.report(`marking down "${member}" in the pool "${this.name}" failed`, error),
    );
    await settlesWithin(FALLBACK_AFTER, marking);
  }

  async #done({ ticket }: Picked): Promise<void> {
    if (ticket === undefined) return;
    await this.#sender
      .call(["PICKDONE", this.#key, ticket], { routeBy: this.#key })
      .catch((error: unknown) => this.#sender.report(`returning a ticket of "${this.name}" failed`, error));
  }
}

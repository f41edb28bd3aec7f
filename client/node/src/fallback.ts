// Picks that continue while the cluster does not answer.

import { createHash } from "node:crypto";
import { NoMemberError, UnavailableError, UnknownOutcomeError } from "./errors";
import { isPressure } from "./failover/pressure";
import { codeOf, fields } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { after, now, settlesWithin } from "./time";
import { parseWeight } from "./view";

const FALLBACK_AFTER = 1000; // it outlasts most failovers
const MIN_REFRESH = 500;
const REFRESH_PER_MEMBER = 1;
const IDLE_REFRESH_RATIO = 10; // an unused pool is read ten times less often than it has been unused
const REFUSAL_PAUSE = 60_000;
const FORGET_AFTER = 24 * 3600_000; // without a pick

/** A member, and its ticket if it has one. */
export interface Picked {
  member: string;
  ticket?: number;
}

export interface PickRequest {
  subject?: string;
  exclude: string[];
  ask(): Promise<Picked>;
  /** Gets the answers that come too late. */
  discard(late: Picked): unknown;
}

interface Member {
  name: string;
  weight: number;
  downUntil: number;
  /** Of the smooth weighted round robin. */
  credit: number;
}

const isUnavailable = (error: unknown) =>
  error instanceof UnavailableError || error instanceof UnknownOutcomeError || isPressure(error);

/** Weighted rendezvous hashing, with the same results as in the Go and Python packages. */
function score({ name, weight }: Member, subject: string): number {
  const digest = createHash("sha256").update(`${subject}\0${name}`).digest();
  return weight / -Math.log((digest.readUInt32BE() + 0.5) / 2 ** 32);
}

function highest(members: Member[], valueOf: (member: Member) => number): Member {
  const valued = members.map((member) => ({ member, value: valueOf(member) }));
  return valued.reduce((best, next) => (next.value > best.value ? next : best)).member;
}

const fallbacks = new WeakMap<Sender, Map<string, Fallback>>();

/** The members of one pool as they were last seen, and whether picks have to make do with them. */
export class Fallback {
  /** Without those that are out of rotation until further notice. */
  private members: Member[] = [];
  private lastPick = now();
  /** The timer of the next refresh, if that was put off because the pool is unused. */
  private idleTimer?: NodeJS.Timeout;
  private outage = false;
  private probes = 0;

  private constructor(
    private readonly sender: Sender,
    private readonly key: string,
  ) {
    void this.refresh();
  }

  static of(sender: Sender, key: string): Fallback {
    const byKey = fallbacks.get(sender) ?? new Map<string, Fallback>();
    const fallback = byKey.get(key) ?? new Fallback(sender, key);
    fallbacks.set(sender, byKey.set(key, fallback));
    return fallback;
  }

  async pick(request: PickRequest): Promise<Picked> {
    this.lastPick = now();
    if (this.idleTimer) void this.refresh();
    if (this.members.length === 0 || this.sender.nodes.closed.aborted) return request.ask();
    if (this.outage) {
      if (this.probes === 0) void this.finish(request.ask(), request); // a read would not show that the outage is over
      return this.choose(request);
    }
    const asking = request.ask();
    try {
      if (await settlesWithin(FALLBACK_AFTER + this.sender.nodes.routes.maxDelay, asking)) return await asking;
      void this.finish(asking, request);
      this.beginOutage(new UnavailableError("no node answered within a second"));
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      this.beginOutage(error);
    }
    return this.choose(request);
  }

  private beginOutage(cause: unknown): void {
    if (this.outage) return;
    this.outage = true;
    this.sender.report(
      `the pool "${this.key}" is balanced over the members last seen until the cluster answers`,
      cause,
    );
  }

  /** Awaits a pick that no caller waits for. Its answer ends the outage. */
  private async finish(asking: Promise<Picked>, request: PickRequest): Promise<void> {
    this.probes++;
    const late = await asking.catch((error: unknown) => {
      this.outage &&= isUnavailable(error);
    });
    this.probes--;
    if (!late) return;
    this.outage = false;
    request.discard(late);
  }

  /** Takes a member that is down for a while only if there is no other. */
  private choose({ subject, exclude }: PickRequest): Picked {
    const allowed = this.members.filter(({ name }) => !exclude.includes(name));
    const up = allowed.filter(({ downUntil }) => downUntil <= now());
    const members = up.length > 0 ? up : allowed;
    if (members.length === 0) {
      throw new NoMemberError(`the cluster does not answer, and the pool "${this.key}" had no member to pick`);
    }
    if (subject !== undefined) return { member: highest(members, (member) => score(member, subject)).name };
    for (const member of members) member.credit += member.weight;
    const best = highest(members, ({ credit }) => credit);
    for (const { weight } of members) best.credit -= weight;
    return { member: best.name };
  }

  private async refresh(): Promise<void> {
    clearTimeout(this.idleTimer);
    this.idleTimer = undefined;
    const pause = await this.read();
    const idle = now() - this.lastPick;
    if (this.sender.nodes.closed.aborted || idle > FORGET_AFTER) {
      fallbacks.get(this.sender)?.delete(this.key);
      return;
    }
    const timer = after(Math.max(pause, idle / IDLE_REFRESH_RATIO), () => void this.refresh()).unref();
    if (idle / IDLE_REFRESH_RATIO > pause) this.idleTimer = timer;
  }

  /** Returns the pause before the next read. */
  private async read(): Promise<number> {
    let info: Map<string, unknown>;
    try {
      info = fields(await this.sender.call(["PICKINFO", this.key]));
    } catch (error) {
      if (!isUnavailable(error)) this.members = [];
      return codeOf(error) === "NOPERM" ? REFUSAL_PAUSE : MIN_REFRESH;
    }
    const credits = new Map(this.members.map(({ name, credit }) => [name, credit]));
    this.members = [...info.keys()].sort().flatMap((name) => {
      const about = fields(info.get(name));
      const weight = parseWeight(String(about.get("weight")));
      const upIn = Number(about.get("up-in"));
      const usable = String(about.get("state")) !== "drained" && upIn >= 0 && weight > 0;
      return usable ? [{ name, weight, downUntil: now() + upIn, credit: credits.get(name) ?? 0 }] : [];
    });
    return Math.max(MIN_REFRESH, info.size * REFRESH_PER_MEMBER);
  }
}

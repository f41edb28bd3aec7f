// Picks that continue while the cluster does not answer.

import { NoMemberError, UnavailableError, UnknownOutcomeError } from "./errors";
import { isPressure } from "./failover/pressure";
import { type Arg, codeOf, fields } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { type Candidate, choose, hashName } from "./rendezvous";
import { after, ignore, now, settlesWithin, sleep } from "./time";
import { parseWeight } from "./view";

export const FALLBACK_AFTER = 1000; // it outlasts most failovers
const PROBE_PAUSE = 250; // after a pick that has not ended an outage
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

interface Member extends Candidate {
  id: string;
  downUntil: number;
  /** Of the smooth weighted round robin. */
  credit: number;
}

const isUnavailable = (error: unknown) =>
  error instanceof UnavailableError || error instanceof UnknownOutcomeError || isPressure(error);

/** Sends a pick that no caller waits for. */
async function isAnswered(request: PickRequest): Promise<boolean> {
  try {
    request.discard(await request.ask());
    return true;
  } catch (error) {
    return !isUnavailable(error);
  }
}

/** Returns an argument as it is sent. */
const bytesOf = (arg: Arg) => (Buffer.isBuffer(arg) ? arg : Buffer.from(String(arg)));

/** Tells apart even names that are not UTF-8. */
const idOf = (name: Arg) => bytesOf(name).toString("latin1");

function newMember(id: string): Omit<Member, "weight" | "downUntil"> {
  const rawName = Buffer.from(id, "latin1");
  return { id, rawName, nameHash: hashName(rawName), credit: 0 };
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
  private forgotten = false;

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
    if (this.outage) return this.choose(request);
    const asking = request.ask();
    try {
      if (await settlesWithin(FALLBACK_AFTER + this.sender.nodes.routes.maxDelay, asking)) return await asking;
      asking.then((late) => request.discard(late), ignore);
      this.beginOutage(new UnavailableError("no node answered within a second"), request);
    } catch (error) {
      if (!isUnavailable(error)) throw error;
      this.beginOutage(error, request);
    }
    return this.choose(request);
  }

  /** Keeps a member from being chosen for so many milliseconds. Returns whether there is an outage. */
  markDown(name: string, ms: number): boolean {
    const member = this.members.find(({ id }) => id === idOf(name));
    if (member) member.downUntil = Math.max(member.downUntil, now() + ms);
    return this.outage;
  }

  private beginOutage(cause: unknown, request: PickRequest): void {
    if (this.outage) return;
    this.outage = true;
    this.sender.report(
      `the pool "${this.key}" is balanced over the members last seen until the cluster answers`,
      cause,
    );
    void this.probe(request);
  }

  /** Repeats the pick that has begun the outage until it is answered. A read would not show that writes work. */
  private async probe(request: PickRequest): Promise<void> {
    while (!(await isAnswered(request))) {
      if (this.forgotten || !(await sleep(PROBE_PAUSE, this.sender.nodes.closed))) return;
    }
    this.outage = false;
    this.sender.report(
      "the fallback has ended",
      new Error(`the cluster answers picks from the pool "${this.key}" again`),
    );
  }

  /** Takes a member that is down for a while only if there is no other. */
  private choose({ subject, exclude }: PickRequest): Picked {
    const excluded = new Set(exclude.map(idOf));
    const allowed = this.members.filter(({ id }) => !excluded.has(id));
    const time = now();
    const up = allowed.filter(({ downUntil }) => downUntil <= time);
    const members = up.length > 0 ? up : allowed;
    if (members.length === 0) {
      throw new NoMemberError(`the cluster does not answer, and the pool "${this.key}" had no member to pick`);
    }
    if (subject !== undefined) return { member: String(choose(members, bytesOf(subject)).rawName) };
    for (const member of members) member.credit += member.weight;
    const best = members.reduce((richest, next) => (next.credit > richest.credit ? next : richest));
    for (const { weight } of members) best.credit -= weight;
    return { member: String(best.rawName) };
  }

  private async refresh(): Promise<void> {
    clearTimeout(this.idleTimer);
    this.idleTimer = undefined;
    const pause = await this.read();
    const idle = now() - this.lastPick;
    if (this.sender.nodes.closed.aborted || idle > FORGET_AFTER) {
      fallbacks.get(this.sender)?.delete(this.key);
      this.forgotten = true;
      return;
    }
    const timer = after(Math.max(pause, idle / IDLE_REFRESH_RATIO), () => void this.refresh()).unref();
    if (idle / IDLE_REFRESH_RATIO > pause) this.idleTimer = timer;
  }

  /** Returns the pause before the next read. */
  private async read(): Promise<number> {
    let info: Map<string, unknown>;
    try {
      const reply = await this.sender.call<unknown[]>(["PICKINFO", this.key]);
      info = fields(reply.map((part) => (Buffer.isBuffer(part) ? idOf(part) : part)));
    } catch (error) {
      if (!isUnavailable(error)) this.members = [];
      return codeOf(error) === "NOPERM" ? REFUSAL_PAUSE : MIN_REFRESH;
    }
    const known = new Map(this.members.map((member) => [member.id, member]));
    this.members = [...info.keys()].sort().flatMap((id) => {
      const about = fields(info.get(id));
      const weight = parseWeight(String(about.get("weight")));
      const upIn = Number(about.get("up-in"));
      const usable = String(about.get("state")) !== "drained" && upIn >= 0 && weight > 0;
      return usable ? [{ ...(known.get(id) ?? newMember(id)), weight, downUntil: now() + upIn }] : [];
    });
    return Math.max(MIN_REFRESH, info.size * REFRESH_PER_MEMBER);
  }
}

import { now, sleep } from "../time";
import type { Nodes } from "./nodes";
import { Session } from "./session";

const MAX_SESSIONS = 32;
const SLOW_REPLY = 50;
const SLOW_FOR = 10_000; // during a slow command all replies come together, so at times none is outstanding
const COLLECT_FOR = 40; // a TTL of 2 s has little more to spare when COMMITTED takes a second

/**
 * The sessions for early renewals. One is enough while replies are prompt. Otherwise renewals are collected into
 * batches, each with an idle session, so that none waits for another's reply.
 */
export class Batches {
  readonly sessions: Session[] = [];
  private slowUntil = 0;
  private collecting?: Promise<Session>;

  constructor(
    private readonly nodes: Nodes,
    private readonly db: number,
  ) {
    this.add();
  }

  /** Returns the session on which to send a renewal at once. */
  async next(): Promise<Session> {
    const slow = this.sessions.some((session) => session.waitingSince < now() - SLOW_REPLY);
    if (slow) this.slowUntil = now() + SLOW_FOR;
    if (now() >= this.slowUntil) return this.sessions[0];
    this.collecting ??= this.collect();
    return this.collecting;
  }

  private async collect(): Promise<Session> {
    await sleep(COLLECT_FOR, this.nodes.closed);
    this.collecting = undefined;
    const idle = this.sessions.find((session) => !session.waitingAt);
    if (idle) return idle;
    return this.sessions.length < MAX_SESSIONS ? this.add() : this.sessions[0];
  }

  private add(): Session {
    const session = new Session(this.nodes, { db: this.db });
    this.sessions.push(session);
    return session;
  }
}

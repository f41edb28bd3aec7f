import { now, sleep } from "../time";
import type { Nodes } from "./nodes";
import { Session } from "./session";

const MAX_SESSIONS = 16;
const SLOW_REPLY = 50;
const PAUSE_PER_BATCH = 25;

/**
 * The sessions for early renewals. One is enough while replies are prompt. Otherwise renewals are collected into
 * batches, each with an idle session, so that none waits for another's reply.
 */
export class Batches {
  readonly sessions: Session[] = [];
  private collecting?: Promise<Session>;

  constructor(
    private readonly nodes: Nodes,
    private readonly db: number,
  ) {
    this.add();
  }

  /** Returns the session on which to send a renewal at once. */
  async next(): Promise<Session> {
    const slow = this.sessions.filter((session) => session.waitingSince < now() - SLOW_REPLY);
    if (slow.length === 0) return this.sessions[0];
    this.collecting ??= this.collect(PAUSE_PER_BATCH * slow.length);
    return this.collecting;
  }

  private async collect(pause: number): Promise<Session> {
    await sleep(pause, this.nodes.closed);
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

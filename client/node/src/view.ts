import { EventEmitter, once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { checkOptions, SIGNAL } from "./checks";
import { ClosedError, ReplyError } from "./errors";
import { isPressure } from "./failover/pressure";
import { codeOf, fields } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import { now } from "./time";
import { type Update, watch } from "./watch";

/** The members of a pool and their weights, which are 1 in a set. A drained member has weight 0. */
export type Members = ReadonlyMap<string, number>;

/** As in PICKINFO. */
export type MemberState = "up" | "down" | "drained";
type States = ReadonlyMap<string, MemberState>;

/** Whether a member is marked down. */
export type MemberHealth = "up" | "down";

/** What CHANGES does not report of a member. A drain hides its health in its state. */
interface Marking {
  state: MemberState;
  health: MemberHealth;
}
type Markings = ReadonlyMap<string, Marking>;

function markingOf(about: unknown): Marking {
  const info = fields(about);
  return { state: String(info.get("state")) as MemberState, health: info.get("up-in") === 0 ? "up" : "down" };
}

const REFUSAL_PAUSE = 60_000; // after NOPERM, which fills the ACL log

/** A local copy of a pool. It always shows a state that the pool has had, including members marked down. */
export class PoolView {
  readonly #sender: Sender;
  readonly #closing = new AbortController();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #members: Members = new Map();
  /** As stored. */
  #weights: Members = new Map();
  #states: States = new Map();
  #health: ReadonlyMap<string, MemberHealth> = new Map();
  #marked: Markings = new Map();
  /** When the cluster last refused to list those. */
  #refusedAt = -Infinity;
  #error?: Error;
  #wrongType?: Error;

  private constructor(
    sender: Sender,
    readonly name: string,
  ) {
    this.#sender = sender;
  }

  static async open(sender: Sender, name: string): Promise<PoolView> {
    const view = new PoolView(sender, name);
    view.#follow().catch((error: Error) => view.#stop(error));
    await once(view.#changes, "change");
    const error = view.#error ?? view.#wrongType;
    if (!error) return view;
    view.close();
    throw error;
  }

  /** A snapshot, which later changes replace. */
  get members(): Members {
    return this.#members;
  }

  /** A snapshot of each member's state. A mark of PICKMARK shows within about 5 s. */
  get states(): ReadonlyMap<string, MemberState> {
    return this.#states;
  }

  /** A snapshot of each member's health. Unlike in states, a drain does not hide a mark. */
  get health(): ReadonlyMap<string, MemberHealth> {
    return this.#health;
  }

  /** Why members is out of date: no node can serve, the key is not a pool, or the view has stopped. */
  get error(): Error | undefined {
    return this.#error ?? this.#wrongType ?? this.#sender.nodes.outage;
  }

  /** Waits until ready(members) is true, and returns them. Throws if the view stops or signal aborts. */
  async waitFor(ready: (members: Members) => boolean, options: { signal?: AbortSignal } = {}): Promise<Members> {
    const { signal } = checkOptions(options, { signal: SIGNAL });
    while (!ready(this.#members)) {
      this.#closing.signal.throwIfAborted();
      await once(this.#changes, "change", { signal });
    }
    return this.#members;
  }

  /** Stops following the pool. members keeps the last state. */
  close(): void {
    this.#stop(new ClosedError("the view is closed"));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #stop(error: Error): void {
    this.#closing.abort(error);
    this.#fail(error);
  }

  #fail(error: Error): void {
    this.#error = error;
    this.#changes.emit("change");
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    for await (const update of watch(this.#sender, "KEY", this.name, { signal }, (error) => this.#fail(error))) {
      const marked = await this.#readMarks(signal);
      if (!signal.aborted) this.#apply(update, marked);
    }
  }

  /** Follows each update, so that a drained member never appears with its weight. */
  async #readMarks(signal: AbortSignal): Promise<Markings> {
    if (now() < this.#refusedAt + REFUSAL_PAUSE) return new Map();
    try {
      const info = fields(await this.#sender.call(["PICKINFO", this.#sender.key(this.name), "MARKED"], { signal }));
      return new Map([...info].map(([member, about]) => [member, markingOf(about)]));
    } catch (error) {
      if (!codeOf(error) || isPressure(error)) return this.#marked;
      if (codeOf(error) === "NOPERM") this.#refusedAt = now();
      return new Map();
    }
  }

  #apply({ reset, events }: Update, marked: Markings): void {
    this.#error = undefined;
    if (!reset && events.length === 0 && isDeepStrictEqual(marked, this.#marked)) return;
    const members = new Map(reset ? [] : this.#weights);
    if (reset) this.#wrongType = undefined;
    for (const { kind, type, member, value } of events) {
      if (kind !== "del" && kind !== "expire") {
        if (type === "set" || type === "zset") members.set(member ?? "", parseWeight(value || "1"));
        else this.#wrongType = new ReplyError(`WRONGTYPE the pool "${this.name}" is a ${type}`);
      } else if (member === null) {
        members.clear();
        this.#wrongType = undefined;
      } else {
        members.delete(member);
      }
    }
    this.#weights = members;
    this.#marked = marked;
    this.#members = new Map([...members].map(([m, weight]) => [m, marked.get(m)?.state === "drained" ? 0 : weight]));
    this.#states = new Map(
      [...members].map(([m, weight]) => [m, marked.get(m)?.state ?? (weight > 0 ? "up" : "drained")]),
    );
    this.#health = new Map([...members.keys()].map((m) => [m, marked.get(m)?.health ?? "up"]));
    this.#changes.emit("change");
  }
}

export function parseWeight(score: string): number {
  return Number(score.replace("inf", "Infinity"));
}

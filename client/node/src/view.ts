import { EventEmitter, once } from "node:events";
import { ClosedError, ReplyError } from "./errors";
import type { Sender } from "./failover/sender";
import { type Update, watch } from "./watch";

/** The members of a pool and their weights, which are 1 in a set. */
export type Members = ReadonlyMap<string, number>;

/** A local copy of a pool. It always shows a state that the pool has had, including members marked down. */
export class PoolView {
  readonly #sender: Sender;
  readonly #closing = new AbortController();
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #members: Members = new Map();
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

  /** Why members is out of date: no node can serve, the key is not a pool, or the view has stopped. */
  get error(): Error | undefined {
    return this.#error ?? this.#wrongType ?? this.#sender.nodes.outage;
  }

  /** Waits until ready(members) is true, and returns them. Throws if the view stops or signal aborts. */
  async waitFor(ready: (members: Members) => boolean, { signal }: { signal?: AbortSignal } = {}): Promise<Members> {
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
      if (!signal.aborted) this.#apply(update);
    }
  }

  #apply({ reset, events }: Update): void {
    this.#error = undefined;
    if (!reset && events.length === 0) return;
    const members = new Map(reset ? [] : this.#members);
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
    this.#members = members;
    this.#changes.emit("change");
  }
}

export function parseWeight(score: string): number {
  return Number(score.replace("inf", "Infinity"));
}

import { type Arg, codeOf, snapshot } from "./failover/protocol";
import { Refusals } from "./refusals";

/** In bytes. A larger push may outlast its attempt at a healthy leader, and be written twice. */
const MAX_ROUTED_PUSH = 2 ** 20;

/** A denial of the command itself, rather than of its key. */
const NO_QUEUEPUSH = /^NOPERM .*'queuepush'/;

interface PushSender {
  call(args: Arg[], options: { routeBy?: string }): Promise<unknown>;
}

function routeOf(key: string, items: (string | Buffer)[]): { routeBy?: string } {
  const size = items.reduce((sum, item) => sum + Buffer.byteLength(item), 0);
  return { routeBy: size <= MAX_ROUTED_PUSH ? key : undefined };
}

/** Sends the pushes of a client's queues: QUEUEPUSH, which also lists the queue, or LPUSH where that is refused. */
export class Pusher {
  private readonly refusals = new Refusals();
  /** The last QUEUEPUSH, until it is answered. No later LPUSH may overtake the one that replaces it. */
  private unanswered?: Promise<unknown>;

  constructor(private readonly sender: PushSender) {}

  /** Returns whether the item was added. */
  async pushUnique(key: string, id: string, item: string | Buffer, options: Arg[]): Promise<boolean> {
    return Boolean(await this.sender.call(["QUEUEPUSHNX", key, id, item, ...options], routeOf(key, [item])));
  }

  async push(key: string, items: (string | Buffer)[]): Promise<void> {
    const options = routeOf(key, items);
    const args = snapshot([key, ...items]);
    if (!this.refusals.has("QUEUEPUSH")) {
      const reply = this.sender.call(["QUEUEPUSH", ...args], options);
      this.unanswered = reply;
      try {
        await reply;
        return;
      } catch (error) {
        if (codeOf(error) && NO_QUEUEPUSH.test((error as Error).message)) this.refusals.note("QUEUEPUSH");
        else if (codeOf(error) !== "NOPERM") throw error; // an ACL selector may allow only LPUSH on this key
      } finally {
        if (this.unanswered === reply) this.unanswered = undefined;
      }
    } else if (this.unanswered) {
      try {
        await this.unanswered; // directly, so that the waiting pushes resume in the order of their calls
      } catch {
        // Its own push handles that.
      }
    }
    await this.sender.call(["LPUSH", ...args], options);
  }
}

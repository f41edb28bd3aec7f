import type { EventEmitter } from "node:events";
import { type Command, Redis } from "ioredis";
import { ClosedError } from "../errors";
import { splitAddress } from "../options";
import { ignore } from "../time";
import { dialOptions, isPermanent } from "./connection";
import type { Dependent, Nodes } from "./nodes";

const RECONNECT_AFTER = 100;
const EVENTS = ["message", "pmessage", "smessage"].flatMap((name) => [name, `${name}Buffer`]);

/** The connection for subscriptions. It follows the current node, where ioredis subscribes again. */
export class Subscriber extends Redis implements Dependent {
  waitingAt: string | undefined;
  private readonly unanswered = new Set<Command>();

  constructor(
    private readonly nodes: Nodes,
    client: EventEmitter & Pick<Redis, "silentEmit">,
  ) {
    super({
      ...dialOptions(nodes.settings),
      autoResubscribe: nodes.settings.autoResubscribe,
      commandTimeout: nodes.settings.timeout,
      lazyConnect: true,
      maxRetriesPerRequest: null,
      retryStrategy: () => RECONNECT_AFTER,
    });
    for (const event of EVENTS) this.on(event, (...args: unknown[]) => client.emit(event, ...args));
    this.on("reconnecting", () => nodes.suspect());
    this.on("error", (error) => {
      Reflect.deleteProperty(error, "command"); // that of a failed login has the password
      if (isPermanent(error)) client.silentEmit("error", error);
    });
    nodes.dependents.add(this);
    nodes.watch();
  }

  override connect(): Promise<void> {
    this.waitingAt = this.nodes.current;
    Object.assign(this.options, dialOptions(this.nodes.settings), splitAddress(this.waitingAt));
    return super.connect();
  }

  override sendCommand(command: Command): unknown {
    this.unanswered.add(command);
    // The catch also covers resubscriptions, whose failure ioredis leaves unhandled.
    void command.promise.catch(ignore).then(() => this.unanswered.delete(command));
    return super.sendCommand(command);
  }

  async drain(): Promise<void> {
    await Promise.allSettled([...this.unanswered].map((command) => command.promise));
  }

  leave(address: string): void {
    if (address === this.waitingAt) this.stream?.destroy();
  }

  close(): void {
    this.disconnect();
    for (const command of this.unanswered) command.reject(new ClosedError());
  }
}

import type { EventEmitter } from "node:events";
import { type Command, Redis } from "ioredis";
import { ClosedError } from "../errors";
import { splitAddress } from "../options";
import { ignore } from "../time";
import { type Connection, dialOptions, identify, isPermanent, type Link } from "./connection";
import type { Dependent, Nodes } from "./nodes";

export const INVALIDATIONS = "__redis__:invalidate";
const RECONNECT_AFTER = 100;
const EVENTS = ["message", "pmessage", "smessage"].flatMap((name) => [name, `${name}Buffer`]);

/** The connection for subscriptions. It follows the current node, where ioredis subscribes again. */
export class Subscriber extends Redis implements Dependent {
  waitingAt: string | undefined;
  private readonly unanswered = new Set<Command>();
  private adopted?: Connection;
  /** The latest attempt to connect, until it is closed. */
  private link?: Link;
  private identified?: Link;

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
    this.on("ready", () => this.identify());
    this.on("close", () => (this.link = undefined));
    // The client's own status may stay ready, but the application must learn that it has missed messages.
    const forward = (...events: string[]) => events.forEach((event) => nodes.closed.aborted || client.emit(event));
    this.once("ready", () => this.on("ready", () => forward("connect", "ready")));
    this.on("ready", () => this.once("close", () => forward("close", "reconnecting")));
    this.on("error", (error) => {
      Reflect.deleteProperty(error, "command"); // that of a failed login has the password
      if (isPermanent(error)) client.silentEmit("error", error);
    });
    nodes.dependents.add(this);
    nodes.watch();
  }

  get links(): Link[] {
    const adopted = this.adopted?.failure ? undefined : this.adopted;
    return [this.link, adopted].filter((link) => link !== undefined);
  }

  override connect(): Promise<void> {
    this.waitingAt = this.nodes.current;
    this.link = { address: this.waitingAt, close: () => this.stream?.destroy() };
    Object.assign(this.options, dialOptions(this.nodes.settings), splitAddress(this.waitingAt));
    return super.connect();
  }

  /** Sends HELLO once on each connection. It must precede the subscriptions, which ioredis renews before "ready". */
  private identify(): void {
    const { link } = this;
    if (!link || link === this.identified || this.status !== "ready") return;
    this.identified = link;
    void identify(this).then((process) => (link.process = process));
  }

  override sendCommand(command: Command): unknown {
    this.identify();
    const channels = command.args.map(String);
    if (/^unsubscribe$/i.test(command.name) && (channels.length === 0 || channels.includes(INVALIDATIONS)))
      this.dropAdopted();
    this.unanswered.add(command);
    // The catch also covers resubscriptions, whose failure ioredis leaves unhandled.
    void command.promise.catch(ignore).then(() => this.unanswered.delete(command));
    return super.sendCommand(command);
  }

  /** Also subscribes the connection whose CLIENT ID the application may have given to CLIENT TRACKING as REDIRECT. */
  adopt(connection: Connection, subscribe: Command): void {
    this.dropAdopted();
    this.adopted = connection;
    connection.onClosed = () => this.adopted === connection && this.stream?.destroy();
    for (const event of EVENTS) connection.redis.on(event, (...args: unknown[]) => this.emit(event, ...args));
    const subscribed = connection.redis.subscribe(INVALIDATIONS).catch(ignore);
    const { resolve } = subscribe;
    subscribe.resolve = (reply) => void subscribed.then(() => resolve(reply));
    this.sendCommand(subscribe);
  }

  private dropAdopted(): void {
    this.adopted?.close();
    this.adopted = undefined;
  }

  async drain(): Promise<void> {
    await Promise.allSettled([...this.unanswered].map((command) => command.promise));
  }

  leave(address: string): void {
    if (address === this.adopted?.address) this.dropAdopted();
    if (address === this.waitingAt) this.stream?.destroy();
  }

  close(): void {
    this.dropAdopted();
    this.disconnect();
    for (const command of this.unanswered) command.reject(new ClosedError());
  }
}

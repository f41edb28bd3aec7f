import { type Callback, type Command, Redis } from "ioredis";
import { ClosedError, UnavailableError } from "../errors";
import { type Addresses, type ClientOptions, type Settings, settingsOf, splitAddress } from "../options";
import { ignore, settlesWithin } from "../time";
import { dialOptions } from "./connection";
import { Dispatcher } from "./dispatcher";
import { Nodes } from "./nodes";
import { upper } from "./protocol";
import { Sender } from "./sender";
import { CLOSE_TIMEOUT } from "./session";

/** What lasts from connect to disconnect. */
interface Transport {
  nodes: Nodes;
  dispatcher: Dispatcher;
  /** By database. */
  senders: Map<number, Sender>;
  quitting?: Promise<void>;
}

/** An ioredis client whose commands go to a Dispatcher. The connection of the base class is never opened. */
export class FailoverRedis extends Redis {
  declare options: Settings;
  private transport: Transport;

  /** Connects in the background, unless lazyConnect is set. */
  constructor(addresses: Addresses | ClientOptions, options: ClientOptions = {}) {
    const listed = typeof addresses === "string" || Array.isArray(addresses);
    const settings = settingsOf({ ...options, ...(listed ? { nodes: addresses } : (addresses as ClientOptions)) });
    super({ ...settings, lazyConnect: true } as object);
    this.options.lazyConnect = settings.lazyConnect ?? false;
    this.transport = this.newTransport();
    if (!settings.lazyConnect) this.connectInBackground();
  }

  /** Resolves when a node has answered. If none does it rejects, and the client keeps trying until disconnect. */
  override connect(callback?: Callback<void>): Promise<void> {
    const opened = this.openTransport();
    if (callback) opened.then(() => callback(null), callback);
    return opened;
  }

  /** Closes the client at once. It releases nothing: what it held expires. */
  override disconnect(reconnect = false): void {
    const { nodes, dispatcher } = this.transport;
    if (reconnect) dispatcher.session.leave(nodes.current);
    else void this.closeTransport(nodes);
  }

  /** Returns an independent client of the same cluster. */
  override duplicate(override?: ClientOptions): this;
  // A second signature makes it compatible with the generic one of ioredis 6.
  override duplicate(override?: ClientOptions): never;
  override duplicate(override: ClientOptions = {}): this {
    const Class = this.constructor as new (options: ClientOptions) => this;
    const nodes = override.host || override.port ? undefined : this.transport.nodes.known;
    return new Class({ ...this.options, nodes, ...override });
  }

  /** Monitors the current node, without failover. */
  override monitor(callback?: Callback<Redis>): Promise<Redis> {
    const options = { ...dialOptions(this.options), ...splitAddress(this.transport.nodes.current), lazyConnect: true };
    return new Redis(options).monitor(callback);
  }

  override get mode(): Redis["mode"] {
    return this.transport?.dispatcher.subscriber?.mode ?? "normal";
  }

  override sendCommand(command: Command, pipeline?: object): unknown {
    const { commandTimeout, enableOfflineQueue } = this.options;
    const { transport } = this;
    command.setReplyContext?.(this.options); // since ioredis 6
    if (this.status === "wait") this.connectInBackground();
    // Refusing a part of a transaction would leave it open, and later writes would only be queued.
    const mayWait = enableOfflineQueue || transport.dispatcher.inTransaction;
    if (this.status === "end" || transport.quitting) {
      command.reject(new ClosedError());
    } else if (upper(command.name) === "QUIT") {
      transport.quitting = this.drainTransport(transport).then(() => void command.resolve(Buffer.from("OK")));
    } else if (!mayWait && this.status !== "ready") {
      command.reject(new UnavailableError("no node is ready, and enableOfflineQueue is false"));
    } else {
      if (commandTimeout) command.setTimeout(commandTimeout);
      transport.dispatcher.dispatch(command, pipeline);
    }
    return command.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.status !== "end") await (this.transport.quitting ?? this.quit());
  }

  /** The sender for the selected database. What is made with it stays there after another SELECT. */
  protected sender(): Sender {
    if (this.status === "wait") this.connectInBackground();
    const { nodes, dispatcher, senders } = this.transport;
    const sender = senders.get(dispatcher.db) ?? new Sender(nodes, dispatcher.db);
    senders.set(dispatcher.db, sender);
    return sender;
  }

  private newTransport(): Transport {
    const nodes: Nodes = new Nodes(this.options, () => {
      if (this.status !== "connecting") this.showHealth(nodes.outage);
    });
    return { nodes, dispatcher: new Dispatcher(nodes, this), senders: new Map() };
  }

  private connectInBackground(): void {
    this.connect().catch((error: unknown) => this.silentEmit("error", error));
  }

  private async openTransport(): Promise<void> {
    if (this.status === "end") {
      this.options.nodes = this.transport.nodes.known;
      this.transport = this.newTransport();
    } else if (this.status !== "wait" && this.status !== "reconnecting") {
      throw new Error("Redis is already connecting/connected");
    }
    const { nodes, dispatcher } = this.transport;
    this.announce("connecting");
    const failure = await Promise.all([nodes.open(), dispatcher.open()]).then(ignore, (error: Error) => error);
    nodes.closed.throwIfAborted();
    this.showHealth(failure);
    if (failure) {
      nodes.suspect();
      throw failure;
    }
  }

  private async drainTransport({ nodes, dispatcher, senders }: Transport): Promise<void> {
    await dispatcher.drain();
    await settlesWithin(CLOSE_TIMEOUT, Promise.all([...senders.values()].map((sender) => sender.drain())));
    await this.closeTransport(nodes);
  }

  private async closeTransport(nodes: Nodes): Promise<void> {
    if (nodes.closed.aborted) return;
    this.announce("close", "end");
    await nodes.close();
  }

  private showHealth(outage: Error | undefined): void {
    Object.assign(this.options, splitAddress(this.transport.nodes.current));
    if (outage && this.status !== "reconnecting") this.announce("close", "reconnecting");
    else if (!outage && this.status !== "ready") this.announce("connect", "ready");
  }

  private announce(...statuses: Redis["status"][]): void {
    for (const status of statuses) {
      this.status = status;
      process.nextTick(() => this.emit(status));
    }
  }
}

import Denque from "denque";
import { Command, Redis, type RedisOptions } from "ioredis";
import { ReplyError, ServerTooOldError } from "../errors";
import { splitAddress } from "../options";
import { ignore, now } from "../time";
import { type Arg, codeOf, fields, upper } from "./protocol";

const IDS_PER_PROCESS = 2 ** 24;
// A node that closes a connection so soon after a timeout has run none of its remaining commands.
const OUTAGE_CLOSE_WITHIN = 1000;

/** A connection, as far as Backends needs to know it. */
export interface Link {
  readonly address: string;
  /** The server process that it has reached: undefined while it opens, and 0 if HELLO has failed. */
  process?: number;
  close(): void;
}

/** Asks for the server process behind a connection. HELLO without arguments keeps the protocol. */
export async function identify(redis: Redis): Promise<number> {
  const reply = await redis.call("HELLO").catch(ignore);
  const id: unknown = Array.isArray(reply) ? fields(reply).get("id") : (reply as { id?: unknown } | undefined)?.id;
  return Math.floor(Number(id) / IDS_PER_PROCESS) || 0;
}

export const TOO_OLD =
  "the server is not coordd 0.9.0 or later, or is held below feature version 9; " +
  "upgrade it (or, if this is a Sentinel port, use the ordinary port)";

/** Asks on each new connection of a client whether the server is recent enough, until one is. */
export class ServerCheck {
  private passed = false;

  /**
   * QUEUEFIND came with coordd 0.9.0. Without arguments it runs nothing, and its refusal says whether the server has
   * it. Unlike INFO, that needs no permission, and does not depend on how far the node has replayed its log.
   */
  async run({ redis, address }: Connection): Promise<void> {
    if (this.passed) return;
    const refusal = await redis.call("QUEUEFIND").then(String, (error: Error) => error.message);
    if (refusal.startsWith("ERR unknown command")) {
      throw new ServerTooOldError(`${address}: ${TOO_OLD}`);
    }
    this.passed ||= refusal.startsWith("ERR wrong number of arguments");
  }
}

export const isFull = (failure: Error): boolean => failure.message.includes("max number of clients");

/** The options for reaching a node and logging in. Replies are in RESP2. */
export function dialOptions(options: RedisOptions): Omit<RedisOptions, "replyMapping"> {
  const { username, password, tls, family, noDelay, connectTimeout } = options;
  // Keepalive ends a blocking command whose connection was dropped silently.
  const fixed = { protocol: 2, keepAlive: 5000, enableReadyCheck: false, disableClientInfo: true } as const;
  const quiet = { disconnectTimeout: 0, maintNotifications: "disabled" } as const;
  return { username, password, tls, family, noDelay, connectTimeout, ...fixed, ...quiet };
}

/** Whether a connection failed for a reason that would recur, such as a wrong password. */
export function isPermanent(error: Error): boolean {
  if (error instanceof ServerTooOldError) return true;
  return codeOf(error) !== "" && !/^(LOADING|CLUSTERDOWN|ERR max number of clients)/.test(error.message);
}

const isTimeout = (reply: unknown) =>
  reply instanceof ReplyError && /^(CLUSTERDOWN no leader|UNKNOWN the outcome) /.test(reply.message);

/** The application's own Command transforms the reply. */
class RawCommand extends Command {
  override transformReply(reply: Buffer | Buffer[]): Buffer | Buffer[] {
    return reply;
  }
}

/** One connection to one node. It never reconnects or resends. */
export class Connection implements Link {
  /** Resolves when it is ready or has failed. */
  readonly opened: Promise<void>;
  ready = false;
  process?: number;
  failure?: Error;
  /** Called once it has failed or was closed. */
  onClosed: () => void = ignore;
  readonly redis: Redis;
  /** The callbacks of send. ioredis fails the commands of a broken connection out of order. */
  private readonly unanswered = new Denque<(reply: unknown) => void>();

  /** When the last reply came, if it was a timeout for lack of a quorum. */
  private timedOutAt = -Infinity;

  constructor(
    readonly address: string,
    options: RedisOptions,
    private readonly onBroken: () => void = ignore,
    private readonly check?: ServerCheck,
  ) {
    this.redis = new Redis({ ...options, ...splitAddress(address), lazyConnect: true, retryStrategy: null });
    this.redis.on("error", (error) => this.broke(error));
    this.redis.on("end", () => this.broke(new Error(`${address} closed the connection`)));
    this.opened = this.open().catch((error: Error) => this.broke(error));
  }

  private async open(): Promise<void> {
    await this.redis.connect();
    // ioredis 5 is ready before AUTH and SELECT have been answered.
    const pinged = this.redis.ping().catch((error: unknown) => {
      if (codeOf(error) !== "NOPERM") throw error;
    });
    // PING is first, so that it gets the greeting of a full node.
    [, this.process] = await Promise.all([pinged, identify(this.redis), this.check?.run(this)]);
    this.ready = !this.failure;
  }

  private broke(error: Error): void {
    if (this.failure) return;
    Reflect.deleteProperty(error, "command"); // that of a failed login has the password
    const wasReady = this.ready;
    if (now() - this.timedOutAt < OUTAGE_CLOSE_WITHIN) {
      const refusal = new ReplyError(`CLUSTERDOWN no leader accepted the request before ${this.address} closed`);
      queueMicrotask(() => this.failUnanswered(() => refusal));
    }
    this.close(error instanceof AggregateError ? (error.errors[0] as Error) : error);
    if (wasReady) this.onBroken();
  }

  /** Sends on a ready connection. Callbacks get the undecoded reply or an error, in the order of the commands. */
  send(args: Arg[], done: (reply: unknown) => void): void {
    const { stream } = this.redis;
    if (!stream.writableCorked) {
      stream.cork();
      process.nextTick(() => stream.uncork());
    }
    const command = new RawCommand(upper(args[0]), args.slice(1)); // ioredis transforms the arguments of lower-case commands
    const settle = (reply: unknown) => {
      if (reply instanceof Error && !codeOf(reply)) {
        this.broke(new Error(`${this.address} closed the connection`));
      } else if (!this.failure) {
        this.timedOutAt = isTimeout(reply) ? now() : -Infinity;
        this.unanswered.shift()?.(reply);
      }
    };
    this.unanswered.push(done);
    command.promise.then(settle, settle);
    this.redis.sendCommand(command);
  }

  /** Returns the reply, also if it is an error. Throws if the connection fails. */
  async ask(args: Arg[]): Promise<unknown> {
    if (!this.ready) await this.opened;
    const reply = this.ready && (await new Promise((resolve) => this.send(args, resolve)));
    if (this.failure) throw this.failure;
    return reply;
  }

  /** Closes it without waiting for the node, which may be frozen. */
  close(reason = new Error(`no reply from ${this.address}`)): void {
    if (this.failure) return;
    this.failure = reason;
    this.ready = false;
    this.redis.disconnect();
    this.redis.stream?.destroy();
    queueMicrotask(() => {
      this.failUnanswered(() => new Error(reason.message));
      this.onClosed();
    });
  }

  private failUnanswered(error: () => Error): void {
    while (!this.unanswered.isEmpty()) this.unanswered.shift()?.(error());
  }
}

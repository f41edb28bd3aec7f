import { Command, type Redis } from "ioredis";
import { ReplyError, UnavailableError, UnknownOutcomeError } from "../errors";
import { ignore } from "../time";
import type { Nodes } from "./nodes";
import { type Arg, codeOf, snapshot, upper } from "./protocol";
import { Request } from "./request";
import { Session } from "./session";
import { INVALIDATIONS, Subscriber } from "./subscriber";

/** Turns the commands of an ioredis client into requests, and keeps the state that Redis ties to a connection. */
export class Dispatcher {
  readonly session: Session;
  subscriber?: Subscriber;
  /** The database of the next command. */
  db: number;
  /** MULTI and the commands since. They are held back, because a transaction is repeated as a whole. */
  private transaction?: Command[];
  private watches: Request[] = [];
  private opening?: Request;
  /** Whether the application knows the CLIENT ID of the connection. */
  private identified = false;

  constructor(
    private readonly nodes: Nodes,
    private readonly client: Redis,
  ) {
    const { db = 0, connectionName, protocol, replyMapping, stringNumbers, readOnly } = nodes.settings;
    this.db = db;
    this.session = new Session(nodes, { db, connectionName, protocol, replyMapping, stringNumbers, readOnly });
  }

  get inTransaction(): boolean {
    return this.transaction !== undefined;
  }

  /** Opens the connection, and throws if its options are refused. */
  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (reply: unknown) => (reply instanceof Error && !ping.connection ? reject(reply) : resolve());
      const ping = new Request(["PING"], {}, done);
      this.session.submit((this.opening = ping));
    });
  }

  async drain(): Promise<void> {
    this.opening?.finish(null);
    await Promise.all([this.session.drain(), this.subscriber?.drain()]);
  }

  dispatch(command: Command, pipeline?: object): void {
    const name = upper(command.name);
    if (this.transaction && (name === "EXEC" || name === "DISCARD")) {
      const { transaction } = this;
      this.transaction = undefined;
      const refusal = transaction.slice(1).find(refusedInTransaction);
      if (name === "EXEC" && !refusal) return this.exec(transaction, command, pipeline);
      const reply = name === "EXEC" && new ReplyError(`EXECABORT ${refusal?.name} is not supported in a transaction`);
      transaction.forEach((queued) => confirm(queued));
      this.watches = [];
      this.session.submit(new Request(["UNWATCH"], {}, (ok) => settle(command, reply || ok)));
    } else if (this.transaction || name === "MULTI") {
      command.args = snapshot(command.args as Arg[]);
      (this.transaction ??= []).push(command);
      if (!command.inTransaction) confirm(command); // its caller may wait for that before EXEC
    } else if (isSubscription(name)) {
      this.subscriber ??= new Subscriber(this.nodes, this.client);
      const redirected = this.identified && name === "SUBSCRIBE" && command.args.map(String).includes(INVALIDATIONS);
      const connection = redirected && this.session.takeConnection();
      if (connection) this.subscriber.adopt(connection, command);
      else this.subscriber.sendCommand(command);
    } else if (changesProtocol(command)) {
      command.reject(new Error(`this ${name} is not supported, because it would change the connection's protocol`));
    } else {
      this.send(command, pipeline);
    }
  }

  private send(command: Command, pipeline?: object): void {
    const args = argsOf(command, this);
    const idempotent = /^(SETNAME|GETNAME|ID|INFO|LIST)$/.test(clientSubcommand(command)) || undefined;
    const request = new Request(args, { idempotent, pipeline, keys: () => command.getKeys() }, (reply) => {
      if (!(reply instanceof Error)) this.remember(request);
      else if (request.name === "SELECT") this.db = this.session.options.db ?? 0;
      else if (request.name === "WATCH") this.watches = this.watches.filter((watch) => watch !== request);
      // Libraries such as Socket.IO do not await PUBLISH, which ioredis would send again.
      const outage = reply instanceof UnknownOutcomeError || reply instanceof UnavailableError;
      if (outage && request.name.endsWith("PUBLISH")) command.promise.catch(ignore);
      settle(command, reply);
    });
    if (request.name === "SELECT") this.db = Number(args[1]);
    else if (request.name === "WATCH") this.watches.push(request);
    else if (request.name === "UNWATCH") this.watches = [];
    else if (request.name === "XREAD" && request.block) this.pinPositions(request);
    this.session.submit(request);
  }

  /** Makes the effect of a successful command apply to later connections too. */
  private remember({ name, args, connection }: Request): void {
    if (name === "SELECT") {
      this.session.options.db = Number(args[1]);
      process.nextTick(() => this.client.emit("select", Number(args[1])));
    } else if (name === "CLIENT" && upper(args[1]) === "SETNAME") {
      this.session.options.connectionName = String(args[2]);
    } else if (name === "CLIENT" && upper(args[1]) === "ID") {
      this.identified = true;
    } else if (name === "CLIENT" && upper(args[1]) === "TRACKING" && connection) {
      connection.onClosed = () => void this.reportReconnection();
    } else if (name === "AUTH") {
      this.nodes.settings.username = args.length > 2 ? String(args[1]) : undefined;
      this.nodes.settings.password = String(args.at(-1));
      this.nodes.routes.forget();
      for (const address of this.nodes.known) this.nodes.leave(address);
    }
  }

  /** Tells the application that the state of its connection is gone. */
  private async reportReconnection(): Promise<void> {
    if (this.nodes.closed.aborted) return;
    for (const event of ["close", "reconnecting"]) this.client.emit(event);
    await this.open().catch(ignore);
    if (this.client.status === "ready") for (const event of ["connect", "ready"]) this.client.emit(event);
  }

  /** Replaces the "$" and "+" of a blocking XREAD, which would mean a later entry in a later attempt. */
  private pinPositions(xread: Request): void {
    const { args } = xread;
    const streams = (args.length - args.map(upper).indexOf("STREAMS") - 1) / 2;
    for (let i = args.length - streams; i < args.length; i++) {
      const position = String(args[i]);
      if (position !== "$" && position !== "+") continue;
      const lookup = new Request(["XREVRANGE", args[i - streams], "+", "-", "COUNT", 1], {}, (reply) => {
        if (!Array.isArray(reply)) xread.idempotent = false;
        else if (reply.length === 0) args[i] = "0-0";
        else if (position === "$") args[i] = (reply as Buffer[][])[0][0];
      });
      this.session.submit(lookup);
    }
  }

  private exec(transaction: Command[], exec: Command, pipeline?: object): void {
    const watches = this.watches.splice(0);
    const queued = transaction.slice(1).map((command) => argsOf(command, transaction));
    const keys = () => transaction.flatMap((command) => command.getKeys());
    const options = { queued, watches, pipeline, keys, wrap: watches.length === 0 };
    const request = new Request(["EXEC"], options, (reply) => {
      transaction.forEach((command, i) => confirm(command, reply instanceof Error && request.queueReplies[i]));
      settle(exec, reply);
    });
    this.session.submit(request);
  }
}

/** A command of defineCommand turns into EVAL the first time that it is serialized for a scope. */
function argsOf(command: Command, scope: object): Arg[] {
  if (command.name === "evalsha") command.toWritable(scope);
  return [command.name, ...(command.args as Arg[])];
}

function settle(command: Command, reply: unknown): void {
  if (!(reply instanceof Error)) return command.resolve(reply);
  const args = Command.redactSensitiveArgs?.(command.name, command.args) ?? command.args; // not in older versions
  command.reject(Object.assign(reply, { command: { name: command.name, args } }));
}

/** Answers MULTI or a queued command, with the server's reply if that is an error. */
function confirm(command: Command, reply?: unknown): void {
  settle(command, codeOf(reply) ? reply : Buffer.from(upper(command.name) === "MULTI" ? "OK" : "QUEUED"));
}

function clientSubcommand({ name, args }: Command): string {
  return upper(name) === "CLIENT" ? upper(args[0] as Arg) : "";
}

function isSubscription(name: string): boolean {
  return /^[PS]?(UN)?SUBSCRIBE$/.test(name);
}

function changesProtocol(command: Command): boolean {
  const name = upper(command.name);
  if (name === "HELLO") return command.args.length > 0;
  return name === "RESET" || name === "MONITOR" || clientSubcommand(command) === "REPLY";
}

function refusedInTransaction(command: Command): boolean {
  const name = upper(command.name);
  return name === "SELECT" || name === "AUTH" || isSubscription(name) || changesProtocol(command);
}

// Sends writes straight to the leader of their group. A route is only a hint, since any node forwards a write.

import { hasFlag, list } from "@ioredis/commands";
import slotOf from "cluster-key-slot";
import type { RedisOptions } from "ioredis";
import { joinAddress, type Settings, splitAddress } from "../options";
import { ignore, now } from "../time";
import { Connection, dialOptions } from "./connection";
import { type Arg, blockTime, codeOf, innermost, maySpanGroups, upper, words } from "./protocol";

const REFRESH_AFTER = 1000;
const MAX_AGE = 10_000;
const UNSUPPORTED_PAUSE = 60_000; // after a node has not known ROUTES
const DROPPED_PAUSE = 1000; // before a leader is verified again after a failed write
const UNVERIFIED_PAUSE = 30_000; // and after a failed verification

const WRITES = new Set([
  ...list.filter((name) => hasFlag(name, "write")).map(upper),
  ...words("EVAL EVALSHA FCALL XGROUP CL.THROTTLE FENCE LEASE LOCK UNLOCK PICK PICKMARK POOLCONVERT PEXPIREMEMBER"),
  ...words("EXPIREMEMBER ACK DEADLETTER EXTEND NACK RESERVE SCHEDULE UNSCHEDULE QUEUEDISCARD QUEUERETRY"),
]);
const SCRIPTS = words("EVAL EVALSHA FCALL");
const KEY_SECOND = words("BITOP LEASE LMPOP XGROUP ZMPOP");

type RoutesReply = [epoch: number, slots: Buffer | null, leaders: ([Buffer, number, number] | null)[]];

/** What routing needs to know about the nodes. */
interface Cluster {
  readonly settings: Settings;
  readonly current: string;
  readonly closed: AbortSignal;
  /** Returns the current node's reply, also if it is an error. */
  askCurrent(args: Arg[]): Promise<unknown>;
  /** Returns the process at an address. Throws unless it can serve. */
  processAt(address: string): Promise<number | undefined>;
}

/** A session, which has its own connection to each leader that it writes to. */
interface Writer {
  readonly options: RedisOptions;
}

/** Returns the key that most likely decides the group of a command. */
function keyOf(args: Arg[]): Arg | undefined {
  const name = upper(args[0]);
  if (SCRIPTS.has(name)) return Number(args[2]) > 0 ? args[3] : undefined;
  if (name === "LEASE" && upper(args[1]) === "DO") return keyOf(args.slice(3));
  return args[KEY_SECOND.has(name) ? 2 : 1];
}

function isRoutable(args: Arg[]): boolean {
  const name = upper(args[0]);
  if (name === "LEASE" && /^(INFO|LIST)$/.test(upper(args[1]))) return false;
  return WRITES.has(name) && !maySpanGroups(args) && blockTime(args) === 0;
}

/** A server process that leads or has led a group, and the connections that write to it. */
export class Leader {
  private verified = false;
  /** Infinity during a verification. */
  private verifyAt = 0;
  private readonly connections = new Map<Writer, Connection>();

  constructor(
    private readonly cluster: Cluster,
    readonly address: string,
    readonly process: number,
  ) {}

  /** Returns the writer's connection if it can be used now. Otherwise it prepares one in the background. */
  connect(writer: Writer): Connection | undefined {
    if (!this.verified) {
      if (now() >= this.verifyAt) void this.verify();
      return undefined;
    }
    const connection = this.connections.get(writer);
    if (!connection || connection.failure) void this.open(writer);
    return connection?.ready && connection.process === this.process ? connection : undefined;
  }

  /** Stops routing to it until it is verified again. The replies to what was sent are still read. */
  drop(): void {
    if (!this.verified) return;
    this.verified = false;
    this.verifyAt = now() + DROPPED_PAUSE;
  }

  /** Drops it, and fails what was sent. */
  leave(): void {
    this.drop();
    for (const writer of this.connections.keys()) this.disconnect(writer);
  }

  disconnect(writer: Writer): void {
    this.connections.get(writer)?.close();
    this.connections.delete(writer);
  }

  private async verify(): Promise<void> {
    this.verifyAt = Infinity;
    const process = await this.cluster.processAt(this.address).catch(ignore);
    this.verified = process === this.process;
    this.verifyAt = now() + UNVERIFIED_PAUSE;
  }

  private async open(writer: Writer): Promise<void> {
    const connection = new Connection(this.address, { ...dialOptions(this.cluster.settings), ...writer.options });
    this.connections.set(writer, connection);
    await connection.opened;
    const disconnected = this.connections.get(writer) !== connection;
    if (disconnected || (connection.ready && connection.process === this.process)) return;
    this.disconnect(writer);
    this.drop();
  }
}

/** The leader of each slot, as the current node last named it. No call waits for it. */
export class Routes {
  /** By address. */
  private readonly leaders = new Map<string, Leader>();
  private groups: (Leader | undefined)[] = [];
  /** The group of each slot. Empty with one group. */
  private slots: Buffer = Buffer.alloc(0);
  private epoch = -1;
  private learnedAt = -Infinity;
  private refreshAt = 0;
  private enabled: boolean;
  /** Counts the calls of forget, each of which voids the ROUTES in flight. */
  private generation = 0;
  private suspensions = 0;

  constructor(private readonly cluster: Cluster) {
    this.enabled = cluster.settings.routing ?? true;
  }

  /** Returns the leader for a command that is sent with ONCE, unless it should go to the current node. */
  leaderOf(args: Arg[]): Leader | undefined {
    if (!this.enabled || this.cluster.closed.aborted || !isRoutable(args)) return undefined;
    const time = now();
    if (time >= this.refreshAt) void this.refresh();
    if (this.suspensions > 0 || time - this.learnedAt > MAX_AGE) return undefined;
    if (this.slots.length === 0) return this.groups[0];
    const key = keyOf(args);
    // A script may publish, and messages from several groups keep their order only on one connection.
    if (key === undefined || SCRIPTS.has(upper(innermost(args)[0]))) return undefined;
    return this.groups[this.slots[slotOf(Buffer.isBuffer(key) ? key : String(key))]];
  }

  /** Routes nothing until a change of subscriptions is answered, since a write's messages could overtake it. */
  async suspendUntil(answered: Promise<unknown>): Promise<void> {
    this.suspensions++;
    await answered.catch(ignore);
    this.suspensions--;
  }

  leave(address: string): void {
    this.leaders.get(address)?.leave();
  }

  disconnect(writer: Writer): void {
    for (const leader of this.leaders.values()) leader.disconnect(writer);
  }

  /** Starts afresh, for another node or user. */
  forget(): void {
    for (const leader of this.leaders.values()) leader.leave();
    this.leaders.clear();
    this.groups = [];
    this.epoch = -1;
    this.refreshAt = 0;
    this.generation++;
  }

  private async refresh(): Promise<void> {
    const { generation } = this;
    this.refreshAt = Infinity;
    const reply = await this.cluster.askCurrent(["ROUTES", this.epoch]).catch(ignore);
    if (generation !== this.generation) return;
    const unsupported = reply instanceof Error && reply.message.startsWith("ERR unknown command");
    this.refreshAt = now() + (unsupported ? UNSUPPORTED_PAUSE : REFRESH_AFTER);
    if (codeOf(reply) === "NOPERM") this.enabled = false; // each refusal would be an entry in ACL LOG
    if (Array.isArray(reply)) this.learn(reply as RoutesReply);
  }

  private learn([epoch, slots, leaders]: RoutesReply): void {
    this.epoch = epoch;
    this.slots = slots ?? this.slots;
    this.learnedAt = now();
    const addresses = leaders.map((leader) => leader && joinAddress(String(leader[0]), leader[1]));
    this.groups = leaders.map((leader, group) => {
      const address = addresses[group];
      if (!leader || !address || !splitAddress(address) || address === this.cluster.current) return undefined;
      // An address that several processes announce is a load balancer's.
      const shared = leaders.some((other, i) => addresses[i] === address && other?.[2] !== leader[2]);
      return shared ? undefined : this.leaderAt(address, leader[2]);
    });
  }

  private leaderAt(address: string, process: number): Leader {
    const known = this.leaders.get(address);
    if (known?.process === process) return known;
    known?.leave();
    const leader = new Leader(this.cluster, address, process);
    this.leaders.set(address, leader);
    return leader;
  }
}

/** A session for each leader, so that the package's own writes to different leaders do not wait for each other. */
export class LeaderSessions<Session extends Writer> {
  private readonly byAddress = new Map<string, Session>();
  private readonly pending = new Map<string, { session: Session; requests: number }>();

  /** home is the session at the current node. */
  constructor(
    private readonly routes: Routes,
    private readonly home: Session,
    private readonly create: () => Session,
  ) {}

  get all(): Session[] {
    return [...this.byAddress.values()];
  }

  has(session: Session): boolean {
    return this.all.includes(session);
  }

  /** Returns the session of a command's leader, if that can send it at once. */
  find(args: Arg[]): Session | undefined {
    const leader = this.routes.leaderOf(args);
    if (!leader) return undefined;
    const session = this.byAddress.get(leader.address) ?? this.create();
    this.byAddress.set(leader.address, session);
    return leader.connect(session) && session;
  }

  /** Calls send with the session for a command. A key stays in one while it has requests, which keeps their order. */
  async inOrder<T>(args: Arg[], send: (session: Session) => Promise<T>): Promise<T> {
    const key = String(keyOf(args));
    const preferred = this.find(args) ?? this.home;
    const use = this.pending.get(key) ?? { session: preferred, requests: 0 };
    this.pending.set(key, use);
    use.requests++;
    try {
      return await send(use.session);
    } finally {
      use.requests--;
      if (use.requests === 0) this.pending.delete(key);
    }
  }
}

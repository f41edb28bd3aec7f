import { ClosedError, UnavailableError } from "../errors";
import { joinAddress, type Settings, splitAddress } from "../options";
import { after, controller, ignore, now, settlesWithin, sleep } from "../time";
import { Backends } from "./backends";
import { Connection, dialOptions, isFull, isPermanent, type Link, ServerCheck } from "./connection";
import { type Arg, codeOf, fields } from "./protocol";
import { Routes } from "./routes";

// The first that the user may run is the probe. Each answer depends on the node's contact with a leader.
const PROBES = [["ROLE"], ["LEASE", "INFO", Number.MAX_SAFE_INTEGER], ["DBSIZE"]];
const PROBE_EVERY = 200;
const SUSPECT_AFTER = 400; // then the other nodes are probed too
const TARGET_TIMEOUT = 1000; // for a node that MOVED has named
const PROBE_TIMEOUT = 3000;
const DISCOVER_EVERY = 5000;
const AVOID_FOR = 30_000; // a node that has failed is the last choice beside a full one

/** Something that has connections to nodes. */
export interface Dependent {
  /** The node that it is waiting for. */
  readonly waitingAt: string | undefined;
  /** Its connections that are open or opening. */
  readonly links: Link[];
  /** Closes its connections to that node. */
  leave(address: string): void;
  close(): Promise<void> | void;
}

/** Finds the nodes of a cluster, and keeps to one that can serve. */
export class Nodes {
  current: string;
  /** Why the last probes found no node that can serve. */
  outage?: Error;
  readonly dependents = new Set<Dependent>();
  readonly routes: Routes;
  readonly serverCheck = new ServerCheck();
  private readonly closing = controller();
  readonly closed: AbortSignal = this.closing.signal;
  private readonly connections = new Map<string, Connection>();
  private readonly backends = new Backends(
    () => new Connection(this.current, dialOptions(this.settings)),
    (connection) => this.serves(connection, PROBE_TIMEOUT),
  );
  private discovered: string[] = [];
  private discoverAt = 0;
  /** Short while no other node is known, because a new cluster learns its addresses gradually. */
  private discoverAfter = PROBE_EVERY / 2;
  private firstProbe = 0;
  private readonly leaderless = new Set<string>();
  private readonly failedAt = new Map<string, number>();
  private monitoring = false;
  private checking = false;
  /** Starts the monitor of an idle client, since all nodes may be replaced. */
  private wakeUp?: NodeJS.Timeout;

  constructor(
    readonly settings: Settings,
    private readonly onChecked: () => void,
  ) {
    this.current = settings.nodes[0];
    this.routes = new Routes(this);
  }

  /** All addresses, the current one first. */
  get known(): string[] {
    return [...new Set([this.current, ...this.discovered, ...this.settings.nodes])];
  }

  /**
   * Notes that a connection has failed. If it found the current node full, returns another one for it.
   * The client keeps its other connections: the others may have no room for them, and its locks would be lost.
   */
  overflow(address: string, failure: Error): string | undefined {
    const time = now();
    this.failedAt.set(address, time);
    if (address !== this.current || !isFull(failure)) return undefined;
    const sinceFailure = (other: string) => Math.min(time - (this.failedAt.get(other) ?? -Infinity), AVOID_FOR);
    const others = this.known.slice(1);
    const longest = Math.max(...others.map(sinceFailure));
    const best = others.filter((other) => sinceFailure(other) === longest);
    return best.at(Math.floor(Math.random() * best.length));
  }

  /** Moves to the first seed that answers. */
  async open(): Promise<void> {
    this.moveTo(await this.first((address) => this.discover(address, this.settings.timeout)));
    this.watch();
  }

  async close(): Promise<void> {
    const closing = [...this.dependents].map(async (dependent) => dependent.close());
    this.closing.abort(new ClosedError());
    clearTimeout(this.wakeUp);
    for (const connection of this.connections.values()) connection.close();
    this.backends.reset();
    this.routes.forget();
    await Promise.all(closing);
  }

  /** Probes nodes for as long as anything waits for them. */
  watch(): void {
    if (!this.monitoring) void this.monitor();
  }

  /** Probes the current node at once. */
  suspect(): void {
    void this.check();
    this.watch();
  }

  leave(address: string): void {
    this.failedAt.set(address, now());
    for (const dependent of this.dependents) dependent.leave(address);
  }

  /** Returns the current node's reply, also if it is an error. */
  async askCurrent(args: Arg[]): Promise<unknown> {
    return ask(this.connect(this.current), PROBE_TIMEOUT, args);
  }

  private moveTo(address: string): void {
    const left = this.current;
    this.current = address;
    if (address === left) return;
    this.backends.reset();
    this.routes.forget();
    this.leave(left);
  }

  private async monitor(): Promise<void> {
    this.monitoring = true;
    clearTimeout(this.wakeUp);
    const monitoring = controller(this.closed);
    void this.watchBackends(monitoring.signal);
    while (await sleep(PROBE_EVERY, this.closed)) {
      const awaited = new Set([...this.dependents].flatMap((dependent) => dependent.waitingAt ?? []));
      const idle = awaited.size === 0 && !this.outage && !this.checking;
      if (idle && now() < this.discoverAt && this.discoverAfter === DISCOVER_EVERY) break;
      awaited.delete(this.current);
      const targets = [...awaited].map((target) => this.checkTarget(target));
      await Promise.all([this.check(), ...targets]);
    }
    monitoring.abort();
    this.monitoring = false;
    if (!this.closed.aborted) this.wakeUp = after(this.discoverAt - now(), () => this.watch()).unref();
  }

  private async watchBackends(stopped: AbortSignal): Promise<void> {
    const linksOf = (dependents: Dependent[]) =>
      dependents.flatMap(({ links }) => links).filter(({ address }) => address === this.current);
    while (await sleep(PROBE_EVERY, stopped)) {
      const all = [...this.dependents];
      const waiting = all.filter(({ waitingAt }) => waitingAt === this.current);
      this.backends.step(linksOf(waiting), linksOf(all));
    }
  }

  /** Restarts the requests at a node that cannot serve. One that has no room for the probe is alive. */
  private async checkTarget(target: string): Promise<void> {
    await this.probe(target, TARGET_TIMEOUT).catch((error: Error) => isFull(error) || this.leave(target));
  }

  /** Moves to another node if that one can serve and the current one cannot. */
  private async check(): Promise<void> {
    if (this.checking) return;
    this.checking = true;
    try {
      const best = await this.first((address) => this.probe(address, PROBE_TIMEOUT));
      if (best !== this.current && !(await this.recovers())) this.moveTo(best);
      this.outage = undefined;
      if (now() >= this.discoverAt) this.discover(this.current, PROBE_TIMEOUT).catch(ignore);
    } catch (error) {
      this.outage = error as Error;
    }
    this.checking = false;
    if (!this.closed.aborted) this.onChecked();
  }

  /** The current node may hear of a new leader a moment after the others. */
  private async recovers(): Promise<boolean> {
    if (!this.leaderless.has(this.current)) return false;
    await sleep(PROBE_EVERY / 2, this.closed);
    return this.probe(this.current, SUSPECT_AFTER).then(
      () => true,
      () => false,
    );
  }

  /**
   * Returns a node for which ask succeeds. The current one has a head start.
   * It fails when each node has failed once. Until then it asks the others again, as they may be electing a leader.
   */
  private first(ask: (address: string) => Promise<void>): Promise<string> {
    const [preferred, ...others] = this.known;
    const errors = new Map<string, Error>();
    let settled = false;
    return new Promise((resolve, reject) => {
      const attempt = async (address: string) => {
        if (settled) return;
        try {
          await ask(address);
          settled = true;
          resolve(address);
        } catch (error) {
          const all = [...errors.set(address, error as Error).values()];
          if (all.length > others.length) {
            settled = true;
            const why = all.map(({ message }) => message).join("; ");
            reject(all.find(isPermanent) ?? new UnavailableError(`no node can serve: ${why}`));
          } else if (!isPermanent(error as Error)) {
            void sleep(PROBE_EVERY / 2, this.closed).then(async (open) => open && attempt(address));
          }
        }
      };
      void settlesWithin(SUSPECT_AFTER, attempt(preferred)).then(() => Promise.all(others.map(attempt)));
    });
  }

  /** Returns the connection for the probes of an address. */
  private connect(address: string): Connection {
    this.closed.throwIfAborted();
    let connection = this.connections.get(address);
    if (!connection || connection.failure) {
      connection = new Connection(address, dialOptions(this.settings), () => this.suspect(), this.serverCheck);
      this.connections.set(address, connection);
    }
    return connection;
  }

  /** Fails unless the node answers and reaches a majority, as far as the user may find that out. */
  private async probe(address: string, timeout: number): Promise<void> {
    this.leaderless.delete(address);
    const connection = this.connect(address);
    const probing = this.serves(connection, timeout);
    const serves = await (address === this.current ? this.backends.askOrdinary(connection, probing) : probing);
    if (!serves) {
      this.leaderless.add(address);
      throw new Error(`${address} has no leader`);
    }
  }

  private async serves(connection: Connection, timeout: number): Promise<boolean> {
    let reply: unknown;
    for (let i = this.firstProbe; i < PROBES.length; i++) {
      this.firstProbe = i;
      reply = await ask(connection, timeout, PROBES[i]);
      if (codeOf(reply) !== "NOPERM") break;
    }
    const cutOff = Array.isArray(reply) && String(reply[0]) === "slave" && String(reply[3]) !== "connected";
    return !cutOff && codeOf(reply) !== "CLUSTERDOWN";
  }

  /** Learns the addresses of the nodes. If the user may not ask for them, the seeds have to do. */
  private async discover(address: string, timeout: number): Promise<void> {
    const sentinel = async (...args: Arg[]) => {
      const reply = await ask(this.connect(address), timeout, ["SENTINEL", ...args]);
      return Array.isArray(reply) ? reply.map(fields) : [];
    };
    const [master] = await sentinel("MASTERS");
    const peers = master ? await sentinel("SENTINELS", String(master.get("name"))) : [];
    let found = peers.map((peer) => joinAddress(String(peer.get("ip")), String(peer.get("port"))));
    if (found.length === 0) {
      // The second choice, because it lists cluster ports if the nodes have them.
      const page = await ask(this.connect(address), timeout, ["CLUSTER", "NODES"]);
      if (!codeOf(page)) found = [...String(page).matchAll(/^\S+ (\S+)@/gm)].map((match) => match[1]);
    }
    found = found.filter(splitAddress);
    this.discovered = [address, ...found];
    this.discoverAfter = Math.min(
      peers.length > 0 || found.length > 1 ? Infinity : 2 * this.discoverAfter,
      DISCOVER_EVERY,
    );
    this.discoverAt = now() + this.discoverAfter;
  }
}

async function ask(connection: Connection, timeout: number, args: Arg[]): Promise<unknown> {
  const reply = connection.ask(args);
  const answered = await settlesWithin(timeout, reply);
  if (!answered) connection.close();
  return reply;
}

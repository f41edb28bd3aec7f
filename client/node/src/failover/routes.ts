// Finds the leader of a key's group. A route is only a hint, since any node forwards a write.

import slotOf from "cluster-key-slot";
import { joinAddress, type Settings, splitAddress } from "../options";
import { ignore, now } from "../time";
import { type Arg, codeOf } from "./protocol";
import { ATTEMPT_TIMEOUT, Leader, type Route } from "./route";

/** A call with less time is not routed. */
export const MIN_TIME_LEFT = 1000;
const REFRESH_AFTER = 1000;
const MAX_AGE = 5000;

type RoutesReply = [epoch: number, slots: Buffer | null, leaders: ([Buffer, number, number] | null)[]];

/** What routing needs to know about the nodes. */
interface Cluster {
  readonly settings: Settings;
  readonly current: string;
  readonly closed: AbortSignal;
  /** Returns the current node's reply, also if it is an error. */
  askCurrent(args: Arg[]): Promise<unknown>;
}

/** The leader of each slot, as the current node last named it. No call waits for it. */
export class Routes {
  /** By group. */
  private leaders: (Leader | undefined)[] = [];
  /** The group of each slot. Empty with one group. */
  private slots: Buffer = Buffer.alloc(0);
  private epoch = -1;
  private learnedAt = -Infinity;
  private refreshAt = 0;
  private enabled: boolean;
  /** Counts the calls of forget, each of which voids the ROUTES in flight. */
  private generation = 0;

  constructor(private readonly cluster: Cluster) {
    const { routing = true, timeout } = cluster.settings;
    this.enabled = routing && timeout >= MIN_TIME_LEFT;
  }

  /** The most that a route can delay a call that is made now. */
  get maxDelay(): number {
    return this.leaders.some(Boolean) ? ATTEMPT_TIMEOUT : 0;
  }

  /** Returns the route for a write to a key, unless that should go to the current node. */
  find(key: string, db: number): Route | undefined {
    if (!this.enabled || this.cluster.closed.aborted) return undefined;
    const time = now();
    if (time >= this.refreshAt) void this.refresh();
    if (time - this.learnedAt > MAX_AGE) return undefined;
    const group = this.slots.length === 0 ? 0 : this.slots[slotOf(key)];
    return this.leaders[group]?.route(db);
  }

  /** Closes the routes and starts afresh, as for another node or user. */
  forget(): void {
    this.replaceLeaders([]);
    this.epoch = -1;
    this.refreshAt = 0;
    this.generation++;
  }

  private async refresh(): Promise<void> {
    const { generation } = this;
    this.refreshAt = Infinity;
    const reply = await this.cluster.askCurrent(["ROUTES", this.epoch, "UNORDERED"]).catch(ignore);
    if (generation !== this.generation) return;
    const refusal = codeOf(reply);
    this.refreshAt = now() + REFRESH_AFTER;
    if (refusal === "NOPERM") this.enabled = false; // each refusal would be an entry in ACL LOG
    if (refusal) this.replaceLeaders([]);
    else if (Array.isArray(reply)) this.learn(reply as RoutesReply);
  }

  private learn([epoch, slots, named]: RoutesReply): void {
    this.epoch = epoch;
    this.slots = slots ?? this.slots;
    this.learnedAt = now();
    const known = [...this.leaders];
    const leaderAt = (address: string, process: number) => {
      if (!splitAddress(address) || address === this.cluster.current) return undefined;
      const same = known.find((leader) => leader?.address === address && leader.process === process);
      const leader = same ?? new Leader(this.cluster.settings, address, process);
      known.push(leader);
      return leader;
    };
    this.replaceLeaders(
      named.map((entry) => (entry ? leaderAt(joinAddress(String(entry[0]), entry[1]), entry[2]) : undefined)),
    );
  }

  private replaceLeaders(leaders: (Leader | undefined)[]): void {
    for (const leader of this.leaders) if (!leaders.includes(leader)) leader?.drop();
    this.leaders = leaders;
  }
}

// The replies of /api/*, and the types that modules share.

/** A string if a number would be rounded. */
type Int64 = number | string;
type Page<T> = { items: T[]; cursor: string; notice?: string };
/** id is absent if the name is too long for a URL. */
type Named = { name: string; id?: string };

type Holder = { owner: string; token: Int64; ttl: Int64; permits?: Int64; age?: number; leased?: 0 | 1 };
type HeldLock = Named & { mode: string; holding: number; holders: Holder[]; waiting: number; waiters: string[]; finished: boolean };
type Pool = Named & { members: number; outstanding: number; states: Partial<Record<PoolMember["state"], number>>; dns?: { name: string; queries: number } } & PoolHealth & PoolWeights;
type PoolWeights = { "zero-weight": number; "infinite-weight": number };
/** Counts that include drained members. */
type PoolHealth = Partial<Record<`health-${PoolMember["state"]}`, number>>;
type Queue = Named & { ready: number; reserved: number; delayed: number; dead: number; scheduled?: number; idle?: number; paused?: 0 | 1; "without-workers": boolean } & QueueTotals & QueueFlow;
type QueueFlow = { "ready-age": number; rate: number; "rate-period": number; concurrency: number } & QueuePause;
type QueuePause = { "pause-reason"?: string; "pause-since"?: number; "pause-until"?: number };
/** These are absent or empty for an item without an ID. */
type Job = { item: string; id?: string; enqueued?: number };
type QueueTotals = { finished?: Int64; failed?: Int64; "dead-lettered"?: Int64 };
type Scheduled = { id: string; item: string; every: number; ttl: Int64; due: number; late?: number; cron?: string; tz?: string; "skip-if-pending"?: 1 } & Runs;
type Runs = { "last-push"?: number; skipped?: number };
type Reservation = Job & { ticket: Int64; state: string; worker: string; tries: number; ttl: Int64; age?: number };
/** time is absent or 0 if the failure was not recorded. */
type FailedItem = Job & { time?: number; error?: string; worker?: string; tries?: number; ticket?: Int64 };
type Lease = { id: string; name: string; user: string; "granted-ttl": Int64; ttl: Int64 };
/** name is absent for a key. */
type Attachment = { kind: string; db: number; key: string; name?: string };

type Finding<T> = T & { db: number };
type Findings<T> = { items: Finding<T>[]; total: number };
type Attention = { pools: Findings<Pool>; backlogs: Findings<Queue>; paused: Findings<Queue>; dead: Findings<Queue>; notices: string[] | null };

interface PoolMember {
  name: string;
  state: "up" | "down" | "drained" | "failed" | "expired";
  reason: string;
  /** When it was drained or failed; absent or 0 if that is not known. */
  since?: number;
  /** Its state without regard to a drain. */
  health?: "up" | "down" | "failed" | "expired" | "absent";
  "health-reason": string;
  "health-since"?: number;
  weight: string;
  /** 0 if it is "drained" only by its weight. */
  drain?: 0 | 1;
  outstanding: number;
  picks: number;
  /** -2 if it is not in the pool. */
  ttl: Int64;
  target: number;
  /** Absent if no picks were counted. */
  actual?: number;
}

interface Stats extends Record<"time" | "commands" | "errors" | "clients" | "blocked" | "memory", number> {
  /** null if a group cannot be counted. */
  keys: number | null;
  "old-keys": boolean;
  latency: { nanos: number; count: number }[];
  /** Replies by response code, if the node serves DNS. */
  dns?: Record<string, number>;
}

interface ClusterReport {
  state: "healthy" | "degraded" | "unavailable";
  reported_by: string;
  failure_tolerance: number;
  /** Per group; 0 means every node. */
  replicas: number;
  rebalancing: boolean;
  reshard?: { groups: number; total_slots: number; moved_slots: number; cancelled: boolean };
  problems: string[];
  nodes: ClusterNode[];
  groups: RaftGroup[];
}

interface ClusterNode {
  id: string;
  addr: string;
  peer_addr: string;
  up: boolean;
  drained: boolean;
  version?: string;
  uptime_seconds: number | null;
  disk?: { free_bytes: number; low: boolean };
  backup?: { age_seconds: number | null; failed: boolean };
  role: string;
  zone?: string;
  leads: number[];
  hosts: number[];
  lag: number | null;
}

interface RaftGroup {
  id: number;
  slots: [number, number][];
  leader: string;
  term: number;
  commit: number;
  voters: number;
  healthy_voters: number;
  under_replicated: boolean;
  assigned?: string[];
  adding?: string[];
  removing?: string[];
}

type Host = { id: string; name: string; up: boolean };
type LocatedKey = { name: string; slot: number; group: number; leader: Host | null; replicas: Host[] };
/** summary is empty for fewer than two keys. */
type Located = { keys: LocatedKey[]; summary: string };

type Content = Node | string;
type Query = Record<string, string>;
type Failure = { message: string; denied: boolean };
type View = { element: HTMLElement; stop(): void };
type Column<T> = { title: string; number?: boolean; cell: (row: T) => Content | Content[] };

interface ListOptions<T> {
  title: string;
  subtitle?: string;
  path: string;
  query: Query;
  columns: Column<T>[];
  /** Shown if there are no rows. */
  empty: string;
  /** Called before each page is drawn. */
  onItems?: (items: T[]) => void;
}

interface Window {
  uPlot: typeof import("uplot");
}

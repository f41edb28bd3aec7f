import type { RedisOptions } from "ioredis";
import { checkOptions, DURATION, FLAG, FUNCTION, type Kind } from "./checks";
import { millis } from "./time";

/** "a:6379,b:6379", "redis://user:password@a:6379,b:6379/0", or an array of addresses or URLs. */
export type Addresses = string | readonly string[];

export interface ClientOptions extends RedisOptions {
  /** Some nodes of the cluster. By default, host and port. */
  nodes?: Addresses;
  /** How long a command is retried, not counting the time that it blocks: 30,000 ms by default. */
  timeout?: number;
  /** Whether the requests of locks, picks and queues go straight to the leader of their group, as by default. */
  routing?: boolean;
  /** Receives the errors of background work and of queue handlers. By default they are process warnings. */
  onError?: (error: Error) => void;
}

export type Settings = ClientOptions & { nodes: string[]; timeout: number };

export function joinAddress(host: string, port: number | string): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

export function splitAddress(address: string): { host: string; port: number } | undefined {
  const [, host, port] = /^\[?([\w.:%-]+)\]?:(\d+)$/.exec(address) ?? [];
  return Number(port) > 0 && Number(port) < 65536 ? { host, port: Number(port) } : undefined;
}

const NUMBER_PARAMETERS = ["db", "family", "protocol", "timeout", "commandTimeout", "connectTimeout"];
const PARAMETERS = [...NUMBER_PARAMETERS, "username", "password", "connectionName", "keyPrefix", "routing"];

function parseBoolean(name: string, value: string): boolean {
  if (value !== "true" && value !== "false") throw new TypeError(`the URL parameter ${name} must be true or false`);
  return value === "true";
}

function parseQuery(query = ""): ClientOptions {
  const entries = [...new URLSearchParams(query)].map(([name, value]): [string, unknown] => {
    if (!PARAMETERS.includes(name)) throw new TypeError(`a URL may have only the parameters ${PARAMETERS.join(", ")}`);
    if (name === "routing") return [name, parseBoolean(name, value)];
    if (!NUMBER_PARAMETERS.includes(name)) return [name, value];
    if (!/^\d+$/.test(value)) throw new TypeError(`the URL parameter ${name} must be a number`);
    return [name, Number(value)];
  });
  return Object.fromEntries(entries);
}

/** Errors never quote the input, which may contain a password. */
function parse(source: string): ClientOptions & { nodes: string[] } {
  if (!source.includes("://")) return { nodes: source.split(",").map((node) => node.trim()) };
  const match = /^redis(s?):\/\/(?:([^:]*)(?::(.*))?@)?([^/?#@]+)(?:\/(\d*))?(\?.*)?$/.exec(source.trim());
  if (!match) throw new TypeError("a URL must be redis[s]://[user:password@]host[:port][,host[:port]...][/db]");
  const [, secure, username, password, hosts, db, query] = match;
  return {
    ...parseQuery(query),
    nodes: hosts.split(",").map((host) => (/:[^\]]*$/.test(host) ? host : `${host}:6379`)),
    ...(secure && { tls: {} }),
    ...(username && { username: decodeURIComponent(username) }),
    ...(password && { password: decodeURIComponent(password) }),
    ...(db && { db: Number(db) }),
  };
}

// Those of ioredis 5 and 6, which checks them itself.
const IOREDIS_OPTIONS = `autoPipeliningIgnoredCommands autoResendUnfulfilledCommands autoResubscribe blockingTimeout
  blockingTimeoutGrace clientInfoTag commandQueue commandTimeout connectTimeout connectionName db disableClientInfo
  disconnectTimeout enableAutoPipelining enableOfflineQueue enableReadyCheck enableTLSForSentinelMode failoverDetector
  family himportFieldsets host keepAlive keyPrefix lazyConnect maintEndpointType maintNotifications
  maintRelaxedCommandTimeout maintRelaxedSocketTimeout maxLoadingRetryTime maxRetriesPerRequest monitor name noDelay
  offlineQueue password port preferredSlaves protocol readOnly reconnectOnError replyMapping retryStrategy role scripts
  sentinelCommandTimeout sentinelMaxConnections sentinelPassword sentinelReconnectStrategy sentinelRetryStrategy
  sentinelTLS sentinelUsername showFriendlyErrorStack socketTimeout stringNumbers tls updateSentinels username
  Connector natMap path sentinels`;
const ANY: Kind = ["anything", () => true];
const KINDS = {
  nodes: ANY,
  timeout: DURATION,
  routing: FLAG,
  onError: FUNCTION,
  ...Object.fromEntries(IOREDIS_OPTIONS.split(/\s+/).map((name) => [name, ANY])),
} as Record<keyof ClientOptions, Kind>;

/** Checks options and fills in the defaults. Options take precedence over the parts of a URL. */
export function settingsOf(options: ClientOptions): Settings {
  for (const name of ["sentinels", "path", "Connector", "natMap"] as const) {
    if (options[name]) throw new TypeError(`the option ${name} is not supported; give the addresses of the nodes`);
  }
  checkOptions(options, KINDS);
  const { host, port } = options;
  const sources = [options.nodes ?? (host || port ? joinAddress(host ?? "localhost", port ?? 6379) : [])].flat();
  if (sources.length === 0 || sources.some((source) => typeof source !== "string")) {
    throw new TypeError('node addresses are needed, such as "a:6379,b:6379"');
  }
  const parsed = sources.flatMap((source) => source.split(/,\s*(?=rediss?:\/\/)/)).map(parse);
  const nodes = parsed.flatMap((part) => part.nodes);
  const bad = nodes.findIndex((node) => !splitAddress(node));
  if (bad >= 0) throw new TypeError(`node address ${bad + 1} must be host:port`);
  const fromURLs = parsed.reduce((all, part) => ({ ...all, ...part }));
  return {
    maxRetriesPerRequest: null, // unused, but BullMQ insists on it
    ...fromURLs,
    ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
    ...splitAddress(nodes[0]),
    nodes,
    timeout: millis("timeout", options.timeout ?? fromURLs.timeout ?? 30_000),
  };
}

// Fixtures. TestNodePackage in integration/clients starts the nodes, and names them in the environment.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "coordd";

export { assert, once, sleep };
export const { env } = process;
assert(env.TEST_NODES, "run these tests with: go test ./integration/clients -run TestNodePackage");

/** Three nodes with three groups. */
export const nodes = env.TEST_NODES.split(",");
export const tls = {
  ca: readFileSync(env.TEST_CA),
  cert: readFileSync(env.TEST_CERT),
  key: readFileSync(env.TEST_KEY),
};
export const tests = new Map();

/** Declares a test. It gets a client, a new name that is also a hash tag, and ways to make more clients. */
export function test(name, body) {
  tests.set(name, async (t) => {
    const reported = [];
    const closing = (client) => {
      t.after(() => client.disconnect());
      return client;
    };
    const open = async (options, addresses = nodes) =>
      closing(await connect(addresses, { onError: (error) => reported.push(error), ...options }));
    const proxyOf = async (node) => {
      const proxy = closing(new FaultyProxy(node));
      await once(proxy.server, "listening");
      return proxy;
    };
    const proxied = async (options, node = nodes[0]) => {
      const proxy = await proxyOf(node);
      return [await open(options, proxy.address), proxy];
    };
    await body({ db: await open(), key: `{${randomUUID()}}`, open, proxied, proxyOf, closing, reported });
  });
}

/** Runs the declared tests, so many at a time. */
export function runTests(concurrency) {
  describe("coordd", { concurrency }, () => {
    for (const [name, run] of tests) it(name, { timeout: 60_000 }, run);
  });
}

export async function eventually(check) {
  for (const end = Date.now() + 30_000; !(await check()); await sleep(20)) {
    assert(Date.now() < end, `never true: ${check}`);
  }
}

export const aborted = async (signal) => signal.aborted || once(signal, "abort");

/** How often clients have sent an argument through a proxy. */
export const count = (proxy, word) => proxy.seen.split(`\n${word}\r`).length - 1;

/** Ways to get each kind of hold. */
export const acquire = {
  lock: (db, key, ttl) => db.fencedLock(key, { ttl }),
  shared: (db, key, ttl) => db.fencedLock(key, { ttl, shared: true }),
  term: (db, key, ttl) => db.election(key, { ttl }).campaign(),
  lease: (db, key, ttl) => db.lease({ ttl }),
  async item(db, key, ttl) {
    const queue = db.queue(key, { ttl });
    await queue.push("a");
    return new Promise((resolve) => queue.work((item) => new Promise(() => resolve(item))));
  },
};

/** The only way to the cluster for its client: it makes the commands for discovery fail. */
class FaultyProxy {
  /** All that clients have sent. */
  seen = "";
  /** All that the node has sent. */
  replies = "";
  down = false;
  hidesNodes = true;
  /** A Lua table that replaces the reply to ROUTES. */
  routes;
  /** May change what a client has sent, or delay it and all that follows on its connection. */
  intercept = (data) => data;
  #sockets = new Set();
  #loss;
  #refusal;

  constructor(node) {
    const [host, port] = node.split(":");
    this.server = net.createServer((client) => this.#pass(client, net.connect(port, host))).listen(0, "127.0.0.1");
  }

  get address() {
    return `127.0.0.1:${this.server.address().port}`;
  }

  /** How many clients are connected. */
  get connections() {
    return [...this.#sockets].filter((socket) => !socket.destroyed).length / 2;
  }

  /** Cuts the next connection that sends word, before the node gets it. */
  loseRequest(word) {
    this.#loss = { word, of: "request" };
  }

  /** Cuts the next connection that sends word, when the node replies. */
  loseReply(word) {
    this.#loss = { word, of: "reply" };
  }

  /** Passes no more replies on the next connection that sends word. */
  withholdReplies(word) {
    this.#loss = { word, of: "all replies" };
  }

  /** Whether such a fault still waits for its word. */
  get armed() {
    return this.#loss !== undefined;
  }

  /** Answers the next command with this name with an error, and does not run it. */
  refuse(name, error) {
    this.#refusal = { name, error };
  }

  cut({ down = false } = {}) {
    this.down = down;
    for (const socket of this.#sockets) socket.destroy();
  }

  disconnect() {
    this.server.close();
    this.cut();
  }

  #pass(client, node) {
    let losing;
    let error;
    let written = Promise.resolve();
    for (const socket of [client, node]) {
      this.#sockets.add(socket);
      socket
        .setEncoding("latin1")
        .setNoDelay()
        .on("error", () => {});
      socket.on("close", () => [client, node].forEach((end) => end.destroy()));
    }
    if (this.down) client.destroy();
    client.on("data", (data) => {
      this.seen += data;
      if (this.#loss && data.includes(this.#loss.word)) [losing, this.#loss] = [this.#loss.of, undefined];
      if (losing === "request") return client.destroy();
      if (this.#refusal && data.includes(this.#refusal.name)) {
        data = data.replace(this.#refusal.name, unknown);
        [error, this.#refusal] = [this.#refusal.error, undefined];
      }
      if (this.routes) data = data.replace(ROUTES, () => `EVAL "return ${this.routes}" 0\r\n`);
      if (this.hidesNodes) data = data.replace(/SENTINEL|CLUSTER|ROUTES/g, unknown);
      written = written.then(async () => node.write(await this.intercept(data), "latin1"));
    });
    node.on("data", (data) => {
      this.replies += data;
      if (losing === "reply") client.destroy();
      else if (!losing) client.write(error ? data.replace(/ERR unknown command.*/, error) : data, "latin1");
    });
  }
}

const ROUTES = /\*3\r\n\$6\r\nROUTES\r\n\$\d+\r\n-?\d+\r\n\$9\r\nUNORDERED\r\n/;
const unknown = (name) => "X".repeat(name.length);

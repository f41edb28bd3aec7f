import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { inspect, promisify } from "node:util";
import * as coordd from "coordd";
import { assert, count, env, eventually, nodes, once, sleep, test, tls } from "./support.mjs";

test("import and require give the same exports", () => {
  for (const [name, value] of Object.entries(createRequire(import.meta.url)("coordd")))
    assert.equal(coordd[name], value);
});

test("bad addresses are refused without showing the password", async ({ open }) => {
  const urls = [
    "http://u:secret@a:1",
    "redis://u:secret@a:x",
    "u:secret@a:1",
    "redis://u:secret",
    "redis://:secret@a/b",
    "redis://a?db=secret",
    "redis://a?secret",
  ];
  for (const addresses of ["", [], null, 6379, "a", "a:0", ...urls]) {
    await assert.rejects(open({}, addresses), (error) => error instanceof TypeError && !/secret/.test(inspect(error)));
  }
  await assert.rejects(open({ timeout: "1" }), /timeout must be/);
  await assert.rejects(open({ db: 99 }), /out of range/);
});

test("users, URLs and AUTH", async ({ db, key, open, proxied }) => {
  const user = key.slice(1, -1);
  await db.acl("SETUSER", user, "on", ">p@ss", "~*", "+@all", "-role", "-sentinel", "-cluster", "-ping");
  const client = await open({}, `redis://${user}:p%40ss@${nodes.join(",")}/3`);
  assert.match(await client.client("INFO"), new RegExp(`db=3 .*user=${user}`));
  await client.withLock(key, () => {});
  assert.match(await (await open({}, `redis://${nodes[0]}?db=4&family=4`)).client("INFO"), /db=4 /);
  await assert.rejects(
    open({ username: user, password: "secret" }),
    (error) => /^WRONGPASS/.test(error.message) && !/secret/.test(inspect(error)),
  );
  const [other, proxy] = await proxied();
  await other.auth(user, "p@ss");
  await other.select(2);
  proxy.cut();
  assert.match(await other.client("INFO"), new RegExp(`db=2 .*user=${user}`));
});

test("an old server is refused until it is upgraded", async ({ key, open, proxyOf, closing }) => {
  const proxy = await proxyOf(nodes[0]);
  proxy.intercept = (data) => data.replace("QUEUEFIND", "UNKNOWN-1");
  await assert.rejects(open({}, proxy.address), { name: "ServerTooOldError", message: /upgrade it/ });
  const lazy = closing(new coordd.Client(proxy.address, { lazyConnect: true })).on("error", () => {});
  for (const call of [
    () => lazy.incr(key),
    () => lazy.fencedLock(key),
    () => lazy.election(key).campaign(),
    () => lazy.pool(key).register("a"),
    () => lazy.pool(key).view(),
    () => lazy.queue(key).work(() => {}),
  ]) {
    await assert.rejects(call, coordd.ServerTooOldError);
  }
  proxy.intercept = (data) => data;
  await eventually(() => lazy.status === "ready");
  assert.equal(await lazy.incr(key), 1);
  const asked = count(proxy, "QUEUEFIND");
  await lazy.withLock(`${key}lock`, () => {});
  assert.equal(count(proxy, "QUEUEFIND"), asked);
});

test("a worker is refused below feature version 9", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  proxy.intercept = (data) => data.replace("CRASHES", "UNKNOWN");
  const working = client.queue(key).work(() => {});
  await assert.rejects(working, { name: "ServerTooOldError", message: /feature version 9/ });
});

test("TLS", async ({ key, open }) => {
  const client = await open({ tls }, env.TEST_TLS_NODE);
  assert.equal(await client.subscribe(key), 1);
  await client.withLock(key, () => {});
  await assert.rejects(open({}, `rediss://${env.TEST_TLS_NODE}`), /certificate/);
});

test("copies of a client write exactly once, and outlive it", async ({ key, proxied, closing }) => {
  const [client, proxy] = await proxied();
  const copies = [client.duplicate(), client.duplicate({ lazyConnect: true }), new client.constructor(client.options)];
  await client.quit();
  for (const [i, copy] of copies.map(closing).entries()) {
    proxy.loseReply(key);
    assert.equal(await copy.incr(key), i + 1);
  }
});

test("status follows the cluster, and a closed client can connect again", async ({ key, open, proxied }) => {
  const [client, proxy] = await proxied({ enableOfflineQueue: false });
  proxy.cut({ down: true });
  await once(client, "reconnecting");
  await assert.rejects(client.get(key), coordd.UnavailableError);
  await assert.rejects(open({}, client.options.nodes), coordd.UnavailableError);
  await open({}, [...client.options.nodes, nodes[0]]);
  proxy.down = false;
  await eventually(() => client.status === "ready");
  const blocked = assert.rejects(client.blpop(key, 0), { message: "Connection is closed." });
  client.disconnect();
  await Promise.all([blocked, once(client, "end")]);
  await client.connect();
  assert.deepEqual(await Promise.all([client.incr(`${key}n`), client.quit()]), [1, "OK"]);
});

test("quit does not wait for a node", async ({ proxied, closing }) => {
  const [client, proxy] = await proxied({ timeout: 1e6 });
  proxy.cut({ down: true });
  assert.equal(await closing(client.duplicate().on("error", () => {})).quit(), "OK");
});

test("an idle client finds nodes that were unknown at first", async ({ proxied }) => {
  const [client, proxy] = await proxied();
  proxy.hidesNodes = false;
  await eventually(() => client.duplicate({ lazyConnect: true }).options.nodes.length > 1);
});

test("quit and disconnect let the process exit", async ({ key }) => {
  const program = `
    for (const close of ["quit", "disconnect"]) require("coordd").connect("${nodes}", { keyPrefix: "${key}" + close }).then(async (db) => {
      globalThis[close] = await db.fencedLock("lock", { ttl: 1e6 });
      Promise.allSettled([db.fencedLock("lock", { wait: 1e6 }), db.queue("queue").work(() => {})]);
      await Promise.all([db.subscribe("news"), db.pool("pool").register("a"), db.pool("pool").view()]);
      db.duplicate()[close]();
      await db[close]();
      console.log("closed");
    });`;
  const output = await promisify(execFile)(process.execPath, ["-e", program], { timeout: 25_000 });
  assert.deepEqual({ ...output }, { stdout: "closed\nclosed\n", stderr: "" });
});

test("beside a full node, the one that failed last is the last choice", async () => {
  const { Nodes } = await import(new URL("failover/nodes.js", import.meta.resolve("coordd")));
  const known = new Nodes({ nodes: ["full", "dead", "frozen"] }, () => {});
  const choose = () => known.overflow("full", new Error("ERR max number of clients reached"));
  const choices = () => [...new Set(Array.from({ length: 64 }, choose))].sort();
  assert.deepEqual(choices(), ["dead", "frozen"]);
  known.overflow("dead", new Error("ECONNREFUSED"));
  assert.deepEqual(choices(), ["frozen"]);
  await sleep(5); // so that the failures have different times
  known.leave("frozen");
  assert.deepEqual(choices(), ["dead"]);
});

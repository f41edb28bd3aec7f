import { Redis } from "ioredis";
import { assert, eventually, nodes, once, test } from "./support.mjs";

const binary = Buffer.from([0, 255, 13, 10]);
const calls = [
  (r) => r.set("s", binary),
  (r) => r.getBuffer("s"),
  (r) => r.incr("s"),
  (r) => r.hset("h", { a: 1, b: 2 }),
  (r) => r.hgetall("h"),
  (r) => r.mset(new Map([["m", "é"]])),
  (r) => r.mget(["m", "none"]),
  (r) => r.zadd("z", 1.5, "a", 2, "b"),
  (r) => r.zpopmin("z", 1),
  (r) => r.bzpopmin("z", 1),
  (r) => r.blpop("none", 0.01),
  (r) => r.xadd("x", "1-1", "f", "v"),
  (r) => r.xread("BLOCK", 10, "STREAMS", "x", 0),
  (r) => r.call("NOSUCH"),
  (r) => r.call("SET"),
  (r) => r.call("SLOWLOG", "RESET"),
  (r) => r.add("n", 2),
  (r) => r.add("n", 3),
  (r) => new Promise((resolve) => r.get("n", (...result) => resolve(result))),
  (r) => Promise.all([r.set("o", 1), r.get("o"), r.incr("o"), r.del("o", "p"), r.get("o")]),
  (r) => r.pipeline().incr("n").incr("s").getBuffer("s").add("n", 1).exec(),
  (r) => r.pipeline().get("n").multi().incr("n").hgetall("h").exec().get("n").exec(),
  (r) => r.multi().incr("n").incr("s").hgetall("h").getBuffer("s").add("n", 1).exec(),
  (r) => r.multi().incr("n").call("SET").exec(),
  (r) => r.multi().exec(),
  async (r) => [await r.multi({ pipeline: false }), await r.incr("n"), await r.discard()],
  async (r) => [await r.watch("n"), await r.multi().incr("n").exec()],
  async (r) => [await r.watch("n"), await r.incr("n"), await r.multi().incr("n").exec()],
  async (r) => [await r.watch("n"), await r.incr("n"), await r.unwatch(), await r.multi().incr("n").exec()],
  (r) => r.call("EXEC"),
  (r) => r.hscanStream("h").toArray(),
  (r) => r.select(99),
  async (r) => [await r.select(2), await r.get("n")],
  async (r) => [await r.client("SETNAME", "me"), await r.client("GETNAME")],
  (r) => r.quit(),
  (r) => r.get("n"),
];

for (const options of [
  {},
  { protocol: 2, stringNumbers: true, db: 1 },
  { replyMapping: "resp3", enableAutoPipelining: true },
]) {
  const [node] = nodes;
  test(`results equal those of ioredis with ${JSON.stringify(options)}`, async ({ key, open, closing }) => {
    const scripts = { add: { numberOfKeys: 1, lua: `return redis.call("INCRBY", KEYS[1], ARGV[1]) -- ${key}` } };
    const ours = await open({ ...options, scripts, keyPrefix: `${key}a:` }, node);
    const plain = closing(new Redis(node, { ...options, scripts, keyPrefix: `${key}b:` }));
    const show = (_, value) => (value instanceof Error ? [value.message, value.previousErrors] : value);
    const result = async (promise) =>
      JSON.stringify(await promise.catch((error) => ({ error })), show).replace(/\}[ab]:/g, "");
    assert(ours instanceof Redis);
    for (const call of calls) assert.equal(await result(call(ours)), await result(call(plain)));
  });
}

test("a transaction may be sent command by command", async ({ db, key }) => {
  await db.multi({ pipeline: false });
  assert.equal(await db.incr(key), "QUEUED");
  assert.deepEqual(await db.exec(), [[null, 1]]);
});

test("commands that would corrupt the connection are refused", async ({ db, key }) => {
  for (const call of [db.reset(), db.hello(2), db.client("REPLY", "OFF"), db.multi().select(1).incr(key).exec()]) {
    await assert.rejects(call, /not supported/);
  }
  assert.equal(await db.incr(key), 1);
});

test("a Buffer may be reused at once", async ({ db, key }) => {
  const buffer = Buffer.alloc(4);
  const add = (_, i) => (buffer.writeUInt32BE(i), db.sadd(key, buffer));
  await Promise.all(Array.from({ length: 1100 }, add));
  await Promise.all([db.multi({ pipeline: false }), add(0, 2000), add(0, 2001), db.exec()]);
  assert.equal(await db.scard(key), 1102);
});

test("tracking with REDIRECT delivers, and both clients report its end", async ({ db, key, proxied }) => {
  const [[reader, readerProxy], [listener, listenerProxy]] = [await proxied(), await proxied({ protocol: 2 })];
  const id = await listener.client("ID");
  await listener.subscribe("__redis__:invalidate");
  await reader.client("TRACKING", "ON", "REDIRECT", id);
  await reader.get(key);
  const [[, keys]] = await Promise.all([once(listener, "message"), db.set(key, 1)]);
  assert.equal(keys, key);
  for (const [client, proxy] of [
    [reader, readerProxy],
    [listener, listenerProxy],
  ]) {
    const events = [];
    for (const event of ["close", "reconnecting", "connect", "ready"]) client.on(event, () => events.push(event));
    proxy.cut();
    await once(client, "ready");
    assert.deepEqual([...new Set(events)], ["close", "reconnecting", "connect", "ready"]);
  }
});

test("subscriptions resume", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  assert.equal(await client.subscribe(key), 1);
  const message = once(client, "message");
  await db.publish(key, "hello");
  assert.deepEqual(await message, [key, "hello"]);
  await client.psubscribe(`${key}*`);
  proxy.cut();
  let got;
  client.on("pmessageBuffer", (...args) => (got = args[2]));
  await eventually(() => db.publish(key, binary).then(() => got));
  assert.deepEqual(got, binary);
});

test("time spent blocking does not count against timeout", async ({ key, open }) => {
  const client = await open();
  client.options.timeout = 2000;
  assert.deepEqual(await Promise.all([client.blpop(key, 2.3), client.get(key)]), [null, null]);
});

test("commandTimeout applies", async ({ key, open }) => {
  await assert.rejects((await open({ commandTimeout: 10 })).blpop(key, 0), /timed out/);
});

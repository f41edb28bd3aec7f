import { LostError } from "coordd";
import { aborted, acquire, assert, count, eventually, sleep, test } from "./support.mjs";

const ttl = 4000;
const longTTL = 7500; // where only a quarter of it is left for a busy machine

/** Declares a test whose variants wait side by side, each with its own client, proxy and key. */
function testEach(name, variants, body) {
  test(name, async ({ key, proxied }) => {
    const run = async (variant) => {
      const [db, proxy] = await proxied();
      await body({ db, proxy, key: key + variant }, variant);
    };
    await Promise.all(variants.map(run));
  });
}

const kinds = Object.keys(acquire);

testEach("a grant is confirmed until a reply is in time", kinds, async ({ db, proxy, key }, kind) => {
  let requests = 0;
  proxy.intercept = async (data) => {
    if (!/\n(LOCK|GRANT|RESERVE|RENEW|EXTEND)\r/.test(data) || data.includes("TOKEN")) return data;
    requests++;
    if (requests <= 2) await sleep(0.7 * ttl); // as behind a slow command
    return data;
  };
  const held = await acquire[kind](db, key, ttl);
  assert(!held.lost && requests >= 3, kind);
});

test("a confirmation within two thirds of the TTL is accepted", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  // As behind slow commands that follow each other.
  proxy.intercept = (data) => (data.includes("ONCE") ? sleep(0.35 * longTTL, data) : data);
  await acquire.lock(db, key, longTTL);
  assert.equal(count(proxy, "ONCE"), 2);
});

testEach("a downgrade ends only the outer hold", [undefined, "task"], async ({ db, key }, owner) => {
  const outer = await db.fencedLock(key, { ttl, owner });
  await db.withLock(key, { owner: outer.owner, shared: true }, async () => {
    await eventually(() => outer.lost);
    await assert.rejects(outer.release(), LostError);
  });
});

testEach("another type is a loss", ["lock", "shared", "term"], async ({ db, proxy, key }, kind) => {
  const held = await acquire[kind](db, key, ttl);
  await db.multi().del(key).set(key, 1).exec();
  await aborted(held.signal);
  assert(held.lost);
  assert.equal(count(proxy, "EARLY"), 1);
});

test("a heartbeat spares a successor", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  const old = await client.pool(key).register("a", { ttl });
  await db.pool(key).register("a", { ttl: 600_000 });
  await eventually(() => count(proxy, "PEXPIREMEMBER") >= 3);
  await old.leave();
  assert((await db.call("PTTL", key, "a")) > ttl);
});

testEach("a detached member is kept", [0, "COMMITTED"], async ({ db, proxy, key }, reply) => {
  const member = await db.pool(key).register("a", { ttl, weight: 2 });
  const [attached] = proxy.seen.match(/\*\d\r\n\$13\r\nPEXPIREMEMBER[^*]*/);
  if (reply) proxy.intercept = (data) => data.replace(attached, `ECHO ${reply}\r\n`);
  await db.zadd(key, 0, "a");
  await db.call("PERSIST", key, "a");
  await eventually(async () => (await db.call("PTTL", key, "a")) > 0);
  assert.equal(await db.zscore(key, "a"), "0");
  assert.equal(member.error, undefined);
});

test("a removed member says so, and its blocked repair delays no heartbeat", async ({ key, proxied, reported }) => {
  const [db, proxy] = await proxied();
  await db.pool(key).register("a", { ttl });
  proxy.intercept = async (data) => {
    if (data.includes("SADD")) await eventually(() => count(proxy, "RENEW") >= 2 && reported.length > 0);
    return data;
  };
  await db.del(key);
  const losses = () => reported.filter(({ cause }) => cause instanceof LostError).length;
  await eventually(() => losses() === 2); // while the repair waits, and after it
  assert(await db.sismember(key, "a"));
});

test("a lease outlasts a slow registration", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  proxy.intercept = (data) => (data.includes("SADD") ? sleep(1.2 * ttl, data) : data); // as behind a slow command
  await db.pool(key).register("a", { ttl });
  assert.equal(await db.sismember(key, "a"), 1);
});

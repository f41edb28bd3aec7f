import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { ClosedError, NoMemberError } from "coordd";
import { assert, count, env, eventually, sleep, test } from "./support.mjs";

test("picking", async ({ db, key }) => {
  const pool = db.pool(key);
  await assert.rejects(pool.pick(), NoMemberError);
  await pool.register("a", { weight: 2 });
  await pool.register("b");
  assert.deepEqual((await Promise.all([pool.pick(), pool.pick(), pool.pick()])).sort(), ["a", "a", "b"]);
  assert.equal(await pool.pick({ exclude: ["a"], subject: "s" }), "b");
  await pool.pickLeast((first) => pool.pickLeast((second) => assert.notEqual(first, second)));
});

test("a member returns after its removal", async ({ db, key }) => {
  await db.pool(key).register("a", { ttl: 3000 });
  await db.del(key);
  await eventually(() => db.sismember(key, "a"));
});

test("leave spares a successor, and rejoin restores weight and mark", async ({ db, key }) => {
  const pool = db.pool(key);
  const old = await pool.register("a", { weight: 2 });
  const member = await pool.register("a", { weight: 3 });
  await old.leave();
  assert.equal(await db.zscore(key, "a"), "3");
  await db.pipeline().zadd(key, 5, "a").call("PICKMARK", key, "a", "DOWN", "REASON", "slow").exec();
  await member.leave();
  assert.equal(await db.exists(key), 0);
  await member.rejoin();
  assert.equal(await db.zscore(key, "a"), "5");
  assert.match(String(await db.call("PICKINFO", key, "FULL")), /health-reason,slow/);
  await assert.rejects(pool.pick(), NoMemberError);
});

test("a view keeps its state through an outage", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  await db.zadd(key, 2, "a");
  const view = await client.pool(key).view();
  proxy.cut({ down: true });
  await eventually(() => view.error);
  await db.multi().zadd(key, 3, "b").zrem(key, "a").exec();
  assert.deepEqual([...view.members], [["a", 2]]);
  proxy.down = false;
  assert.deepEqual([...(await view.waitFor((members) => members.has("b")))], [["b", 3]]);
  view.close();
  await assert.rejects(
    view.waitFor(() => false),
    ClosedError,
  );
  await db.set(key, 1);
  await assert.rejects(db.pool(key).view(), /WRONGTYPE/);
});

test("a watch resumes from a cursor, and ends with its signal", async ({ key, open }) => {
  const db = await open({ keyPrefix: key });
  const summary = ({ reset, events }) => [reset, ...events.map((event) => `${event.kind} ${event.key} ${event.value}`)];
  await db.set("c:a", 1);
  const { value: state } = await db.watchPrefix("c:").next();
  assert.deepEqual(summary(state), [true, "set c:a 1"]);
  await db.del("c:a");
  const stop = new AbortController();
  const updates = db.watchPrefix("c:", { cursor: state.cursor, signal: stop.signal });
  assert.deepEqual(summary((await updates.next()).value), [false, "del c:a null"]);
  const next = updates.next();
  stop.abort();
  assert((await next).done);
});

test("a watch starts over after COMPACTED", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  const updates = client.watchKey(key);
  await updates.next();
  proxy.refuse("CHANGES", "COMPACTED too old");
  assert((await updates.next()).value.reset);
});

test("a refused weight names the way to convert the pool", async ({ db, key }) => {
  await db.pool(key).register("a");
  await assert.rejects(db.pool(key).register("canary", { weight: 0.1 }), /WRONGTYPE .* weight.*POOLCONVERT/);
  await db.call("POOLCONVERT", key);
  await db.pool(key).register("canary", { weight: 0.1 });
});

test("a view shows drains and marks", async ({ db, key }) => {
  await db.call("POOLDRAIN", key, "a");
  const view = await db.pool(key).view();
  await db.zadd(key, 2, "a", 1, "b", 1, "c", 0, "d");
  assert.deepEqual(Object.fromEntries(await view.waitFor((members) => members.size)), { a: 0, b: 1, c: 1, d: 0 });
  await db.call("PICKMARK", key, "b", "DOWN");
  await db.call("POOLUNDRAIN", key, "a");
  await view.waitFor((members) => members.get("a") === 2);
  assert.deepEqual(Object.fromEntries(view.states), { a: "up", b: "down", c: "up", d: "drained" });
  await db.call("POOLDRAIN", key, "b");
  await view.waitFor((members) => members.get("b") === 0);
  assert.equal(view.states.get("b"), "drained");
  assert.deepEqual(Object.fromEntries(view.health), { a: "up", b: "down", c: "up", d: "up" });
  view.close();
});

test("a view shows a drain without PICKINFO", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  await db.pipeline().sadd(key, "a", "b").call("POOLDRAIN", key, "a").exec();
  proxy.refuse("PICKINFO", "NOPERM denied");
  const view = await client.pool(key).view();
  assert.deepEqual(Object.fromEntries(view.members), { a: 0, b: 1 });
  await db.call("POOLUNDRAIN", key, "a");
  await view.waitFor((members) => members.get("a") === 1);
  view.close();
});

test("picks outlive the cluster", async ({ db, key, proxied, reported }) => {
  const [client, proxy] = await proxied();
  await db.zadd(key, 3, "large", 1, "small", 1, "drained", 1, "marked");
  await db.pipeline().call("POOLDRAIN", key, "drained").call("PICKMARK", key, "marked", "DOWN").exec();
  const pick = (options) => client.pool(key).pick({ fallback: true, ...options });
  await pick();
  await eventually(() => count(proxy, "PICKINFO") >= 2);
  proxy.cut({ down: true });
  const picks = [await pick()];
  const later = Promise.all(Array.from({ length: 7 }, () => pick()));
  picks.push(...(await Promise.race([later, sleep(0, [])])));
  assert.deepEqual(picks.sort(), [...Array(6).fill("large"), "small", "small"]);
  assert.equal(await client.pool(key).pickLeast((member) => member, { fallback: true, exclude: ["large"] }), "small");
  const reports = (text) => reported.filter(({ message }) => message.includes(text)).length;
  await sleep(1000);
  assert.equal(reports("fallback has ended"), 0);
  proxy.down = false;
  await eventually(() => reports("fallback has ended")); // without another pick
  await db.zadd(key, 1, "new");
  assert.equal(await pick({ exclude: ["large", "small"] }), "new");
  assert.deepEqual([reports("members last seen"), reports("fallback has ended")], [1, 1]);
});

/** Decodes a member or subject of the vectors, to a string if there is one for its bytes. */
function decode(text) {
  const bytes = Buffer.from(unescape(text), "latin1");
  return isUtf8(bytes) ? String(bytes) : bytes;
}

// client/pool_fallback_test.go describes the file, and checks it against the server.
for (const { name, members, weights, picks } of JSON.parse(readFileSync(env.TEST_STICKY_PICKS))) {
  test(`the fallback chooses like the server: ${name}`, async ({ db, key, proxied }) => {
    const [client, proxy] = await proxied();
    await db.zadd(key, ...members.flatMap((member, i) => [weights[i], decode(member)]));
    const pool = client.pool(key);
    await pool.pick({ fallback: true });
    await eventually(() => count(proxy, "PICKINFO") >= 2);
    proxy.cut({ down: true });
    for (const [subject, indexes] of Object.entries(picks)) {
      const exclude = [];
      for (const wanted of indexes.map((i) => decode(members[i]))) {
        assert.equal(await pool.pick({ subject: decode(subject), exclude, fallback: true }), String(wanted), subject);
        exclude.push(wanted);
      }
    }
  });
}

test("a member without a weight returns to a plain set", async ({ db, key }) => {
  const member = await db.pool(key).register("a");
  await member.leave();
  await member.rejoin();
  assert.equal(await db.type(key), "set");
});

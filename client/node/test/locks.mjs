import { hostname } from "node:os";
import { FencedError, HeldError, LostError, UnavailableError } from "coordd";
import { aborted, acquire, assert, eventually, sleep, test } from "./support.mjs";

const ttl = 3000;

test("holders take turns, with rising tokens", async ({ db, key }) => {
  const tokens = [];
  const work = async (lock) => {
    tokens.push(lock.token);
    await lock.fence("SET", `${key}n`, Number(await db.get(`${key}n`)) + 1);
    return lock;
  };
  const [lock] = await Promise.all(Array.from({ length: 5 }, () => db.withLock(key, work)));
  assert.equal(await db.get(`${key}n`), "5");
  assert(tokens.every((token, i) => i === 0 || token > tokens[i - 1]));
  assert(lock.signal.aborted && !lock.lost);
  await assert.rejects(lock.fence("INCR", `${key}n`), /was released/);
  await assert.rejects(
    db.withLock(key, () => assert.fail("mine")),
    /mine/,
  );
  assert.equal(await db.exists(key), 0);
});

test("a lock is renewed in its database while the client blocks in another", async ({ db, key }) => {
  await db.withLock(key, { ttl }, async () => {
    await db.select(1);
    await db.blpop(key, ttl / 1000);
  });
});

test("shared locks and semaphores", async ({ db, key }) => {
  for (const [mode, refused] of [
    [{ shared: true }, {}],
    [{ permits: 2 }, { permits: 2 }],
  ]) {
    const third = () => assert.rejects(db.fencedLock(key, { ...refused, wait: 0 }), HeldError);
    await db.withLock(key, mode, () => db.withLock(key, mode, third));
  }
});

test("a waiter that gives up is not granted the lock", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  await db.withLock(key, async () => {
    const stop = new AbortController();
    const waiting = assert.rejects(client.fencedLock(key, { ttl: 1e6, signal: stop.signal }), { name: "AbortError" });
    await eventually(() => proxy.seen.includes("WAIT"));
    stop.abort();
    await waiting;
    await assert.rejects(client.fencedLock(key, { ttl: 1e6, wait: 2500 }), HeldError);
  });
  await db.withLock(key, () => {});
});

test("an outage aborts the signal, and does not prolong wait", async ({ key, proxied }) => {
  const [client, proxy] = await proxied({ timeout: 1e6 });
  const work = async ({ signal }) => {
    proxy.cut({ down: true });
    await assert.rejects(client.fencedLock(key, { wait: 10 }), UnavailableError);
    await sleep(1e6, null, { signal });
  };
  await assert.rejects(client.withLock(key, { ttl }, work), LostError);
});

test("a lock that another owner has taken is fenced and lost", async ({ db, key }) => {
  const lock = await db.fencedLock(key, { ttl: 1e10 });
  await db.multi().del(key).call("LOCK", key, "other", 60_000).exec();
  await assert.rejects(lock.fence("INCR", `${key}n`), FencedError);
  await assert.rejects(lock.release(), LostError);
});

test("a busy process sees the loss before its timers fire", async ({ db, key }) => {
  const lock = await db.fencedLock(key, { ttl: 100 });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  assert(lock.signal.aborted && lock.lost);
});

test("only unreferenced locks and leases expire", async ({ db, key, reported }) => {
  await new Promise((started) => db.withLock(`${key}kept`, () => new Promise(() => started())));
  await db.fencedLock(key).then(() => {});
  await db.lease().then(() => {});
  await eventually(async () => {
    globalThis.gc();
    await sleep(100);
    return reported.length >= 2;
  });
  const subjects = reported.map(({ message }) => message.split(" is no longer renewed")[0]);
  assert.deepEqual(subjects.sort(), ["the lease", `the lock "${key}"`]);
});

test("bad arguments are named", async ({ db, key }) => {
  for (const bad of [0, -1, NaN, Infinity, "5"]) await assert.rejects(db.fencedLock(key, { ttl: bad }), /ttl must be/);
  await assert.rejects(db.fencedLock(key, { wait: -1 }), /wait must be/);
  await assert.rejects(db.fencedLock(key, 5000), /options must be/);
  await assert.rejects(db.fencedLock([key]), /name must be/);
  await assert.rejects(db.withLock(key, {}), /callback must be/);
});

test("a lease ends what is attached to it, under keyPrefix", async ({ db, key, open }) => {
  const client = await open({ keyPrefix: key });
  const keys = ["set", "lock", "pool"].map((name) => key + name);
  const [lock, member] = await client.withLease(async (lease) => {
    assert.equal(await lease.do("SET", "set", 1), "OK");
    const attached = [await client.fencedLock("lock", { lease }), await client.pool("pool").register("a", { lease })];
    assert.equal(await db.exists(keys), 3);
    return attached;
  });
  assert(lock.lost && member.error instanceof LostError);
  await eventually(async () => (await db.exists(keys)) === 0);
});

test("a revoked lease is lost", async ({ db }) => {
  const lease = await db.lease({ ttl });
  await db.call("LEASE", "REVOKE", lease.id);
  await aborted(lease.signal);
  await assert.rejects(lease.release(), LostError);
});

test("a candidate campaigns again after a lost term", async ({ db, key }) => {
  // No renewal may fall due: after the DEL it would take the lock for a moment, with a token of its own.
  const election = db.election(key, { candidate: "a/b", ttl: 600_000 });
  const leaders = election.leaders();
  let terms = 0;
  const result = await election.run(async (term) => {
    const leader = { candidate: "a/b", token: term.token };
    assert.deepEqual(await election.leader(), leader);
    assert.deepEqual((await leaders.next()).value, leader);
    if (++terms === 1) return db.del(key);
    // Only in the last term: a cancelled campaign withdraws in the background, and could briefly win the next.
    await assert.rejects(election.campaign({ signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
    return "done";
  });
  assert.equal(result, "done");
});

test("an exception does not wait for an outage to end", async ({ key, proxied }) => {
  const [client, proxy] = await proxied({ timeout: 1e6 });
  const fail = () => (proxy.cut({ down: true }), assert.fail("failed"));
  await assert.rejects(client.withLock(key, { ttl: 1e6 }, fail), /failed/);
});

test("holds are named after their process and report their loss", async ({ db, key, reported }) => {
  const lock = await acquire.lock(db, key, 3000);
  const term = await acquire.term(db, `${key}e`, 3000);
  const lease = await acquire.lease(db, key, 3000);
  const name = (await db.call("LEASE", "INFO", lease.id))[3];
  for (const text of [lock.owner, term.owner, name]) assert(text.startsWith(`${hostname()}:${process.pid}:`), text);
  await db.withLock(`${key}released`, () => {});
  await db.pipeline().del(key, `${key}e`).call("LEASE", "REVOKE", lease.id).exec();
  await eventually(() => reported.length === 3 && lock.lost && term.lost && lease.lost);
  assert.deepEqual(reported.map(({ message }) => message.split(": the server no longer has it")[0]).sort(), [
    `lost the leadership of "${key}e"`,
    `lost the lease "${name}"`,
    `lost the lock "${key}"`,
  ]);
});

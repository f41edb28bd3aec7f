import { UnavailableError, UnknownOutcomeError } from "coordd";
import { assert, env, eventually, test, tls } from "./support.mjs";

const NO_LEADER = "CLUSTERDOWN no leader accepted the request within 10s";

test("each kind of write is applied once when its reply is lost", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  client.defineCommand("add", { numberOfKeys: 1, lua: `return redis.call("INCR", KEYS[1])` });
  const writes = [
    () => client.incr(key),
    () => client.add(key),
    () => client.add(key),
    async () => (await client.pipeline().incr(key).ping().exec())[0][1],
    async () => (await client.multi().add(key).exec())[0][1],
    () => client.withLock(`${key}lock`, (lock) => lock.fence("INCR", key)),
  ];
  for (const [i, write] of writes.entries()) {
    proxy.loseReply(`${key}\r`);
    assert.equal(await write(), i + 1);
  }
  await db.rpush(`${key}list`, "a", "b");
  proxy.loseReply("blpop");
  assert.equal((await client.blpop(`${key}list`, 0))[1], "a");
});

test("a long pipeline that is cut keeps its order", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  proxy.loseReply("\n1100\r");
  const results = await client.pipeline(Array(1500).fill(["incr", key])).exec();
  assert(results.every(([, n], i) => n === i + 1));
});

test("a stream of writes keeps its order while connections break", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  const writes = [];
  for (let cuts = 0; cuts < 5; cuts++) {
    await client.ping();
    for (let i = 0; i < 20; i++) {
      writes.push(client.incr(key));
      if (i === 5) proxy.cut();
      await new Promise(setImmediate);
    }
  }
  assert((await Promise.all(writes)).every((n, i) => n === i + 1));
});

test("a refused write is repeated unless a related write has overtaken it", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  proxy.refuse("incr", NO_LEADER);
  assert.deepEqual(await Promise.all([client.incr(key), client.get(key), client.set(`${key}b`, 1)]), [1, "1", "OK"]);
  proxy.refuse("incr", NO_LEADER);
  await Promise.all([assert.rejects(client.incr(key), UnavailableError), client.set(key, 7)]);
  proxy.refuse("incr", NO_LEADER);
  assert((await client.pipeline().incr(key).set(`${key}b`, 1).exec())[0][0] instanceof UnavailableError);
  assert.equal(await client.get(key), "7");
});

test("what ONCE cannot cover has an unknown outcome", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  proxy.loseReply("PUBLISH");
  await assert.rejects(client.publish(key, "a"), UnknownOutcomeError);
  proxy.loseReply("PUBLISH");
  client.publish(key, "b"); // its rejection must not end the process
  await client.watch(key);
  proxy.loseReply("EXEC");
  await assert.rejects(client.multi().incr(key).exec(), UnknownOutcomeError);
});

test("a WATCH that is lost with its connection is a conflict", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  await client.watch(key);
  proxy.cut();
  await client.get(key);
  assert.equal(await client.multi().incr(key).exec(), null);
  await client.watch(key);
  assert.deepEqual(await client.multi().incr(key).exec(), [[null, 1]]);
});

test("timeout ends the calls of an outage", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  const blocked = assert.rejects(client.blpop(key, 0), UnknownOutcomeError);
  await eventually(() => proxy.seen.includes("blpop"));
  client.options.timeout = 100;
  proxy.cut({ down: true });
  await blocked;
  await assert.rejects(client.incr(key), UnavailableError);
});

for (const [position, existing] of [
  ["$", false],
  ["$", true],
  ["+", false],
]) {
  test(`XREAD ${position} on ${existing ? "a" : "no"} stream skips nothing`, async ({ db, key, proxied }) => {
    const [client, proxy] = await proxied();
    if (existing) await db.xadd(key, "1-1", "f", "v");
    const read = client.xread("BLOCK", 0, "STREAMS", `${key}other`, key, "$", position);
    await eventually(() => proxy.seen.includes("XREAD"));
    proxy.cut({ down: true });
    await db.pipeline().xadd(key, "2-1", "f", "v").xadd(key, "3-1", "f", "v").exec();
    proxy.down = false;
    assert.equal((await read)[0][1][0][0], "2-1");
  });
}

test("XREAD $ is not repeated if its position is unknown", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  proxy.refuse("XREVRANGE", "NOPERM User a has no permissions");
  const read = assert.rejects(client.xread("BLOCK", 0, "STREAMS", key, "$"), UnknownOutcomeError);
  await eventually(() => proxy.seen.includes("XREAD"));
  proxy.cut();
  await read;
});

test("a script's errors are its own", async ({ db, key }) => {
  const script = `redis.call("INCR", KEYS[1]) return redis.error_reply(ARGV[1])`;
  const codes = "BUSY TRYAGAIN UNKNOWN CLUSTERDOWN LOADING MOVED STALE FENCED NOLEASE OOM EXECABORT".split(" ");
  await db.withLock(`${key}lock`, async (lock) => {
    for (const code of codes) {
      const args = [script, 1, key, `${code} seat taken`];
      const own = (error) => error.name === "ReplyError" && error.message === args[3];
      await assert.rejects(db.eval(...args), own);
      await assert.rejects(lock.fence("EVAL", ...args), own);
      assert(
        own(
          (
            await db
              .multi()
              .eval(...args)
              .exec()
          )[0][0],
        ),
      );
    }
  });
  assert.equal(Number(await db.get(key)), 3 * codes.length);
});

test("replies are acknowledged when idle and at close", async ({ key, open }) => {
  const small = () => open({ tls }, env.TEST_TLS_NODE); // its once-max-memory is 1 MB
  const db = await small();
  const fill = (count) => db.rpush(key, ...Array(count).fill(Buffer.alloc(1 << 20)));
  for (const then of ["quit", "disconnect", "ping"]) {
    await fill(1);
    const client = await small();
    await client.lpopBuffer(key);
    await client[then]();
    await (await small()).incr(`${key}n`);
  }
  await fill(5);
  assert((await Promise.all(Array.from({ length: 5 }, () => db.lpopBuffer(key)))).every(Boolean));
});

test("a PUBLISH is repeated if the node closes its connection after a timeout", async ({ key, proxied }) => {
  const [client, proxy] = await proxied();
  await client.ping();
  proxy.refuse("incr", NO_LEADER);
  proxy.intercept = (data) => (data.includes("PUBLISH") ? data.slice(0, data.lastIndexOf("*3")) : data);
  const replies = Promise.all([client.incr(key), client.publish(key, "news")]);
  await eventually(() => proxy.replies.includes("unknown command 'XXXX'"));
  proxy.intercept = (data) => data;
  proxy.cut();
  assert.deepEqual(await replies, [1, 0]);
});

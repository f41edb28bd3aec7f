import { assert, eventually, sleep, test } from "./support.mjs";

test("whatever a handler throws uses up a try, and the worker continues", async ({ db, key, reported }) => {
  const queue = db.queue(key, { maxTries: 2, retryDelay: 1 });
  const handled = [];
  const handlers = {
    thrown: () => assert.fail(),
    aborted: () => sleep(1, null, { signal: AbortSignal.abort() }),
    nothing: () => Promise.reject(),
    good: (item) => handled.push(item.tries),
  };
  await queue.push(...Object.keys(handlers));
  const working = queue.work((item) => handlers[item.value](item), { concurrency: 3 });
  await eventually(async () => (await db.llen(`${key}:dead`)) === 3 && handled.length);
  queue.stop();
  await working;
  assert.deepEqual([handled, reported.length], [[1], 6]);
});

test("a slow handler keeps its item, and stop waits for it", async ({ db, key, reported }) => {
  const queue = db.queue(key, { ttl: 3000 });
  await queue.push(Buffer.from([255]));
  await queue.work(async ({ valueBuffer, signal }) => {
    queue.stop();
    assert.equal(valueBuffer[0], 255);
    await sleep(3000, null, { signal });
  });
  assert.deepEqual([reported, await db.llen(key)], [[], 0]);
});

test("cancelled work returns its item untried", async ({ db, key }) => {
  const stop = new AbortController();
  await db.queue(key).push("a");
  const handle = (item) => {
    stop.abort();
    item.signal.throwIfAborted();
  };
  await db.queue(key).work(handle, { signal: stop.signal });
  assert.deepEqual((await db.call("RESERVE", key, "me", "PX", 1000)).slice(1), ["a", 1]);
});

test("misuse fails, and the items stay", async ({ db, key }) => {
  const queue = db.queue(key);
  await queue.push("a");
  for (const handler of [undefined, function* () {}, async function* () {}])
    await assert.rejects(queue.work(handler), TypeError);
  await assert.rejects(
    queue.work(() => {}, { concurrency: 0 }),
    /concurrency/,
  );
  await assert.rejects(queue.push({ to: "ann" }), /string or Buffer/);
  await assert.rejects(queue.schedule("a", { delay: 1, at: Date.now() }), /both/);
  assert.equal(await db.llen(key), 1);
  await db.set(key, 1);
  await assert.rejects(
    queue.work(() => {}),
    /WRONGTYPE/,
  );
});

test("scheduling", async ({ db, key }) => {
  const queue = db.queue(key);
  const later = await queue.schedule("later", { delay: 1e6 });
  assert.equal(await queue.schedule("due", { at: new Date(), every: 1e6, id: "id" }), "id");
  assert.deepEqual(await db.brpop(key, 0), [key, "due"]);
  assert.deepEqual(await Promise.all([later, "id", "id"].map((id) => queue.unschedule(id))), [true, true, false]);
});

test("calendar schedules", async ({ db, key }) => {
  const queue = db.queue(key);
  const cron = "30 7 * * mon-fri";
  assert.equal(await queue.schedule("report", { cron, tz: "Europe/Berlin", skipIfPending: true, id: "id" }), "id");
  const [, [entry]] = await db.call("SCHEDULESCAN", key, 0);
  assert.deepEqual(entry.slice(8), ["cron", cron, "tz", "Europe/Berlin", "skip-if-pending", 1]);
  for (const other of ["delay", "at", "every"])
    await assert.rejects(queue.schedule("a", { cron, [other]: 0 }), /cron cannot/);
  await assert.rejects(queue.schedule("a", { cron: "" }), /cron/i);
  await assert.rejects(queue.schedule("a", { cron, tz: "Nowhere" }), /zone/);
  await assert.rejects(queue.schedule("a", { tz: "UTC" }), /TZ/);
  await assert.rejects(queue.schedule("a", { skipIfPending: true }), /SKIPIFPENDING/);
});

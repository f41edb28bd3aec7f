import { connect } from "coordd";
import { assert, nodes, test } from "./support.mjs";

test("every call refuses an unknown option, and one of the wrong type", async ({ db, key }) => {
  const [pool, queue, election] = [db.pool(key), db.queue(`${key}q`), db.election(`${key}e`)];
  const view = await pool.view();
  const work = () => assert.fail("it ran");
  const calls = [
    (options) => db.fencedLock(key, options),
    (options) => db.withLock(key, options, work),
    (options) => db.lease(options),
    (options) => db.withLease(options, work),
    (options) => db.election(key, options),
    (options) => db.queue(key, options),
    (options) => db.watchKey(key, options),
    (options) => db.watchPrefix(key, options),
    (options) => election.campaign(options),
    (options) => election.run(work, options),
    (options) => election.leaders(options).next(),
    (options) => pool.register("a", options),
    (options) => pool.pick(options),
    (options) => pool.pickLeast(work, options),
    (options) => pool.call(work, options),
    (options) => view.waitFor(work, options),
    (options) => queue.pushUnique("a", options),
    (options) => queue.setLimits(options),
    (options) => queue.schedule("a", options),
    (options) => queue.work(work, options),
  ];
  const refusal = async (call, options) => {
    const error = await (async () => call(options))().catch((thrown) => thrown);
    assert(error instanceof TypeError, `${call} took ${JSON.stringify(options)}`);
    return error.message;
  };
  for (const call of calls) {
    for (const options of [3600, new Date(), "1h"]) assert.match(await refusal(call, options), /^options must be/);
    const [, names] = /^unknown option attemps; there are (.*)/.exec(await refusal(call, { attemps: 3 }));
    for (const name of names.split(", ")) assert.match(await refusal(call, { [name]: {} }), RegExp(`^${name} must be`));
  }
  view.close();
  await assert.rejects(connect(nodes, { timout: 5 }), /unknown option timout/);
});

test("a time in the wrong unit is refused", async ({ db, key }) => {
  const tomorrow = Date.now() + 86_400_000;
  for (const options of [{ at: tomorrow / 1000 }, { at: 86_400_000 }, { at: new Date(NaN) }, { delay: tomorrow }]) {
    await assert.rejects(db.queue(key).schedule("a", options), RegExp(`: ${Object.keys(options)} must be`));
  }
  await db.queue(key).schedule("a", { at: tomorrow, id: undefined });
  assert.equal(await db.llen(key), 0);
});

test("a repeating schedule is declared once", async ({ db, key }) => {
  const ids = new Set();
  const repeats = [{ cron: "@daily" }, { cron: "@hourly" }, { cron: "@daily", tz: "Asia/Tokyo" }, { every: 3_600_000 }];
  for (const options of [...repeats, ...repeats]) {
    for (const item of ["é", Buffer.from("é"), "b"]) ids.add(await db.queue(key).schedule(item, options));
  }
  for (let i = 0; i < 2; i++) ids.add(await db.queue(key).schedule("once", { delay: 3_600_000 }));
  for (const at of [4e12, 4e12 + 864e5]) ids.add(await db.queue(key).schedule("b", { at, every: 864e5 }));
  assert.equal(ids.size, 11);
  assert(ids.has("90e85fcf99f2cfdc2b55") && ids.has("17621bb3410a0aaab2bd"), "as in the other packages");
});

test("an inherited option counts", async ({ db, key }) => {
  await db.queue(key).schedule("a", Object.create({ delay: 3_600_000 }));
  assert.equal(await db.llen(key), 0);
});

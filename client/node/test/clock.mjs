// Tests that set the client's clock, which the whole process shares.
import { it } from "node:test";
import { acquire, assert, count, eventually, test, tests } from "./support.mjs";

const ttl = 900;
let time = 0;
performance.now = () => time;

for (const kind of Object.keys(acquire)) {
  test(`a reply counts after the next renewal was sent: ${kind}`, async ({ key, proxied }) => {
    const [db, proxy] = await proxied();
    const start = time;
    let renewals = 0;
    proxy.intercept = async (data) => {
      if (!data.includes("EARLY")) return data;
      renewals++;
      if (renewals > 1) return "";
      time = start + (2 * ttl) / 3;
      await eventually(() => count(proxy, "EARLY") > 1);
      return "ECHO COMMITTED\r\n";
    };
    const held = await acquire[kind](db, key, ttl);
    const firstRenewal = start + ttl / 3;
    time = firstRenewal;
    await eventually(() => proxy.replies.includes("COMMITTED"));
    await db.ping(); // the client has read that reply by then

    time = firstRenewal + 0.9 * ttl - 1;
    assert(!held.lost, "the late reply has not counted");
    time++;
    assert(held.lost, "an unanswered renewal has counted");
  });
}

/** Pushes an item, and lets three workers die with it. */
async function pushSuspect(db, key) {
  await db.lpush(key, "suspect");
  for (let crashes = 0; crashes < 3; crashes++) {
    await eventually(() => db.call("RESERVE", key, "gone", "PX", 1, "CONCURRENT"));
  }
}

test("a handler without a time limit holds up others for a minute", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key, { maxTries: 9, ttl: 3_600_000 });
  const { setTimeout } = globalThis;
  const minutes = [];
  globalThis.setTimeout = (callback, ms, ...args) => {
    if (ms === 60_000) minutes.push(callback);
    return setTimeout(callback, ms, ...args);
  };
  const finishers = [];
  await pushSuspect(db, key);
  const handle = () => new Promise((finish) => finishers.push(finish));
  const working = queue.work(handle, { concurrency: 2 });
  await eventually(() => finishers.length === 1);
  globalThis.setTimeout = setTimeout;

  await pushSuspect(db, `${key}2`);
  time += 60_000;
  minutes.at(-1)();
  const other = db.queue(`${key}2`, { maxTries: 9 });
  await other.work(() => other.stop());
  assert.match(proxy.seen, /EXTEND(\r\n.*){5}\r\nCONCURRENT/);
  assert.equal(count(proxy, "ALONE"), 1, "the second suspect was not alone");
  queue.stop();
  finishers[0]();
  await working;
});

for (const [name, run] of tests) it(name, run);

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

for (const [name, run] of tests) it(name, run);

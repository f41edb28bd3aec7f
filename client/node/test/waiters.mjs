import { assert, count, eventually, sleep, test } from "./support.mjs";

const CONNECTIONS = 64 + 16;
const STANDING = CONNECTIONS + 4;

for (const mayAsk of [true, false]) {
  const name = `a waiter beside ${STANDING} campaigns gets a lock that is never free (LOCKINFO: ${mayAsk})`;
  test(name, async ({ db, key, proxied }) => {
    const [client, proxy] = await proxied();
    if (!mayAsk) proxy.intercept = (data) => data.replaceAll("LOCKINFO", "REFUSED!");
    const waits = () => proxy.seen.split("\nWAIT\r").length - 1;
    const names = Array.from({ length: STANDING }, (_, i) => key + i);
    await Promise.all(names.map((each) => db.call("LOCK", each, "leader", 600_000)));
    const ttl = 600_000; // so that no wait is renewed, which would count as a turn
    const campaigns = Promise.all(names.map((each) => client.election(each, { ttl }).campaign()));
    await eventually(() => waits() >= CONNECTIONS);

    let grants = 0;
    let served = false;
    const takeTurns = async () => {
      while (!served) {
        await db.withLock(key, () => sleep(50)); // time for the last holder to queue again
        grants++;
      }
    };
    const rivals = Promise.all([takeTurns(), takeTurns(), takeTurns()]);
    await eventually(() => grants > 0);
    await client.withLock(key, { ttl, wait: 20_000 }, () => {
      served = true;
      if (mayAsk) assert(waits() <= CONNECTIONS + 1, "a waiter that nobody passed has ended a turn");
    });
    await db.del(names);
    await Promise.all([rivals, campaigns]);
  });
}

test("waiters keep their order while they live", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  const queue = async () => (await db.call("LOCKINFO", key)).slice(-3).join();
  await db.call("LOCK", key, "holder", 600_000);
  for (const [i, owner] of ["first", "second"].entries()) {
    client.fencedLock(key, { ttl: 3000, owner }).catch(() => {});
    await eventually(async () => (await queue()) === `${i + 1},next,first`);
  }
  await eventually(async () => {
    assert.equal(await queue(), "2,next,first");
    return count(proxy, "WAIT") >= 6;
  });
  proxy.intercept = () => new Promise(() => {}); // the connections stay open
  await eventually(async () => (await queue()) === "0,next,");
});

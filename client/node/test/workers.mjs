import { PermanentError } from "coordd";
import { assert, count, eventually, test } from "./support.mjs";

const items = (length) => Array.from({ length }, (_, i) => String(i));

/** Records the names of the queue commands in each packet that a client sends. */
function record(proxy) {
  const packets = [];
  proxy.intercept = (data) => {
    const names = data.match(/(?<=\n)(N?ACK|DEADLETTER|RESERVE)(?=\r)/g);
    if (names) packets.push(names.join(" "));
    return data;
  };
  return packets;
}

async function queueInfo(db, key) {
  const info = await db.call("QUEUEINFO", key);
  return ["ready", "reserved"].map((field) => info[info.indexOf(field) + 1]);
}

/** Starts a worker whose handlers each wait until the test calls their entry in running. */
function hold(queue, concurrency) {
  const running = [];
  const tickets = [];
  const handle = ({ ticket }) => {
    tickets.push(ticket);
    return new Promise((resolve) => running.push(resolve));
  };
  const working = queue.work(handle, { concurrency });
  const stop = () => {
    queue.stop();
    for (const finish of running) finish();
    return working;
  };
  return { running, tickets, stop };
}

test("one request settles a job and takes the next, except at a stop", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key, { retryDelay: 60_000 });
  await queue.push("good", "bad", "hopeless", "last", "left");
  const packets = record(proxy);
  await queue.work(({ value }) => {
    if (value === "bad") throw new Error("bad");
    if (value === "hopeless") throw new PermanentError("hopeless");
    if (value === "last") queue.stop();
  });
  assert.deepEqual(packets, ["RESERVE", "ACK RESERVE", "NACK RESERVE", "DEADLETTER RESERVE", "ACK"]);
});

test("a loop is not free during its failure hook", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key, { retryDelay: 60_000, onFailure: () => {} });
  await queue.push("bad", "last");
  const packets = record(proxy);
  await queue.work(({ value }) => (value === "bad" ? assert.fail() : queue.stop()));
  assert.deepEqual(packets, ["RESERVE", "NACK", "RESERVE", "ACK"]);
});

test("loops that are free together share a request, and take one item each", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  await db.queue(key).push(...items(20));
  const packets = record(proxy);
  const { running, stop } = hold(db.queue(key), 5);
  await eventually(() => running.length === 5);
  assert.deepEqual(await queueInfo(db, key), [15, 5]);
  for (const finish of running.slice(0, 3)) finish();
  await eventually(() => running.length === 8);
  assert.deepEqual(await queueInfo(db, key), [12, 5]);
  assert.deepEqual(packets, [...Array(4).fill("RESERVE"), "ACK RESERVE"]); // for 1, 1, 2 and 1 items
  await stop();
  assert.deepEqual(await queueInfo(db, key), [12, 0]);
});

test("an idle worker waits for no more items than it runs", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  await db.queue(key).push("a");
  const { running, stop } = hold(client.queue(key), 8);
  await eventually(() => running.length === 1 && count(proxy, "RESERVE") > 1);
  assert.equal(count(proxy, "COUNT"), 0);
  await stop();
});

test("an ACK waits neither for a later job nor for a running one", async ({ db, key }) => {
  await db.queue(key).push("a", "b");
  const { running, stop } = hold(db.queue(key), 3);
  await eventually(() => running.length === 2);
  running[0]();
  await eventually(async () => (await queueInfo(db, key))[1] === 1);
  await stop();
});

test("a shared ACK reports as many losses as there are", async ({ db, key, reported }) => {
  await db.queue(key).push(...items(5));
  const { running, tickets, stop } = hold(db.queue(key), 5);
  await eventually(() => running.length === 5);
  await db.call("ACK", key, tickets[0], tickets[3]);
  await stop();
  assert.deepEqual(await queueInfo(db, key), [0, 0]);
  assert.deepEqual(
    reported.map(({ cause }) => cause.name),
    ["LostError", "LostError"],
  );
});

test("a shared request whose reply is lost runs once", async ({ key, proxied, reported }) => {
  const [db, proxy] = await proxied();
  await db.queue(key).push(...items(9));
  const { running, stop } = hold(db.queue(key), 3);
  await eventually(() => running.length === 3);
  proxy.loseReply("\nACK\r");
  for (const finish of running) finish();
  await eventually(() => running.length === 6);
  await stop();
  assert.deepEqual([await queueInfo(db, key), reported], [[3, 0], []]);
});

test("large items are reserved singly, at the full concurrency", async ({ db, key, proxied }) => {
  const [client, proxy] = await proxied();
  await db.queue(key).push(...Array(4).fill(Buffer.alloc(600_000)));
  const { running, stop } = hold(client.queue(key), 2);
  await eventually(() => running.length === 2);
  for (const finish of running) finish();
  await eventually(() => running.length === 4);
  await stop();
  assert.equal(count(proxy, "COUNT"), 0);
});

test("a RESERVE that is refused for its COUNT is repeated for one item", async ({ key, proxied, reported }) => {
  const [db, proxy] = await proxied();
  proxy.intercept = (data) => data.replace("COUNT", "WRONG");
  await db.queue(key).push(...items(4));
  const { running, stop } = hold(db.queue(key), 4);
  await eventually(() => running.length === 4);
  await stop();
  assert.deepEqual(reported, []);
});

test("an item's signal has aborted if it is first read after the job", async ({ db, key }) => {
  const queue = db.queue(key, { timeout: 50, retryDelay: 60_000 });
  await queue.push("slow", "quick");
  const seen = [];
  await queue.work((item) => (seen.push(item) === 1 ? eventually(() => item.lost) : queue.stop()));
  assert.deepEqual(
    seen.map(({ signal, lost }) => [signal.reason.name, lost]),
    [
      ["TimeLimitError", true],
      ["LostError", false],
    ],
  );
});

test("a job is acknowledged before the next handler blocks the event loop", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key);
  await queue.push("first", "a", "b", "c"); // the last two come in one reply
  const acks = [];
  const handle = ({ value }) => {
    if (value === "first") return eventually(() => acks.length === 3);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    if (acks.push(count(proxy, "ACK")) === 3) queue.stop();
  };
  await queue.work(handle, { concurrency: 4 });
  assert.deepEqual(acks, [0, 1, 2]);
});

test("with retryFirst, the next job does not overtake a failed one", async ({ key, proxied }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key, { retryDelay: 0, retryFirst: true });
  await queue.push("bad", "next");
  const packets = record(proxy);
  const handled = [];
  await queue.work(({ value }) => (handled.push(value) === 1 ? assert.fail() : queue.stop()));
  assert.deepEqual(handled, ["bad", "bad"]);
  assert.deepEqual(packets, ["RESERVE", "NACK RESERVE", "ACK"]);
});

// Every public way to send a command in ioredis, through a connection that breaks.
import { EventEmitter } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import { Command, Redis } from "ioredis";
import { assert, env, eventually, once, test } from "./support.mjs";

const INCR = { numberOfKeys: 1, lua: `return redis.call("INCR", KEYS[1])` };

/** Returns the last result of a pipeline or transaction, and throws the first error. */
function last(results) {
  for (const [error] of results) if (error) throw error;
  return results.at(-1)[1];
}

async function byCommand(r, key) {
  await r.multi({ pipeline: false });
  await r.incr(key);
  return last(await r.exec());
}

/** Sends a write, and interrupts it with a call that makes ioredis reconnect. */
const interrupted = (interrupt) => (r, key) => {
  const reply = r.incr(key);
  interrupt(r);
  return reply;
};

const onDuplicate = (override) => async (r, key) => {
  const copy = r.duplicate(override(r));
  return copy.incr(key).finally(() => copy.disconnect());
};

/**
 * Ways to increment a key. Each returns the new value, unless it may fail with one of errors.
 * methods are those of ioredis that a row accounts for, and options are the client's.
 */
const writes = {
  "a command's method": { send: (r, key) => r.incr(key) },
  "its Buffer form": { send: (r, key) => r.incrBuffer(key) },
  "a callback": { send: (r, key) => promisify(r.incr).call(r, key) },
  "an array of arguments": { send: (r, key) => r.incrby([key, 1]) },
  call: { methods: ["call"], send: (r, key) => r.call("INCR", key) },
  callBuffer: { methods: ["callBuffer"], send: (r, key) => r.callBuffer("INCR", [key]) },
  send_command: { methods: ["send_command"], send: (r, key) => r.send_command("incr", key) },
  sendCommand: { methods: ["sendCommand"], send: (r, key) => r.sendCommand(new Command("incr", [key])) },
  addBuiltinCommand: {
    methods: ["addBuiltinCommand"],
    send(r, key) {
      r.addBuiltinCommand("INCR");
      return r.INCR(key);
    },
  },
  createBuiltinCommand: {
    methods: ["createBuiltinCommand"],
    send: (r, key) => r.createBuiltinCommand("incr").string.call(r, key),
  },
  "a pipeline": { methods: ["pipeline"], send: (r, key) => r.pipeline().ping().incr(key).exec().then(last) },
  "a pipeline from an array": {
    send: (r, key) =>
      r
        .pipeline([["incr", key]])
        .exec()
        .then(last),
  },
  "a callback in a pipeline": {
    send: (r, key) => promisify((done) => void r.pipeline().incr(key, done).exec())(),
  },
  "a transaction in a pipeline": { send: (r, key) => r.pipeline().multi().incr(key).exec().exec().then(last) },
  "a transaction": { send: (r, key) => r.multi().incr(key).exec().then(last) },
  "a transaction from an array": {
    send: (r, key) =>
      r
        .multi([["incr", key]])
        .exec()
        .then(last),
  },
  "a transaction without a pipeline": { send: byCommand },
  "a transaction by call": {
    send: async (r, key) => (await Promise.all([r.call("MULTI"), r.call("INCR", key), r.call("EXEC")]))[2],
  },
  "a transaction under WATCH": {
    errors: /UnknownOutcomeError/,
    send: (r, key) => r.watch(`${key}watched`).then(() => r.multi().incr(key).exec().then(last)),
  },
  "a write under WATCH": { send: (r, key) => r.watch(`${key}watched`).then(() => r.incr(key)) },
  eval: { send: (r, key) => r.eval(INCR.lua, 1, key) },
  evalsha: { send: async (r, key) => r.evalsha(await r.script("LOAD", INCR.lua), 1, key) },
  defineCommand: {
    methods: ["defineCommand"],
    send(r, key) {
      r.defineCommand("add", { ...INCR, readOnly: true }); // which the client must not believe
      return r.addBuffer(key);
    },
  },
  "the scripts option": { options: { scripts: { add: INCR } }, send: (r, key) => r.add(key) },
  "a script's second call": {
    options: { scripts: { add: INCR } },
    send: (r, key) => r.add(`${key}first`).then(() => r.add(key)),
  },
  "a script in a pipeline": {
    options: { scripts: { add: INCR } },
    send: (r, key) => r.pipeline().add(key).exec().then(last),
  },
  "a script in a transaction": {
    options: { scripts: { add: INCR } },
    send: (r, key) => r.multi().add(key).exec().then(last),
  },
  enableAutoPipelining: {
    methods: ["autoPipelineQueueSize"],
    options: { enableAutoPipelining: true },
    send: async (r, key) => (await Promise.all([r.ping(), r.incr(key)]))[1],
  },
  "a script with enableAutoPipelining": {
    options: { enableAutoPipelining: true, scripts: { add: INCR } },
    send: (r, key) => r.add(key),
  },
  keyPrefix: { options: { keyPrefix: "{" }, send: (r, key) => r.incr(key.slice(1)) },
  duplicate: { methods: ["duplicate"], send: onDuplicate(() => undefined) },
  "duplicate with an address": { send: onDuplicate(({ options: { host, port } }) => ({ host, port })) },
  "duplicate with options for resending": {
    send: onDuplicate(() => ({ autoResendUnfulfilledCommands: true, retryStrategy: () => 1, lazyConnect: true })),
  },
  "a subscribed client": { send: (r, key) => r.subscribe("channel").then(() => r.incr(key)) },
  "a client that is connected again": {
    methods: ["connect", "end"],
    async send(r, key) {
      r.end();
      await r.connect();
      return r.incr(key);
    },
  },
  "disconnect(true)": { methods: ["disconnect"], send: interrupted((r) => r.disconnect(true)) },
  recoverFromFatalError: {
    methods: ["recoverFromFatalError"],
    send: interrupted((r) => r.on("error", () => {}).recoverFromFatalError(new Error(), new Error(), {})),
  },
  "a write before quit": { send: async (r, key) => (await Promise.all([r.incr(key), r.quit()]))[0] },
};

for (const options of [
  { autoResendUnfulfilledCommands: false },
  { enableOfflineQueue: false },
  { maxRetriesPerRequest: 0, retryStrategy: null },
  { reconnectOnError: () => 2 },
  { socketTimeout: 1, blockingTimeout: 1 },
  { commandTimeout: 30_000 },
  { protocol: 3, replyMapping: "resp3", maintNotifications: "enabled" },
  { himportFieldsets: [{ name: "set", fields: ["a"] }] },
  { monitor: true },
]) {
  writes[Object.keys(options).join(", ")] = { options, send: (r, key) => r.incr(key) };
}

const SCANS = {
  scan: (r, key) => r.set(key, 1),
  sscan: (r, key) => r.sadd(key, key),
  hscan: (r, key) => r.hset(key, key, 1),
  zscan: (r, key) => r.zadd(key, 1, key),
};
const streamsOf = (scan) => [`${scan}Stream`, `${scan}BufferStream`];

/** Ways that are refused at once, by the error's message. */
const refusals = {
  "a command on a monitor": {
    methods: ["monitor"],
    error: /monitoring mode/,
    async send(r, key) {
      const monitor = await r.monitor();
      await monitor.incr(key).finally(() => monitor.disconnect());
    },
  },
  "MONITOR by call": { error: /MONITOR is not supported/, send: (r) => r.call("MONITOR") },
  "CLIENT REPLY": { error: /CLIENT is not supported/, send: (r) => r.client("REPLY", "OFF") },
  HIMPORT: { error: /unknown command 'himport'/i, send: (r, key) => r.call("himport", "SET", key, "set", 1) },
};

/** They send nothing, or are called only by the connection of the base class, which is never opened. */
const SILENT = "getBuiltinCommands mode silentEmit handleReconnection".split(" ");

for (const fault of ["loseRequest", "loseReply"]) {
  test(`each way to write is applied once or fails, after ${fault}`, async ({ db, key: tag, proxied }) => {
    for (const [name, { options, send, errors }] of Object.entries(writes)) {
      const [client, proxy] = await proxied(options);
      const key = tag + name;
      proxy[fault](`${key}\r`);
      const outcome = await send(client, key).then(Number, String);
      assert(!proxy.armed, `${name}: the fault has happened`);
      const value = Number(await db.get(key));
      if (errors) assert(errors.test(outcome) && value <= 1, `${name}: ${outcome}, ${value}`);
      else assert.deepEqual([outcome, value], [1, 1], name);
      client.disconnect();
    }
  });

  test(`each stream and subscription continues after ${fault}`, async ({ db, key: tag, proxied }) => {
    const [client, proxy] = await proxied();
    for (const [scan, fill] of Object.entries(SCANS)) {
      const key = tag + scan;
      await fill(db, key);
      for (const method of streamsOf(scan)) {
        proxy[fault](key);
        const stream = scan === "scan" ? client[method]({ match: key, count: 1000 }) : client[method](key);
        const found = (await stream.toArray()).flat().map(String);
        assert.deepEqual([found.filter((each) => each === key).length, proxy.armed], [1, false], method);
      }
    }
    for (const [subscribe, publish, event] of [
      ["subscribe", "publish", "message"],
      ["psubscribe", "publish", "pmessage"],
      ["ssubscribe", "spublish", "smessage"],
    ]) {
      const channel = tag + subscribe;
      proxy[fault](channel);
      await client[subscribe](channel);
      const [message] = await Promise.all([once(client, event), db[publish](channel, "hello")]);
      assert.deepEqual([message.at(-1), proxy.armed], ["hello", false], subscribe);
    }
  });
}

test("the other ways to send are refused", async ({ open, key }) => {
  // The monitor of ioredis 5 fails to start if another client's command arrives with the reply to MONITOR.
  const db = await open({}, env.TEST_SCRATCH_NODES.split(",")[0]);
  for (const [name, { send, error }] of Object.entries(refusals)) await assert.rejects(send(db, key), error, name);
  assert.equal(await db.exists(key), 0);
});

for (const ending of ["exec", "discard"]) {
  test(`without the offline queue, ${ending} during an outage ends its transaction`, async ({ db, key, proxied }) => {
    const [client, proxy] = await proxied({ enableOfflineQueue: false });
    await client.multi({ pipeline: false });
    await client.incr(key);
    proxy.cut({ down: true });
    await eventually(() => client.status === "reconnecting");
    const rest = Promise.allSettled([client.incr(key), client[ending]()]);
    proxy.down = false;
    await Promise.all([rest, eventually(() => client.status === "ready")]);
    assert.equal(await client.incr(`${key}later`), 1);
    assert.equal(await db.get(key), ending === "exec" ? "2" : null);
  });
}

test("the tables account for each public method of ioredis", async ({ db }) => {
  const declarations = readFileSync(createRequire(import.meta.url).resolve("ioredis/built/Redis.d.ts"), "utf8");
  const rows = [...Object.values(writes), ...Object.values(refusals)];
  const known = new Set([
    ...rows.flatMap(({ methods = [] }) => methods),
    ...Object.keys(SCANS).flatMap(streamsOf),
    ...SILENT,
    ...db.getBuiltinCommands().flatMap((name) => [name, `${name}Buffer`]),
    ...[...declarations.matchAll(/private (\w+);/g)].map(([, name]) => name),
    ...Object.getOwnPropertyNames(EventEmitter.prototype),
  ]);
  const owners = [Redis.prototype, Object.getPrototypeOf(Redis.prototype)];
  const names = owners.flatMap((owner) => Object.getOwnPropertyNames(owner));
  const unknown = names.filter((name) => !known.has(name) && !name.startsWith("_"));
  assert.deepEqual(unknown, []);
});

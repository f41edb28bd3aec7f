import { acquire, assert, count, eventually, nodes, sleep, test } from "./support.mjs";

const processOf = async (client) => Math.floor((await client.client("ID")) / 2 ** 24);

/**
 * Declares a test whose client is told that a proxy of another node leads the only group.
 * It gets home and leader, which are the two proxies, and functions that tell where a call's writes go.
 */
function testRoutes(name, body, options) {
  test(name, async (fixtures) => {
    const { key, open, proxied, proxyOf, reported } = fixtures;
    const [client, home] = await proxied(options);
    const leader = await proxyOf(nodes[1]);
    const process = await processOf(await open({}, nodes[1]));
    const announce = (id) => (home.routes = `{0, '', {{'127.0.0.1', ${leader.server.address().port}, ${id}}}}`);
    announce(process);
    const isRouted = async (call = () => client.incr(`${key}warm`)) => {
      const before = count(leader, "ONCE") - count(leader, "PERSIST");
      await call();
      return count(leader, "ONCE") - count(leader, "PERSIST") > before;
    };
    const warm = (call) => eventually(() => isRouted(call));
    await body({ ...fixtures, client, home, leader, process, announce, isRouted, warm });
    assert.deepEqual(reported, []);
    assert.deepEqual([client.status, client.options.port], ["ready", home.server.address().port]);
  });
}

/** Writes for longer than it takes to learn, verify and connect. */
async function neverRouted(isRouted) {
  for (let i = 0; i < 10; i++) assert(!(await isRouted()));
}

test("the cluster's own routes reach the leader", async ({ key, open }) => {
  const clients = await Promise.all(nodes.map((node) => open({ connectionName: key }, node)));
  const named = async (client) => (await client.client("LIST")).split(`name=${key} `).length - 1;
  await eventually(async () => {
    await Promise.all(clients.map((client) => client.incr(key)));
    return (await Promise.all(clients.map(named))).includes(nodes.length);
  });
});

testRoutes(
  "the slot of a command's key decides its route",
  async ({ db, client, home, isRouted, warm, key }) => {
    const name = Buffer.concat([Buffer.from(key.slice(1, -1)), Buffer.from([255])]);
    const slot = await db.cluster("KEYSLOT", Buffer.concat([Buffer.from("é"), name]));
    const slots = `string.rep(string.char(1), ${slot}) .. string.char(0) .. string.rep(string.char(1), ${16383 - slot})`;
    home.routes = home.routes.replace("''", slots);
    await warm(() => client.del(name));
    assert(await isRouted(() => client.lmpop(1, name, "LEFT")));
    assert(!(await isRouted(() => client.eval("return 1", 1, name))), "its messages could overtake others");
    const other = slot === (await db.cluster("KEYSLOT", "{a}")) ? "{b}" : "{a}";
    assert(!(await isRouted(() => client.del(other + key))));
  },
  { keyPrefix: "é" },
);

testRoutes("single writes are routed, and nothing else", async ({ client, home, key, isRouted, warm }) => {
  await client.get(key);
  assert.equal(count(home, "ROUTES"), 0);
  await warm();
  const sha = await client.script("LOAD", `return redis.call("INCR", KEYS[1]) -- ${key}`);
  for (const call of [() => client.evalsha(sha, 1, key), () => client.del(key)]) assert(await isRouted(call), call);
  const local = [
    () => client.pipeline().incr(key).exec(),
    () => client.multi().incr(key).exec(),
    () => client.del(key, `${key}b`),
    () => client.blpop(key, 0.001),
    () => client.call("LEASE", "INFO", 1).catch(() => {}),
    () => client.slowlog("LEN"),
    () => client.watch(key).then(async () => [await client.incr(`${key}b`), await client.unwatch()]),
  ];
  for (const call of local) assert(!(await isRouted(call)), call);
  assert(await isRouted());
  await client.client("NO-TOUCH", "ON");
  await neverRouted(isRouted);
});

testRoutes("the package's writes are routed, and its renewals are not", async ({ client, home, leader, key, warm }) => {
  await warm(() => client.queue(`${key}warm`).push("a"));
  await client.withLock(key, () => {});
  assert.deepEqual([count(leader, "LOCK"), count(leader, "UNLOCK"), count(home, "UNLOCK")], [1, 1, 0]);
  const member = await client.pool(`${key}pool`).register("a");
  await client.pool(`${key}pool`).pick();
  await member.leave();
  const queue = client.queue(`${key}queue`);
  await queue.push("a", "b");
  await queue.work(({ value }) => value === "b" && queue.stop());
  await acquire.lease(client, key, 10_000).then((lease) => lease.release());
  const routed = ["PICK", "ACK", "RESERVE", "BLOCK", "TOKEN", "SREM", "REVOKE"].map((word) => count(leader, word));
  assert.deepEqual(routed, [1, 2, 1, 0, 0, 0, 0]);
});

testRoutes("commands that are not awaited keep their order", async ({ client, home, leader, key, warm }) => {
  await warm();
  for (const slow of [leader, home]) {
    slow.intercept = (data) => (data.includes(key) ? sleep(50, data) : data);
    await client.del(key);
    const first = slow === home ? [client.pipeline().incr(key).exec()] : [client.incr(key)];
    const replies = await Promise.all([...first, client.incr(key), client.get(key), client.incr(key)]);
    assert.deepEqual(replies.slice(1), [2, "2", 3]);
    slow.intercept = (data) => data;
  }
});

testRoutes("pushes keep their order while a route appears", async ({ db, client, home, key, warm }) => {
  let proceed;
  const held = new Promise((resolve) => (proceed = resolve));
  const queue = client.queue(key);
  home.intercept = (data) => (data.includes("first") ? held.then(() => data) : data);
  const first = queue.push("first");
  await warm(() => Promise.race([client.queue(`${key}${Math.random()}`).push("a"), sleep(20)]));
  const second = queue.push("second");
  await sleep(50); // in which it could overtake
  proceed();
  await Promise.all([first, second]);
  assert.deepEqual(await db.lrange(key, 0, -1), ["second", "first"]);
});

testRoutes("SELECT applies to routed writes", async ({ db, client, key, warm }) => {
  await warm();
  await client.select(1);
  await warm(() => client.incr(key));
  assert.equal(await db.get(key), null);
});

testRoutes("AUTH applies to routed writes", async ({ db, client, key, warm }) => {
  await warm();
  await db.acl("SETUSER", key, "on", ">secret", `~${key}warm`, "+@all");
  await client.auth(key, "secret");
  await warm();
  await assert.rejects(client.incr(key), /NOPERM/);
});

testRoutes("nothing is routed while a subscription is unconfirmed", async ({ client, home, key, isRouted, warm }) => {
  await warm();
  let proceed;
  const held = new Promise((resolve) => (proceed = resolve));
  home.intercept = (data) => (data.includes("subscribe") ? held.then(() => data) : data);
  const subscribed = client.subscribe(key);
  assert(!(await isRouted()));
  proceed();
  await subscribed;
  await warm();
});

const faults = {
  "loses a reply": (leader, key) => leader.loseReply(`${key}\r`),
  "is killed": (leader) => leader.cut({ down: true }),
  "is frozen": (leader) => (leader.intercept = () => new Promise(() => {})),
  "is cut off": (leader) => (leader.intercept = refusing("CLUSTERDOWN no leader accepted the request within 10s")),
  redirects: (leader) => (leader.intercept = refusing("MOVED 1 127.0.0.1:1")),
};

/** Answers each write with an error. */
function refusing(error) {
  return (data) => data.replace(/\*\d+\r\n\$4\r\nONCE[^*]*/g, `EVAL "return {err='${error}'}" 0\r\n`);
}

for (const [name, inject] of Object.entries(faults)) {
  testRoutes(`a leader that ${name} costs no error and no repeated write`, async (fixtures) => {
    const { client, leader, key, isRouted, warm } = fixtures;
    await warm();
    inject(leader, key);
    const start = performance.now();
    assert.deepEqual(await Promise.all([client.incr(key), client.incr(key)]), [1, 2]);
    assert(performance.now() - start < 10_000, "it has waited for the reply timeout");
    assert(!(await isRouted()));
  });
}

testRoutes("a leader is used again after a failure", async ({ client, leader, key, warm }) => {
  await warm();
  leader.loseReply(`${key}\r`);
  await client.incr(key);
  await warm();
});

testRoutes("a command's own error keeps the leader", async ({ client, key, isRouted, warm }) => {
  await warm();
  await assert.rejects(client.incrby(key, "x"), /not an integer/);
  assert(await isRouted());
});

testRoutes("a frozen leader delays no renewal", async ({ client, home, leader, key, warm }) => {
  await warm(() => client.withLock(key, () => {}));
  await client.withLock(key, { ttl: 3000 }, async (lock) => {
    leader.intercept = (data) => (data.includes("FENCE") ? "" : data);
    lock.fence("SET", `${key}b`, 1).catch(() => {});
    await eventually(() => count(home, "EARLY") > 0);
    assert.equal(count(home, "FENCE"), 0);
    leader.cut();
  });
});

testRoutes("an unreachable leader is tried once", async ({ leader, isRouted }) => {
  let dials = 0;
  leader.down = true;
  leader.server.on("connection", () => dials++);
  await eventually(async () => !(await isRouted()) && dials > 0);
  await neverRouted(isRouted);
  assert.equal(dials, 1);
});

testRoutes("a wrong process gets no write", async ({ leader, process, announce, isRouted, warm }) => {
  announce(process + 1);
  await eventually(async () => !(await isRouted()) && count(leader, "HELLO") > 0);
  await neverRouted(isRouted);
  assert.deepEqual([count(leader, "ONCE"), count(leader, "HELLO")], [0, 1]);
  announce(process);
  await warm();
});

for (const [name, word, answer] of [
  ["finds the leader full", "ping", "{err='ERR max number of clients reached'}"],
  ["reaches another process", "HELLO", "{'id', 1}"],
]) {
  testRoutes(`a later connection that ${name} gets no write`, async ({ leader, isRouted }) => {
    const command = new RegExp(`\\*1\r\n\\$\\d\r\n${word}\r\n`);
    leader.intercept = (data) =>
      count(leader, word) > 1 ? data.replace(command, `EVAL "return ${answer}" 0\r\n`) : data;
    await eventually(async () => !(await isRouted()) && count(leader, word) > 1);
    await neverRouted(isRouted);
    assert.equal(count(leader, "ONCE"), 0);
  });
}

for (const refusal of ["NOPERM User a has no permissions", "ERR unknown command"]) {
  testRoutes(`ROUTES is not repeated after ${refusal}`, async ({ home, isRouted }) => {
    home.routes = `{err='${refusal}'}`;
    await isRouted();
    await eventually(() => home.replies.includes(refusal));
    await sleep(1100); // routes are refreshed after a second
    await neverRouted(isRouted);
    assert.equal(count(home, "ROUTES"), 1);
  });
}

testRoutes(
  "routing can be switched off",
  async ({ home, open, isRouted }) => {
    await neverRouted(isRouted);
    assert.equal(count(home, "ROUTES"), 0);
    assert.equal((await open({}, `redis://${nodes[0]}?routing=false`)).options.routing, false);
    await assert.rejects(open({}, `redis://${nodes[0]}?routing=off`), /true or false/);
    await assert.rejects(open({ routing: "false" }), /true or false/);
  },
  { routing: false },
);

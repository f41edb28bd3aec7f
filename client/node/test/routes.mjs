import net from "node:net";
import { PermanentError } from "coordd";
import { acquire, assert, count, env, eventually, nodes, once, sleep, test } from "./support.mjs";

/** Another three nodes with three groups, which only these tests use. */
const routedNodes = env.TEST_ROUTED_NODES.split(",");
const MAX_DELAY = 3000; // the stated 200 ms, on a busy machine

const processOf = async (client) => Math.floor((await client.client("ID")) / 2 ** 24);
const argument = (word) => `\n${word}\r`;
const entryOf = (proxy, process) => `{'127.0.0.1', ${proxy.server.address().port}, ${process}}`;

/**
 * Returns a client that is told that a proxy of another node leads the only group.
 * home and leader are the two proxies. isRouted tells where a push goes, and warm waits until that is the leader.
 */
async function rig(fixtures, options) {
  const { key, open, proxied, proxyOf } = fixtures;
  const [client, home] = await proxied(options, nodes[0]);
  const leader = await proxyOf(nodes[1]);
  const admin = await open({}, nodes[1]);
  const process = await processOf(admin);
  const announce = (id) => (home.routes = `{0, '', {${id ? entryOf(leader, id) : "false"}}}`);
  announce(process);
  const isRouted = async (name = `${key}warm`) => {
    const before = count(home, "warm");
    await client.queue(name).push("warm");
    return count(home, "warm") === before;
  };
  const warm = (name) => eventually(() => isRouted(name));
  const events = [];
  for (const event of ["close", "reconnecting", "error"]) client.on(event, () => events.push(event));
  return { ...fixtures, client, home, leader, process, announce, isRouted, warm, events };
}

function testRoutes(name, body, options) {
  test(name, async (fixtures) => {
    const context = await rig(fixtures, options);
    await body(context);
    assert.deepEqual([context.reported, context.events], [[], []]);
  });
}

/** Pushes for longer than it takes to learn a route and to open it. */
async function neverRouted(isRouted) {
  for (let i = 0; i < 10; i++) assert(!(await isRouted()));
}

/** Delays what has this argument at a proxy, until the result is called. */
function hold(proxy, word) {
  let proceed;
  const held = new Promise((resolve) => (proceed = resolve));
  proxy.intercept = (data) => (data.includes(argument(word)) ? held.then(() => data) : data);
  return proceed;
}

async function lockOnce(client, key, options) {
  const lock = await client.fencedLock(key, { wait: 0, ...options });
  assert.equal(await client.exists(key), 1);
  await lock.release();
  assert.equal(await client.exists(key), 0);
}

async function withPool(client, key, work) {
  await client.sadd(key, "a", "b");
  await work(client.pool(key));
}

async function pickLeastOnce(client, key) {
  await withPool(client, key, async (pool) => {
    await pool.pickLeast(() => {}, { exclude: ["b"], ttl: 600_000 });
    // A ticket that is left would make b the least loaded both times.
    const least = () => client.call("pick", key, "LEAST", "PX", 600_000); // in lower case, which no test counts
    const picks = [await least(), await least()];
    assert.notEqual(picks[0][0], picks[1][0]);
  });
}

/** Works on the items a, b and c, of which a fails once if there is an error. Returns the deliveries. */
async function work(client, key, error) {
  const queue = client.queue(key, { retryDelay: 0, ttl: 600_000 });
  await client.lpush(key, "a", "b", "c");
  const deliveries = [];
  const total = error && !(error instanceof PermanentError) ? 4 : 3;
  await queue.work(({ value, tries }) => {
    deliveries.push(value + tries);
    if (deliveries.length === total) queue.stop();
    if (error && deliveries.length === 1) throw error;
  });
  assert.equal(await client.llen(key), 0);
  return deliveries.sort().join(" ");
}

const jobFailure = new Error("the job's own failure");
const permanentFailure = new PermanentError(jobFailure.message);

/** Each routed operation: its command, and a use of it that fails unless it is applied exactly once. */
const operations = {
  "a lock": ["LOCK", lockOnce],
  "a release": ["UNLOCK", lockOnce],
  "a release by token": ["UNLOCK", (client, key) => lockOnce(client, key, { owner: "me" })],
  "a lock under a lease": ["LOCK", (client, key) => client.withLease((lease) => lockOnce(client, key, { lease }))],
  "a campaign": ["LOCK", async (client, key) => (await client.election(key).campaign()).release()],
  "a pick": [
    "PICK",
    (client, key) => withPool(client, key, async (pool) => assert.notEqual(await pool.pick(), await pool.pick())),
  ],
  "a pick by load": ["PICK", pickLeastOnce],
  "the end of a pick": ["PICKDONE", pickLeastOnce],
  "a push": [
    "pushed",
    async (client, key) => {
      await client.queue(key).push("pushed");
      assert.equal(await client.llen(key), 1);
    },
  ],
  "a reservation": ["RESERVE", async (client, key) => assert.equal(await work(client, key), "a1 b1 c1")],
  "a success": ["ACK", async (client, key) => assert.equal(await work(client, key), "a1 b1 c1")],
  "a failure": ["NACK", async (client, key) => assert.equal(await work(client, key, jobFailure), "a1 a2 b1 c1")],
  "a dead letter": [
    "DEADLETTER",
    async (client, key) => assert.equal(await work(client, key, permanentFailure), "a1 b1 c1"),
  ],
};

/** Returns a fault that replaces the commands with an argument. */
function replacing(replacement) {
  return ({ leader }, word) => {
    const replace = (command) => (command.includes(word) ? replacement : command);
    leader.intercept = (data) =>
      data
        .split(/(?=\*\d+\r\n\$)/)
        .map(replace)
        .join("");
  };
}

const refusing = (error) => replacing(`EVAL "return {err='${error}'}" 0\r\n`);

/** Each prepares a fault for the command with an argument. */
const faults = {
  "is silent": replacing("BLPOP never 0\r\n"),
  "withholds its reply": ({ leader }, word) => leader.withholdReplies(word),
  "breaks before the request": ({ leader }, word) => leader.loseRequest(word),
  "breaks before the reply": ({ leader }, word) => leader.loseReply(word),
  "is full": refusing("ERR max number of clients reached"),
  "is out of memory": refusing("OOM command not allowed when used memory > maxmemory"),
  "is cut off": refusing("CLUSTERDOWN no leader accepted the request within 10s"),
  "refuses the user": refusing("NOPERM User a has no permissions"),
  redirects: refusing("MOVED 1 127.0.0.1:1"),
};

/** Returns the session and seq of the first command with an argument, or its other arguments if it has no ONCE. */
function identityOf(seen, word) {
  const command = seen.split(/\*\d+\r\n(?=\$)/).find((text) => text.includes(word));
  return command.split("\r\n").slice(0, 6).join("\r\n");
}

async function checkFault(context, inject, [command, use], key) {
  const { client, home, leader, warm } = context;
  const word = argument(command);
  let round = 0;
  inject(context, word);
  // A busy machine can drop the route before the operation takes it.
  await eventually(async () => {
    await warm();
    const start = performance.now();
    await use(client, `${key}:${round++}`);
    assert(performance.now() - start < MAX_DELAY, command);
    return leader.seen.includes(word);
  });
  assert(home.seen.includes(identityOf(leader.seen, word)), `${command} is repeated under the same ONCE`);
}

for (const [fault, inject] of Object.entries(faults)) {
  test(`each routed operation is applied once if the leader ${fault}`, async (fixtures) => {
    for (const [name, operation] of Object.entries(operations)) {
      const context = await rig(fixtures);
      await checkFault(context, inject, operation, fixtures.key + name);
      const unexpected = fixtures.reported.filter(({ message }) => !message.endsWith(jobFailure.message));
      assert.deepEqual([unexpected, context.events], [[], []], name);
      context.client.disconnect();
    }
  });
}

test("each routed operation goes only to the leader", async (fixtures) => {
  const { client, home, leader, key, warm } = await rig(fixtures);
  let round = 0;
  for (const [command, use] of Object.values(operations)) {
    const atHome = () => count(home, command) - (command === "RESERVE" ? count(home, "BLOCK") : 0);
    await eventually(async () => {
      await warm();
      const before = [atHome(), count(leader, command)];
      await use(client, `${key}${round++}`);
      return atHome() === before[0] && count(leader, command) > before[1];
    });
  }
});

/** Calls in which no request with the name own is routed. */
const unrouted = [
  (client, own) => client.incr(own),
  (client, own) => client.del(own),
  (client, own) => client.lpush(own, "a"),
  (client, own) => client.blpop(own, 0.001),
  (client, own) => client.call("LOCK", own, "me", 1000).then(() => client.call("UNLOCK", own, "me")),
  (client, own) => client.call("PICK", own).then(() => client.call("PICKDONE", own, 1)),
  (client, own) => client.call("RESERVE", own, "me", "PX", 1000).then(() => client.call("ACK", own, 1)),
  (client, own) => client.eval("return redis.call('INCR', KEYS[1])", 1, own),
  (client, own) => client.pipeline().incr(own).exec(),
  (client, own) => client.multi().incr(own).exec(),
  (client, own) => client.publish(own, "a"),
  (client, own, key) => client.withLock(key, (lock) => lock.fence("LPUSH", own, "a")),
  (client, own) => client.withLease({ name: own }, (lease) => lease.do("SET", own, "a")),
  (client, own) => client.queue(own).schedule("a", { delay: 600_000, id: "a" }),
  (client, own) => client.queue(own).unschedule("a"),
  (client, own) => withPool(client, own, (pool) => pool.pick({ subject: "a" })),
  async (client, own) => {
    const member = await client.pool(own).register("a");
    await client.call("PICKMARK", own, "a", "DOWN");
    await member.leave();
    await member.rejoin();
    await member.leave();
  },
  (client, own) => client.election(own).leader(),
  (client, own) => client.watchKey(own).next(),
];

testRoutes("the application's commands and the package's other calls are not routed", async (context) => {
  const { client, home, leader, key, warm } = context;
  await client.incr(key);
  assert.equal(count(home, "ROUTES"), 0);
  for (const [i, call] of unrouted.entries()) {
    await warm();
    await call(client, `${key}own${i}`, `${key}lock`);
    assert(!leader.seen.includes(`${key}own`), call);
  }
});

testRoutes("renewals and waits are not routed", async ({ db, client, home, leader, key, warm }) => {
  await warm();
  const other = await db.fencedLock(key);
  const waiting = client.fencedLock(key, { ttl: 3000 });
  await eventually(() => count(home, "WAIT") > 0);
  await other.release();
  const holds = [await waiting, await acquire.item(client, `${key}queue`, 3000)];
  await eventually(() => count(home, "EXTEND") > 0 && count(home, "EARLY") > count(home, "EXTEND"));
  for (const word of ["WAIT", "BLOCK", "TOKEN", "EXTEND", "EARLY"]) assert.equal(count(leader, word), 0, word);
  await holds[0].release();
});

test("with keyspace events, each key goes to the leader of its own group", async ({ key, open, closing }) => {
  const admins = await Promise.all(routedNodes.map((node) => open({}, node)));
  for (const admin of admins) await admin.config("SET", "notify-keyspace-events", "KEA");
  const processes = await Promise.all(admins.map(processOf));
  const seen = routedNodes.map(() => "");
  for (const [i, { options }] of admins.entries()) {
    // The monitor of ioredis 5 can fail to start on a busy node.
    const monitor = net.connect(options.port, options.host);
    closing({ disconnect: () => monitor.destroy() });
    monitor.on("data", (data) => (seen[i] += data)).write("MONITOR\r\n");
    await once(monitor, "data");
  }
  let pushes = 0;
  for (const [home, admin] of admins.entries()) {
    const client = await open({ keyPrefix: "é" }, routedNodes[home]);
    for (const name of "abcdef") {
      const slot = await admin.cluster("KEYSLOT", `é${name}`);
      await eventually(async () => {
        const [, slots, leaders] = await admin.callBuffer("ROUTES", -1, "UNORDERED");
        const leader = processes.indexOf(leaders[slots[slot]]?.[2] ?? processes[home]);
        const item = `${key}${pushes++}.`;
        await client.queue(name).push(item);
        await eventually(() => seen.some((commands) => commands.includes(item)));
        return seen[leader].includes(item);
      });
    }
  }
});

testRoutes("a silent route does not fail a lock with a short wait", async (context) => {
  const { client, leader, key, warm } = context;
  faults["is silent"](context, argument("LOCK"));
  for (const wait of [1, 1000]) {
    const before = count(leader, "LOCK");
    await eventually(async () => {
      await warm();
      await client.withLock(key, { wait }, () => {});
      return count(leader, "LOCK") > before;
    });
  }
});

testRoutes("a failed leader is left for a second, and then checked and used again", async (context) => {
  const { client, leader, key, warm } = context;
  leader.loseReply(argument("lost"));
  let start, checks;
  await eventually(async () => {
    await warm();
    [start, checks] = [performance.now(), count(leader, "HELLO")];
    await client.queue(key).push("lost");
    return !leader.armed;
  });
  await warm();
  assert(performance.now() - start >= 1000);
  assert(count(leader, "HELLO") > checks);
});

testRoutes("an error of the command itself comes from the client's node", async (context) => {
  const { client, home, leader, key, warm } = context;
  await client.set(key, 1);
  await eventually(async () => {
    await warm();
    await assert.rejects(client.queue(key).push("wrong"), /WRONGTYPE/);
    return count(leader, "wrong") > 0;
  });
  assert(home.seen.includes(identityOf(leader.seen, argument("wrong"))));
});

testRoutes("pushes keep their order while routes appear, fail and change", async (context) => {
  const { db, client, home, leader, key, proxyOf, open, announce, process } = context;
  const other = await proxyOf(nodes[2]);
  const otherProcess = await processOf(await open({}, nodes[2]));
  const pushes = [];
  const pushUntil = (done) =>
    eventually(() => {
      for (let i = 0; i < 5; i++) pushes.push(client.queue(key).push(String(pushes.length)));
      return done();
    });
  const pushTo = (proxy, before = count(proxy, "QUEUEPUSH")) =>
    pushUntil(() => count(proxy, "QUEUEPUSH") > before + 10);
  // Requests are always in flight, and would be overtaken.
  for (const proxy of [home, leader]) proxy.intercept = (data) => (data.includes("QUEUEPUSH") ? sleep(25, data) : data);
  await pushTo(leader);
  for (const fault of ["loseRequest", "loseReply", "withholdReplies"]) {
    leader[fault]("QUEUEPUSH");
    await pushUntil(() => !leader.armed);
    await pushTo(home);
  }
  home.routes = `{0, '', {${entryOf(other, otherProcess)}}}`;
  await pushTo(other);
  announce(process);
  await pushTo(leader);
  await Promise.all(pushes);
  assert.deepEqual((await db.lrange(key, 0, -1)).reverse(), Object.keys(pushes));
});

testRoutes("a call at the node does not overtake a routed push", async (context) => {
  const { client, key, warm } = context;
  const lock = await client.fencedLock(`${key}lock`);
  await warm();
  faults["is silent"](context, argument("first"));
  const [, length] = await Promise.all([client.queue(key).push("first"), lock.fence("LPUSH", key, "second")]);
  assert.equal(length, 2);
  await lock.release();
});

testRoutes("a push does not overtake a call at the node", async ({ client, home, leader, key, warm }) => {
  const lock = await client.fencedLock(`${key}lock`);
  await warm();
  const proceed = hold(home, "first");
  const fenced = lock.fence("LPUSH", key, "first");
  await eventually(() => count(home, "first") > 0);
  const pushed = client.queue(key).push("second");
  await eventually(() => count(home, "second") + count(leader, "second") > 0);
  proceed();
  await Promise.all([fenced, pushed]);
  assert.deepEqual(await client.lrange(key, 0, -1), ["second", "first"]);
  await lock.release();
});

testRoutes("an acquisition follows the release before it", async (context) => {
  const { client, home, key, warm } = context;
  home.intercept = (data) => (data.includes("UNLOCK") ? sleep(50, data) : data);
  faults["is silent"](context, argument("UNLOCK"));
  for (const owner of [undefined, "me"]) {
    await warm();
    const first = await client.fencedLock(key, { owner });
    const [, second] = await Promise.all([first.release(), client.fencedLock(key, { owner, wait: 0 })]);
    assert(second.token > first.token);
    await second.release();
  }
});

testRoutes("idle connections close, and routing resumes", async ({ client, leader, key, warm }) => {
  await eventually(async () => {
    await warm();
    await work(client, key);
    return count(leader, "ACK") > 0;
  });
  const start = performance.now();
  await eventually(() => leader.connections === 0);
  assert(performance.now() - start < 10_000 + MAX_DELAY);
  await warm();
});

for (const [what, routes] of [
  ["names no leader", "{0, '', {false}}"],
  ["fails", "{err='ERR syntax error'}"],
]) {
  testRoutes(`a busy connection closes when ROUTES ${what}`, async ({ home, leader, isRouted, warm }) => {
    await warm();
    home.routes = routes;
    await eventually(async () => !(await isRouted()) && leader.connections === 0);
    await neverRouted(isRouted);
  });
}

testRoutes("a leader that is named again is used again", async ({ leader, process, announce, isRouted, warm }) => {
  await warm();
  announce(undefined);
  await eventually(async () => !(await isRouted()) && leader.connections === 0);
  announce(process);
  await warm();
});

testRoutes("a large push is not routed", async ({ client, key, leader, warm }) => {
  await warm();
  await client.queue(key).push("large", "x".repeat(2 ** 20));
  assert.equal(count(leader, "large"), 0);
});

testRoutes("a table that is not refreshed expires", async ({ home, leader, isRouted, warm }) => {
  await warm();
  home.intercept = (data) => data.replace(/EVAL .*\r\n/, "PING\r\n"); // in place of ROUTES
  await eventually(async () => !(await isRouted()) && leader.connections === 0);
});

testRoutes("closing the client closes its routes", async ({ client, leader, warm, events }) => {
  await warm();
  const start = performance.now();
  await client.quit();
  await eventually(() => leader.connections === 0);
  assert(performance.now() - start < MAX_DELAY);
  events.length = 0;
});

testRoutes("SELECT applies to routes", async ({ db, client, key, warm }) => {
  await warm();
  await client.select(1);
  await warm(key);
  assert.equal(await db.exists(key), 0);
});

testRoutes("AUTH applies to routes", async ({ db, client, key, warm }) => {
  await warm();
  await db.acl("SETUSER", key, "on", ">secret", `~${key}warm`, "+@all");
  await client.auth(key, "secret");
  await warm();
  await assert.rejects(client.queue(key).push("a"), /NOPERM/);
});

testRoutes("an unreachable leader is tried once", async ({ leader, isRouted }) => {
  let dials = 0;
  leader.down = true;
  leader.server.on("connection", () => dials++);
  await eventually(async () => !(await isRouted()) && dials > 0);
  await neverRouted(isRouted);
  assert.equal(dials, 1);
});

testRoutes("a check that gets no reply is given up", async ({ leader, isRouted }) => {
  leader.intercept = () => "";
  await eventually(async () => !(await isRouted()) && leader.connections > 0);
  await eventually(async () => !(await isRouted()) && leader.connections === 0);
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
  testRoutes(`a later connection that ${name} gets no write`, async (context) => {
    const { leader, isRouted, warm } = context;
    await warm();
    replacing(`EVAL "return ${answer}" 0\r\n`)(context, argument(word));
    leader.cut();
    leader.seen = "";
    await eventually(async () => !(await isRouted()) && count(leader, word) > 0);
    await neverRouted(isRouted);
    assert.equal(count(leader, "ONCE"), 0);
  });
}

testRoutes("ROUTES is not repeated after NOPERM", async ({ home, isRouted }) => {
  home.routes = "{err='NOPERM User a has no permissions'}";
  const end = performance.now() + 1500; // routes are refreshed after a second
  await eventually(async () => !(await isRouted()) && performance.now() > end);
  assert.equal(count(home, "ROUTES"), 1);
});

testRoutes("ROUTES is sent at most once a second", async ({ home, isRouted }) => {
  const start = performance.now();
  await eventually(() => isRouted().then(() => count(home, "ROUTES") >= 3));
  assert(performance.now() - start >= 2000);
});

testRoutes(
  "a client with a timeout below a second does not route",
  async ({ client, home, key }) => {
    for (let i = 0; i < 3; i++) await Promise.allSettled([client.queue(key).push("a")]);
    assert.equal(count(home, "ROUTES"), 0);
  },
  { timeout: 999 },
);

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

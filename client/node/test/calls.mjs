import net from "node:net";
import { NoMemberError, UnavailableError } from "coordd";
import { assert, eventually, once, sleep, test } from "./support.mjs";

const REPLIES = { good: "HTTP/1.0 200 OK\r\n\r\n", error: "HTTP/1.0 500 No\r\n\r\n", closes: "" };
REPLIES.redirects = "HTTP/1.0 303 See Other\r\nLocation: http://127.0.0.2:PORT/\r\n\r\n";

/** Fills a pool with backends of some kinds, to be picked in that order. Returns the kinds that got requests. */
async function backends({ db, key, closing }, kinds) {
  const received = [];
  for (const [position, kind] of kinds.entries()) {
    const server = net.createServer((socket) =>
      socket.once("data", () => {
        received.push(kind);
        socket.end(REPLIES[kind].replace("PORT", server.address().port));
      }),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    closing({ disconnect: () => server.close() });
    // The port stays taken, and nothing listens at the other address.
    await db.zadd(key, 100 ** (4 - position), `127.0.0.${kind === "dead" ? 2 : 1}:${server.address().port}`);
  }
  return received;
}

async function post(member) {
  const response = await fetch(`http://${member}/`, { method: "POST" });
  if (!response.ok) throw new Error("status 500");
  return "ok";
}

const info = async (db, key) => String(await db.call("PICKINFO", key, "FULL"));

for (const [kinds, options, outcome, received, down] of [
  ["dead dead good", {}, "ok", "good", 2],
  ["dead dead good", { attempts: 2 }, "fetch failed", "", 2],
  ["dead dead", {}, "fetch failed", "", 1],
  ["closes good", {}, "fetch failed", "closes", 1],
  ["closes good", { idempotent: true }, "ok", "closes good", 1],
  ["closes closes closes good", { idempotent: true }, "fetch failed", "closes closes closes", 2],
  ["redirects good", {}, "fetch failed", "redirects", 0],
  ["error good", { idempotent: true }, "status 500", "error", 0],
]) {
  test(`a call of ${kinds} with ${JSON.stringify(options)}`, async (rig) => {
    const { db, key } = rig;
    const requests = await backends(rig, kinds.split(" "));
    const calling = db.pool(key).call(post, { downFor: 600_000, ...options });
    assert.equal(await calling.catch(({ message }) => message), outcome);
    assert.equal(requests.join(" "), received);
    await eventually(async () => (await info(db, key)).split("state,down").length - 1 === down);
  });
}

test("a call blames no member for the caller's own errors", async ({ db, key }) => {
  await assert.rejects(db.pool(key).call(post), NoMemberError);
  await db.sadd(key, "a", "b");
  const refused = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
  const errors = [
    new UnavailableError("no node", { cause: refused }),
    new AggregateError([refused, new Error("status 500")]),
    AbortSignal.abort().reason,
    null,
  ];
  for (const error of errors) {
    let calls = 0;
    const fail = () => Promise.reject((calls++, error));
    await assert.rejects(db.pool(key).call(fail, { idempotent: true }));
    assert.equal(calls, 1);
  }
  assert.doesNotMatch(await info(db, key), /state,down/);
});

test("a timeout marks the member that hangs, and a spent deadline no others", async ({ db, key }) => {
  await db.zadd(key, 1e6, "hangs", 1e3, "a", 1, "b", 1, "c");
  const signal = AbortSignal.timeout(1);
  await eventually(() => signal.aborted);
  const calling = db.pool(key).call(() => signal.throwIfAborted(), { idempotent: true, downFor: 600_000 });
  await assert.rejects(calling, { name: "TimeoutError" });
  await eventually(async () => /hangs,weight,\d+,state,down/.test(await info(db, key)));
  assert.equal((await info(db, key)).split("state,down").length, 2);
});

for (const leased of [false, true]) {
  test(`a member follows its health check, leased: ${leased}`, async ({ db, key }) => {
    const checks = {
      good: () => {},
      false: () => false,
      throws: () => assert.fail("no database"),
      hangs: () => new Promise(() => {}),
    };
    let health = "throws";
    const becomes = async (next, pattern) => {
      health = next;
      await eventually(async () => pattern.test(await info(db, key)));
    };
    const lease = leased ? await db.lease() : undefined;
    const options = { weight: 1, lease, check: () => checks[health](), checkInterval: 100 };
    const member = await db.pool(key).register("a", options);
    assert.match(await info(db, key), /state,failed.*no database/);
    assert.match(member.error.message, /no database/);
    await becomes("good", /state,up/);
    await eventually(() => !member.error);
    await db.zadd(key, "XX", 5, "a");
    await becomes("false", /state,failed.*it returned false/);
    await becomes("hangs", /no response within 100 ms/);
    await becomes("good", /weight,5,state,up/);
    await becomes("false", /state,failed/);
    await member.leave();
    health = "good";
    await sleep(300);
    assert.equal(await info(db, key), "");
    await member.rejoin();
    await becomes("good", /state,up/);
    await becomes("false", /state,failed/);
    await lease?.release();
  });
}

test("a member that recovers spares its successor", async ({ db, key }) => {
  let healthy = true;
  const old = await db.pool(key).register("a", { weight: 1, check: () => healthy, checkInterval: 100 });
  healthy = false;
  await eventually(async () => !(await db.exists(key)));
  await db.pool(key).register("a", { weight: 5 });
  healthy = true;
  await eventually(() => !old.error);
  await old.leave();
  assert.equal(await db.zscore(key, "a"), "5");
});

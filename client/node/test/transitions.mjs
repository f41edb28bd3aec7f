// What the clients' shared table of jobs cannot express.
import { CrashError, PermanentError, PostponeError, RetryAfterError } from "coordd";
import { assert, count, eventually, once, test } from "./support.mjs";

const group = (...errors) => new AggregateError(errors);

function cycle(...members) {
  const error = group(...members);
  error.errors.push(error);
  return error;
}

// What a handler throws, and words of the command that ends its job.
const verdicts = {
  "permanent wins": [
    group(new PostponeError(9), new RetryAfterError(9), new PermanentError("boom")),
    /DEADLETTER .* boom/,
  ],
  "the longest retry": [group(new RetryAfterError(2000), new RetryAfterError(3000)), /NACK .* DELAY 3000 /],
  "only postponements": [
    new Error("outer", { cause: group(new PostponeError(3000), new PostponeError(2000)) }),
    /NACK .* POSTPONE 3000 BACK/,
  ],
  "a postponement with a cause": [new PostponeError(0, "429", { cause: new Error("limit") }), /POSTPONE 1 BACK/],
  "a decision with a cause": [
    new RetryAfterError(2000, "later", { cause: new PermanentError("boom") }),
    /NACK .* DELAY 2000 /,
  ],
  "not only postponements": [group(new PostponeError(9), "text"), /NACK .* DELAY 1000 /],
  "an empty group": [group(), /NACK .* DELAY 1000 /],
  "a cycle": [cycle(), /NACK .* DELAY 1000 /],
  "within a cycle": [cycle(new PermanentError("boom")), /DEADLETTER .* boom/],
};

for (const [name, [error, command]] of Object.entries(verdicts)) {
  test(`an error counts as what it contains: ${name}`, async ({ key, proxied }) => {
    const [db, proxy] = await proxied();
    const queue = db.queue(key, { maxRetryDelay: 1000 });
    await queue.push("a");
    await queue.work(() => {
      queue.stop();
      throw error;
    });
    assert.match(proxy.seen.replace(/\r\n(\$\d+\r\n)?/g, " "), command);
  });
}

test("a bad stopTimeout or postponement is refused", async ({ db, key }) => {
  for (const bad of [-1, NaN, Infinity, "1", null]) {
    assert.throws(() => db.queue(key, { stopTimeout: bad }), /stopTimeout must be a number of milliseconds/);
    assert.throws(() => new PostponeError(bad), /delay must be a number of milliseconds/);
  }
});

// What a handler does before and after its time limit, and the command that follows its return.
const looks = {
  "it has read its signal": [(item) => item.signal, () => {}, "QUEUERETRY"],
  "it has seen its loss": [() => {}, (item) => item.lost, "QUEUERETRY"],
  "it has seen no loss": [(item) => item.lost, () => {}, "FORCE"],
};

for (const [name, [before, after, word]] of Object.entries(looks)) {
  test(`a handler returns late, and ${name}`, async ({ key, proxied, reported }) => {
    const [db, proxy] = await proxied();
    const queue = db.queue(key, { timeout: 1, retryDelay: 1 });
    await queue.push("a");
    await queue.work(async (item) => {
      queue.stop();
      before(item);
      await eventually(() => reported.length > 0);
      after(item);
    });
    await eventually(() => count(proxy, "QUEUERETRY") + count(proxy, "FORCE") > 0);
    assert.equal(count(proxy, word), 1);
  });
}

test("handlers are told of the deadline of a stop, which is reported once", async ({ db, key, reported }) => {
  const queue = db.queue(key, { stopTimeout: 0 });
  await queue.push("a", "b");
  const items = [];
  const handle = (item) => {
    items.push(item);
    if (items.length === 2) queue.stop();
    return once(item.signal, "abort");
  };
  await queue.work(handle, { concurrency: 2 });
  for (const { lost, signal } of items) assert(lost && signal.reason.message.includes("stopTimeout"));
  assert.deepEqual([reported.length, await db.llen(key)], [1, 2]);
});

test("a crash reaches the hook as a CrashError", async ({ db, key }) => {
  const failures = [];
  const queue = db.queue(key, { maxTries: 1, onFailure: ({ value }, error) => failures.push([value, error]) });
  await queue.push("a");
  await db.call("RESERVE", key, "gone", "PX", 1, "MAXTRIES", 1, "SUSPECTS");
  const working = queue.work(() => {});
  await eventually(() => failures.length > 0);
  queue.stop();
  await working;
  assert(failures[0][0] === "a" && failures[0][1] instanceof CrashError);
});

test("the default log has the stacks of an error and its cause, as text", async ({ key, open }) => {
  const queue = (await open({ onError: undefined })).queue(key);
  const connectToMailer = () => new Error("refused\nforged \x1b[31m");
  const warnings = [];
  const listener = (warning) => warning.message.includes(key) && warnings.push(warning);
  process.on("warning", listener);
  await queue.push("a");
  await queue.work(function sendMail() {
    queue.stop();
    throw new Error("failed", { cause: connectToMailer() });
  });
  process.off("warning", listener);
  assert.match(warnings[0].detail, /at .*sendMail[^]*Error: refused\\x0aforged \\x1b[^]*at connectToMailer/);
});

test("pushes keep their order and their bytes when QUEUEPUSH is refused", async ({ db: admin, key, proxied }) => {
  const username = key.slice(1, -1);
  await admin.acl("SETUSER", username, "on", ">secret", "~*", "+@all", "-queuepush");
  const [db, proxy] = await proxied({ username, password: "secret" });
  const queue = db.queue(key);
  const pushes = [];
  // The first is refused once the second is under way, and the second once the third has begun.
  proxy.intercept = async (data) => {
    if (data.includes("first")) await eventually(() => count(proxy, "second") > 0);
    if (data.includes("second")) await eventually(() => pushes.length === 3);
    return data;
  };
  pushes.push(queue.push("first"));
  await eventually(() => count(proxy, "first") > 0);
  const buffer = Buffer.from("second");
  pushes.push(queue.push(buffer));
  buffer.fill("x");
  await eventually(() => count(proxy, "LPUSH") > 0);
  pushes.push(queue.push("third"));
  await Promise.all(pushes);
  assert.deepEqual(await db.lrange(key, 0, -1), ["third", "second", "first"]);
});

test("a result outlasts an outage", async ({ db: admin, key, proxied, reported }) => {
  const [db, proxy] = await proxied();
  const queue = db.queue(key, { ttl: 600_000 });
  await admin.lpush(key, "a");
  const working = queue.work(() => {
    db.options.timeout = 1000; // only now, because connecting can take longer
    proxy.cut({ down: true });
  });
  await eventually(() => reported.some(({ message }) => message.includes("ending the reservation")));
  proxy.down = false;
  await eventually(async () => (await admin.call("QUEUEINFO", key))[3] === 0);
  queue.stop();
  await working;
});

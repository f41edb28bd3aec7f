// One process runs all tests side by side, because they mostly wait.
import { describe, it } from "node:test";
import { tests } from "./support.mjs";
import "./calls.mjs";
import "./commands.mjs";
import "./connecting.mjs";
import "./locks.mjs";
import "./mistakes.mjs";
import "./pools.mjs";
import "./queues.mjs";
import "./renewals.mjs";
import "./retries.mjs";
import "./routes.mjs";
import "./sending.mjs";
import "./transitions.mjs";
import "./waiters.mjs";
import "./workers.mjs";

describe("coordd", { concurrency: 8 }, () => {
  for (const [name, run] of tests) it(name, { timeout: 60_000 }, run);
});

// The tests that mostly wait, side by side.
import { runTests } from "./support.mjs";
import "./calls.mjs";
import "./connecting.mjs";
import "./locks.mjs";
import "./mistakes.mjs";
import "./pools.mjs";
import "./queues.mjs";
import "./renewals.mjs";
import "./retries.mjs";
import "./transitions.mjs";
import "./workers.mjs";

runTests(8);

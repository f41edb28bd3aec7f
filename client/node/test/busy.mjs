// The tests that keep the event loop busy. In the process of waiting.mjs they would delay its renewals beyond a TTL.
import { runTests } from "./support.mjs";
import "./commands.mjs";
import "./routes.mjs";
import "./sending.mjs";
import "./waiters.mjs";

runTests(3);

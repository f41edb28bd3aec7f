// Compares the package with ioredis on the commands of the server's transcripts. Both get the same recorded replies,
// so time and chance make no difference. It has its own process, because it would delay the renewals of other tests.
import { readdirSync, readFileSync } from "node:fs";
import net from "node:net";
import { it } from "node:test";
import { Redis } from "ioredis";
import { assert, env, once, test, tests } from "./support.mjs";

const encode = (args) => `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
const END = encode(["ECHO", "the end"]);
const ENDED = "$7\r\nthe end\r\n";

/** Returns the reply to HELLO, and one command for each kind of reply of each command. */
async function record(protocol) {
  const [host, port] = env.TEST_SCRATCH_NODES.split(",")[protocol - 2].split(":");
  const socket = net.connect(port, host).setEncoding("latin1");
  const chunks = socket[Symbol.asyncIterator]();
  const ask = async (...requests) => {
    socket.write(requests.map((commands) => commands.map(encode).join("") + END).join(""), "latin1");
    let text = "";
    while (text.split(ENDED).length <= requests.length) text += (await chunks.next()).value;
    return text.split(ENDED);
  };
  const [hello] = await ask([["HELLO", String(protocol)]]);
  const cases = new Map();
  for (const file of readdirSync(env.TEST_TRANSCRIPTS).filter((name) => name.endsWith(".txt"))) {
    const lines = readFileSync(`${env.TEST_TRANSCRIPTS}/${file}`, "latin1").match(/(?<=^3?> ).*/gm) ?? [];
    const commands = lines.map((line) => line.match(/"[^"]*"|\S+/g).map((word) => word.replaceAll('"', "")));
    const sent = commands.filter(([name, , at]) => name !== "SELECT" && !(/^SET(RANGE|BIT)/.test(name) && at > 1e4));
    const replies = await ask([["FLUSHALL"]], ...sent.map((args) => [["MULTI"], args, ["EXEC"]])); // none blocks there
    sent.forEach((args, i) => {
      const reply = replies[i + 1].replace("+OK\r\n+QUEUED\r\n*1\r\n", "");
      const kind = reply.startsWith("-") ? "-" : reply.replace(/^(.).*\r\n/gm, "$1").slice(0, 8);
      if (!reply.includes("-EXECABORT") && reply.length < 10_000) cases.set(`${args[0]} ${kind}`, { args, reply });
    });
  }
  socket.destroy();
  return { hello, cases: [...cases.values()] };
}

/** Answers only the expected command with its reply. */
function serve(socket, hello, current) {
  let [pending, queued] = ["", undefined];
  const answer = (args) => {
    if (args[0] === "ONCE") args = args.slice(4);
    const name = args[0].toUpperCase();
    if (name === "MULTI") return ((queued = []), "+OK\r\n");
    if (name === "EXEC") return [`*${queued.length}\r\n${queued.join("")}`, (queued = undefined)][0];
    if (name !== current().args[0] || encode(args.slice(1)) !== encode(current().args.slice(1))) {
      return { HELLO: hello, INFO: "$9\r\nloading:0\r\n", PING: "+PONG\r\n" }[name] ?? `-ERR unexpected ${name}\r\n`;
    }
    return queued ? (queued.push(current().reply), "+QUEUED\r\n") : current().reply;
  };
  socket.on("error", () => {}).setNoDelay();
  socket.setEncoding("latin1").on("data", (data) => {
    for (pending += data; ;) {
      const lines = pending.split("\r\n");
      const count = 2 * Number(lines[0].slice(1)) + 1;
      if (!(lines.length > count)) return;
      pending = lines.slice(count).join("\r\n");
      socket.write(answer(lines.slice(2, count).filter((_, i) => i % 2 === 0)), "latin1");
    }
  });
}

const plainly = (_, value) => (value instanceof Error ? value.message : value instanceof Map ? [...value] : value);

test("replies equal those of ioredis for the commands of the transcripts", async ({ open, closing }) => {
  for (const protocol of Redis.defaultOptions.protocol ? [2, 3] : [2]) {
    const { hello, cases } = await record(protocol);
    assert(new Set(cases.map(({ args }) => args[0])).size > 200);
    let current = cases[0];
    const server = net.createServer((socket) => serve(socket, hello, () => current)).listen(0, "127.0.0.1");
    closing({ disconnect: () => server.close() });
    await once(server, "listening");
    const address = `127.0.0.1:${server.address().port}`;
    for (const options of [{ protocol }, ...(protocol === 3 ? [{ protocol, replyMapping: "resp3" }] : [])]) {
      const clients = [await open(options, address), closing(new Redis(address, options))];
      for (current of cases) {
        const [name, ...args] = [current.args[0].toLowerCase(), ...current.args.slice(1)];
        const bytes = args.map((arg) => (/[^ -~]/.test(arg) ? Buffer.from(arg, "latin1") : arg));
        const calls = (r) => [
          r.call(name.toUpperCase(), ...bytes),
          r.callBuffer(name, ...bytes),
          r.pipeline().call(name, bytes).callBuffer(name, bytes).exec(),
          r.multi().call(name, bytes).callBuffer(name, bytes).exec(),
          r[name]?.(...bytes),
        ];
        const [ours, plain] = await Promise.all(clients.map((r) => Promise.allSettled(calls(r))));
        assert.equal(JSON.stringify(ours, plainly), JSON.stringify(plain, plainly), current.args.join(" "));
      }
    }
  }
});

for (const [name, run] of tests) it(name, run);

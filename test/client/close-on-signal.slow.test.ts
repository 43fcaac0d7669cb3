import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect as connectSocket, createServer } from "node:net";
import { describe, type TestContext, test } from "node:test";
import { connect } from "../../src/client/index.ts";
import { startFakeCluster } from "../support/fake-broker.ts";
import type { FakeCluster } from "../support/fake-cluster.ts";
import { connected, until } from "./harness.ts";

const CLIENT = new URL("../../src/client/index.ts", import.meta.url).href;
const TESTING = new URL("../../src/testing/index.ts", import.meta.url).href;

/**
 * Runs a module in a process of its own. It can use `connect`, `brokers`, and `signalled()`, which resolves at the next
 * SIGTERM.
 */
function run(context: TestContext, brokers: readonly string[], body: string) {
  const program = `
    import { connect, text } from ${JSON.stringify(CLIENT)};
    const brokers = ${JSON.stringify(brokers)};
    const signalled = () => new Promise((resolve) => process.once("SIGTERM", resolve));
    ${body}`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "pipe", "pipe"],
  });
  context.after(() => void child.kill("SIGKILL"));
  let output = "";
  let isClosed = false;
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes) => (output += bytes));
  child.on("close", () => (isClosed = true));
  return {
    child,
    printed: async (line: string) => {
      await until(() => output.includes(`${line}\n`) || isClosed, line);
      assert.ok(output.includes(`${line}\n`), output);
    },
    ended: async () => {
      await until(() => isClosed, "the process ends");
      return { code: child.exitCode, lines: output.trimEnd().split("\n") };
    },
  };
}

async function startCluster(context: TestContext): Promise<FakeCluster> {
  const { cluster, stop } = await startFakeCluster(1);
  context.after(stop);
  cluster.createTopic("in");
  cluster.createTopic("out");
  return cluster;
}

describe("a process with a client", {
  concurrency: 3,
  skip: process.platform === "win32" && "Windows cannot send signals",
}, () => {
  test("finishes its handler, commits, leaves the group and delivers the records of all clients at SIGTERM", async (context) => {
    const cluster = await startCluster(context);
    const { child, printed, ended } = run(
      context,
      cluster.addresses,
      `const [quire, other] = [await connect({ brokers, lingerMs: 5_000 }), await connect({ brokers })];
      const out = quire.topic("out", { serializer: text });
      const closed = Promise.all([quire.closeOnSignal(), other.closeOnSignal()]);
      const signal = signalled();
      await other.topic("in").sendAll([1, 2]);
      const reading = (async () => { for await (const _ of other.topic("in").read()); })();
      await quire.topic("in").consume("g", async () => {
        console.log(quire.state);
        await signal;
        console.log(quire.state, quire.isReady);
        void out.send("buffered");
      }, { commitIntervalMs: 60_000 });
      await Promise.all([closed, reading]);
      console.log(quire.state, other.state);`,
    );
    await printed("ready");
    child.kill("SIGTERM");
    assert.deepEqual(await ended(), { code: 0, lines: ["ready", "closing false", "closed closed"] });
    assert.deepEqual(cluster.values("out"), ["buffered"]);
    assert.equal(cluster.groups.committed("g", "in/0"), 1);
    assert.equal(cluster.groups.group("g").members.size, 0);
  });

  test("completes its running job at SIGTERM, and leaves the next one to other workers", async (context) => {
    const { child, printed, ended } = run(
      context,
      [],
      `const cluster = await (await import(${JSON.stringify(TESTING)})).startTestCluster({ brokers: 1 });
      const [quire, other] = [await cluster.connect(), await cluster.connect()];
      const closed = quire.closeOnSignal();
      const signal = signalled();
      await other.topic("jobs").create({ partitions: 1 });
      await other.topic("jobs").sendAll(["first", "second"]);
      const worker = await quire.topic("jobs").work("g", (value) => { console.log(value); return signal; }, { concurrency: 1 });
      await Promise.all([closed, worker.done]);
      console.log(worker.results.accepted);
      console.log(await new Promise((resolve) => other.topic("jobs").work("g", resolve, { concurrency: 1 })));
      await cluster.stop();`,
    );
    await printed("first");
    child.kill("SIGTERM");
    assert.deepEqual(await ended(), { code: 0, lines: ["first", "1", "second"] });
  });

  for (const fault of ["kill", "freeze"] as const) {
    test(`closes and rejects its sends if the brokers are ${fault === "kill" ? "gone" : "paused"}`, async (context) => {
      const cluster = await startCluster(context);
      const { child, printed, ended } = run(
        context,
        cluster.addresses,
        `const quire = await connect({ brokers, deliveryTimeoutMs: 600_000 });
        // The process must end by itself.
        process.exit = () => {};
        process.stderr.write = () => {};
        const closed = quire.closeOnSignal({ graceMs: 500 });
        const signal = signalled();
        const out = quire.topic("out");
        await out.send(0);
        await quire.topic("in").send(1);
        await new Promise((began) => quire.topic("in").consume("g", () => { began(); return new Promise(() => {}); }));
        console.log("running");
        await signal;
        // More than the buffers of a socket can hold.
        const sends = await Promise.allSettled(Array.from({ length: 20 }, () => out.send("x".repeat(1_000_000))));
        await closed;
        console.log(quire.state, ...new Set(sends.map(({ status }) => status)));`,
      );
      await printed("running");
      cluster.broker(1).proxy[fault]();
      child.kill("SIGTERM");
      assert.deepEqual(await ended(), { code: 0, lines: ["running", "closed rejected"] });
    });
  }

  test("is ended after the grace time if something else keeps it alive", async (context) => {
    const cluster = await startCluster(context);
    const { child, printed, ended } = run(
      context,
      cluster.addresses,
      `setInterval(() => {}, 1_000);
      void (await connect({ brokers })).closeOnSignal({ graceMs: 100 });
      console.log("running");`,
    );
    await printed("running");
    child.kill("SIGINT");
    const { code, lines } = await ended();
    assert.equal(code, 130);
    assert.match(lines[1] ?? "", /still runs 100 ms after SIGINT \(graceMs\)/);
  });

  test("is ended by a second signal, also if the program listens too", async (context) => {
    const cluster = await startCluster(context);
    const { child, printed, ended } = run(
      context,
      cluster.addresses,
      `setInterval(() => {}, 1_000);
      void (await connect({ brokers })).closeOnSignal({ graceMs: 600_000 });
      process.on("SIGTERM", () => setTimeout(() => console.log("the time for repetitions has passed"), 510));
      console.log("running");`,
    );
    await printed("running");
    child.kill("SIGTERM");
    await printed("the time for repetitions has passed");
    child.kill("SIGTERM");
    assert.equal((await ended()).code, 143);
  });

  test("ends after it has given up a connection that is never accepted", {
    skip: process.platform !== "linux" && "needs Linux",
  }, async (context) => {
    // Linux ignores new connections while the queue of a listener is full, like a host that is gone.
    const listen = `const server = require("node:net").createServer().listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => {
      require("node:fs").writeSync(1, String(server.address().port));
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300_000);
    });`;
    const listener = spawn(process.execPath, ["--eval", listen], { stdio: ["ignore", "pipe", "inherit"] });
    const port = Number(String((await once(listener.stdout, "data"))[0]));
    const queued = [connectSocket(port, "127.0.0.1"), connectSocket(port, "127.0.0.1")];
    context.after(() => {
      for (const socket of queued) socket.destroy();
      listener.kill("SIGKILL");
    });
    await Promise.all(queued.map((socket) => once(socket, "connect")));
    const { ended } = run(
      context,
      [`127.0.0.1:${port}`],
      "await connect({ brokers, connectTimeoutMs: 300 }).catch(({ reason }) => console.log(reason));",
    );
    assert.deepEqual(await ended(), { code: 0, lines: ["BROKER_UNREACHABLE"] });
  });
});

for (const tls of [false, true]) {
  test(`a client closes its connection ${tls ? "with" : "without"} TLS to a listener that never answers`, async (context) => {
    let open = 0;
    let hasAccepted = false;
    const server = createServer((socket) => {
      open += 1;
      hasAccepted = true;
      socket.resume().on("close", () => (open -= 1));
      socket.on("error", () => {});
    }).listen(0, "127.0.0.1");
    context.after(() => void server.close());
    await once(server, "listening");
    const controller = new AbortController();
    const connecting = connect({
      brokers: [`127.0.0.1:${(server.address() as AddressInfo).port}`],
      tls,
      signal: controller.signal,
    });
    await until(() => hasAccepted);
    controller.abort();
    await assert.rejects(connecting, { name: "AbortError" });
    await until(() => open === 0);
  });
}

test("clients share one listener for each signal, which is removed when the last one is closed", async (context) => {
  const listeners = (): number[] => [process.listenerCount("SIGTERM"), process.listenerCount("SIGINT")];
  const before = listeners();
  const [{ quire: first }, { quire: second }] = [await connected(context, {}, 1), await connected(context, {}, 1)];
  await assert.rejects(first.closeOnSignal({ graceMs: 25 }), {
    reason: "INVALID_SETTING",
    message: /graceMs is 25; use a whole number from 100/,
  });
  const closed = [first.closeOnSignal(), second.closeOnSignal()];
  await Promise.all([first.close(), closed[0]]);
  assert.deepEqual(
    listeners(),
    before.map((count) => count + 1),
  );
  await Promise.all([second.close(), closed[1]]);
  await second.closeOnSignal();
  assert.deepEqual(listeners(), before);
});

for (const fault of ["kill", "freeze"] as const) {
  test(`a client is not ready while all brokers are ${fault === "kill" ? "gone" : "paused"}, and is ready again afterwards`, async (context) => {
    const { cluster, quire } = await connected(context, { stallMs: 50, silenceMs: 250 }, 1);
    assert.equal(quire.isReady, true);
    cluster.broker(1).proxy[fault]();
    await until(() => quire.state === "disconnected");
    assert.equal(quire.isReady, false);
    cluster.broker(1).proxy.restore();
    await until(() => quire.isReady);
  });
}

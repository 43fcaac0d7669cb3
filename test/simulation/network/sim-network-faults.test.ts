/** Faults of the network and of processes, as the processes at the other end notice them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EchoHandlers, type ServerStream, until } from "./echo-service.ts";
import { TestNetwork } from "./test-network.ts";

const echoing: EchoHandlers = {
  ask: (call, answer) => answer(null, call.request),
  talk: (call) => {
    call.on("data", (text: string) => call.write(text));
    call.on("end", () => call.end());
  },
};

const silent: EchoHandlers = { ask: () => undefined, talk: (call) => call.resume() };

function watchEnd(call: ServerStream, ended: () => void): void {
  call.resume();
  call.on("cancelled", ended);
}

test("after a server is killed, its connections are reset and new ones are refused at once", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(silent);
  const asked = echo.ask("hello");
  await net.pass(10);
  const killedMs = net.world.nowMs;
  net.server.process.die("kill");
  assert.equal(await net.until(asked), "14 BROKER_UNREACHABLE read ECONNRESET");
  assert.ok(net.world.nowMs - killedMs <= 50, "soon");
  assert.equal(await net.until(echo.ask("again")), "14 BROKER_UNREACHABLE No connection established");
});

test("killing a client cancels its calls on the server", async () => {
  const net = new TestNetwork();
  const expected: string[] = [];
  const echo = await net.echo({ talk: (call) => watchEnd(call, () => expected.push("cancelled")) });
  echo.talk();
  await net.pass(10);
  net.client.process.die("kill");
  await net.pass(50);
  assert.deepEqual(expected, ["cancelled"]);
  assert.deepEqual(echo.client, [], "a dead process gets no events");
});

test("after a power loss, a connection is silent until the machine restarts and resets it", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  const call = echo.talk();
  call.write("a");
  await net.pass(50);
  net.server.machine.losePower();
  call.write("b");
  assert.equal(
    await net.until(echo.ask("hello", { deadline: net.transport.wallMs() + 500 })),
    "4 DEADLINE Deadline exceeded",
  );
  await net.pass(10_000);
  assert.deepEqual(echo.client, ["data a"], "nothing arrived while the machine was off");
  net.boot(net.server.machine);
  await net.pass(5_000);
  assert.deepEqual(echo.client, ["data a", "error 14 BROKER_UNREACHABLE read ECONNRESET", "status 14", "end"]);
});

test("a call to a machine without power waits until its deadline", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  net.server.machine.losePower();
  assert.equal(
    await net.until(echo.ask("hello", { deadline: net.transport.wallMs() + 500 })),
    "4 DEADLINE Deadline exceeded",
  );
});

test("a paused process accepts connections and answers calls when it resumes", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  net.server.process.pause();
  const asked = echo.ask("hello");
  let isAnswered = false;
  asked.then(
    () => (isAnswered = true),
    () => undefined,
  );
  await net.pass(5_000);
  assert.ok(!isAnswered);
  net.server.process.resume();
  assert.equal(await net.until(asked), "answer hello");
});

test("a connection to a paused process fails when its machine loses power", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  net.server.process.pause();
  const asked = echo.ask("hello");
  await net.pass(100);
  net.server.machine.losePower();
  assert.equal(await net.until(asked), "14 BROKER_UNREACHABLE No connection established");
});

test("a connection to a paused process fails when the process dies", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  net.server.process.pause();
  const asked = echo.ask("hello");
  await net.pass(1_000);
  net.server.process.die();
  assert.equal(await net.until(asked), "14 BROKER_UNREACHABLE No connection established");
});

test("an error of a handler belongs to its process, and later messages still arrive", async () => {
  const net = new TestNetwork();
  const uncaught: unknown[] = [];
  const got: string[] = [];
  net.server.process.onUncaught = (error) => uncaught.push(error);
  const echo = await net.echo({
    talk: (call) =>
      void call.on("data", (text: string) => {
        got.push(text);
        if (text === "a") throw new Error("a broken handler");
      }),
  });
  const call = echo.talk();
  for (const text of ["a", "b"]) call.write(text);
  await net.pass(50);
  assert.deepEqual([got, uncaught.length], [["a", "b"], 1]);
});

test("messages to a partitioned host arrive in order, some time after the partition ends", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  const call = echo.talk();
  call.write("a");
  await net.pass(20);
  net.network.faults.partition(["client"], ["server"]);
  for (const text of ["b", "c", "d"]) call.write(text);
  await net.pass(2_000);
  assert.deepEqual(echo.client, ["data a"]);
  net.network.faults.heal();
  await net.pass(4_500);
  assert.deepEqual(echo.client, ["data a", "data b", "data c", "data d"]);
  assert.ok((net.network.faults.counts["packets held by a partition"] ?? 0) > 0);
});

test("a one-way partition blocks one direction", async () => {
  const net = new TestNetwork();
  const got: string[] = [];
  const echo = await net.echo({
    talk: (call) => {
      call.on("data", (text: string) => got.push(text));
      for (let i = 1; i < 5; i++) net.server.process.clock.after(i * 100, () => call.write(`${i}`));
    },
  });
  const call = echo.talk();
  await net.pass(50);
  net.network.faults.oneWay(["client"], ["server"]);
  call.write("a");
  await net.pass(1_000);
  assert.deepEqual([got, echo.client], [[], ["data 1", "data 2", "data 3", "data 4"]]);
});

test("when responses are lost, requests still take effect, and requests in the other direction arrive", async () => {
  const net = new TestNetwork();
  const asked: string[] = [];
  const echo = await net.echo({
    ask: (call, answer) => {
      asked.push(call.request);
      answer(null, "done");
    },
  });
  await net.until(echo.ask("before"));
  net.network.faults.loseResponses(["server"], ["client"]);
  assert.equal(
    await net.until(echo.ask("meanwhile", { deadline: net.transport.wallMs() + 300 })),
    "4 DEADLINE Deadline exceeded",
  );
  assert.deepEqual(asked, ["before", "meanwhile"]);
  assert.ok(!net.network.link("server", "client").blocks(false));
});

test("in a ring each host reaches its two neighbours", () => {
  const { network } = new TestNetwork();
  const hosts = ["a", "b", "c", "d", "e"];
  network.faults.ring(hosts);
  const reached = hosts.map((host) =>
    hosts.filter((other) => other !== host && !network.link(host, other).blocks(false)).join(""),
  );
  assert.deepEqual(reached, ["be", "ac", "bd", "ce", "ad"]);
  network.faults.heal();
  assert.ok(hosts.every((host) => hosts.every((other) => !network.link(host, other).blocks(true))));
});

test("a sender resets its connection after waiting too long for a partition, and the other side notices it when it next sends", async () => {
  const net = new TestNetwork(1, { resetStalledAfterMs: { min: 900, max: 1_000 } });
  const lost: string[] = [];
  const echo = await net.echo({
    talk: (call) => {
      watchEnd(call, () => lost.push("cancelled"));
      call.on("data", () => call.write("yes"));
    },
  });
  const call = echo.talk();
  call.write("a");
  await net.pass(20);
  net.network.faults.partition(["client"], ["server"]);
  call.write("b");
  await net.pass(1_200);
  assert.deepEqual(echo.client, ["data yes", "error 14 BROKER_UNREACHABLE read ECONNRESET", "status 14", "end"]);
  assert.deepEqual(lost, []);
});

test("a connection reset ends both sides at different times", async () => {
  const times = new Set<boolean>();
  for (let seed = 1; seed <= 10; seed++) {
    const net = new TestNetwork(seed);
    const at: Record<string, number> = {};
    const echo = await net.echo({ talk: (call) => watchEnd(call, () => (at["server"] = net.world.nowMs)) });
    echo.talk().on("error", () => (at["client"] = net.world.nowMs));
    await net.pass(10);
    net.network.faults.reset("client", "server");
    await net.pass(50);
    assert.ok(at["server"] !== undefined && at["client"] !== undefined && at["server"] !== at["client"]);
    times.add(at["server"] < at["client"]);
    assert.equal(net.network.faults.counts["connections reset"], 1);
  }
  assert.equal(times.size, 2, "either side can be first");
});

test("a slow link delays each byte, and extra latency delays each packet", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  await net.until(echo.ask("first"));
  const { faults } = net.network;
  const took = async (text: string): Promise<number> => {
    const beganMs = net.world.nowMs;
    let endedMs = 0;
    await net.until(echo.ask(text).then(() => (endedMs = net.world.nowMs)));
    return endedMs - beganMs;
  };
  assert.ok((await took("x")) < 3);
  faults.slow("client", "server", 100);
  const slowMs = await took("x".repeat(100_000));
  assert.ok(slowMs > 1_000 && slowMs < 1_050, `${slowMs}`);
  faults.endAll();
  faults.delay("server", "client", 250);
  const lateMs = await took("x");
  assert.ok(lateMs > 250 && lateMs < 255, `${lateMs}`);
});

test("messages of a stream stay in order whatever their delays", async () => {
  const net = new TestNetwork(3, { latencyMs: { min: 0.1, max: 500 } });
  const echo = await net.echo(echoing);
  const call = echo.talk();
  for (let i = 0; i < 300; i++) {
    call.write(`${i}`);
    await net.pass(1);
  }
  await net.pass(2_000);
  assert.deepEqual(
    echo.client,
    Array.from({ length: 300 }, (_, i) => `data ${i}`),
  );
});

test("a process that dies at one of its effects has sent all messages before it and none after it", async () => {
  const sent = new Set<number>();
  for (let seed = 1; seed <= 30; seed++) {
    const net = new TestNetwork(seed);
    const got: string[] = [];
    const echo = await net.echo({ talk: (call) => void call.on("data", (text: string) => got.push(text)) });
    const call = echo.talk();
    await net.pass(10);
    net.client.process.dieAtEffect(3);
    for (const text of ["1", "2", "3", "4", "5"]) call.write(text);
    await net.pass(50);
    assert.ok(!net.client.process.isAlive);
    assert.ok(got.length === 2 || got.length === 3, `${got}`);
    sent.add(got.length);
  }
  assert.deepEqual([...sent].sort(), [2, 3], "it dies just before the third effect or during it");
});

test("an unanswered ping ends a connection that has calls", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(silent, { "grpc.keepalive_time_ms": 1_000, "grpc.keepalive_timeout_ms": 500 });
  echo.talk();
  await net.pass(5_000);
  assert.deepEqual(echo.client, [], "answered pings cause no events");
  net.network.faults.partition(["client"], ["server"]);
  await net.pass(1_600);
  assert.deepEqual(echo.client, ["error 14 BROKER_UNREACHABLE Connection dropped", "status 14", "end"]);
});

test("a connection that waits for a partition succeeds after its end", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  net.network.faults.isolate("server", ["client"]);
  const asked = echo.ask("hello");
  await net.pass(3_000);
  net.network.faults.heal();
  assert.equal(await net.until(asked), "answer hello");
});

test("a server can listen only at a free address of its own machine, and frees it when its process dies", async () => {
  const net = new TestNetwork();
  const echo = await net.echo(echoing);
  const { freeAddress } = net.server.ports;
  const taken = `server:${echo.port}`;
  await assert.rejects(freeAddress("listen", taken), { reason: "INVALID_SETTING" });
  await assert.rejects(freeAddress("listen", "client:1"), { reason: "INVALID_SETTING" });
  assert.match(await freeAddress("listen", "server:0"), /^server:\d+$/);
  net.server.process.die();
  assert.equal(await net.boot(net.server.machine).ports.freeAddress("listen", taken), taken);
});

test("the same seed gives the same hashAfterRun, and another seed gives another one", async () => {
  const hashAfterRun = async (seed: number): Promise<string> => {
    const net = new TestNetwork(seed);
    const echo = await net.echo(echoing);
    const call = echo.talk();
    for (let i = 0; i < 100; i++) {
      call.write(`${i}`);
      await net.pass(3);
      if (i === 50) net.transport.freeze();
      if (i === 70) net.transport.thaw();
    }
    await net.until(until(net.transport, () => echo.client.length === 100));
    return net.world.trace.hash;
  };
  const [first, again, other] = [await hashAfterRun(1), await hashAfterRun(1), await hashAfterRun(2)];
  assert.equal(first, again);
  assert.notEqual(first, other);
});

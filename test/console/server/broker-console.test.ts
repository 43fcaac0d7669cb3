import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { BrokerConsole, CannotListenError } from "../../../src/console/server/broker-console.ts";
import type { MetricFamily } from "../../../src/server/observe/metric-family.ts";
import { gate } from "../../client/harness.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { until } from "../../support/until.ts";
import { ask, serveConsole } from "./harness.ts";

const broker = {
  state: async () => ({ notReady: "the broker starts", address: "" }),
  notCaughtUp: async () => "1 replica is behind",
  metrics: async () => [],
};
const options = {
  listen: "127.0.0.1:0",
  hosts: [],
  readOnly: false,
  broker,
  clock: new FakeClock(),
  logger: recordingLogger([]),
};

test("a thread answers for the broker, and its port is free after the stop", async () => {
  const console = await BrokerConsole.start(options);
  const { status, body } = await ask(console.address, "/readyz");
  assert.deepEqual([status, body.toString()], [503, "the broker starts\n"]);
  assert.equal((await ask(console.address, "/livez")).status, 200);
  const incomplete = await ask(console.address, "/completez");
  assert.deepEqual([incomplete.status, incomplete.body.toString()], [503, "1 replica is behind\n"]);
  const taken = { ...options, listen: console.address };
  await assert.rejects(
    BrokerConsole.start(taken),
    (error) => error instanceof CannotListenError && error.code === "EADDRINUSE",
  );
  await console.stop();
  await (await BrokerConsole.start(taken)).stop();
});

test("/livez fails with the reason if the broker cannot recover from a fault of its disk", async (t) => {
  const state = async () => ({ notReady: "sick", notLive: "the disk fails", address: "" });
  const console = await BrokerConsole.start({ ...options, broker: { ...broker, state } });
  t.after(() => console.stop());
  const { status, body } = await ask(console.address, "/livez");
  assert.deepEqual([status, body.toString()], [503, "the disk fails\n"]);
});

test("many requests for metrics cost the broker one collection, and each gets the format that it accepts", async (context) => {
  const { open, opened } = gate();
  let collections = 0;
  const metrics = async (): Promise<MetricFamily[]> => {
    collections += 1;
    await opened;
    return [
      {
        name: "quire_brokers",
        help: "Brokers.",
        type: "gauge",
        labels: [],
        buckets: [],
        labelValues: [],
        numbers: [3],
      },
    ];
  };
  const { address } = await serveConsole(context, { broker: { ...broker, metrics } });
  const headers = { "accept-encoding": "gzip", accept: "application/openmetrics-text;version=1.0.0,text/plain;q=0.5" };
  const answers = [
    ask(address, "/metrics", { headers }),
    ask(address, "/metrics", { headers }),
    ask(address, "/metrics"),
  ];
  await until(() => collections === 2);
  open();
  const texts = (await Promise.all(answers)).map(({ body, headers }) =>
    [headers["content-encoding"] === "gzip" ? gunzipSync(body) : body].join(),
  );
  assert.ok(texts.every((text) => text.includes("\nquire_brokers 3\n")));
  assert.deepEqual(
    texts.map((text) => text.endsWith("# EOF\n")),
    [true, true, false],
  );
  assert.equal(collections, 2);
});

test("a thread that ends, for example for lack of memory, is started again after a pause", async () => {
  const [clock, warnings] = [new FakeClock(), [] as string[]];
  const program = new URL(`data:text/javascript,
    import { parentPort, workerData } from "node:worker_threads";
    parentPort.postMessage({ kind: "log", level: "warn", fields: {}, message: workerData.listen });
    parentPort.postMessage({ kind: "listening", address: "127.0.0.1:7" });
    setTimeout(() => { throw new Error("out of memory"); });`);
  const console = await BrokerConsole.start({ ...options, clock, logger: recordingLogger(warnings), program });
  await until(() => clock.timers === 1);
  assert.equal(warnings.length, 2);
  assert.match(warnings[1] ?? "", /^the thread of the console ended; the broker goes on, and starts it again/);
  clock.advance(2_000);
  await until(() => clock.timers === 1);
  assert.equal(warnings[2], "127.0.0.1:7: {}", "it listens at the same address");
  await console.stop();
});

test("only required logins close the metrics, unless they are declared open; probes stay open", async (context) => {
  const statusesOf = async (authMode: "optional" | "required", openMetrics: boolean): Promise<number[]> => {
    const security = { authMode, openMetrics, allowPlaintext: true };
    const { address } = await serveConsole(context, { broker, security, brokers: async () => ["127.0.0.1:1"] });
    return [(await ask(address, "/metrics")).status, (await ask(address, "/livez")).status];
  };
  assert.deepEqual(await statusesOf("required", false), [401, 200]);
  assert.deepEqual(await statusesOf("required", true), [200, 200]);
  assert.deepEqual(await statusesOf("optional", false), [200, 200]);
});

test("a read-only console accepts a logout, but only from its own page", async (context) => {
  const { address } = await serveConsole(context, { readOnly: true, brokers: async () => ["127.0.0.1:1"] });
  const statusOf = async (path: string, origin: string): Promise<number> =>
    (await ask(address, path, { method: "POST", headers: { origin, "content-type": "application/json" }, body: "{}" }))
      .status;
  const own = `http://${address}`;
  assert.deepEqual([await statusOf("/api/logout", own), await statusOf("/api/topics", own)], [200, 403]);
  assert.equal(await statusOf("/api/login", "http://other.example"), 403);
});

/** Quotas on real connections. quota-delays.test.ts has the tests that race with time limits. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Quota } from "../../src/base/access/access.ts";
import type { ConnectOptions, Quire, ThrottleEvent } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { Stubs } from "../support/stubs.ts";
import { createJobs, numbers } from "./queue-workload.ts";
import { until } from "./test-cluster.ts";

let cluster: InProcessCluster;
let admin: Quire;
let stubs: Stubs;
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1 });
  admin = await cluster.connect();
  stubs = new Stubs(cluster.broker(1).address);
});
after(async () => {
  stubs.close();
  await cluster[Symbol.asyncDispose]();
});

const setQuota = (clientId: string, limits: Partial<Quota>): Promise<unknown> =>
  stubs.ask("SecurityService.SetQuota", { quota: { clientId, ...limits } });

async function connectAs(clientId: string, options: Omit<ConnectOptions, "brokers"> = {}) {
  const events: ThrottleEvent[] = [];
  return { events, quire: await cluster.connect({ clientId, onThrottle: (event) => events.push(event), ...options }) };
}

test("a producer whose connection is refused sends its record when the quota allows it, although it must not risk a duplicate", async () => {
  await createJobs(admin, "refused");
  await setQuota("crowded", { connections: 1 });
  const { quire, events } = await connectAs("crowded", { idempotence: false, retryUnknown: false });
  const sent = quire.topic("refused").send(1);
  await until("the client is told", () => events.some(({ quota }) => quota === "connections"));
  await setQuota("crowded", {});
  assert.equal((await sent).offset, 0);
});

test("calls above the rate of requests are delayed and answered, and both sides are told", async () => {
  const { quire, events } = await connectAs("asker");
  await setQuota("asker", { requestsPerSecond: 1 });
  // On a busy machine, a second may pass between two calls.
  await until("a call is delayed", () =>
    Promise.all(numbers(2).map(() => quire.topics())).then(() => events.length > 0),
  );
  assert.equal(events[0]?.quota, "requests_per_second");
  assert.ok(cluster.logOf(1).some(({ msg, clientId }) => /a quota slows/.test(msg) && clientId === "asker"));
});

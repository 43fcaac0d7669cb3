import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveStoreHost } from "../../../../../src/protocols/rocketmq/listener/remoting/store-host.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { InProcessCluster } from "../../../../support/in-process-cluster.ts";
import { until } from "../../../../support/until.ts";
import { pullFrom, remotingOverTcp } from "../../support/remoting-pulls.ts";

test("the store host follows the advertised name, but not a failed lookup or a loopback address", async () => {
  const [clock, storeHost, stop] = [new FakeClock(), Buffer.alloc(8), new AbortController()];
  const answers = ["10.0.0.1", undefined, "127.0.1.1", "10.0.0.2"];
  resolveStoreHost({ address: "broker:9876", storeHost, stopped: stop.signal }, clock, async () => answers.shift());
  for (const last of ["01", "01", "01", "02"]) {
    await new Promise(setImmediate);
    assert.equal(storeHost.toString("hex"), `0a0000${last}00002694`);
    clock.advance(60_000);
  }
  stop.abort();
});

test("a message names an IPv4 address of its broker, also if that advertises a name or an IPv6 address", async (t) => {
  for (const advertised of ["localhost:9999", "[::1]:9999"]) {
    const flags = ["--rocketmq-remoting-advertise", advertised];
    await using cluster = await InProcessCluster.start({ brokers: 1, remoting: true, flags });
    await (await cluster.connect()).topic("hosts").create({ partitions: 1 });
    const [listen] = cluster.remotingAddresses;
    const client = remotingOverTcp(listen);
    t.after(() => client.close());
    await until(async () => (await client.send("hosts", "x")).code === 0);
    const expected = advertised.startsWith("[") ? listen : "127.0.0.1:9999";
    await until(async () => (await pullFrom(client, "hosts", 0)).messages[0]?.storeHost === expected);
  }
});

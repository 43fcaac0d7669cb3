import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "node:tls";
import { connectAsync } from "mqtt";
import { splitAddress } from "../../../../src/base/address.ts";
import { ContractCluster } from "../../../support/contract-cluster.ts";
import { RawClient } from "../support/raw-client.ts";

test("one port serves TLS and secure WebSocket with certificates and any ALPN name, and an administrator's close sends the will", async (t) => {
  await using cluster = await ContractCluster.start();
  const address = await cluster.addressOf(1, "mqtt");
  const tls = { ca: cluster.ca, ...cluster.adminCertificate };
  const fromPage = (origin: string) => {
    const wsOptions = { ...tls, origin, ALPNProtocols: ["http/1.1"] };
    return connectAsync(`wss://${address}/mqtt`, { protocolVersion: 4, reconnectPeriod: 0, wsOptions }, false);
  };
  await assert.rejects(fromPage("https://other.example"), { code: 5 });
  const page = await fromPage("https://localhost");
  t.after(() => page.end(true));
  await page.subscribeAsync("wills/#");
  const will = new Promise((resolve) => page.once("message", (_, payload) => resolve(String(payload))));

  const device = new RawClient(connect({ ...splitAddress(address), ...tls, ALPNProtocols: ["mqtt"] }));
  await device.connect({ clientId: "device", will: { topic: "wills/device", payload: Buffer.from("gone") } });
  await device.subscribe("commands");
  await page.publishAsync("commands", "on", { qos: 2 });
  assert.equal(String((await device.receive()).payload), "on");

  const { items } = await cluster.admin.connections().list();
  await cluster.admin
    .connections()
    .close(items.find(({ clientId }) => clientId === "device")?.id ?? assert.fail("the device is listed"));
  assert.deepEqual([await device.ended(), await will], [0x98, "gone"]);
});

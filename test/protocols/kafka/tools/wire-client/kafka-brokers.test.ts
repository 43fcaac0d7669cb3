import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";
import { ApiVersionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { KafkaBrokers } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { ours, pemOf } from "../../../../wire/tls/tls-fixture.ts";

test("a broker's certificate is checked against the server name, which may be an IP address", async (t) => {
  let requests = 0;
  const server = createServer(pemOf(ours.broker(1)), (socket) => {
    socket.on("error", () => undefined);
    socket.once("data", () => {
      requests += 1;
      socket.destroy();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

  for (const [serverName, isAccepted] of [
    ["127.0.0.1", true],
    ["localhost", true],
    ["192.0.2.1", false],
    ["other.example", false],
  ] as const) {
    requests = 0;
    const tls = { caFile: ours.caFile, serverName };
    const access = { brokers: [address], tls, login: undefined, clientId: "test", timeoutMs: 1_000 };
    const brokers = new KafkaBrokers({ ...access, clock: new FakeClock() });
    await assert.rejects(brokers.send(address, ApiVersionsClient, {}));
    brokers.close();
    assert.equal(requests, isAccepted ? 1 : 0, serverName);
  }
});

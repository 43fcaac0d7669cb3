import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { test } from "node:test";
import { holderFiles } from "../../../src/cli/certs/certificate-folder.ts";
import { connect } from "../../../src/client/index.ts";
import { Workspace } from "../../cli/certs/workspace.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { securityFlags } from "../../support/with-secured-cluster.ts";

const OTHER_PORTS = {
  kafka: "Kafka",
  amqp: "AMQP",
  mqtt: "MQTT",
  rocketmq: "RocketMQ",
  http: "the console",
  peer: "other brokers",
};

for (const protection of ["none", "logins"] as const) {
  test(`on every other port of a broker, connect names the right one (protection: ${protection})`, async () => {
    using space = new Workspace();
    await space.succeed("init", "localhost", "localhost", "localhost");
    const flags = securityFlags(protection, space.root, 1);
    await using cluster = await InProcessCluster.start({
      brokers: 1,
      flags,
      http: true,
      kafka: true,
      amqp: true,
      mqtt: true,
      rocketmq: true,
    });
    const broker = cluster.broker(1);
    const addressOf = (name: string): string => broker.flags[broker.flags.indexOf(`--${name}-listen`) + 1] ?? "";
    const { caFile, certFile, keyFile } = holderFiles(space.root, { kind: "user", name: "admin" });
    const options = { connectTimeoutMs: WAIT_MS_MAX, tls: protection === "logins" && { caFile, certFile, keyFile } };
    for (const [name, users] of Object.entries(OTHER_PORTS)) {
      const message = new RegExp(`this port is for ${users}.*Quire clients use port ${broker.address.split(":")[1]}`);
      await assert.rejects(connect(addressOf(name), options), { reason: "INVALID_SETTING", message });
      await until(
        () => broker.log.some(({ why }) => message.test(String(why))),
        `the port of ${name} logs the mistake`,
      );
    }
    await using quire = await connect([addressOf("kafka"), addressOf("http"), broker.address], options);
    await quire.topic("one-right-address-is-enough").create();
    if (protection === "logins") return;

    await assert.rejects(
      connect(`grpcs://${broker.address}`, { connectTimeoutMs: WAIT_MS_MAX }),
      /it does not use TLS/,
    );
    const session = connectHttp2(`http://${broker.address}`);
    const request = {
      ":method": "POST",
      ":path": "/apache.rocketmq.v2.MessagingService/QueryRoute",
      "content-type": "application/grpc",
    };
    const [headers] = await once(session.request(request).end(), "response").finally(() => session.destroy());
    assert.match(decodeURI(headers["grpc-message"]), /RocketMQ clients use port \d+/);
  });
}

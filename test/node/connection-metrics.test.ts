import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { startBroker } from "../../src/node/broker.ts";
import { kafkaConfig } from "../../src/protocols/kafka/model/kafka-settings.ts";
import { brokerConfigs, hostOf } from "../../src/testing/broker-configs.ts";
import { MemoryDisk } from "../../src/testing/disk/memory-disk.ts";
import { bindServer, GrpcServer } from "../../src/wire/server/grpc-server.ts";
import { TestNetwork } from "../simulation/network/test-network.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { until } from "../support/until.ts";

test("a broker counts open and closed connections by protocol, and keeps the older metrics of Kafka", async () => {
  const net = new TestNetwork();
  const { process, ports } = net.node(hostOf(1));
  const { clock, random, pid } = process;
  const config = brokerConfigs(1, {}, ["kafka"])[0] ?? assert.fail();
  const metrics = new MemoryMetrics();
  await net.until(
    startBroker(config, {
      metrics,
      ports: { clock, random, pid, ...new MemoryDisk(() => {}).portsOf(process), ...ports },
    }),
  );
  await net.pass(3_000);
  const open = (address: string) => net.client.ports.connectSocket(address).on("error", () => {});
  for (const address of [config.listen, kafkaConfig(config).listen, kafkaConfig(config).listen]) open(address);
  open(kafkaConfig(config).listen).write("GET / HTTP/1.1\r\n\r\n");
  await net.pass(100);
  assert.deepEqual(metrics.read("quire_connections"), [
    { value: 1, labels: { protocol: "grpc" } },
    { value: 2, labels: { protocol: "kafka" } },
  ]);
  assert.deepEqual(metrics.read("quire_kafka_connections"), [{ value: 2, labels: {} }]);
  assert.equal(metrics.count("quire_connections_closed_total", { protocol: "kafka", reason: "too_large" }), 1);
  assert.equal(metrics.count("quire_kafka_connections_closed_total", { reason: "too_large" }), 1);
});

test("a gRPC server reports a connection that it closes for its silence", async (context) => {
  const reasons: string[] = [];
  const server = new GrpcServer({ silenceMsMax: 10 }, { closed: (reason) => reasons.push(reason) });
  context.after(() => server.forceShutdown());
  const socket = connect(await bindServer(server, "127.0.0.1:0", "listen"), "127.0.0.1").on("error", () => {});
  socket.resume();
  await until(() => socket.destroyed);
  assert.deepEqual(reasons, ["too_slow"]);
});

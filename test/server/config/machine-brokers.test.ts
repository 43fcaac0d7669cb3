import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { machineOf } from "../../../src/core/cluster/failure-domains.ts";
import { resolve } from "../../../src/node/settings.ts";
import { kafkaConfig } from "../../../src/protocols/kafka/model/kafka-settings.ts";
import { machineBrokers } from "../../../src/server/config/machine-brokers.ts";
import { node } from "../../core/cluster/examples.ts";

const configOf = (content: object) => resolve({ file: { name: "quire.yaml", content } }).config;

test("the first broker has the given settings, and each further one its own id, ports and folder", () => {
  const given = configOf({
    ...{
      processes: 3,
      nodeId: 2,
      dataFolder: "data",
      listen: "0.0.0.0:9701",
      advertise: "b:19701",
      peerListen: "0.0.0.0:9801",
    },
    ...{ peers: "1@a:9801,2@b:9801,3@c:9801", kafka: { listen: "0.0.0.0:9092" } },
    tls: { certFile: "etc/broker.crt", keyFile: "etc/broker.key", caFile: "etc/ca.crt" },
  });
  const [first, , third] = machineBrokers(given);
  assert.deepEqual(first, given);
  assert.deepEqual(third, {
    ...given,
    ...{ nodeId: 2002, machine: machineOf({ nodeId: node(2) }), dataFolder: join("data", "broker-2002") },
    ...{ listen: "0.0.0.0:9703", advertise: "b:19703", peerListen: "0.0.0.0:9803", peerAdvertise: "b:9803" },
    ...{ peers: [], join: ["b:9801", "a:9801", "c:9801"] },
    http: { ...given.http, listen: "127.0.0.1:9603" },
    kafka: { ...kafkaConfig(given), listen: "0.0.0.0:9094" },
  });
});

test("a further broker joins the first one, and keeps a given machine, port 0 and off", () => {
  const second = machineBrokers(
    configOf({ processes: 2, machine: "big", listen: "127.0.0.1:0", "http.listen": "off" }),
  )[1];
  assert.deepEqual(
    [second?.join, second?.machine, second?.listen, second?.http.listen],
    [["127.0.0.1:9801"], "big", "127.0.0.1:0", "off"],
  );
});

test("settings that would give two brokers the same port or node id are refused", () => {
  configOf({ processes: 64, nodeId: 999 });
  configOf({ processes: 4, peerListen: "127.0.0.1:9705" });
  for (const [content, message] of [
    [
      { peerListen: "127.0.0.1:9704" },
      /need the ports 9701 to 9704 \(listen\) and 9704 to 9707 \(peerListen\); set ports that are at least 4 apart/,
    ],
    [{ advertise: "a:65533" }, /65533 to 65536 \(advertise\); the limit is 65535/],
    [
      { nodeId: 1, peers: "1@127.0.0.1:9801,2@127.0.0.1:9802" },
      /9801 to 9804 \(peers\), but broker 2 has 127.0.0.1:9802/,
    ],
    [{ nodeId: 1000 }, /nodeId is 1000; with processes above 1 the limit is 999/],
    [{ peerListen: "127.0.0.1:0" }, /peerListen has port 0/],
  ] as const) {
    assert.throws(() => configOf({ processes: 4, ...content }), { reason: "INVALID_SETTING", message });
  }
});

test("a further broker of the only machine can join without the first broker", () => {
  assert.deepEqual(machineBrokers(configOf({ processes: 4 }))[2]?.join, [
    "127.0.0.1:9801",
    "127.0.0.1:9802",
    "127.0.0.1:9804",
  ]);
});

test("a protocol whose clients find the leaders keeps a port for each broker, also with sharePorts", () => {
  const second = machineBrokers(configOf({ processes: 2, sharePorts: true, "kafka.listen": "127.0.0.1:9092" }))[1];
  assert.deepEqual([second?.listen, second && kafkaConfig(second).listen], ["127.0.0.1:9702", "127.0.0.1:9093"]);
});

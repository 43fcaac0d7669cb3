import assert from "node:assert/strict";
import { test } from "node:test";
import type { MqttReport } from "../../../../src/protocols/mqtt/model/losses.ts";
import { DroppedMessages } from "../../../../src/protocols/mqtt/service/dropped-messages.ts";
import { mqttProblems } from "../../../../src/protocols/mqtt/service/mqtt-problems.ts";
import type { MqttRouting } from "../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import { ObservedCluster } from "../../../server/statistics/problems/observed-cluster.ts";

const problemsOf = (cluster: ObservedCluster): string[] => cluster.after(1).map(({ summary }) => summary);

test("a stuck outbox and a nearly full coordinator are problems from their thresholds", () => {
  const cluster = new ObservedCluster<{ mqtt: MqttReport }>([mqttProblems]);
  cluster.report(1, { mqtt: { losses: [], fullness: 0.79, outboxWaitMs: 29_000 } });
  assert.deepEqual(problemsOf(cluster), []);
  cluster.report(2, { mqtt: { losses: [], fullness: 0.8, outboxWaitMs: 30_000 } });
  assert.match(problemsOf(cluster).join(), /have waited 30 s.*is 80 % full/);
});

test("losses that nobody has asked for are one problem for each reason, until 15 minutes after the last", () => {
  let nowMs = 0;
  const cluster = new ObservedCluster<{ mqtt: MqttReport }>([mqttProblems]);
  const dropped = new DroppedMessages({
    clock: { monotonicMs: () => nowMs },
    mqttBroker: { logger: { info() {}, warn() {} } },
  } as unknown as MqttRouting);
  const after = (minutes: number): string[] => {
    nowMs += minutes * 60_000;
    for (const nodeId of [1, 2])
      cluster.report(nodeId, { mqtt: { losses: dropped.recent(), fullness: 0, outboxWaitMs: 0 } });
    return problemsOf(cluster).map((summary) => summary.replace(/:.*/, ""));
  };
  for (const reason of ["retention", "retention", "message_expired", "session_ended", "denied"] as const)
    dropped.count(reason, 2);
  assert.deepEqual(after(14), ["Brokers dropped 8 MQTT messages (retention)"]);
  assert.deepEqual(after(1), []);
  dropped.count("retention", 1);
  assert.deepEqual(after(0), ["Brokers dropped 2 MQTT messages (retention)"]);
});

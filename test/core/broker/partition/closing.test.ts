import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { replicaSetId } from "../../../../src/base/ids.ts";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC, MQTT_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { ServedPartitions } from "../../../../src/core/broker/partition/served-partitions.ts";
import type { ClusterView } from "../../../../src/core/cluster/view.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";

test("a stopping broker ends the leaderships of topics and coordinators, except those of MQTT", () => {
  const names = ["orders", COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC, MQTT_TOPIC];
  const replicas = names.map((_, at) => new FakeReplica(replicaSetId(at)));
  const topic = (name: string) => ({ assignments: [{ replicaSetId: names.indexOf(name) }] });
  const view = { topic, topics: () => [topic("orders")] } as unknown as ClusterView;
  new ServedPartitions(view, (id) => replicas[id]).close(new QuireError("SHUTTING_DOWN", "this broker is stopping"));
  assert.deepEqual(
    replicas.map(({ leadership }) => leadership.isLed),
    [false, false, false, true],
  );
});

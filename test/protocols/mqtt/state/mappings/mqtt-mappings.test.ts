import assert from "node:assert/strict";
import { test } from "node:test";
import { MetadataState } from "../../../../../src/core/cluster/metadata/metadata-state.ts";
import { mappingLimits } from "../../../../../src/protocols/mqtt/model/mapping.ts";
import type { MqttCommand } from "../../../../../src/protocols/mqtt/state/mappings/mqtt-info.ts";
import { MqttMappings } from "../../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.ts";
import { founding, node, spec } from "../../../../core/cluster/examples.ts";

const create = (state: MetadataState<MqttCommand>, name: string) =>
  state.apply({
    kind: "create-topic",
    topicId: name,
    createdMs: 0,
    spec: spec(name, 1, 3),
    placements: [[1, 2, 3].map(node)],
  });

const map = (state: MetadataState<MqttCommand>, topic: string, { topicId = topic, end = 0 } = {}) =>
  state.apply({
    kind: "set-mqtt-mappings",
    expectedVersion: state.sections.protocols.get(MqttMappings).info.version,
    mappings: [{ filter: "#", topic, partitions: 0 }],
    defaultPartitions: 0,
    added: [{ topic, topicId, firstOffsets: [end] }],
  });

const sourcesOf = (state: MetadataState<MqttCommand>): string[] =>
  state.sections.protocols.get(MqttMappings).info.topics.map(({ topic, firstOffsets }) => `${topic}@${firstOffsets}`);

function restored(state: MetadataState<MqttCommand>): MetadataState<MqttCommand> {
  const copy = new MetadataState<MqttCommand>(state.founding, [MqttMappings]);
  copy.restore(state.snapshot());
  return copy;
}

test("a snapshot tells whether MQTT is in use, even while the default topic is missing", () => {
  const state = new MetadataState<MqttCommand>(founding(1, 2, 3), [MqttMappings]);
  assert.doesNotMatch(state.snapshot().toString(), /mqtt/);
  const unused = restored(state);
  state.apply({ kind: "start-mqtt", added: [] });
  const used = restored(state);
  for (const each of [unused, used]) create(each, "mqtt");
  assert.deepEqual([unused, used].map(sourcesOf), [[], ["mqtt@"]]);
});

test("a topic stays a source with its first offsets until no former table names it, and former tables are limited", () => {
  const state = new MetadataState<MqttCommand>(founding(1, 2, 3), [MqttMappings]);
  for (const name of ["a", "b"]) create(state, name);
  assert.throws(() => map(state, "a", { topicId: "deleted" }), { reason: "CONFLICT" });
  const { formerTables } = mappingLimits;
  for (let end = 0; end < formerTables; end++) map(state, end % 2 === 0 ? "a" : "b", { end });
  assert.throws(() => map(state, "a"), { reason: "QUOTA_EXCEEDED" });
  assert.deepEqual(
    restored(state).sections.protocols.get(MqttMappings).info,
    state.sections.protocols.get(MqttMappings).info,
  );
  state.apply({ kind: "forget-mqtt-mappings", throughVersion: formerTables - 2 });
  assert.deepEqual(sourcesOf(state), ["a@0", "b@1"]);
  state.apply({ kind: "forget-mqtt-mappings", throughVersion: formerTables - 1 });
  map(state, "a", { end: 7 });
  assert.deepEqual(sourcesOf(state), ["b@1", "a@7"]);
});

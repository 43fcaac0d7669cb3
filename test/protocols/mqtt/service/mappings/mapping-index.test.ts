import assert from "node:assert/strict";
import { test } from "node:test";
import { ProtocolSections } from "../../../../../src/core/cluster/metadata/protocol-sections.ts";
import type { TopicInfo } from "../../../../../src/core/cluster/view.ts";
import { covers } from "../../../../../src/protocols/mqtt/model/names.ts";
import { MappingIndex } from "../../../../../src/protocols/mqtt/service/mappings/mapping-index.ts";
import { MqttMappings } from "../../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.ts";
import * as fc from "../../../../support/fast-check.ts";

const TOPICS = ["t0", "t1", "t2", "mqtt"];

/** The filter at position N is mapped to `tN`. */
const indexOf = (filters: readonly string[]): MappingIndex => {
  const sections = new ProtocolSections([MqttMappings]);
  sections.restore({
    mqtt: {
      version: 1,
      mappings: filters.map((filter, at) => ({ filter, topic: `t${at}`, partitions: 1 })),
      defaultPartitions: 1,
      former: [],
      topics: TOPICS.map((topic) => ({ topic, topicId: topic, firstOffsets: [] })),
    },
  });
  return new MappingIndex({
    section: (key) => sections.get(key),
    topic: (name) => ({ assignments: [{ partition: 0, replicaSetId: TOPICS.indexOf(name) }] }) as unknown as TopicInfo,
  });
};

const level = fc.constantFrom("a", "ab", "", "$a", ".", "a*", "(\\[", "a\n", "a|b");
const names = fc.array(level, { minLength: 1, maxLength: 3 }).map((levels) => levels.join("/"));
const filters = fc
  .tuple(fc.array(fc.oneof(level, fc.constant("+")), { maxLength: 2 }), fc.oneof(level, fc.constantFrom("+", "#")))
  .map((parts) => parts.flat().join("/"));

test("only the topic of the first matching filter admits a name, and each matching subscription reads that topic", async () => {
  const property = fc.property(
    fc.array(filters, { maxLength: 3 }),
    filters,
    fc.array(names, { minLength: 20 }),
    (mapped, subscribed, tried) => {
      const index = indexOf(mapped);
      for (const name of tried) {
        const expected = TOPICS.at(mapped.findIndex((filter) => covers(filter, name)));
        assert.equal(index.homeOf(name, Buffer.from(name))?.topic, expected);
        assert.equal(TOPICS.filter((topic) => index.admits(topic, name, 0)).join(), expected);
        if (covers(subscribed, name)) assert.ok(index.sourcesOf(subscribed).some(({ topic }) => topic === expected));
      }
    },
  );
  await fc.assert(property, { numRuns: 300, seed: 1 });
});

test("a subscription reads no topic that cannot hold its names", () => {
  const index = indexOf(["a/b", "c/#", "a/#"]);
  const topicsOf = (filter: string) => index.sourcesOf(filter).map(({ topic }) => topic);
  assert.deepEqual(["a/b", "$share/g/a/+", "d", "#"].map(topicsOf), [["t0"], ["t0", "t2"], ["mqtt"], TOPICS]);
});

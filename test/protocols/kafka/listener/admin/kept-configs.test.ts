import assert from "node:assert/strict";
import { test } from "node:test";
import { kafkaConfigsAfter } from "../../../../../src/base/topics/kafka-configs.ts";
import { resolveTiering } from "../../../../../src/core/cluster/controller/check-topic-settings.ts";
import {
  ConfigOperation,
  replacingEdits,
} from "../../../../../src/protocols/kafka/listener/admin/configs/config-change.ts";
import { topicEntries } from "../../../../../src/protocols/kafka/listener/admin/configs/config-entries.ts";
import { LONG_MAX } from "../../../../../src/protocols/kafka/listener/admin/configs/config-values.ts";
import { keepingChangeOf } from "../../../../../src/protocols/kafka/listener/admin/configs/kept-configs.ts";
import {
  type ConfigChange,
  defaultState,
  type TopicState,
} from "../../../../../src/protocols/kafka/listener/admin/configs/topic-configs.ts";
import { settings } from "../../../../core/cluster/examples.ts";

const defaults = defaultState({ replicas: 3, settings: { ...settings, segmentAgeMs: 600_000, flush: "batch" } });

function changed(topic: TopicState, change: ConfigChange): TopicState {
  const kafkaConfigs = kafkaConfigsAfter(topic.settings.kafkaConfigs, change.settings?.kafkaConfigs ?? {});
  return {
    ...topic,
    ...change,
    settings: { ...topic.settings, ...resolveTiering(change.settings ?? {}, topic.settings, true), kafkaConfigs },
  };
}

function edited(
  topic: TopicState,
  configs: Record<string, string | null>,
  operation: number = ConfigOperation.set,
): TopicState {
  const edits = Object.entries(configs).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? ConfigOperation.delete : operation,
  }));
  return changed(topic, keepingChangeOf(edits, { topic, defaults }));
}

const ownOf = (topic: TopicState, localRetentionMs = 0) =>
  Object.fromEntries(
    topicEntries(topic, { ...defaults, localRetentionMs }).flatMap(({ name, value, configSource }) =>
      configSource === 1 ? [[name, value]] : [],
    ),
  );

const DEFINITION = {
  "cleanup.policy": "delete,compact",
  "retention.ms": LONG_MAX,
  "segment.bytes": "100",
  "segment.ms": "600000",
  "max.compaction.lag.ms": "5000",
  "max.message.bytes": "50000000",
  "message.timestamp.type": "LogAppendTime",
  "min.insync.replicas": "1",
  "flush.messages": "10",
  "flush.ms": "500",
  "local.retention.ms": "60000",
  "local.retention.bytes": "-1",
  "remote.storage.enable": "true",
  "unclean.leader.election.enable": "false",
  "compression.type": "lz4",
  "leader.replication.throttled.replicas": "",
};

test("a topic's own configurations are exactly those that were set, alone or together, until they are deleted", () => {
  assert.deepEqual(ownOf(edited(defaults, DEFINITION)), DEFINITION);
  for (const [name, value] of Object.entries(DEFINITION)) {
    const topic = edited(defaults, { [name]: value });
    assert.deepEqual(ownOf(topic), { [name]: value });
    if (name !== "remote.storage.enable") assert.deepEqual(ownOf(edited(topic, { [name]: null })), {}, name);
  }
});

test("a change through Quire's API shows, and setting the definition again undoes it", () => {
  const topic = edited(defaults, DEFINITION);
  const cases: [ConfigChange, object][] = [
    [{ writeQuorum: 3 }, { "min.insync.replicas": "3" }],
    [{ settings: { recordBytesMax: 5_000_000 } }, { "max.message.bytes": "5000000" }],
    [{ settings: { timestampType: "create" } }, { "message.timestamp.type": "CreateTime" }],
    [{ settings: { segmentAgeMs: 9_000 } }, { "segment.ms": "9000", "max.compaction.lag.ms": LONG_MAX }],
    [{ settings: { flush: "interval" } }, { "flush.messages": LONG_MAX }],
    [{ settings: { tiered: false } }, { "remote.log.copy.disable": "true" }],
  ];
  for (const [change, shown] of cases) {
    assert.deepEqual(ownOf(changed(topic, change)), { ...DEFINITION, ...shown });
    assert.deepEqual(edited(changed(topic, change), DEFINITION), topic);
  }
});

test("max.compaction.lag.ms limits a later segment.ms, which applies when the lag is deleted", () => {
  const topic = edited(edited(defaults, { "max.compaction.lag.ms": "5000" }), { "segment.ms": "9000" });
  assert.deepEqual(
    [topic.settings.segmentAgeMs, edited(topic, { "max.compaction.lag.ms": null }).settings.segmentAgeMs],
    [5_000, 9_000],
  );
});

test("an append continues the list that was set, and a very long list is accepted without being kept", () => {
  const name = "leader.replication.throttled.replicas";
  const topic = edited(edited(defaults, { [name]: "0:1" }), { [name]: "0:1,1:2" }, ConfigOperation.append);
  assert.deepEqual([ownOf(topic), ownOf(edited(topic, { [name]: "0:1,".repeat(2_000) }))], [{ [name]: "0:1,1:2" }, {}]);
});

test("neither a limit that Quire does not check nor an invalid stored text is shown", () => {
  assert.deepEqual(ownOf(edited(defaults, { "message.timestamp.after.max.ms": "3600000" })), {
    "message.timestamp.after.max.ms": LONG_MAX,
  });
  assert.deepEqual(
    ownOf(changed(defaults, { settings: { kafkaConfigs: { "retention.ms": "long", other: "1" } } })),
    {},
  );
});

test("tiering that the brokers turn on for every new topic is not the topic's own", () => {
  assert.deepEqual(
    [ownOf(changed(defaults, { settings: { localRetentionMs: 60_000 } }), 60_000), ownOf(defaults, 60_000)],
    [{}, {}],
  );
});

test("the kept texts are limited, with room for all configurations", () => {
  const topic = changed(
    defaults,
    keepingChangeOf(replacingEdits(topicEntries(defaults, defaults)), { topic: defaults, defaults }),
  );
  assert.throws(
    () => kafkaConfigsAfter(topic.settings.kafkaConfigs, { other: "x".repeat(4_000) }),
    /the limit is 4096/,
  );
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { quorumProblem } from "../../../../../src/base/topics/quorum-settings.ts";
import { checkTopicSettings, resolveTiering } from "../../../../../src/core/cluster/controller/check-topic-settings.ts";
import {
  auditedConfigs,
  ConfigOperation,
  changeOf,
  replacingEdits,
} from "../../../../../src/protocols/kafka/listener/admin/configs/config-change.ts";
import { topicEntries } from "../../../../../src/protocols/kafka/listener/admin/configs/config-entries.ts";
import { LONG_MAX } from "../../../../../src/protocols/kafka/listener/admin/configs/config-values.ts";
import { keepingChangeOf } from "../../../../../src/protocols/kafka/listener/admin/configs/kept-configs.ts";
import {
  type ConfigChange,
  defaultState,
  TOPIC_CONFIGS,
  type TopicState,
} from "../../../../../src/protocols/kafka/listener/admin/configs/topic-configs.ts";
import { outcomeOf } from "../../../../../src/protocols/kafka/listener/admin/refusal.ts";
import { topicRequestOf } from "../../../../../src/protocols/kafka/listener/admin/topics/topic-request.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { settings } from "../../../../core/cluster/examples.ts";

const defaults = defaultState({ replicas: 3, settings: { ...settings, segmentAgeMs: 600_000, flush: "batch" } });

const edit = (name: string, value: string | null, configOperation: number = ConfigOperation.set) => ({
  name,
  value,
  configOperation,
});
const set = (name: string, value: string, state = defaults): ConfigChange =>
  changeOf([edit(name, value)], state, defaults);
const after = (state: TopicState, change: ConfigChange): TopicState => ({
  ...state,
  ...change,
  settings: { ...state.settings, ...resolveTiering(change.settings ?? {}, state.settings, true) },
});
const refusedWith = (code: number, text: RegExp) => (error: unknown) =>
  outcomeOf(error).errorCode === code && text.test(String(error));

test("Kafka's values for 'never' and 'at once' keep their meaning, within Quire's bounds", () => {
  const cases: [string, string, object][] = [
    ["retention.ms", "-1", { retentionMs: 0 }],
    ["retention.ms", LONG_MAX, { retentionMs: 0 }],
    ["retention.ms", "0", { retentionMs: 1_000 }],
    ["retention.ms", " 60000 ", { retentionMs: 60_000 }],
    ["retention.bytes", "-2", { retentionBytes: 0 }],
    ["retention.bytes", "0", { retentionBytes: 2 ** 20 }],
    ["segment.bytes", "2147483647", { segmentBytes: 2 ** 30 }],
    ["delete.retention.ms", "0", { tombstoneRetentionMs: 1_000 }],
    ["cleanup.policy", "delete, compact", { cleanup: "compact-delete" }],
    ["max.compaction.lag.ms", "5000", { segmentAgeMs: 5_000 }],
  ];
  for (const [name, value, expected] of cases)
    assert.deepEqual(set(name, value), { settings: expected }, `${name}=${value}`);
  for (const value of ["600001", LONG_MAX]) assert.deepEqual(set("max.compaction.lag.ms", value), {});
});

test("max.message.bytes above the limit of a record asks for large records, and a lower value takes that back", () => {
  const usual = 2 ** 21;
  assert.deepEqual(set("max.message.bytes", "1048588"), { settings: { batchBytesMax: 1_048_588 } });
  assert.deepEqual(set("max.message.bytes", "10000000"), {
    settings: { batchBytesMax: usual, recordBytesMax: 10_000_000 },
  });
  assert.deepEqual(set("max.message.bytes", "50000000"), {
    settings: { batchBytesMax: usual, recordBytesMax: 17 * 2 ** 20 },
  });
  const large = after(defaults, set("max.message.bytes", "10000000"));
  assert.equal(TOPIC_CONFIGS.find(({ name }) => name === "max.message.bytes")?.show(large), "10000000");
  for (const bytes of [1_100_000, 2_000_000, usual]) {
    const settings = { batchBytesMax: bytes, recordBytesMax: bytes };
    assert.deepEqual(set("max.message.bytes", String(bytes), large), { settings });
  }
  assert.deepEqual(set("max.message.bytes", "1048588", large), {
    settings: { batchBytesMax: 1_048_588, recordBytesMax: 0 },
  });
  const reset = [{ name: "max.message.bytes", value: null, configOperation: ConfigOperation.delete }];
  assert.deepEqual(changeOf(reset, large, defaults).settings?.recordBytesMax, 0);
  assert.equal(changeOf(reset, defaults, defaults).settings?.recordBytesMax, undefined);
});

test("every accepted number gives settings that the controller accepts", () => {
  for (const { name } of TOPIC_CONFIGS) {
    for (const value of ["-2", "-1", "0", "1", "1000", "2147483647", LONG_MAX]) {
      let change: ConfigChange = {};
      try {
        change = set(name, value);
      } catch (error) {
        assert.equal(outcomeOf(error).errorCode, ErrorCode.INVALID_CONFIG);
      }
      checkTopicSettings(change.settings ?? {});
    }
  }
});

test("min.insync.replicas gives a write quorum from a majority to all replicas", () => {
  const quorums = (replicas: number) =>
    [1, 2, 3, 9].map(
      (min) => set("min.insync.replicas", String(min), defaultState({ replicas, settings })).writeQuorum,
    );
  assert.deepEqual([1, 2, 3, 5].map(quorums).map(String), ["1,1,1,1", "2,2,2,2", "2,2,3,3", "3,3,3,5"]);
  for (const w of quorums(4)) assert.equal(quorumProblem({ n: 4, w: w ?? 0, r: 3 }), undefined);
});

test("Kafka's defaults for flushing do not switch off syncs, and a request to sync switches them on", () => {
  for (const name of ["flush.ms", "flush.messages"])
    assert.equal(after(defaults, set(name, LONG_MAX)).settings.flush, "batch");
  const lazy = after(defaults, { settings: { flush: "interval" } });
  assert.deepEqual(
    [set("flush.ms", "0", lazy), set("flush.messages", "1", lazy)],
    [{ settings: { flush: "batch" } }, { settings: { flush: "batch" } }],
  );
});

test("a value that would mislead, an unknown name and a malformed value are refused with the reason", () => {
  const cases: [string, string, RegExp][] = [
    ["message.timestamp.type", "BrokerTime", /use CreateTime or LogAppendTime/],
    ["unclean.leader.election.enable", "true", /use false/],
    ["retention.mss", "1", /did you mean retention\.ms\?/],
    ["retention.ms", "1e3", /whole number/],
    ["cleanup.policy", "", /use delete, compact or both/],
    ["compression.type", "brotli", /use producer or/],
  ];
  for (const [name, value, text] of cases)
    assert.throws(() => set(name, value), refusedWith(ErrorCode.INVALID_CONFIG, text), name);
  assert.deepEqual([set("message.timestamp.type", "CreateTime"), set("min.cleanable.dirty.ratio", "0.01")], [{}, {}]);
});

test("a tool can copy the defaults that Kafka 4.4 describes, but not a limit that Quire does not check", () => {
  const described = {
    "errors.deadletterqueue.group.enable": "false",
    "max.decompressed.message.bytes": "2147483639",
    "remote.copy.lag.bytes": "-1",
    "remote.copy.lag.ms": "0",
  };
  for (const [name, value] of Object.entries(described)) assert.deepEqual(set(name, value), {}, name);
  assert.throws(
    () => set("max.decompressed.message.bytes", "1000"),
    refusedWith(ErrorCode.INVALID_CONFIG, /does not unpack/),
  );
});

test("lists are appended to and subtracted from, and a deleted value is the default again", () => {
  const both = after(
    defaults,
    changeOf(
      [edit("cleanup.policy", "compact", ConfigOperation.append), edit("retention.ms", "5000")],
      defaults,
      defaults,
    ),
  );
  assert.equal(both.settings.cleanup, "compact-delete");
  const edits = [
    edit("cleanup.policy", "delete", ConfigOperation.subtract),
    edit("retention.ms", null, ConfigOperation.delete),
  ];
  assert.deepEqual(changeOf(edits, both, defaults), {
    settings: { cleanup: "compact", retentionMs: defaults.settings.retentionMs },
  });
  assert.throws(() => changeOf([edit("retention.ms", "1", ConfigOperation.append)], both, defaults), /is not a list/);
  assert.throws(
    () => changeOf([edit("retention.ms", "1", 4)], both, defaults),
    refusedWith(ErrorCode.INVALID_REQUEST, /operation/),
  );
});

test("a client that sends back what it has read changes nothing, and one that sends nothing resets the topic", () => {
  const own = {
    cleanup: "compact",
    segmentAgeMs: 0,
    flush: "interval",
    flushIntervalMs: 20,
    compactionLagMs: 7,
    tombstoneRetentionMs: 9_000,
    recordBytesMax: 5_000,
  } as const;
  const topic = after(defaults, { writeQuorum: 1, settings: own });
  const entries = topicEntries(topic, defaults);
  for (const sent of [entries, entries.filter(({ configSource }) => configSource === 1)]) {
    assert.deepEqual(after(topic, changeOf(replacingEdits(sent), topic, defaults)), topic);
  }
  const reset = after(topic, changeOf(replacingEdits([]), topic, defaults));
  assert.deepEqual(topicEntries(reset, defaults), topicEntries(defaults, defaults));
});

test("a client that sends back the default size allows records of that size", () => {
  const sent = replacingEdits(topicEntries(defaults, defaults));
  const change = keepingChangeOf(sent, { topic: defaults, defaults });
  assert.equal(change.settings?.recordBytesMax, 2 ** 21);
});

test("a client that sends back what it has read can raise segment.ms, and a smaller max.compaction.lag.ms wins each time it is sent", () => {
  const sent = topicEntries(defaults, defaults).map((entry) =>
    entry.name === "segment.ms" ? { ...entry, value: "900000" } : entry,
  );
  assert.equal(changeOf(replacingEdits(sent), defaults, defaults).settings?.segmentAgeMs, 900_000);
  const both = [edit("segment.ms", "900000"), edit("max.compaction.lag.ms", "600000")];
  assert.deepEqual(changeOf(both, defaults, defaults), { settings: { segmentAgeMs: 600_000 } });
});

test("the audit log does not get the value of an unknown configuration", () => {
  assert.deepEqual(auditedConfigs([edit("ssl.key.password", "secret"), edit("retention.ms", "1")]), [
    { name: "retention.ms", value: "1", operation: "set" },
  ]);
});

test("the deletion of an unknown configuration changes nothing", () => {
  assert.deepEqual(changeOf([edit("confluent.tier.enable", null, ConfigOperation.delete)], defaults, defaults), {});
});

const newTopic = (name: string, configs: { name: string; value: string }[] = []) =>
  topicRequestOf({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }, defaults);

test("a new topic gets the last value of a repeated configuration", () => {
  const configs = ["5000", "7000"].map((value) => ({ name: "retention.ms", value }));
  assert.deepEqual(newTopic("orders", configs).settings, {
    retentionMs: 7_000,
    kafkaConfigs: { "retention.ms": "7000" },
  });
});

test("a new topic cannot have the name of one of Kafka's internal topics", () => {
  assert.throws(
    () => newTopic("__consumer_offsets"),
    refusedWith(ErrorCode.INVALID_REQUEST, /internal topic of Kafka/),
  );
  assert.equal(newTopic("__debezium-heartbeat").name, "__debezium-heartbeat");
});

test("a local limit alone does not turn tiering on, and -1 and -2 remove it", () => {
  const limited = after(defaults, set("local.retention.ms", "60000"));
  assert.deepEqual(limited.settings, { ...defaults.settings, localRetentionMs: 60_000 });
  const tiered = after(limited, set("remote.storage.enable", "TRUE", limited));
  for (const value of ["-1", "-2"])
    assert.deepEqual(set("local.retention.ms", value, tiered).settings, { localRetentionMs: 0, tiered: true });
  assert.throws(() => set("local.retention.bytes", "-3"), /at least -2/);
});

test("uploads stop only on purpose, and every state survives being read and sent back", () => {
  const on = after(defaults, { settings: { localRetentionMs: 60_000 } });
  const off = after(on, set("remote.log.copy.disable", "true", on));
  assert.deepEqual([on.settings.tiered, off.settings.tiered], [true, false]);
  assert.deepEqual(after(off, set("remote.log.copy.disable", "false", off)), on);
  assert.throws(
    () => changeOf(replacingEdits([]), on, defaults),
    refusedWith(ErrorCode.INVALID_CONFIG, /remote.log.copy.disable=true/),
  );
  assert.deepEqual(
    after(
      on,
      changeOf([edit("remote.storage.enable", "false"), edit("remote.log.delete.on.disable", "true")], on, defaults),
    ),
    off,
  );
  for (const topic of [defaults, on, off]) {
    const entries = topicEntries(topic, defaults);
    assert.deepEqual(topicEntries(after(topic, changeOf(replacingEdits(entries), topic, defaults)), defaults), entries);
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import {
  checkedTestbedOptions,
  consumeJobs,
  parseTiming,
  produceJobs,
  shares,
  testbedOptions,
} from "../../../src/cli/bench/workload.ts";
import * as fc from "../../support/fast-check.ts";

const TARGET = { connection: { brokers: ["127.0.0.1:1"] }, topic: "t" };
const PRODUCING = {
  "record-bytes": "100",
  values: undefined,
  keys: 0,
  "batch-bytes": undefined,
  linger: undefined,
  "delay-target": undefined,
  acks: "quorum" as const,
  compression: "none" as const,
  producers: 1,
  processes: 1,
  "under-way": 0,
  rate: 0,
};
const TESTBED = { cluster: undefined, data: undefined, json: false, profile: undefined, brokers: undefined };
const refused = (run: () => unknown, words: RegExp): void => {
  assert.throws(
    run,
    (thrown) => thrown instanceof QuireError && thrown.reason === "INVALID_FIELD" && words.test(thrown.message),
  );
};

test("shares are whole numbers that differ by at most 1 and add up to the total", async () => {
  await fc.assert(
    fc.property(fc.nat(1_000), fc.integer({ min: 1, max: 50 }), (total, parts) => {
      const each = shares(total, parts);
      assert.equal(each.length, parts);
      assert.equal(
        each.reduce((sum, share) => sum + share, 0),
        total,
      );
      assert.ok(Math.max(...each) - Math.min(...each) <= 1);
    }),
  );
});

test("producers and their rate are spread over processes, at most one process for each producer", () => {
  const jobs = produceJobs(
    {
      ...PRODUCING,
      producers: 5,
      processes: 3,
      rate: 1_000,
      "record-bytes": "1KiB",
      linger: "5ms",
      "delay-target": "0ms",
    },
    TARGET,
  );
  assert.deepEqual(
    jobs.map(({ producers, rate, recordBytes }) => [producers, rate, recordBytes]),
    [
      [2, 400, 1024],
      [2, 400, 1024],
      [1, 200, 1024],
    ],
  );
  assert.deepEqual(jobs[0]?.client, { acks: "quorum", compression: "none", lingerMs: 5, sendDelayTargetMs: 0 });
  assert.equal(produceJobs({ ...PRODUCING, processes: 9 }, TARGET).length, 1);
});

test("each partition is read by exactly one consumer", () => {
  const jobs = consumeJobs(3, 7, "latest", TARGET);
  assert.deepEqual(jobs.flatMap(({ partitions }) => partitions).sort(), [0, 1, 2, 3, 4, 5, 6]);
  assert.equal(jobs.length, 3);
});

test("contradictory and impossible options are refused", () => {
  refused(() => produceJobs({ ...PRODUCING, producers: 0 }, TARGET), /--producers must be 1 or more/);
  refused(
    () => produceJobs({ ...PRODUCING, rate: 5, "under-way": 1 }, TARGET),
    /--rate and --under-way exclude each other/,
  );
  for (const wrong of ["7", "2MiB", "many"])
    refused(() => produceJobs({ ...PRODUCING, "record-bytes": wrong }, TARGET), /--record-bytes/);
  refused(() => produceJobs({ ...PRODUCING, linger: "soon" }, TARGET), /--linger soon is not a duration/);
  refused(() => consumeJobs(3, 2, "latest", TARGET), /--consumers 3/);
  refused(() => testbedOptions({ ...TESTBED, cluster: 3, brokers: "a:1" }), /give one of them/);
  refused(() => testbedOptions({ ...TESTBED, brokers: "a:1" }, { ownsBrokers: true }), /starts its own/);
  refused(() => testbedOptions({ ...TESTBED, data: "x" }), /--data/);
  refused(() => testbedOptions({ ...TESTBED, cluster: 9 }), /--cluster 9/);
  assert.equal(testbedOptions(TESTBED, { ownsBrokers: true }).cluster, 3);
  assert.equal(testbedOptions(TESTBED).cluster, 0);
});

test("options that do not fit the cluster, or too short a time, are refused", () => {
  const topic = {
    partitions: 6,
    replicas: undefined,
    "write-quorum": undefined,
    "read-quorum": undefined,
    flush: undefined,
  };
  refused(() => checkedTestbedOptions({ ...TESTBED, ...topic, partitions: 0 }), /--partitions 0 is not from 1 to/);
  refused(
    () => checkedTestbedOptions({ ...TESTBED, ...topic, cluster: 3, replicas: 5 }),
    /--replicas 5 is not from 1 to 3/,
  );
  refused(
    () => checkedTestbedOptions({ ...TESTBED, ...topic, cluster: 1 }, { ownsBrokers: true, brokersMin: 2 }),
    /--cluster 1 is too few/,
  );
  assert.equal(
    checkedTestbedOptions({ ...TESTBED, ...topic, cluster: 2 }, { ownsBrokers: true, brokersMin: 2 }).cluster,
    2,
  );
  refused(() => parseTiming({ duration: "5", "warm-up": "2s" }), /5 ms, less than 100 ms; 5s is five seconds/);
  refused(() => parseTiming({ duration: "5s", "warm-up": "soon" }), /--warm-up soon/);
  assert.deepEqual(parseTiming({ duration: "5s", "warm-up": "0s" }), { measuredMs: 5_000, warmUpMs: 0 });
  refused(() => produceJobs({ ...PRODUCING, producers: 1e9 }, TARGET), /--producers 1000000000 is more than/);
  refused(() => produceJobs({ ...PRODUCING, rate: 1e12 }, TARGET), /--rate/);
  assert.throws(() => produceJobs({ ...PRODUCING, "batch-bytes": "0" }, TARGET), { reason: "INVALID_SETTING" });
  assert.throws(() => produceJobs({ ...PRODUCING, linger: "1h" }, TARGET), { reason: "INVALID_SETTING" });
});

test("--values json reaches the producers, and needs room for an event", () => {
  assert.equal(produceJobs({ ...PRODUCING, values: "json" }, TARGET)[0]?.isJson, true);
  refused(
    () => produceJobs({ ...PRODUCING, values: "json", "record-bytes": "39" }, TARGET),
    /--record-bytes 39 is not from 40 to .* --values json/,
  );
});
